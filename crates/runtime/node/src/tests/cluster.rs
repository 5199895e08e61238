//! Several nodes with simulated disks and links.

mod conditions;
mod locks;
mod queries;
mod rollouts;
mod steps;
mod time;

use super::{address, replied};
use crate::{
    ClientsQuery, DiskJob, InitialSecrets, Input, Node, Notice, Output, PeerMessage, QueryReply,
    Recovered, Settings, ViewUpdate,
};
use base::{
    ConnectionId, Duration, HybridTime, Instant, LogIndex, LogWrite, NodeId, Now, RecoveredLog,
    RequestId, Rng,
};
use edge::{QuotaOwner, Reply, Request};
use membership::{ClientCount, Protocols};
use std::collections::{BTreeMap, BTreeSet};
use std::{fmt::Write as _, sync::Arc};
use testkit::{Network, Tables, Wait};

const LATENCY: Duration = Duration::from_millis(1);

/// Sender of the requests of these tests.
fn client() -> QuotaOwner {
    QuotaOwner::Address("10.0.0.9".into())
}

/// Disk whose writes are durable immediately.
#[derive(Clone, Default)]
struct Disk {
    identity: Option<membership::Identity>,
    seeds: Vec<membership::Address>,
    expect: Option<u32>,
    log: RecoveredLog,
    tables: Tables,
    /// Protocol versions that the node reads, if not those of this build.
    protocols: Option<Protocols>,
    /// Whether the node is to run the cache.
    cache: bool,
    /// Received snapshot that is not installed yet.
    staged: Option<Snapshot>,
}

/// Tables and their last log index.
type Snapshot = (LogIndex, Tables);

impl Disk {
    fn write(&mut self, write: LogWrite) {
        if let Some((index, _)) = &write.install {
            let (through, tables) = self.staged.take().expect("the pieces came before the message");
            assert_eq!(through, *index);
            self.tables = tables;
        }
        testkit::write_log(&mut self.log, write);
    }
}

#[derive(Default)]
struct Seen {
    configs: BTreeMap<String, String>,
    hosts: usize,
    /// Version of the service list.
    version: u64,
    ready: bool,
    caught_up: bool,
    applied: u64,
    view: Option<Arc<membership::View>>,
}

impl Seen {
    fn update(&mut self, update: ViewUpdate) {
        match update {
            ViewUpdate::Shards(_)
            | ViewUpdate::Audit(_)
            | ViewUpdate::Webhooks(_)
            | ViewUpdate::Health(_) => {}
            ViewUpdate::Config(config::ViewUpdate::Entry(entry)) => {
                let before =
                    self.configs.insert(entry.key.data_id.to_string(), entry.content.to_string());
                // A `session` read trusts the published index, also while a snapshot is read.
                let is_late = self.ready && entry.revision.0 <= self.applied;
                assert!(!is_late || before.as_deref() == Some(&entry.content), "index before view");
            }
            ViewUpdate::Config(config::ViewUpdate::Removed(key)) => {
                self.configs.remove(&*key.data_id);
            }
            ViewUpdate::Naming(naming::ViewUpdate::Service(view)) => {
                let mut new = view.instances.iter().skip(self.hosts).filter(|it| !it.ephemeral);
                let is_late = new.any(|instance| u64::from(instance.port) <= self.applied);
                assert!(!(self.ready && is_late), "index before list");
                (self.hosts, self.version) = (view.instances.len(), view.version);
            }
            ViewUpdate::ReadStatus(read_status) => {
                (self.ready, self.caught_up) = (read_status.ready, read_status.caught_up);
                self.applied = read_status.applied.0;
            }
            ViewUpdate::Cluster(view) => self.view = Some(view),
            ViewUpdate::Naming(_)
            | ViewUpdate::Config(_)
            | ViewUpdate::Access(_)
            | ViewUpdate::Lock(_) => {}
        }
    }
}

pub(super) struct Cluster {
    now: Now,
    nodes: BTreeMap<NodeId, Node>,
    disks: BTreeMap<NodeId, Disk>,
    seen: BTreeMap<NodeId, Seen>,
    /// Snapshots that are ready to be sent, by sender and receiver.
    snapshots: BTreeMap<(NodeId, NodeId), Snapshot>,
    /// Messages, some of them with a snapshot.
    links: Network<NodeId, (Input, Option<Snapshot>)>,
    /// Pairs of nodes that cannot connect.
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Nodes that neither process nor send anything, while their links stay up.
    hung: BTreeSet<NodeId>,
    /// Nodes whose table worker is stuck, with the results of its jobs.
    stuck_tables: BTreeMap<NodeId, Vec<Input>>,
    /// Time by which the wall clock of a node is ahead.
    ahead: BTreeMap<NodeId, Duration>,
    /// `Recovered::clock_high_water` of the next node that is started.
    high_water: HybridTime,
    names: BTreeMap<String, NodeId>,
    starts: u64,
    last_request: u64,
    /// Fencing tokens of all grants, in the order of their replies.
    tokens: Vec<lock::Token>,
    replies: Vec<(RequestId, Reply)>,
    notices: Vec<(NodeId, Notice)>,
    transcript: String,
}

fn ordered(a: NodeId, b: NodeId) -> (NodeId, NodeId) {
    (a.min(b), a.max(b))
}

impl Cluster {
    pub(super) fn new(count: u64, fresh: bool) -> Self {
        let mut cluster = Self::stopped(count, fresh);
        cluster.start_all();
        cluster
    }

    /// Creates nodes without starting them.
    fn stopped(count: u64, fresh: bool) -> Self {
        let mut cluster = Self {
            now: Now::START.after(Duration::from_secs(1000)),
            nodes: BTreeMap::new(),
            disks: BTreeMap::new(),
            seen: BTreeMap::new(),
            snapshots: BTreeMap::new(),
            links: Network::streams(LATENCY),
            cut: BTreeSet::new(),
            hung: BTreeSet::new(),
            stuck_tables: BTreeMap::new(),
            ahead: BTreeMap::new(),
            high_water: HybridTime::default(),
            names: BTreeMap::new(),
            starts: 0,
            last_request: 0,
            tokens: Vec::new(),
            replies: Vec::new(),
            notices: Vec::new(),
            transcript: String::new(),
        };
        for id in 1..=count {
            cluster.disks.insert(NodeId(id), Disk::default());
        }
        for id in 1..=count {
            let identity = if fresh {
                membership::Identity::fresh(NodeId(id))
            } else {
                cluster.founder(NodeId(id))
            };
            let disk = cluster.disks.get_mut(&NodeId(id)).expect("a disk");
            disk.identity = Some(identity);
            if fresh {
                disk.seeds = (1..=count).map(address).collect();
                disk.expect = Some(count as u32);
            }
        }
        cluster
    }

    fn start_all(&mut self) {
        let ids: Vec<NodeId> = self.disks.keys().copied().collect();
        ids.into_iter().for_each(|id| self.start(id));
    }

    fn start(&mut self, id: NodeId) {
        self.starts += 1;
        let disk = &self.disks[&id];
        let identity = disk.identity.clone().expect("it was given one");
        let settings = Settings {
            cluster: membership::Settings {
                seeds: disk.seeds.clone(),
                expect: disk.expect,
                protocols: disk.protocols.unwrap_or(membership::PROTOCOLS),
                cache: disk.cache,
                ..membership::Settings::alone(identity, address(id.0))
            },
            election_timeout: consensus::ELECTION_TIMEOUT,
            journal_bytes_max: 1 << 20,
            // Small, so that a node soon needs a snapshot to catch up.
            log_bytes_max: 4 << 20,
            proposals_max: crate::PROPOSALS_MAX,
            config: config::Settings::default(),
            access: access::Settings::default(),
            shards: shards::Settings::default(),
            has_cache_writes: false,
            webhooks: [].into(),
            naming: naming::Settings { work_per_wake: 1, ..naming::Settings::default() },
        };
        let recovered = Recovered { log: disk.log.clone(), clock_high_water: self.high_water };
        let rng = Rng::from_seed([self.starts as u8; 32]);
        let rows = disk.tables.rows();
        self.seen.insert(id, Seen::default());
        self.nodes.insert(id, Node::new(settings, self.now, rng, recovered));
        self.step(id, Input::restore(rows));
        self.step(id, Input::Restored);
        let others: Vec<NodeId> = self.nodes.keys().copied().filter(|other| *other != id).collect();
        for other in others {
            self.link(id, other);
        }
    }

    /// Identity of a node that founded the cluster together with all others.
    fn founder(&self, id: NodeId) -> membership::Identity {
        let founders: Vec<_> = self
            .disks
            .keys()
            .map(|node| membership::Founder { node: *node, address: Some(address(node.0)) })
            .collect();
        let cluster = membership::ClusterId::of_founders(&founders);
        let formation = membership::Formation::Formed { cluster, founders };
        membership::Identity { formation, ..membership::Identity::fresh(id) }
    }

    fn kill(&mut self, id: NodeId) {
        self.nodes.remove(&id);
        let others: Vec<NodeId> = self.nodes.keys().copied().collect();
        for other in others {
            self.unlink(id, other);
        }
    }

    fn link(&mut self, a: NodeId, b: NodeId) {
        if self.cut.contains(&ordered(a, b)) || !self.links.connect(&a, &b) {
            return;
        }
        for (from, to) in [(a, b), (b, a)] {
            let peer = self.nodes[&to].introduction().clone();
            let me = self.nodes[&from].introduction().clone();
            let refused = [(&me, to), (&peer, from)].into_iter().find_map(|(transcript, by)| {
                self.seen[&by].view.as_ref().and_then(|view| view.admits(transcript).err())
            });
            let address = address(to.0);
            match refused {
                Some(why) => self.step(from, Input::PeerRefused { address, why }),
                None => self.step(from, Input::PeerUp { address, peer }),
            }
        }
    }

    fn unlink(&mut self, a: NodeId, b: NodeId) {
        if self.links.cut(&a, &b) {
            self.step(a, Input::PeerDown(b));
            self.step(b, Input::PeerDown(a));
        }
    }

    fn step(&mut self, id: NodeId, input: Input) {
        let ahead = self.ahead.get(&id).copied().unwrap_or_default();
        let now = Now { unix_ms: self.now.after(ahead).unix_ms, ..self.now };
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.step(now, input);
        while let Some(output) = self.nodes.get_mut(&id).and_then(Node::poll) {
            self.carry_out(id, output);
        }
        if let Some(node) = self.nodes.get(&id) {
            node.check_invariants();
        }
    }

    fn carry_out(&mut self, id: NodeId, output: Output) {
        let disk = self.disks.get_mut(&id).expect("a node has a disk");
        let seen = self.seen.get_mut(&id).expect("a node is seen");
        match output {
            Output::Disk(DiskJob::Persist { id: write_id, write }) => {
                disk.write(write.into_value());
                self.step(id, Input::Persisted(write_id));
            }
            Output::Disk(DiskJob::Tables { applied, rows }) => {
                disk.log.applied = applied;
                disk.tables.write(rows);
            }
            Output::Disk(DiskJob::Checkpoint) => {
                let applied = disk.log.applied;
                self.step(id, Input::Checkpointed(applied));
            }
            Output::Audited(_) => {}
            Output::Order(..) | Output::Published { .. } => {
                unreachable!("the nodes have no stores")
            }
            Output::Publish(update) => seen.update(update),
            Output::Reply { id: request, reply, .. } => {
                if let Reply::Lock(lock::Reply::Outcome(lock::Outcome::Granted { token, .. })) =
                    reply
                {
                    self.tokens.push(token);
                }
                self.replies.push((request, reply.clone()));
                writeln!(self.transcript, "reply {request} {}", replied(&reply)).expect("text");
            }
            Output::Peer { to, message } => {
                let bytes = message.encode();
                let message = PeerMessage::decode(&bytes).expect("it reads back");
                self.post(id, to, (Input::Peer { from: id, message }, None));
            }
            Output::Disk(DiskJob::OpenSnapshot { to }) => {
                let view = (disk.log.applied, disk.tables.clone());
                let through = Some(view.0);
                self.snapshots.insert((id, to), view);
                self.finish_table_job(id, Input::SnapshotOpened { to, through });
            }
            Output::SendSnapshot { to, through, message } => {
                let snapshot = self.snapshots.remove(&(id, to)).expect("a view was opened");
                assert_eq!(snapshot.0, through);
                writeln!(self.transcript, "a snapshot goes out").expect("text");
                self.post(id, to, (Input::Peer { from: id, message }, Some(snapshot)));
                self.step(id, Input::SnapshotSent { to, ok: true });
            }
            Output::Disk(DiskJob::Restore { .. }) => {
                let rows = disk.tables.rows();
                self.step(id, Input::restore(rows));
                self.finish_table_job(id, Input::Restored);
            }
            Output::ReportHealth(report) => {
                let peers: Vec<NodeId> =
                    self.nodes.keys().copied().filter(|peer| *peer != id).collect();
                for to in peers {
                    self.post(id, to, (Input::PeerHealth { from: id, report }, None));
                }
            }
            Output::Encode(write) => self.step(id, write.encode(&|_, _| None)),
            Output::Compute(it) => self.step(id, Input::Computed(it.into_value())),
            Output::NeedSecrets => {
                let token_key = access::Secret::new(vec![7; 32]);
                let initial = InitialSecrets { token_key, password_hash: None };
                self.step(id, Input::Secrets(initial));
            }
            Output::Halt(halt) => {
                writeln!(self.transcript, "halt: {}", halt.reason).expect("text");
            }
            Output::Disk(DiskJob::Identity(bytes)) => {
                disk.identity = Some(membership::Identity::decode(&bytes).expect("it reads back"));
                self.step(id, Input::IdentityKept);
            }
            Output::Disk(DiskJob::OpenBackup { .. }) => panic!("no step requests a backup"),
            Output::Left => writeln!(self.transcript, "left").expect("text"),
            // Acts as the `host` crate. Node n serves 10 · n clients.
            Output::QueryClients { from, id: query_id, query } => {
                let reply = match query {
                    ClientsQuery::Count => {
                        let streams = 10 * id.0 as u32;
                        // Deliberately wrong: the receiver must take the sender's id from the link,
                        // not from the count.
                        let node = NodeId(77);
                        QueryReply::ClientCount(ClientCount {
                            node,
                            connections: streams,
                            streams,
                            http_clients: 0,
                            subscriptions: 0,
                            serves: true,
                            busy: None,
                        })
                    }
                    ClientsQuery::Move(moves) => {
                        assert!(moves.iter().all(|planned| planned.from == id), "{moves:?}");
                        QueryReply::Moved(moves.iter().map(|planned| planned.clients).sum())
                    }
                };
                self.step(id, Input::ClientsReply { to: from, id: query_id, reply });
            }
            Output::Forwarded { .. }
            | Output::Links(_)
            | Output::Notify { .. }
            | Output::Check(_)
            | Output::Deliver(_)
            | Output::Disk(DiskJob::Load { .. } | DiskJob::WarmStart(_)) => {}
            Output::Notice(notice) => self.notices.push((id, notice)),
        }
    }

    fn finish_table_job(&mut self, id: NodeId, result: Input) {
        match self.stuck_tables.get_mut(&id) {
            Some(results) => results.push(result),
            None => self.step(id, result),
        }
    }

    fn post(&mut self, from: NodeId, to: NodeId, letter: (Input, Option<Snapshot>)) {
        if !self.hung.contains(&to) {
            self.links.send(self.now.instant, &from, &to, letter);
        }
    }

    fn wait(&mut self, time: Duration) {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.deadline(), &mut self.now) {
            let now = self.now.instant;
            while let Some((_, to, (input, snapshot))) = self.links.receive(now) {
                let disk = self.disks.get_mut(&to).expect("a disk");
                disk.staged = snapshot.or(disk.staged.take());
                self.step(to, input);
            }
            let due = self.awake().filter(|(_, node)| node.deadline().is_some_and(|at| at <= now));
            let due: Vec<NodeId> = due.map(|(id, _)| *id).collect();
            for id in due {
                self.step(id, Input::Wake);
            }
        }
    }

    fn awake(&self) -> impl Iterator<Item = (&NodeId, &Node)> {
        self.nodes.iter().filter(|(id, _)| !self.hung.contains(id))
    }

    fn deadline(&self) -> Option<Instant> {
        self.awake().filter_map(|(_, node)| node.deadline()).chain(self.links.deadline()).min()
    }

    fn ask(&mut self, id: NodeId, request: Request) {
        self.last_request += 1;
        let from = ConnectionId { node: id, boot: HybridTime(1), counter: 1 };
        self.step(
            id,
            Input::Request {
                from,
                id: RequestId(self.last_request),
                request,
                authorization: None,
                audit: None,
            },
        );
    }
}

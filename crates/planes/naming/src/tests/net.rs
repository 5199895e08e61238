//! Several registries with links between them, which can break, delay messages or lose them.

use crate::{Effect, ViewUpdate, ephemeral::key::RegistrationKey, peers::PeerBody, *};
use base::{ConnectionId, Duration, HybridClock, HybridTime, Instant, NodeId, Now, RequestId};
use std::{collections::BTreeMap, sync::Arc};
use testkit::{Faults, Network, Wait};

pub(super) struct Net {
    pub(super) now: Now,
    pub(super) nodes: Vec<Naming>,
    pub(super) views: Vec<BTreeMap<ServiceKey, Arc<ServiceView>>>,
    /// Messages that a client waits for.
    awaited: Network<usize, Vec<u8>>,
    bulk: Network<usize, Vec<u8>>,
    pub(super) latency: Duration,
    /// Additional latency of messages that no client waits for.
    pub(super) bulk_latency: Duration,
    /// Time that one byte of these messages occupies its link.
    pub(super) bulk_byte_time: Duration,
    /// Time at which each link has sent the bytes that wait for it.
    busy_until: BTreeMap<(usize, usize), Instant>,
    /// Links whose messages are lost without being reported as broken.
    pub(super) lossy_links: Vec<(usize, usize)>,
    /// Replies by request number.
    pub(super) replies: BTreeMap<u64, Reply>,
    requests: u64,
    /// Number of forwarded requests.
    pub(super) forwards_count: usize,
    /// Started checks without a result, with their nodes.
    pub(super) checks: Vec<(usize, Check)>,
    /// Addresses of unhealthy instances; `None` if no check gets a result.
    pub(super) unhealthy: Option<Vec<&'static str>>,
    paused: Option<usize>,
    /// Number of checks that each node has started.
    pub(super) checked: Vec<usize>,
    /// Whether each node has completed an orderly stop.
    pub(super) left: Vec<bool>,
    /// Warm-start snapshot of each node.
    pub(super) snapshots: Vec<Vec<Vec<u8>>>,
    /// Number of pieces with which each snapshot has replaced the former one.
    pub(super) completed_pieces: Vec<usize>,
    log: u64,
}

pub(super) fn id(index: usize) -> NodeId {
    NodeId(index as u64 + 1)
}

pub(super) fn service() -> ServiceKey {
    super::scripts::service("shop")
}

pub(super) fn client(number: usize) -> Instance {
    super::scripts::instance(&[&format!("10.0.0.{number}:80")])
}

pub(super) fn name(instance: &Instance) -> ClientId {
    ClientId::Address { ip: instance.ip.clone(), port: instance.port }
}

/// Request of an HTTP client to register this instance.
pub(super) fn register(one: &Instance) -> Request {
    Request::Register { client: name(one), service: service(), instance: one.clone() }
}

pub(super) fn deregister(one: &Instance) -> Request {
    let Instance { ip, port, cluster_name, .. } = one.clone();
    Request::Deregister { client: name(one), service: service(), ip, port, cluster_name }
}

pub(super) fn beat(one: &Instance) -> Request {
    let Instance { ip, port, cluster_name, .. } = one.clone();
    Request::Beat { client: name(one), service: service(), full: None, ip, port, cluster_name }
}

impl Net {
    pub(super) fn new(count: usize, settings: &Settings) -> Self {
        let now = Now::START.after(Duration::from_secs(1));
        let node = |index| Naming::new(settings.clone(), now, id(index), HybridClock::default());
        let mut net = Self {
            now,
            nodes: (0..count).map(node).collect(),
            views: vec![BTreeMap::new(); count],
            awaited: Network::streams(Duration::ZERO),
            bulk: Network::streams(Duration::ZERO),
            latency: Duration::from_millis(1),
            bulk_latency: Duration::ZERO,
            bulk_byte_time: Duration::ZERO,
            busy_until: BTreeMap::new(),
            lossy_links: Vec::new(),
            replies: BTreeMap::new(),
            requests: 0,
            forwards_count: 0,
            checks: Vec::new(),
            unhealthy: None,
            paused: None,
            checked: vec![0; count],
            left: vec![false; count],
            snapshots: vec![Vec::new(); count],
            completed_pieces: vec![0; count],
            log: 0,
        };
        for index in 0..count {
            net.step(index, Input::Restored);
            net.step(index, Input::Voters((0..count).map(id).collect()));
            net.mark_all_alive(index);
        }
        net.link_all();
        net.wait(Duration::from_secs(3));
        net
    }

    /// Reports all other nodes as alive to a node.
    pub(super) fn mark_all_alive(&mut self, index: usize) {
        for other in (0..self.nodes.len()).filter(|other| *other != index) {
            self.mark_alive(index, other);
        }
    }

    pub(super) fn mark_alive(&mut self, index: usize, other: usize) {
        self.step(index, Input::NodeAlive { node: id(other), generation: HybridTime(1) });
    }

    pub(super) fn mark_gone(&mut self, index: usize, other: usize) {
        let last_seen = self.now.instant;
        self.step(index, Input::NodeGone { node: id(other), last_seen });
    }

    pub(super) fn link(&mut self, a: usize, b: usize) {
        if self.awaited.connect(&a, &b) && self.bulk.connect(&a, &b) {
            self.step(a, Input::PeerUp(id(b)));
            self.step(b, Input::PeerUp(id(a)));
        }
    }

    pub(super) fn link_all(&mut self) {
        for a in 0..self.nodes.len() {
            for b in 0..a {
                self.link(a, b);
            }
        }
    }

    /// Breaks a link. Messages in transit are lost.
    pub(super) fn cut(&mut self, a: usize, b: usize) {
        if self.awaited.cut(&a, &b) && self.bulk.cut(&a, &b) {
            self.step(a, Input::PeerDown(id(b)));
            self.step(b, Input::PeerDown(id(a)));
        }
    }

    pub(super) fn step(&mut self, index: usize, input: Input) {
        self.nodes[index].step(self.now, input);
        self.collect(index);
    }

    pub(super) fn collect(&mut self, index: usize) {
        while let Some(output) = self.nodes[index].poll() {
            match output {
                Output::Publish(ViewUpdate::Service(view)) => {
                    drop(self.views[index].insert(view.key.clone(), view))
                }
                Output::Publish(ViewUpdate::ServiceRemoved(key)) => {
                    drop(self.views[index].remove(&key))
                }
                Output::Reply { id: RequestId(number), reply, .. } => {
                    assert!(
                        self.replies.insert(number, reply).is_none(),
                        "one request has one reply"
                    );
                }
                Output::Effect(Effect::Peer { to, message }) => self.post(index, to, &message),
                Output::Effect(Effect::Check(check)) => {
                    self.checked[index] += 1;
                    self.checks.push((index, check));
                }
                Output::Effect(Effect::Compare(it)) => {
                    self.nodes[index].step(self.now, Input::Compared(it.into_value()))
                }
                Output::Halt(why) => panic!("{why}"),
                Output::Effect(Effect::Left) => self.left[index] = true,
                Output::Effect(Effect::WarmStart(piece)) => {
                    if piece.begins {
                        self.snapshots[index].clear();
                    }
                    self.snapshots[index].push(piece.bytes);
                    if piece.completes {
                        self.completed_pieces[index] = self.snapshots[index].len();
                    }
                }
                Output::Effect(Effect::Push { .. })
                | Output::Publish(ViewUpdate::Switches(_))
                | Output::Effect(Effect::Watched { .. })
                | Output::Propose { .. }
                | Output::ProposeInternal(_)
                | Output::Event(..) => {}
            }
        }
    }

    fn post(&mut self, from: usize, to: NodeId, message: &PeerMessage) {
        self.forwards_count += usize::from(matches!(message.0, PeerBody::ForwardRequest(_)));
        let to = to.0 as usize - 1;
        if self.lossy_links.contains(&(from, to)) {
            return;
        }
        let bytes = postcard::to_allocvec(message).expect("it encodes");
        let (lane, latency) = if message.is_awaited() {
            (&mut self.awaited, self.latency)
        } else {
            let (now, sent) = (self.now.instant, self.busy_until.entry((from, to)).or_default());
            *sent = now.max(*sent).after(self.bulk_byte_time * bytes.len() as u32);
            (&mut self.bulk, self.latency + self.bulk_latency + sent.since(now))
        };
        lane.faults = Faults::none(latency);
        lane.send(self.now.instant, &from, &to, bytes);
    }

    pub(super) fn wait(&mut self, time: Duration) {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.deadline(), &mut self.now) {
            let now = self.now.instant;
            while let Some((from, to, bytes)) =
                self.bulk.receive(now).or_else(|| self.awaited.receive(now))
            {
                let message = postcard::from_bytes(&bytes).expect("it reads back");
                self.step(to, Input::Peer { from: id(from), message });
            }
            for index in 0..self.nodes.len() {
                if self.paused != Some(index)
                    && self.nodes[index].deadline().is_some_and(|due| due <= now)
                {
                    self.step(index, Input::Wake);
                }
            }
            self.answer_checks();
        }
    }

    fn deadline(&self) -> Option<Instant> {
        let nodes = self.nodes.iter().enumerate().filter(|(index, _)| self.paused != Some(*index));
        let nodes = nodes.filter_map(|(_, node)| node.deadline());
        nodes.chain(self.awaited.deadline()).chain(self.bulk.deadline()).min()
    }

    /// Pauses a node. Messages to it wait in its socket buffers.
    pub(super) fn pause(&mut self, index: usize) {
        self.paused = Some(index);
        for other in 0..self.nodes.len() {
            self.awaited.stall(&index, &other);
            self.bulk.stall(&index, &other);
        }
    }

    pub(super) fn resume(&mut self) {
        self.paused = None;
        self.awaited.resume();
        self.bulk.resume();
    }

    fn answer_checks(&mut self) {
        let Some(down) = self.unhealthy.clone() else { return };
        for (index, Check { id, ip, .. }) in std::mem::take(&mut self.checks) {
            self.step(index, Input::Checked { id, healthy: !down.contains(&&*ip) });
        }
    }

    /// Applies a command on all nodes at once.
    pub(super) fn apply(&mut self, command: &Command) {
        self.log += 1;
        for index in 0..self.nodes.len() {
            self.nodes[index].apply(base::LogIndex(self.log), command.clone());
            self.collect(index);
        }
    }

    /// Restarts a node without any state. All nodes see each other as alive, but the links must be
    /// opened by the caller.
    pub(super) fn restart(&mut self, index: usize, settings: &Settings) {
        for other in (0..self.nodes.len()).filter(|other| *other != index) {
            self.cut(index, other);
        }
        let mut clock = HybridClock::default();
        let generation = clock.tick(self.now);
        self.nodes[index] = Naming::new(settings.clone(), self.now, id(index), clock);
        self.views[index].clear();
        self.step(index, Input::Restored);
        self.step(index, Input::Voters((0..self.nodes.len()).map(id).collect()));
        self.mark_all_alive(index);
        for other in (0..self.nodes.len()).filter(|other| *other != index) {
            self.step(other, Input::NodeAlive { node: id(index), generation });
        }
    }

    /// Sends a request without waiting for the reply.
    pub(super) fn send(&mut self, index: usize, request: Request) -> u64 {
        self.requests += 1;
        let number = self.requests;
        let from = ConnectionId { node: id(index), boot: HybridTime(1), counter: number };
        self.step(index, Input::Request { from, id: RequestId(number), request });
        number
    }

    /// Opens a connection to the first node, and registers the client with this number on it.
    pub(super) fn connect(&mut self, service: ServiceKey, number: usize) -> ConnectionId {
        let connection = ConnectionId { node: id(0), boot: HybridTime(2), counter: number as u64 };
        self.step(0, Input::Opened(connection));
        let instance = client(number);
        self.send(
            0,
            Request::Register { client: ClientId::Connection(connection), service, instance },
        );
        connection
    }

    pub(super) fn forget_replies(&mut self) {
        self.replies.clear();
    }

    pub(super) fn reply(&mut self, number: u64) -> Option<Reply> {
        self.replies.remove(&number)
    }

    /// Sends a request and waits for the reply.
    pub(super) fn request(&mut self, index: usize, request: Request) -> Reply {
        let number = self.send(index, request);
        for _ in 0..1000 {
            if let Some(reply) = self.replies.remove(&number) {
                return reply;
            }
            self.wait(Duration::from_millis(1));
        }
        panic!("a request was not answered within a second");
    }

    /// Instances listed by a node: the last part of each ip, with a mark if the instance is
    /// unhealthy.
    pub(super) fn shown(&self, index: usize) -> Vec<String> {
        let view = self.views[index].get(&service());
        let show = |one: &Arc<Instance>| {
            let mark = if one.healthy { "" } else { "!" };
            format!("{}{mark}", one.ip.trim_start_matches("10.0.0."))
        };
        view.map_or_else(Vec::new, |view| view.instances.iter().map(show).collect())
    }

    /// Owner of a client's registration, as known by a node.
    pub(super) fn owner(&self, index: usize, one: &Instance) -> Option<NodeId> {
        let ephemeral = &self.nodes[index].ephemeral;
        let (_, entry) = ephemeral.find(&RegistrationKey {
            service: service().into(),
            address: Arc::new(InstanceAddress::of(one)),
            client: Arc::new(name(one)),
        })?;
        Some(entry.version.incarnation.node)
    }

    /// Index of the responsible node if all nodes are alive.
    pub(super) fn responsible(&self, one: &Instance) -> usize {
        let client = format!("{}:{}", one.ip, one.port);
        let all = (0..self.nodes.len()).map(id);
        distro::responsible(client.as_bytes(), all).expect("there are nodes").0 as usize - 1
    }

    /// A client for which this node is responsible.
    pub(super) fn client_of(&self, index: usize) -> Instance {
        let clients = (1..100).map(client);
        clients.into_iter().find(|one| self.responsible(one) == index).expect("each has a share")
    }
}

pub(super) fn three() -> Net {
    Net::new(3, &Settings::default())
}

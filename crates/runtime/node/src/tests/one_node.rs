//! Scripts with one node, which is the only voter.

mod old_entries;

use super::{address, config_key, instance, published, replied, service};
use crate::{DiskJob, InitialSecrets, Input, Node, Notice, Output, Recovered, Settings, consensus};
use base::{
    ConnectionId, Consistency, Demand, Duration, HybridTime, LogIndex, LogWrite, NodeId, Now,
    RecoveredLog, RequestId, Rng,
};
use edge::{Notification, Request};
use journal::{Cause, Kind};
use std::fmt::Write as _;
use testkit::{Subject, Tables, Wait};

/// State of a node that survives a crash.
#[derive(Clone, Default)]
struct Durable {
    log: RecoveredLog,
    /// The newest checkpoint.
    tables: Tables,
    identity: Option<Vec<u8>>,
}

pub(super) struct OneNode {
    node: Node,
    now: Now,
    durable: Durable,
    written: Vec<(consensus::WriteId, LogWrite)>,
    /// Written tables, which the next checkpoint makes durable, and the last log index in them.
    tables: (LogIndex, Tables),
    warm_start: Vec<Vec<u8>>,
    last_request: u64,
}

fn connection(counter: u64) -> ConnectionId {
    ConnectionId { node: NodeId(1), boot: HybridTime(1), counter }
}

fn node(now: Now, durable: &Durable) -> Node {
    let identity = match &durable.identity {
        Some(bytes) => membership::Identity::decode(bytes).expect("it reads back"),
        None => membership::Identity::fresh(NodeId(1)),
    };
    let settings = Settings {
        cluster: membership::Settings::alone(identity, address(1)),
        election_timeout: consensus::ELECTION_TIMEOUT,
        journal_bytes_max: 1 << 20,
        log_bytes_max: 64 << 20,
        proposals_max: crate::PROPOSALS_MAX,
        naming: naming::Settings::default(),
        config: config::Settings::default(),
        access: access::Settings::default(),
        shards: shards::Settings::default(),
        has_cache_writes: false,
        webhooks: [].into(),
    };
    let recovered = Recovered { log: durable.log.clone(), clock_high_water: HybridTime::default() };
    Node::new(settings, now, Rng::from_seed([7; 32]), recovered)
}

impl OneNode {
    pub(super) fn new() -> Self {
        let now = Now::START.after(Duration::from_secs(1000));
        let durable = Durable::default();
        Self {
            node: node(now, &durable),
            now,
            durable,
            written: Vec::new(),
            tables: (LogIndex(0), Tables::default()),
            warm_start: Vec::new(),
            last_request: 0,
        }
    }

    fn ask(&mut self, request: Request) {
        self.last_request += 1;
        let id = RequestId(self.last_request);
        self.node.step(
            self.now,
            Input::Request { from: connection(1), id, request, authorization: None, audit: None },
        );
    }

    fn publish(&mut self, key: &str, content: &str, cas_md5: Option<String>) {
        self.ask(Request::Config(config::Request::write(
            config::Action::publish(
                config_key(key),
                content.into(),
                cas_md5.map(Into::into),
                config::DetailsPatch::default(),
            ),
            config::Author::default(),
        )));
    }

    /// Makes everything written so far durable, in order.
    fn fsync(&mut self) {
        for (id, write) in std::mem::take(&mut self.written) {
            testkit::write_log(&mut self.durable.log, write);
            self.node.step(self.now, Input::Persisted(id));
        }
    }

    fn restart(&mut self) {
        self.written.clear();
        self.node = node(self.now, &self.durable);
        self.tables = (self.durable.log.applied, self.durable.tables.clone());
        if self.durable.tables != Tables::default() {
            self.node.step(self.now, Input::restore(self.durable.tables.rows()));
        }
        if !self.warm_start.is_empty() {
            self.node.step(self.now, Input::WarmStart(self.warm_start.clone()));
        }
        self.node.step(self.now, Input::Restored);
    }

    fn checkpoint(&mut self) {
        (self.durable.log.applied, self.durable.tables) = self.tables.clone();
    }

    fn output(&mut self) -> String {
        let mut transcript = String::new();
        while let Some(output) = self.node.poll() {
            let text = match output {
                Output::Publish(view) => published(&view),
                Output::Reply { id, reply, .. } => Some(format!("reply {id} {}", replied(&reply))),
                Output::Notify { notification, .. } => Some(match notification {
                    Notification::Service { view, .. } => {
                        format!("push {} hosts", view.instances.len())
                    }
                    Notification::ServiceExistence(service) => format!("watched {service}"),
                    Notification::Config { key, .. } => format!("notify {key}"),
                    Notification::ConfigExistence { key, exists } => {
                        format!("{key} exists: {exists}")
                    }
                }),
                Output::Check(check) => Some(format!("check {}:{}", check.ip, check.port)),
                Output::Disk(DiskJob::Persist { id, write }) => {
                    let write = write.into_value();
                    let text = format!("persist {} entries", write.entries.len());
                    self.written.push((id, write));
                    Some(text)
                }
                Output::Disk(DiskJob::Tables { applied, rows }) => {
                    self.tables.0 = applied;
                    self.tables.1.write(rows);
                    None
                }
                Output::Disk(DiskJob::Checkpoint) => {
                    self.checkpoint();
                    Some("checkpoint".to_owned())
                }
                Output::Disk(DiskJob::Load { read, .. }) => Some(format!("load {}", read.key)),
                Output::Notice(Notice::Warning(why)) => Some(format!("notice: {why}")),
                Output::Notice(_) | Output::Audited(_) | Output::ReportHealth(_) => None,
                Output::Order(..) | Output::Published { .. } => unreachable!("it has no stores"),
                Output::Disk(DiskJob::WarmStart(piece)) => {
                    if piece.begins {
                        self.warm_start.clear();
                    }
                    self.warm_start.push(piece.bytes);
                    None
                }
                Output::Disk(DiskJob::OpenBackup { .. }) => {
                    let (through, tables) = &self.tables;
                    Some(format!("backup of {} rows through {through}", tables.rows().len()))
                }
                Output::Peer { .. }
                | Output::Disk(DiskJob::OpenSnapshot { .. })
                | Output::SendSnapshot { .. }
                | Output::QueryClients { .. }
                | Output::Forwarded { .. }
                | Output::Deliver(_)
                | Output::Disk(DiskJob::Restore { .. }) => {
                    panic!("a sole voter has no peers: {output:?}")
                }
                Output::Disk(DiskJob::Identity(identity)) => {
                    self.durable.identity = Some(identity);
                    self.node.step(self.now, Input::IdentityKept);
                    None
                }
                Output::Links(_) | Output::Left => None,
                Output::Encode(_) => panic!("no step writes that much"),
                Output::Compute(_) => panic!("no step compares nodes or starts a rollout"),
                Output::NeedSecrets => Some("need secrets".to_owned()),
                Output::Halt(halt) => Some(format!("halt: {}", halt.reason)),
            };
            if let Some(text) = text {
                writeln!(transcript, "{text}").expect("text");
            }
        }
        transcript
    }
}

impl Subject for OneNode {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            ["start"] => self.restart(),
            // The first start of a new node.
            ["ready"] => {
                *self = Self::new();
                for step in ["start", "fsync", "fsync", "secrets", "fsync", "fsync"] {
                    self.run_step(&[step]);
                }
            }
            ["fsync"] => self.fsync(),
            // Loses everything that is not durable.
            ["crash"] => self.restart(),
            ["secrets"] => {
                let token_key = access::Secret::new(vec![7; 32]);
                let password_hash =
                    Some("$2b$04$abcdefghijklmnopqrstuuJ4sVtZqzY0k8Wn8m2Q3fQ1Zb5H5h5Sa".into());
                let secrets = InitialSecrets { token_key, password_hash };
                self.node.step(self.now, Input::Secrets(secrets));
            }
            ["publish", key, content] => self.publish(key, content, None),
            ["cas", key, content, md5_of] => {
                self.publish(key, content, Some(config::md5_hex(md5_of)));
            }
            ["register", port] => {
                let client = naming::ClientId::Connection(connection(1));
                let (service, instance) = (service(), instance(port.parse().expect("a port")));
                self.ask(Request::Naming(naming::Request::Register { client, service, instance }));
            }
            ["keep", port] => {
                let (service, instance) = (service(), instance(port.parse().expect("a port")));
                self.ask(Request::Naming(naming::Request::RegisterPersistent {
                    service,
                    instance,
                }));
            }
            ["tables"] => self.checkpoint(),
            ["open"] => self.node.step(self.now, Input::Opened(connection(1))),
            ["close"] => {
                let closed = Input::Closed { connection: connection(1), reason: "test" };
                self.node.step(self.now, closed);
            }
            ["fresh"] => self.ask(Request::Fresh(Demand::Prefer(Consistency::Linearizable))),
            ["backup"] => self.ask(Request::Backup),
            ["status"] => self.ask(Request::Status),
            ["disk", full] => self.node.step(self.now, Input::DiskFull(full == "full")),
            _ => testkit::unknown(words),
        }
        self.output()
    }

    fn run_for(&mut self, time: Duration) -> String {
        let mut output = String::new();
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.node.deadline(), &mut self.now) {
            self.node.step(self.now, Input::Wake);
            output += &self.output();
        }
        output
    }
}

/// The host may pass several inputs before it polls the outputs. Each journal event must still name
/// the input that caused it.
#[test]
fn events_of_batched_inputs_have_their_own_causes() {
    let mut one = OneNode::new();
    one.run_step(&["ready"]);
    let client = naming::ClientId::Address { ip: "10.0.0.1".into(), port: 1 };
    let (service, instance) = (service(), instance(1));
    one.ask(Request::Naming(naming::Request::Register { client, service, instance }));
    let mut wait = Wait::new(one.now, Duration::from_secs(20));
    while wait.next(one.node.deadline(), &mut one.now) {
        one.node.step(one.now, Input::Wake);
        one.ask(Request::Status);
        one.output();
    }
    let missed_beat =
        one.node.recorder.journal().select(9, |event| event.kind == Kind::BecameUnhealthy);
    let causes: Vec<Cause> = missed_beat.iter().map(|event| event.cause).collect();
    assert_eq!(causes, [Cause::Timer]);
}

#[test]
fn invalid_change_of_members_is_in_the_journal() {
    let mut one = OneNode::new();
    one.run_step(&["ready"]);
    let (id, changes) = (base::ProposalId(u64::MAX), Vec::new());
    one.node.step_consensus(consensus::Input::ChangeMembers { id, changes });
    one.node.step(one.now, Input::Wake);
    one.output();
    let is_refusal =
        |kind: &Kind| matches!(kind, Kind::Refused(why) if why.contains("members is invalid"));
    assert_eq!(one.node.recorder.journal().select(9, |event| is_refusal(&event.kind)).len(), 1);
}

/// One batch of inputs can both apply entries and install a snapshot. Rows that followed its log
/// write would overwrite it.
#[test]
fn rows_are_issued_before_the_next_log_write() {
    let mut one = OneNode::new();
    one.run_step(&["ready"]);
    one.run_step(&["publish", "a", "1"]);
    one.fsync();
    one.publish("b", "2", None);
    let jobs = std::iter::from_fn(|| one.node.poll()).filter_map(|output| match output {
        Output::Disk(DiskJob::Tables { .. }) => Some("rows"),
        Output::Disk(DiskJob::Persist { .. }) => Some("log"),
        _ => None,
    });
    assert_eq!(Vec::from_iter(jobs), ["rows", "log"]);
}

//! A node without a host, for targets that test what a node reads from its disk.

use base::{
    ConnectionId, Duration, HybridTime, LogIndex, LogWrite, NodeId, Now, RecoveredLog, RequestId,
    Rng, Row,
};
use edge::{Reply, Request};
use membership::{Address, ClusterId, Founder, Identity};
use node::{DiskJob, Input, Node, Output, Recovered, Settings};

const ID: NodeId = NodeId(1);
const ASKER: ConnectionId = ConnectionId { node: ID, boot: HybridTime(1), counter: 1 };
/// Maximum number of wakes; more than an election needs.
const WAKES_MAX: usize = 32;

/// A node that is the only one of its cluster.
pub struct LoneNode {
    node: Node,
    now: Now,
    applied: LogIndex,
    /// All log writes so far.
    pub writes: Vec<LogWrite>,
    /// Rows that are returned when the node reads from disk.
    history: Vec<Row>,
    halted: bool,
}

impl LoneNode {
    /// Starts a node with recovered data, and waits until it is ready or has halted.
    #[must_use]
    pub fn start(log: RecoveredLog, rows: Vec<Row>) -> Self {
        let cluster = ClusterId::of_founders(&[Founder { node: ID, address: None }]);
        let identity = Identity::fresh(ID).alone_in(cluster);
        let address = Address::new("10.0.0.2:7848").expect("plain text");
        let settings = Settings {
            cluster: membership::Settings::alone(identity, address),
            has_cache_writes: false,
            webhooks: [].into(),
            journal_bytes_max: 1 << 20,
            log_bytes_max: host::LOG_BYTES_MAX,
            proposals_max: node::PROPOSALS_MAX,
            election_timeout: host::ELECTION_TIMEOUT,
            naming: naming::Settings::default(),
            config: config::Settings::default(),
            access: access::Settings::default(),
            shards: Default::default(),
        };
        let now = Now { unix_ms: 1_790_000_000_000, ..Now::START };
        let clock_high_water = HybridTime::from_unix_ms(now.unix_ms);
        let recovered = Recovered { log, clock_high_water };
        let node = Node::new(settings, now, Rng::from_seed([7; 32]), recovered);
        let history = rows.clone();
        let mut lone =
            Self { node, now, applied: LogIndex(0), writes: Vec::new(), history, halted: false };
        lone.step(Input::restore(rows));
        lone.step(Input::Restored);
        for _ in 0..WAKES_MAX {
            if lone.halted {
                break;
            }
            let Some(due) = lone.node.deadline() else { break };
            lone.now = lone.now.after(due.since(lone.now.instant)).after(Duration::from_nanos(1));
            lone.step(Input::Wake);
        }
        lone
    }

    /// Whether the node halted because of the data it read. This is a correct reaction to damage.
    #[must_use]
    pub fn halted(&self) -> bool {
        self.halted
    }

    /// Sends a request and returns the replies.
    pub fn ask(&mut self, request: Request) -> Vec<Reply> {
        self.step(Input::Request {
            from: ASKER,
            id: RequestId(1),
            request,
            authorization: None,
            audit: None,
        })
    }

    fn step(&mut self, input: Input) -> Vec<Reply> {
        let mut replies = Vec::new();
        let mut inputs = vec![input];
        while let Some(input) = inputs.pop() {
            if self.halted {
                break;
            }
            self.node.step(self.now, input);
            while let Some(output) = self.node.poll() {
                match output {
                    Output::Disk(job) => {
                        if let Some(done) = self.disk(job) {
                            inputs.insert(0, done);
                        }
                    }
                    Output::Reply { reply, .. } => replies.push(reply),
                    Output::Encode(write) => inputs.insert(0, write.encode(&|_, _| None)),
                    Output::Compute(it) => inputs.insert(0, Input::Computed(it.into_value())),
                    Output::Halt(_) => self.halted = true,
                    Output::Publish(_)
                    | Output::Notify { .. }
                    | Output::Check(_)
                    | Output::Deliver(_)
                    | Output::Peer { .. }
                    | Output::Links(_)
                    | Output::Left
                    | Output::SendSnapshot { .. }
                    | Output::QueryClients { .. }
                    | Output::Forwarded { .. }
                    | Output::Notice(_)
                    | Output::Audited(_)
                    | Output::Order(..)
                    | Output::Published { .. }
                    | Output::ReportHealth(_)
                    | Output::NeedSecrets => {}
                }
            }
        }
        replies
    }

    /// Executes a disk job at once. Returns its completion.
    fn disk(&mut self, job: DiskJob) -> Option<Input> {
        match job {
            DiskJob::Persist { id, write } => {
                self.writes.push(write.into_value());
                Some(Input::Persisted(id))
            }
            DiskJob::Tables { applied, rows: _ } => {
                self.applied = applied;
                None
            }
            DiskJob::Checkpoint => Some(Input::Checkpointed(self.applied)),
            DiskJob::Load { id, first_table, read } => {
                let rows = read.run(|table, key| {
                    let mut rows = self.history.iter();
                    let row = rows.find(|row| row.table == first_table + table && row.key == key);
                    Ok(row.and_then(|row| row.value.clone()))
                });
                Some(Input::Loaded { id, rows })
            }
            DiskJob::Identity(_) => Some(Input::IdentityKept),
            DiskJob::Restore { .. }
            | DiskJob::OpenSnapshot { .. }
            | DiskJob::OpenBackup { .. }
            | DiskJob::WarmStart(_) => None,
        }
    }
}

//! Three nodes elect a leader and replicate a value, with each engine:
//! `cargo run -p consensus --example three_nodes`.
//!
//! The driver is the same for all engines. Its network is a queue, its disks forget everything, and
//! its time is virtual.
#![forbid(unsafe_code)]

use base::{Duration, Engine, Instant, NodeId, Now, ProposalId, RecoveredLog};
use consensus::{Consensus, Input, Output, Settings};
use std::collections::{BTreeMap, VecDeque};

const VOTERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const VALUE: &str = "x = 1";
const TIME_MAX: Duration = Duration::from_secs(10);

struct Cluster {
    now: Now,
    nodes: BTreeMap<NodeId, Consensus>,
    /// Inputs on their way to a node.
    inputs: VecDeque<(NodeId, Input)>,
    /// The state machine of each node: the last value that it has applied.
    values: BTreeMap<NodeId, String>,
}

impl Cluster {
    fn new(engine: Engine) -> Self {
        let now = Now::START;
        let start = |id: NodeId| {
            let settings = Settings { engine, ..Settings::new(id, VOTERS.to_vec(), id.0) };
            let node = Consensus::recover(settings, now, RecoveredLog::default());
            (id, node.expect("the settings are valid"))
        };
        Self {
            now,
            nodes: VOTERS.map(start).into(),
            inputs: VOTERS.map(|id| (id, Input::Wake)).into(),
            values: BTreeMap::new(),
        }
    }

    fn leader(&self) -> Option<NodeId> {
        VOTERS.into_iter().find(|id| self.nodes[id].is_leader())
    }

    /// Delivers all inputs, and lets time pass until the condition holds.
    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        loop {
            while let Some((id, input)) = self.inputs.pop_front() {
                self.step(id, input);
            }
            if is_done(self) {
                return;
            }
            let deadlines =
                self.nodes.iter().filter_map(|(id, node)| Some((node.deadline()?, *id)));
            let (deadline, id) = deadlines.min().expect("a node with peers has a timer");
            assert!(deadline < Instant::START.after(TIME_MAX), "the cluster makes no progress");
            self.now = self.now.after(deadline.since(self.now.instant));
            self.inputs.push_back((id, Input::Wake));
        }
    }

    /// Gives a node one input, and carries out its outputs.
    fn step(&mut self, me: NodeId, input: Input) {
        let node = self.nodes.get_mut(&me).expect("a voter");
        node.step(self.now, input);
        while let Some(output) = node.poll() {
            match output {
                Output::Send { to, message } => {
                    println!("  n{} → n{} {}", me.0, to.0, message.inspect().name);
                    self.inputs.push_back((to, Input::Message { from: me, message }));
                }
                // A real driver answers only after the write is durable.
                Output::Persist { id, .. } => self.inputs.push_back((me, Input::Persisted(id))),
                Output::Apply { index, data, .. } => {
                    let value = String::from_utf8_lossy(&data).into_owned();
                    println!("  n{} applies {value:?} at index {}", me.0, index.0);
                    self.values.insert(me, value);
                }
                // The crate documentation describes the other outputs, such as those for reads and
                // snapshots.
                _ => {}
            }
        }
    }
}

fn main() {
    for engine in Engine::ALL {
        println!("{engine}: the nodes elect a leader");
        let mut cluster = Cluster::new(engine);
        cluster.run_until(|cluster| cluster.leader().is_some());
        let leader = cluster.leader().expect("the election has ended");

        println!("{engine}: n{} proposes {VALUE:?}", leader.0);
        cluster.step(leader, Input::Propose { id: ProposalId(1), data: Vec::from(VALUE).into() });
        cluster.run_until(|cluster| cluster.values.len() == VOTERS.len());
        assert!(cluster.values.values().all(|value| value == VALUE));
    }
}

#[test]
fn every_engine_replicates_the_value() {
    main();
}

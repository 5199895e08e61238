//! Random schedules of bootstrapping nodes. Messages are lost, duplicated, delayed and reordered;
//! links are asymmetric; nodes crash before or after a write; disks are lost. No schedule may
//! produce two clusters.

use super::world::address;
use crate::{
    Address, ClusterId, Formation, Forming, Founder, Introduction, PROTOCOLS,
    bootstrap::{Action, Bootstrap},
};
use base::{Duration, HybridTime, Instant, NodeId, Rng};
use std::collections::BTreeSet;

/// Maximum number of messages in flight.
const MESSAGES_MAX: usize = 24;
/// Number of schedules per setting.
const SEEDS: u64 = 200;

struct TestNode {
    address: Address,
    id: NodeId,
    disk: Formation,
    machine: Bootstrap,
    write: Option<Formation>,
    /// Nodes that this node considers linked.
    links: BTreeSet<(usize, NodeId)>,
}

struct Schedule {
    rng: Rng,
    now: Instant,
    expect: u32,
    nodes: Vec<TestNode>,
    messages: Vec<(usize, NodeId, Address, NodeId, Forming)>,
    last_id: u64,
    formed: BTreeSet<ClusterId>,
    trace: Vec<String>,
}

impl Schedule {
    fn new(seed: u64, nodes: usize, expect: u32) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        let mut rng = Rng::from_seed(bytes);
        let now = Instant::from_nanos(1_000_000_000_000);
        let names = ["a", "b", "c", "d", "e"];
        let seeds: Vec<Address> = names[..nodes].iter().map(|name| address(name)).collect();
        let nodes = seeds
            .iter()
            .map(|address| {
                // The order of the ids differs from the order of the addresses.
                let id = NodeId(1 + rng.below(1000));
                TestNode {
                    address: address.clone(),
                    id,
                    disk: Formation::Fresh,
                    machine: machine(now, id, address, &Formation::Fresh, &seeds, expect),
                    write: None,
                    links: BTreeSet::new(),
                }
            })
            .collect();
        let (messages, trace) = (Vec::new(), Vec::new());
        Self { rng, now, expect, nodes, messages, last_id: 1000, formed: BTreeSet::new(), trace }
    }

    fn restart(&mut self, at: usize) {
        let seeds: Vec<Address> = self.nodes.iter().map(|node| node.address.clone()).collect();
        let node = &mut self.nodes[at];
        node.machine = machine(self.now, node.id, &node.address, &node.disk, &seeds, self.expect);
        node.write = None;
        node.links.clear();
    }

    fn renew(&mut self, at: usize) {
        self.last_id += 1;
        self.nodes[at].id = NodeId(self.last_id);
        self.nodes[at].disk = Formation::Fresh;
        self.restart(at);
    }

    fn run(&mut self, at: usize, actions: Vec<Action>) {
        for action in actions {
            let node = &mut self.nodes[at];
            match action {
                Action::Persist(formation) => node.write = Some(formation),
                Action::Send(to) => {
                    let message = node.machine.message();
                    let message = (at, node.id, node.address.clone(), to, message);
                    self.messages.push(message);
                    // An overloaded link drops its oldest message.
                    if self.messages.len() > MESSAGES_MAX {
                        self.messages.remove(0);
                    }
                }
                Action::GiveUp(_) => {
                    self.trace.push(format!("{at} gives up"));
                    return self.renew(at);
                }
            }
        }
    }

    fn persisted(&mut self, at: usize) {
        let node = &mut self.nodes[at];
        let Some(formation) = node.write.take() else { return };
        self.trace.push(format!("{at} ({}) keeps {formation:?}", node.id));
        node.disk = formation.clone();
        if let Formation::Formed { cluster, .. } = &formation {
            self.formed.insert(*cluster);
        }
        let actions = node.machine.persisted(self.now, &formation);
        self.run(at, actions);
    }

    fn link(&mut self, from: usize, to: usize) {
        let peer = &self.nodes[to];
        let introduction = Introduction {
            node: peer.id,
            generation: HybridTime(1),
            cluster: peer.disk.cluster(),
            address: peer.address.clone(),
            protocols: PROTOCOLS,
            engine: base::Engine::Raft,
        };
        let (dialed, id) = (peer.address.clone(), peer.id);
        let node = &mut self.nodes[from];
        node.links.insert((to, id));
        let actions = node.machine.linked(self.now, &dialed, &introduction);
        self.run(from, actions);
    }

    fn deliver(&mut self) {
        if self.messages.is_empty() {
            return;
        }
        // Three of four deliveries take the oldest message, the others a random one.
        let among = if self.rng.below(4) == 0 { self.messages.len() } else { 1 };
        let at = self.rng.below(among as u64) as usize;
        let message = match self.rng.below(10) {
            0 => self.messages[at].clone(),
            _ => self.messages.remove(at),
        };
        if self.rng.below(8) == 0 {
            return;
        }
        let (_, from, address, to, forming) = message;
        if let Some(at) = self.nodes.iter().position(|node| node.id == to) {
            let actions = self.nodes[at].machine.received(self.now, from, &address, forming);
            self.run(at, actions);
        }
    }

    fn step(&mut self, wipes: bool) {
        let count = self.nodes.len() as u64;
        let at = self.rng.below(count) as usize;
        match self.rng.below(40) {
            0..=3 => {
                let to = self.rng.below(count) as usize;
                if to != at {
                    self.link(at, to);
                }
            }
            4 if self.rng.below(2) == 0 => {
                let links: Vec<_> = self.nodes[at].links.iter().copied().collect();
                if !links.is_empty() {
                    let gone = links[self.rng.below(links.len() as u64) as usize];
                    self.nodes[at].links.remove(&gone);
                    self.nodes[at].machine.unlinked(gone.1);
                }
            }
            5..=9 => self.persisted(at),
            10..=13 => {
                self.now = self.now.after(Duration::from_millis(300));
                for at in 0..self.nodes.len() {
                    let actions = self.nodes[at].machine.wake(self.now);
                    self.run(at, actions);
                }
            }
            14 if self.rng.below(4) == 0 => {
                self.now = self.now.after(Duration::from_secs(self.rng.below(35)));
            }
            15 if self.rng.below(3) == 0 => self.restart(at),
            16 if wipes && self.rng.below(8) == 0 => {
                self.trace.push(format!("{at} ({}) is wiped", self.nodes[at].id));
                self.renew(at);
            }
            _ => self.deliver(),
        }
    }

    /// Ids of the formed clusters that are now on any node's disk.
    fn clusters_on_disk(&self) -> BTreeSet<ClusterId> {
        let formed = self.nodes.iter().filter_map(|node| match &node.disk {
            Formation::Formed { cluster, .. } => Some(*cluster),
            Formation::Fresh | Formation::Adopted { .. } | Formation::Joining { .. } => None,
        });
        formed.collect()
    }
}

fn machine(
    now: Instant,
    id: NodeId,
    address: &Address,
    disk: &Formation,
    seeds: &[Address],
    expect: u32,
) -> Bootstrap {
    let me = Founder { node: id, address: Some(address.clone()) };
    Bootstrap::new(now, me, disk.clone(), seeds, Some(expect))
}

/// Runs one random schedule per seed, and checks that no run forms two clusters. Returns the number
/// of runs that formed a cluster.
fn run(nodes: usize, expect: u32, wipes: bool) -> usize {
    let mut formed = 0;
    for seed in testkit::seeds(0..SEEDS) {
        let mut schedule = Schedule::new(seed, nodes, expect);
        for _ in 0..600 {
            schedule.step(wipes);
            let clusters =
                if wipes { schedule.clusters_on_disk() } else { schedule.formed.clone() };
            assert!(
                clusters.len() <= 1,
                "seed {seed}: {clusters:?}\n{}",
                schedule.trace.join("\n")
            );
        }
        formed += usize::from(!schedule.formed.is_empty());
    }
    formed
}

#[test]
fn random_schedules_form_at_most_one_cluster() {
    for (nodes, expect) in [(3, 2), (3, 3), (4, 3), (5, 3)] {
        let formed = run(nodes, expect, false);
        assert!(
            formed > 20 || testkit::seeds_are_overridden(),
            "{expect} of {nodes}: only {formed} of {SEEDS} schedules formed a cluster"
        );
    }
}

#[test]
fn random_schedules_with_disk_loss_form_one_cluster() {
    for nodes in [2, 3] {
        let formed = run(nodes, nodes as u32, true);
        assert!(
            formed > 20 || testkit::seeds_are_overridden(),
            "{nodes}: only {formed} of {SEEDS} schedules formed a cluster"
        );
    }
}

/// A node that restarts with an empty disk has a new id each time.
#[test]
fn founder_forms_cluster_after_many_lost_ids() {
    let seeds = [address("a"), address("b")];
    let mut now = Instant::from_nanos(1_000_000_000_000);
    let mut founder = machine(now, NodeId(1), &seeds[0], &Formation::Fresh, &seeds, 2);
    let forming = |proposes: &[u64]| Forming {
        formation: Formation::Fresh,
        proposes: proposes.iter().map(|id| NodeId(*id)).collect(),
    };
    for id in 2..500 {
        let introduction = Introduction {
            node: NodeId(id),
            generation: HybridTime(1),
            cluster: None,
            address: seeds[1].clone(),
            protocols: PROTOCOLS,
            engine: base::Engine::Raft,
        };
        founder.linked(now, &seeds[1], &introduction);
        founder.received(now, NodeId(id), &seeds[1], forming(&[]));
        assert_eq!(founder.message().proposes, [NodeId(1), NodeId(id)]);
        founder.unlinked(NodeId(id));
        now = now.after(Duration::from_secs(5));
    }
}

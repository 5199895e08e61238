//! Several simulated nodes with links that can be cut.

use crate::*;
use base::Duration;
use std::{collections::BTreeMap, string::String, vec::Vec};
use testkit::Wait;

pub(super) type Core = Distro<String, u32>;
type Sent = Message<String, u32>;

/// Delivery time of each message.
const LATENCY: Duration = Duration::from_millis(1);

/// Nodes n1, n2, … that are all linked at first.
pub(super) struct Network {
    pub(super) now: Now,
    pub(super) nodes: BTreeMap<NodeId, Core>,
    pub(super) links: testkit::Network<NodeId, Sent>,
    /// Number of sent messages by kind.
    pub(super) traffic: BTreeMap<&'static str, usize>,
    /// Warm-start snapshot of each node.
    snapshots: BTreeMap<NodeId, Vec<Record<String, u32>>>,
    /// Start time of each restarted node.
    generations: BTreeMap<NodeId, HybridTime>,
}

impl Network {
    pub(super) fn new(count: u64) -> Self {
        let mut network = Self {
            now: Now::START.after(Duration::from_secs(1)),
            nodes: BTreeMap::new(),
            links: testkit::Network::streams(LATENCY),
            traffic: BTreeMap::new(),
            snapshots: BTreeMap::new(),
            generations: BTreeMap::new(),
        };
        for id in 1..=count {
            network.start(NodeId(id));
        }
        network
    }

    pub(super) fn save_snapshot(&mut self, id: NodeId) {
        let listed = self.nodes[&id].after(None).filter(|(_, entry)| entry.listed());
        let records = listed.map(|(key, entry)| Record {
            key: key.clone(),
            version: entry.version,
            value: Some(entry.value),
        });
        self.snapshots.insert(id, records.collect());
    }

    /// Starts or restarts a node from its snapshot and links it to all others.
    pub(super) fn start(&mut self, id: NodeId) {
        let others: Vec<NodeId> = self.nodes.keys().copied().filter(|other| *other != id).collect();
        for other in &others {
            self.cut(id, *other);
        }
        let mut clock = HybridClock::default();
        let generation = clock.tick(self.now);
        let again = self.nodes.insert(id, Core::new(self.now, id, HybridClock::default()));
        self.generations.extend(again.map(|_| (id, generation)));
        for record in self.snapshots.get(&id).cloned().unwrap_or_default() {
            self.step(id, Input::Restore(record));
        }
        for other in others {
            self.step(other, Input::OwnerAlive { owner: id, generation });
            let generation = self.generations.get(&other).copied().unwrap_or(HybridTime(0));
            self.step(id, Input::OwnerAlive { owner: other, generation });
            self.link(id, other);
        }
    }

    pub(super) fn step(&mut self, id: NodeId, input: Input<String, u32>) {
        self.nodes.get_mut(&id).expect("a node").step(self.now, input);
        self.collect(id);
    }

    /// Queues the messages that a node sends.
    fn collect(&mut self, id: NodeId) {
        let node = self.nodes.get_mut(&id).expect("a node");
        while let Some(output) = node.poll() {
            let Output::Send { to, message } = output else { continue };
            *self.traffic.entry(kind(&message)).or_default() += 1;
            assert!(self.links.is_linked(&id, &to), "{id} sends to {to} without a link");
            self.links.send(self.now.instant, &id, &to, message);
        }
    }

    pub(super) fn cut(&mut self, a: NodeId, b: NodeId) {
        if self.links.cut(&a, &b) {
            self.step(a, Input::PeerDown { peer: b });
            self.step(b, Input::PeerDown { peer: a });
        }
    }

    pub(super) fn link(&mut self, a: NodeId, b: NodeId) {
        self.links.connect(&a, &b);
        self.step(a, Input::PeerUp { peer: b });
        self.step(b, Input::PeerUp { peer: a });
    }

    pub(super) fn wait(&mut self, time: Duration) {
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.deadline(), &mut self.now) {
            while let Some((from, to, message)) = self.links.receive(self.now.instant) {
                self.step(to, Input::Received { from, message });
            }
            let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
            for id in ids {
                if self.nodes[&id].deadline().is_some_and(|due| due <= self.now.instant) {
                    self.step(id, Input::Wake);
                }
            }
        }
    }

    fn deadline(&self) -> Option<Instant> {
        self.nodes.values().filter_map(Core::deadline).chain(self.links.deadline()).min()
    }
}

fn kind(message: &Sent) -> &'static str {
    match message {
        Message::Delta { .. } => "delta",
        Message::DeltaAck { .. } => "taken",
        Message::Digest { .. } => "digest",
        Message::Buckets { .. } => "buckets",
        Message::Versions { .. } => "versions",
        Message::More { .. } => "more",
        Message::Fetch { .. } => "wanted",
    }
}

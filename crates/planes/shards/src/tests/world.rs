//! A cluster in virtual time. The same seed gives the same run.
//!
//! The log is a list. It commits every proposal that reaches the leader, even without a majority.
//! So the nodes meet more histories than a real log allows.

use super::{N1, laws::Laws, ms, node::Node, node_stores, rng, secs, store::Store};
use crate::{
    Acks, Cause, Command, Input, Message, Policy, Primary, Report, Request, Settings, Shard,
    ShardChange, ShardId, StoreName,
};
use base::{ConnectionId, Duration, HybridTime, Instant, LogIndex, NodeId, RequestId, Rng};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};
use testkit::{EventQueue, Faults};

/// Bytes around each message: length of the frame, version, hybrid time and kind.
const ENVELOPE_BYTES: usize = 4 + 1 + 8 + 1;

pub fn encoded_bytes(message: &Message) -> usize {
    ENVELOPE_BYTES + postcard::to_extend(message, Vec::new()).unwrap().len()
}

#[derive(Clone)]
pub enum Event {
    Message {
        from: NodeId,
        to: NodeId,
        message: Message,
    },
    Commit(Command),
    /// The timer of a node, with the time that it was set for.
    Wake(NodeId, Instant),
    /// Periodic: a node learns from the log and from gossip.
    Learn(NodeId),
    /// Periodic: a store works.
    Turn(StoreName),
    Order(StoreName),
    /// A report, with the generation of the node.
    Report(StoreName, u64, Report),
}

impl Event {
    /// The node that must run for an event to happen.
    fn receiver(&self) -> Option<NodeId> {
        match self {
            Self::Message { to: id, .. } | Self::Wake(id, _) => Some(*id),
            Self::Report(store, ..) => Some(store.node),
            Self::Commit(_) | Self::Learn(_) | Self::Turn(_) | Self::Order(_) => None,
        }
    }
}

pub struct World {
    /// Real time. No node can read it.
    pub now: Instant,
    pub rng: Rng,
    pub events: EventQueue<Event>,
    pub nodes: BTreeMap<NodeId, Node>,
    pub stores: BTreeMap<StoreName, Store>,
    pub laws: Laws,
    pub log: Vec<Command>,
    pub leader: Option<NodeId>,
    /// The voters of the consensus log.
    pub voters: BTreeSet<NodeId>,
    /// Nodes that an operator has removed from the cluster.
    pub removed: BTreeSet<NodeId>,
    pub message_faults: Faults,
    pub proposal_faults: Faults,
    /// Links that lose all new messages, as sender and receiver.
    pub cuts: BTreeSet<(NodeId, NodeId)>,
    /// Links that hold back their messages and proposals, oldest first. Unlike a TCP connection,
    /// they keep them through a restart of either node.
    pub held: BTreeMap<(NodeId, NodeId), VecDeque<Event>>,
    /// Further delay of single links.
    pub delays: BTreeMap<(NodeId, NodeId), Duration>,
    pub drops_failure_reports: bool,
    /// Whether the messages with shards of the map are lost.
    pub drops_maps: bool,
}

impl World {
    /// Starts a node for each number of stores. All nodes vote, and the first one leads the log.
    pub fn new(seed: u64, stores: &[u8], policy: Policy, drift_max: u64) -> Self {
        let mut world = Self {
            now: Instant::START,
            rng: rng(seed),
            events: EventQueue::default(),
            nodes: BTreeMap::new(),
            stores: BTreeMap::new(),
            laws: Laws::default(),
            log: Vec::new(),
            leader: Some(N1),
            voters: (1..=stores.len() as u64).map(NodeId).collect(),
            removed: BTreeSet::new(),
            message_faults: Faults::none(ms(1)),
            proposal_faults: Faults::none(ms(5)),
            cuts: BTreeSet::new(),
            held: BTreeMap::new(),
            delays: BTreeMap::new(),
            drops_failure_reports: false,
            drops_maps: false,
        };
        let expect = Some(stores.len() as u32);
        for (id, count) in world.voters.clone().into_iter().zip(stores) {
            let stores = (*count > 0).then(|| node_stores(*count, policy));
            for name in stores.iter().flat_map(|stores| stores.names(id)) {
                world.stores.insert(name, Store::default());
                world.events.schedule(world.now, Event::Turn(name));
            }
            let node = world.nodes.entry(id).or_default();
            // The extremes are the dangerous rates.
            node.clock.drift = world.rng.below(2) * drift_max;
            node.settings = Settings { stores, expect };
            world.events.schedule(world.now.after(ms(10)), Event::Learn(id));
        }
        world.voters.clone().into_iter().for_each(|id| world.start(id));
        world
    }

    /// A healthy cluster with one shard on the first `copies` nodes. The first node has the
    /// primary, the last one leads the log.
    pub fn with_one_shard(nodes: usize, copies: usize, acks: Acks) -> Self {
        let stores: Vec<u8> = (0..nodes).map(|at| u8::from(at < copies)).collect();
        let policy = Policy { replicas: copies as u8 - 1, acks, ..Policy::default() };
        let mut world = Self::new(0, &stores, policy, 0);
        world.leader = Some(NodeId(nodes as u64));
        world.run(secs(5));
        world.settle();
        assert_eq!(world.lease_holder(0).map(|store| store.node), Some(N1));
        world
    }

    pub fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.get_mut(&id).expect("a node of the world")
    }

    pub fn is_running(&self, id: NodeId) -> bool {
        self.nodes[&id].plane.is_some() && self.nodes[&id].paused_until <= self.now
    }

    /// Whether the log, gossip and replication pass in this direction now.
    pub fn is_linked(&self, from: NodeId, to: NodeId) -> bool {
        !self.cuts.contains(&(from, to)) && !self.held.contains_key(&(from, to))
    }

    /// Holds back everything that is sent in this direction from now on.
    pub fn hold(&mut self, from: NodeId, to: NodeId) {
        if from != to {
            self.held.entry((from, to)).or_default();
        }
    }

    /// Lets held events arrive, in their order.
    pub fn deliver(&mut self, events: impl IntoIterator<Item = Event>) {
        for event in events {
            self.events.schedule(self.now, event);
        }
    }

    pub fn cut(&mut self, one: NodeId, other: NodeId) {
        self.cuts.extend([(one, other), (other, one)].into_iter().filter(|_| one != other));
    }

    pub fn isolate(&mut self, id: NodeId) {
        let all: Vec<NodeId> = self.nodes.keys().copied().collect();
        all.into_iter().for_each(|other| self.cut(id, other));
    }

    pub fn send(&mut self, from: NodeId, to: NodeId, message: &Message) {
        self.node(from).sent_bytes += encoded_bytes(message);
        self.node(from).sent_messages += 1;
        if self.drops_maps && message.is_map() {
            return;
        }
        let sent = self.now.after(self.delays.get(&(from, to)).copied().unwrap_or_default());
        let event = Event::Message { from, to, message: message.clone() };
        self.post((from, to), self.message_faults, sent, event);
    }

    pub fn propose(&mut self, from: NodeId, command: Command) {
        if let Some(leader) = self.leader {
            self.post((from, leader), self.proposal_faults, self.now, Event::Commit(command));
        }
    }

    fn post(&mut self, link: (NodeId, NodeId), faults: Faults, sent: Instant, event: Event) {
        if self.cuts.contains(&link) {
            return;
        }
        if let Some(held) = self.held.get_mut(&link) {
            return held.push_back(event);
        }
        let copies =
            usize::from(!faults.loses(&mut self.rng)) + usize::from(faults.doubles(&mut self.rng));
        for event in std::iter::repeat_n(event, copies) {
            self.events.schedule(sent.after(faults.delay(&mut self.rng)), event);
        }
    }

    pub fn commit(&mut self, command: Command) {
        self.laws.commit(LogIndex(self.log.len() as u64 + 1), &command, &self.stores);
        self.log.push(command);
    }

    /// Commits a `Promote` of a store as it is now, whatever the state of the primary.
    pub fn promote(&mut self, store: StoreName, cause: Cause) {
        let Some((shard, present)) = self.laws.map.shard_of(store) else { return };
        let (run, position) = (self.stores[&store].run, self.stores[&store].position());
        let position = position.filter(|position| position.lineage == present.lineage);
        let cause = if present.primary.is_none() { Cause::First } else { cause };
        let change = ShardChange::Promote(Primary { store, run, position, cause, unix_ms: 0 });
        self.commit(Command::Change { shard, expected: present.version, change });
    }

    pub fn request(&mut self, node: NodeId, request: Request) {
        let from = ConnectionId { node, boot: HybridTime(0), counter: 0 };
        self.step(node, Input::Request { from, id: RequestId(0), request });
    }

    /// A shard of the committed map.
    pub fn shard(&self, id: ShardId) -> Arc<Shard> {
        self.laws.map.shards[&id].clone()
    }

    pub fn lease_holder(&self, id: ShardId) -> Option<StoreName> {
        let lineage = self.shard(id).lineage;
        let holds = |store: &Store| store.lease(self.now).is_some_and(|it| it.lineage == lineage);
        self.stores.iter().find(|(_, store)| holds(store)).map(|(name, _)| *name)
    }

    /// Whether the map has the present voters, each primary has its lease, and all replicas are in
    /// sync.
    fn is_healthy(&self) -> bool {
        let map = &self.laws.map;
        let is_healthy = |shard: &Arc<Shard>| {
            let lease = shard.primary.and_then(|it| self.stores[&it.store].lease(self.now));
            lease.is_some_and(|lease| lease.epoch == shard.epoch && !lease.holds_writes)
                && shard.in_sync.len() + 1 == shard.stores.len()
        };
        (&map.voters.current, &map.voters.former) == (&self.voters, &None)
            && !map.shards.is_empty()
            && map.shards.values().all(is_healthy)
    }

    /// Runs until the cluster is healthy.
    #[track_caller]
    pub fn settle(&mut self) {
        let end = self.now.after(secs(30));
        while !self.is_healthy() {
            assert!(self.now < end, "not healthy at {end}: {:#?}", self.laws.map);
            self.run(ms(100));
        }
    }

    pub fn run(&mut self, duration: Duration) {
        let end = self.now.after(duration);
        while let Some((time, event)) = self.events.pop_until(end) {
            self.now = time;
            match event.receiver().map(|id| self.nodes[&id].paused_until) {
                Some(until) if time < until => self.events.schedule(until, event),
                Some(_) | None => self.handle(event),
            }
        }
        self.now = end;
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Message { from, to, message } => self.step(to, Input::Peer(from, message)),
            Event::Commit(command) => self.commit(command),
            Event::Wake(id, at) => {
                if self.node(id).wake.take_if(|wake| *wake == at).is_some() {
                    self.step(id, Input::Wake);
                }
            }
            Event::Learn(id) => {
                if self.is_running(id) {
                    self.gossip(id);
                    self.follow_log(id);
                }
                self.repeat(event, 20..200);
            }
            Event::Turn(name) => {
                self.work(name, false);
                self.repeat(event, 20..100);
            }
            Event::Order(name) => self.work(name, true),
            Event::Report(name, generation, report) => {
                if self.nodes[&name.node].generation == generation {
                    self.step(name.node, Input::Report(name.number, report));
                }
            }
        }
    }

    fn repeat(&mut self, event: Event, millis: std::ops::Range<u64>) {
        let delay = ms(millis.start + self.rng.below(millis.end - millis.start));
        self.events.schedule(self.now.after(delay), event);
    }

    fn work(&mut self, name: StoreName, only_obeys: bool) {
        if let Some(report) = self.turn(name, only_obeys) {
            let event = Event::Report(name, self.nodes[&name.node].generation, report);
            self.events.schedule(self.now.after(ms(1)), event);
        }
    }
}

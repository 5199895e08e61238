//! A node of the world: the shipped plane, with models of the consensus log and of gossip around
//! it.

use super::{
    ms, secs,
    world::{Event, World},
};
use crate::{
    Effect, Input, Member, Members, Output, RemovalRefusal, Reply, Settings, Shards, StoreName,
    announcement::Announcement,
};
use base::{Duration, HybridTime, Instant, LogIndex, NodeId, Now, Row};
use std::{collections::BTreeMap, mem};
use testkit::Tables;

/// Gossip declares a node dead after this time without contact.
const SUSPICION: Duration = secs(5);

/// The monotonic clock of one run. It starts at zero.
#[derive(Clone, Copy, Default)]
pub struct Clock {
    started: Instant,
    /// It is faster than real time by this many thousandths.
    pub drift: u64,
}

impl Clock {
    pub fn read(self, real: Instant) -> Instant {
        Instant::from_nanos(real.since(self.started).as_nanos() as u64 * (1000 + self.drift) / 1000)
    }

    fn real_time_of(self, local: Instant) -> Instant {
        self.started
            .after(Duration::from_nanos((local.as_nanos() * 1000).div_ceil(1000 + self.drift)))
    }
}

#[derive(Default)]
pub struct Node {
    pub settings: Settings,
    /// `None` while it is down.
    pub plane: Option<Shards>,
    pub generation: u64,
    pub clock: Clock,
    pub paused_until: Instant,
    /// Whether it receives no entries, although its links work.
    pub is_log_blocked: bool,
    /// The rows of each applied entry.
    pub rows: Vec<Vec<Row>>,
    /// Length of the log at its start, until it has caught up.
    catches_up_at: Option<usize>,
    leader: Option<NodeId>,
    pub members: Members,
    last_seen: BTreeMap<NodeId, Instant>,
    announcement: Vec<u8>,
    /// The outcome of the last removal of a cache that it has refused or applied.
    pub removal: Option<Result<(), RemovalRefusal>>,
    /// Real time of its next `Wake`.
    pub wake: Option<Instant>,
    /// Encoded size of all its messages.
    pub sent_bytes: usize,
    pub sent_messages: usize,
    /// Time that its plane has computed on the machine of the test. It is only printed.
    pub busy: Duration,
}

fn tables(rows: &[Vec<Row>]) -> Vec<Row> {
    let mut tables = Tables::default();
    tables.write(rows.iter().flatten().cloned());
    tables.rows()
}

impl World {
    /// Starts a node that is down, with the map of its rows.
    pub fn start(&mut self, id: NodeId) {
        let (now, rng, log_len) = (self.now, self.rng.fork(), self.log.len());
        let absent = self.nodes.keys().map(|id| (*id, Member::default())).collect();
        let node = self.node(id);
        node.plane = Some(Shards::new(id, node.settings.clone(), Now::START, rng));
        node.generation += 1;
        node.clock.started = now;
        node.catches_up_at = Some(log_len);
        node.leader = None;
        node.members = Members { nodes: absent, ..Members::default() };
        let (rows, clock) = (tables(&node.rows), node.clock);
        self.step(id, Input::Restore(rows));
        self.step(id, Input::Restored);
        for name in self.stores_of(id) {
            let run = self.rng.next_u64();
            self.store(name).start(run, clock);
        }
    }

    /// Kills a node. Each of its stores loses its last `lost` writes.
    pub fn crash(&mut self, id: NodeId, lost: usize) {
        let node = self.node(id);
        node.plane = None;
        node.wake = None;
        node.paused_until = Instant::START;
        node.announcement.clear();
        self.stores_of(id).into_iter().for_each(|name| self.store(name).crash(lost));
    }

    fn stores_of(&self, id: NodeId) -> Vec<StoreName> {
        self.stores.keys().copied().filter(|name| name.node == id).collect()
    }

    pub fn step(&mut self, id: NodeId, input: Input) {
        let (real, node) = (self.now, self.node(id));
        let Some(plane) = &mut node.plane else { return };
        let (instant, is_wake) = (node.clock.read(real), input == Input::Wake);
        #[allow(clippy::disallowed_methods)]
        let stopwatch = std::time::Instant::now();
        plane.step(Now { instant, unix_ms: real.as_nanos() / 1_000_000 }, input);
        let deadline = plane.deadline();
        assert!(!is_wake || deadline.is_none_or(|it| it > instant), "a deadline stays in the past");
        let outputs: Vec<Output> = std::iter::from_fn(|| plane.poll()).collect();
        node.busy += stopwatch.elapsed();
        plane.check_invariants();
        let wake = deadline.map(|deadline| node.clock.real_time_of(deadline).max(real));
        if let Some(wake) = wake.filter(|wake| node.wake.is_none_or(|old| *wake < old)) {
            node.wake = Some(wake);
            self.events.schedule(wake, Event::Wake(id, wake));
        }
        outputs.into_iter().for_each(|output| self.carry_out(id, output));
    }

    fn carry_out(&mut self, id: NodeId, output: Output) {
        match output {
            Output::ProposeInternal(command) | Output::Propose { command, .. } => {
                self.propose(id, command);
            }
            Output::Reply { reply: Reply::Removal(it), .. } => self.node(id).removal = Some(it),
            Output::Publish(view) if view.map.version > LogIndex(0) => {
                self.laws.check_map(&view.map)
            }
            Output::Effect(Effect::Peer(to, message)) => {
                self.laws.check_message(self.now, id, &message, &self.stores);
                self.send(id, to, &message);
            }
            Output::Effect(Effect::Announce(bytes)) if self.drops_failure_reports => {
                let failures = Default::default();
                let announcement = Announcement { failures, ..Announcement::decode(&bytes) };
                self.node(id).announcement = announcement.encode();
            }
            Output::Effect(Effect::Announce(bytes)) => self.node(id).announcement = bytes,
            Output::Effect(Effect::Order(number, order)) => {
                let name = StoreName { node: id, number };
                if self.store(name).inbox.replace(*order).is_none() {
                    let delay = ms(self.rng.below(4));
                    self.events.schedule(self.now.after(delay), Event::Order(name));
                }
            }
            Output::Effect(Effect::YieldCache) => {}
            Output::Effect(Effect::Left) => self.crash(id, 0),
            Output::Halt(reason) => panic!("{id} halts: {reason}"),
            Output::Reply { .. }
            | Output::Publish(_)
            | Output::Event(..)
            | Output::Effect(Effect::Deliver { .. } | Effect::Notice(_)) => {}
        }
    }

    /// Learns the leader and its entries. A node that is cut off keeps its old leader.
    pub fn follow_log(&mut self, id: NodeId) {
        let leader = self.leader;
        if leader.is_some_and(|it| !self.is_linked(it, id)) || self.nodes[&id].is_log_blocked {
            return;
        }
        if mem::replace(&mut self.node(id).leader, leader) != leader {
            self.step(id, Input::Leader(leader));
        }
        let missing = (self.log.len() - self.nodes[&id].rows.len()) as u64;
        if missing > 0 {
            let count = 1 + self.rng.below(2 * missing).min(missing - 1);
            self.apply(id, count as usize);
        }
        let node = self.node(id);
        if leader.is_some() && node.catches_up_at.take_if(|at| *at <= node.rows.len()).is_some() {
            self.step(id, Input::CaughtUp);
        }
    }

    /// Applies the next entries. Sometimes their result then arrives as a snapshot.
    fn apply(&mut self, id: NodeId, count: usize) {
        let node = self.nodes.get_mut(&id).expect("a node of the world");
        let Some(plane) = &mut node.plane else { return };
        for (at, command) in self.log.iter().enumerate().skip(node.rows.len()).take(count) {
            let applied = plane.apply(LogIndex(at as u64 + 1), command.clone());
            node.rows.push(applied.rows);
            if let Reply::Removal(outcome) = applied.outcome {
                node.removal = Some(outcome);
            }
        }
        if self.rng.below(10) > 0 {
            return self.step(id, Input::Applied);
        }
        for input in [Input::Reset, Input::Restore(tables(&node.rows)), Input::Restored] {
            self.step(id, input);
        }
    }

    /// Learns the records of the nodes that reach this one, directly or through another node.
    pub fn gossip(&mut self, id: NodeId) {
        let (now, mut members) = (self.now, self.nodes[&id].members.clone());
        members.voters = self.voters.clone();
        members.removed = self.removed.clone();
        members.nodes.retain(|id, _| !self.removed.contains(id));
        for (other, member) in &mut members.nodes {
            let relays = |via: &NodeId| {
                self.is_running(*via) && self.is_linked(*other, *via) && self.is_linked(*via, id)
            };
            if self.is_running(*other) && self.nodes.keys().any(relays) {
                let Node { generation, announcement, .. } = &self.nodes[other];
                let (generation, announcement) =
                    (Some(HybridTime(*generation)), announcement.clone());
                *member = Member { generation, is_up: true, announcement };
                self.node(id).last_seen.insert(*other, now);
            } else {
                let last_seen = self.nodes[&id].last_seen.get(other);
                member.is_up &= last_seen.is_some_and(|at| now.since(*at) < SUSPICION);
            }
        }
        if members != self.nodes[&id].members {
            self.node(id).members = members.clone();
            self.step(id, Input::Members(members));
        }
    }
}

//! Gossip: bare `gossip` cores that exchange datagrams. Whole nodes are not needed here, and a
//! thousand would not fit.

mod fields;
mod members;

use super::{Scene, around};
use crate::{
    recorder::{Label, Recorder, Weight},
    story::{CacheConsistency, Detail, ProcessChange, Request, Setup},
    trace::{EventKind, Fate, Node, Process, Role},
};
use base::{Duration, Instant, NodeId, Now, Rng};
use gossip::{
    Address, Body, Delta, Description, Fact, Generation, Gossip, Input, Member, Message, Output,
    Protocols, RecordVersion, Roles, Settings, Update,
};
use sim::EventQueue;
use std::collections::{BTreeMap, BTreeSet};

const CLUSTER: u32 = 1;

pub(super) struct Swarm {
    setup: Setup,
    pub(super) recorder: Recorder,
    rng: Rng,
    nodes: Vec<SwarmNode>,
    queue: EventQueue<(usize, Delivery)>,
    cut: BTreeSet<(usize, usize)>,
    latencies: BTreeMap<(usize, usize), Duration>,
    messages_sent: u64,
    /// Numbers of the messages that the step `drop` has removed.
    dropped: BTreeSet<u64>,
    news: Option<News>,
}

#[derive(Default)]
struct SwarmNode {
    /// `None` while the node is stopped.
    core: Option<Gossip>,
    wake_at: Option<Instant>,
    paused_until: Instant,
}

enum Delivery {
    Wake,
    Message { number: u64, from: usize, message: Message },
}

/// A version of one node's record.
#[derive(Clone, Copy)]
struct News {
    origin: NodeId,
    version: (Generation, RecordVersion),
    since: Instant,
}

impl News {
    fn is_in(&self, member: &Member) -> bool {
        member.node() == self.origin && (member.generation(), member.record.version) >= self.version
    }
}

/// Settings of a node that starts at this time.
pub(crate) fn gossip_settings(setup: &Setup, index: usize, now: Instant) -> Settings {
    // A generation that is exactly one above an earlier one would look like a duplicate of the
    // node.
    let generation = Generation(2 * now.as_nanos() + 2);
    let settings = Settings::new(NodeId(index as u64 + 1), generation, CLUSTER);
    Settings { gossip_fanout: setup.fanout.unwrap_or(settings.gossip_fanout), ..settings }
}

pub(super) fn address(index: usize) -> Address {
    Address::new(&format!("10.1.{}.{}:7848", index / 250, index % 250 + 1)).expect("it is plain")
}

/// The record of a node, with a number that its news changes.
pub(super) fn description(index: usize, news: u64) -> Description {
    let facts = vec![Fact { key: 1, value: news.to_le_bytes().into() }];
    Description {
        addresses: vec![address(index)],
        roles: Roles(0),
        protocols: Protocols { min: 1, max: 1 },
        facts,
    }
}

pub(super) fn clocks(instant: Instant) -> Now {
    Now { instant, unix_ms: instant.as_nanos() / 1_000_000 }
}

pub(super) fn new_core(settings: Settings, now: Instant, seeds: Vec<Address>, rng: Rng) -> Gossip {
    let description = description(settings.node.0 as usize - 1, 0);
    Gossip::new(clocks(now), settings, description, seeds, rng).expect("the settings are valid")
}

/// Gives a new core the list of all members, as its first contact with a cluster does.
pub(super) fn introduce(core: &mut Gossip, all: &[Member]) {
    let members: Vec<Member> =
        all.iter().filter(|it| it.node() != core.own().node()).cloned().collect();
    let (from, sender) = (members[0].record.address().clone(), members[0].node());
    let body = Body::Delta(Delta { members, wants: Vec::new(), wants_all: false });
    let message = Message { cluster: CLUSTER, from: sender, body, updates: Vec::new() };
    core.step(clocks(Instant::START), Input::Received { from, message });
}

impl Swarm {
    /// Starts the founders, which all know each other.
    pub(super) fn new(setup: &Setup) -> Self {
        let (mut rng, start) = (sim::seeded(setup.seed), Instant::START);
        let core =
            |index| new_core(gossip_settings(setup, index, start), start, Vec::new(), rng.fork());
        let cores: Vec<Gossip> = (0..setup.founders).map(core).collect();
        let members: Vec<Member> = cores.iter().map(|core| core.own().clone()).collect();
        let recorder = Recorder::new(start, &setup.nodes, setup.latency);
        let (nodes, queue, cut, latencies) = Default::default();
        let mut swarm = Self {
            setup: setup.clone(),
            recorder,
            rng,
            nodes,
            queue,
            cut,
            latencies,
            messages_sent: 0,
            dropped: BTreeSet::new(),
            news: None,
        };
        swarm.nodes.resize_with(setup.machines, SwarmNode::default);
        for node in &setup.nodes {
            swarm.recorder.update(*node, EventKind::Role(Role::new("peer", None)), true);
        }
        for spare in &setup.nodes[setup.founders..] {
            swarm.recorder.set_process(*spare, Process::Stopped);
        }
        for (index, mut core) in cores.into_iter().enumerate() {
            introduce(&mut core, &members);
            swarm.nodes[index].core = Some(core);
            swarm.carry_out(index);
        }
        swarm
    }

    fn step(&mut self, index: usize, input: Input) {
        if let Some(core) = &mut self.nodes[index].core {
            core.step(clocks(self.recorder.now), input);
            self.carry_out(index);
        }
    }

    fn carry_out(&mut self, index: usize) {
        if self.setup.is_session {
            self.observe_variables(index);
        }
        if self.setup.detail == Detail::High {
            self.observe_members(index);
        }
        while let Some(output) = self.nodes[index].core.as_mut().and_then(Gossip::poll) {
            match output {
                Output::Send { to: Some(to), message, .. } => {
                    self.transmit(index, to.0 as usize - 1, message)
                }
                Output::Send { address: seed, message, .. } => {
                    let to = (0..self.nodes.len()).find(|to| address(*to) == seed);
                    self.transmit(index, to.expect("seeds are nodes"), message);
                }
                Output::Event(gossip::Event::LeaveDone) => {
                    self.change_process(index, ProcessChange::Kill)
                }
                Output::Changed { .. } | Output::Event(_) => {}
            }
        }
        let node = &mut self.nodes[index];
        let deadline =
            node.core.as_ref().and_then(Gossip::deadline).map(|at| at.max(self.recorder.now));
        if let Some(deadline) =
            deadline.filter(|at| node.wake_at.is_none_or(|wake_at| *at < wake_at))
        {
            node.wake_at = Some(deadline);
            self.queue.push(deadline, (index, Delivery::Wake));
        }
    }

    /// The current round, if the message carries the news.
    fn round_of(&self, message: &Message) -> Option<u32> {
        let news = self.news?;
        let has_update =
            message.updates.iter().any(|it| matches!(it, Update::Member(it) if news.is_in(it)));
        let has_news = match &message.body {
            Body::Delta(delta) => delta.members.iter().any(|member| news.is_in(member)),
            Body::Digest(digest) => news.is_in(&digest.member),
            _ => false,
        };
        let interval = gossip_settings(&self.setup, 0, news.since).gossip_interval;
        (has_update || has_news).then(|| {
            (self.recorder.now.since(news.since).as_nanos() / interval.as_nanos()) as u32 + 1
        })
    }

    fn transmit(&mut self, from: usize, to: usize, message: Message) {
        let round = self.round_of(&message);
        let weight = if round.is_some() { Weight::Notable } else { Weight::Periodic };
        let mut label = match message.body {
            Body::Gossip => Label::new("Gossip", weight),
            Body::Probe { .. } => Label::new("Probe", weight),
            Body::IndirectProbe { .. } => Label::new("IndirectProbe", weight),
            Body::Ack { .. } => Label::reply("Ack", weight),
            Body::Nack { .. } => Label::reply("Nack", weight),
            Body::Digest(_) | Body::Summary(_) | Body::Delta(_) => Label::new("Exchange", weight),
        };
        if self.setup.detail == Detail::High {
            label = label.carrying(&self.subjects(from, to, &message));
        }
        let (min, max) =
            around(self.latencies.get(&(from, to)).copied().unwrap_or(self.setup.latency));
        let latency = min + Duration::from_nanos(self.rng.below((max - min).as_nanos() as u64 + 1));
        let end = self.recorder.now.after(latency);
        self.messages_sent += 1;
        let (number, ends) = (self.messages_sent, (Node::new(from), Node::new(to)));
        self.recorder.sent(number, ends, Label { round, ..label }, message.encoded_len(), end);
        if self.setup.is_session {
            self.recorder.set_handling(number, fields::handling(&message));
        }
        if self.cut.contains(&(from, to)) || self.rng.below(100) < self.setup.loss_percent {
            return self.recorder.stopped(number, Fate::Lost);
        }
        self.queue.push(end, (to, Delivery::Message { number, from, message }));
    }

    fn receive(&mut self, to: usize, number: u64, from: usize, message: Message) {
        let knew = self.recorder.states[&Node::new(to)].learned.is_some();
        let round = self.recorder.in_flight(number).and_then(|recorded| {
            recorded.duplicate = knew && recorded.round.is_some();
            recorded.round
        });
        self.recorder.arrived(number);
        self.step(to, Input::Received { from: address(from), message });
        let knows = |(core, news): (&Gossip, News)| {
            core.member(news.origin).is_some_and(|it| news.is_in(it))
        };
        if let Some(round) =
            round.filter(|_| self.nodes[to].core.as_ref().zip(self.news).is_some_and(knows))
        {
            self.recorder.update(Node::new(to), EventKind::Learn { round }, false);
        }
    }

    /// Changes the record of a node, unless it is stopped.
    pub(super) fn announce(&mut self, index: usize) {
        let Some(core) = &mut self.nodes[index].core else { return };
        let since = self.recorder.now;
        core.step(clocks(since), Input::SetLocal(description(index, since.as_nanos() + 1)));
        let own = core.own();
        self.news = Some(News {
            origin: own.node(),
            version: (own.generation(), own.record.version),
            since,
        });
        self.setup
            .nodes
            .iter()
            .for_each(|node| self.recorder.update(*node, EventKind::Forget, false));
        self.recorder.update(Node::new(index), EventKind::Learn { round: 0 }, false);
        self.carry_out(index);
    }
}

impl Scene for Swarm {
    fn recorder(&mut self) -> &mut Recorder {
        &mut self.recorder
    }

    fn advance(&mut self, until: Instant) -> bool {
        if self.queue.first().is_none_or(|at| at > until) {
            self.recorder.now = until;
            return false;
        }
        let (now, (index, delivery)) = self.queue.pop().expect("it is due");
        self.recorder.now = now;
        let node = &mut self.nodes[index];
        match delivery {
            delivery if node.paused_until > now => {
                self.queue.push(node.paused_until, (index, delivery))
            }
            Delivery::Wake if node.wake_at.take_if(|at| *at <= now).is_some() => {
                self.step(index, Input::Wake)
            }
            Delivery::Wake => {}
            Delivery::Message { number, .. } if self.dropped.contains(&number) => {}
            Delivery::Message { number, from, message } => {
                self.receive(index, number, from, message)
            }
        }
        true
    }

    fn set_cut(&mut self, from: usize, to: usize, is_cut: bool) {
        if is_cut {
            self.cut.insert((from, to));
        } else {
            self.cut.remove(&(from, to));
        }
    }

    fn set_latency(&mut self, from: usize, to: usize, latency: Duration) {
        self.latencies.insert((from, to), latency);
    }

    fn set_disk_time(&mut self, _: usize, _: Option<Duration>) {}

    fn change_process(&mut self, index: usize, change: ProcessChange) {
        let (node, now) = (Node::new(index), self.recorder.now);
        match change {
            ProcessChange::Stop => self.step(index, Input::Leave),
            // Datagrams have no connection that could close, so both look the same.
            ProcessChange::Kill | ProcessChange::PowerOff => {
                self.nodes[index] = SwarmNode::default();
                self.recorder.set_process(node, Process::Stopped);
                self.recorder.update(node, EventKind::Forget, true);
            }
            ProcessChange::Start => {
                // A new node knows one address, so the others can only learn of it by gossip.
                let seeds_count = if index < self.setup.founders { 3 } else { 1 };
                let seeds = (0..self.nodes.len())
                    .filter(|seed| *seed != index)
                    .take(seeds_count)
                    .map(address)
                    .collect();
                let core =
                    new_core(gossip_settings(&self.setup, index, now), now, seeds, self.rng.fork());
                // The new record of a node replaces its own news.
                if self.news.is_some_and(|news| news.is_in(core.own())) {
                    self.recorder.update(node, EventKind::Learn { round: 0 }, true);
                }
                self.nodes[index].core = Some(core);
                self.recorder.set_process(node, Process::Up);
                self.carry_out(index);
            }
            ProcessChange::Pause(time) => self.nodes[index].paused_until = now.after(time),
        }
    }

    fn drop_message(&mut self, number: u64) {
        self.dropped.insert(number);
    }

    fn expire_election_timer(&mut self, _: usize) {
        unreachable!("gossip has no elections")
    }

    fn configure_cache(&mut self, _: CacheConsistency) {
        unreachable!("gossip has no cache")
    }

    fn send(&mut self, request: &Request, _: bool) {
        self.announce(request.client.node.index);
    }

    fn is_settled(&self) -> bool {
        true
    }

    fn syncs(&self) -> u64 {
        0
    }

    fn violations(&self) -> Vec<String> {
        // The invariants of a core are assertions.
        self.nodes.iter().filter_map(|node| node.core.as_ref()).for_each(Gossip::check);
        Vec::new()
    }
}

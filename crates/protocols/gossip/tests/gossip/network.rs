//! A simulated network of `Gossip` state machines in virtual time. Loss, delay, duplicates, cut
//! links, and slow and stopped nodes are all determined by one random seed.
//!
//! Unlike in `testkit::Network`, messages and timers share one queue, so a slow node delays both
//! and keeps their order. Also, cutting a link does not drop the messages that are already in
//! transit.
#![allow(dead_code, reason = "the tests and the measuring program share it, and each uses a part")]

use base::{Duration, Instant, Lane, NodeId, Now, Rng};
use gossip::{
    Address, Body, Delta, Description, Fact, Generation, Gossip, Input, Member, Message, Output,
    Protocols, Roles, Settings, Update,
};
use std::collections::{BTreeMap, BTreeSet};
use testkit::{EventQueue, Faults};

/// Overhead of IPv4 and UDP per message.
pub const DATAGRAM_FRAME_BYTES: u64 = 28;

/// Cluster number of all simulated nodes.
pub const CLUSTER: u32 = 0x00c0_ffee;

/// A local network without faults.
pub const LAN: Faults =
    Faults { delay_max: Duration::from_millis(2), ..Faults::none(Duration::from_micros(200)) };

/// A local network that loses messages.
pub const fn lossy(lost_per_mille: u64) -> Faults {
    Faults { lost_per_mille, ..LAN }
}

/// A node that hangs periodically.
#[derive(Clone, Copy, Debug)]
pub struct Slow {
    pub works: Duration,
    pub hangs: Duration,
    /// Whether only incoming messages are delayed. Otherwise the whole node pauses, including its
    /// timers.
    pub deaf_only: bool,
}

/// Traffic sent by a node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sent {
    pub messages: u64,
    /// Bytes including the overhead of datagrams.
    pub bytes: u64,
    /// The part of `bytes` for exchanges.
    pub bulk_bytes: u64,
}

pub struct Node {
    pub id: NodeId,
    pub address: Address,
    /// The core; `None` while the node is stopped.
    pub core: Option<Gossip>,
    pub slow: Option<Slow>,
    /// End of a pause. Messages and timers wait until then.
    pub stands_until: Option<Instant>,
    pub sent: Sent,
    starts_count: u64,
    wake_at: Option<Instant>,
}

/// An output of a node, other than a message.
#[derive(Clone, Debug)]
pub struct Recorded {
    pub at: Instant,
    /// Index of the node.
    pub by: usize,
    pub output: Output,
}

#[derive(Debug)]
enum Event {
    Arrival { to: usize, from: Address, message: Message },
    Wake { node: usize },
}

pub struct Network {
    pub now: Instant,
    /// Wall clock at the start, in milliseconds.
    pub wall_ms: u64,
    pub rng: Rng,
    pub faults: Faults,
    pub nodes: Vec<Node>,
    /// Changes and events of all nodes, if `records` is set.
    pub recorded: Vec<Recorded>,
    pub records: bool,
    /// One line for each message, if `traces` is set.
    pub trace: Vec<(Instant, String)>,
    pub traces: bool,
    /// Blocked links: index of the sender, index of the receiver.
    cut: BTreeSet<(usize, usize)>,
    by_address: BTreeMap<Address, usize>,
    events: EventQueue<Event>,
}

/// Scatters ids over 32 bits, like real ones. Small ids would make messages shorter.
pub fn scattered(index: usize) -> NodeId {
    NodeId(1 + u64::from((index as u32 + 1).wrapping_mul(0x9e37_79b1)))
}

pub fn address(index: usize) -> Address {
    Address::new(&format!("10.20.{}.{}:7848", index / 250, index % 250 + 1)).expect("it is plain")
}

pub fn description(address: Address) -> Description {
    Description {
        addresses: vec![address],
        roles: Roles(0b111),
        protocols: Protocols { min: 1, max: 2 },
        facts: vec![Fact { key: 1, value: Box::from(*b"zone-a") }],
    }
}

impl Network {
    pub fn new(seed: u64, faults: Faults) -> Self {
        let mut bytes = [7; 32];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        Self {
            now: Instant::START,
            wall_ms: 1_790_000_000_000,
            rng: Rng::from_seed(bytes),
            faults,
            nodes: Vec::new(),
            recorded: Vec::new(),
            records: true,
            trace: Vec::new(),
            traces: false,
            cut: BTreeSet::new(),
            by_address: BTreeMap::new(),
            events: EventQueue::default(),
        }
    }

    /// Creates nodes that already list each other.
    pub fn formed(seed: u64, faults: Faults, count: usize, adapt: impl Fn(&mut Settings)) -> Self {
        let mut network = Self::new(seed, faults);
        network.records = false;
        for index in 0..count {
            network.add(scattered(index), address(index));
            network.start(index, Vec::new(), &adapt);
        }
        let members: Vec<Member> =
            network.nodes.iter().map(|node| node.core().own().clone()).collect();
        for index in 0..count {
            let from = (index + 1) % count;
            let mut members = members.clone();
            members.remove(index);
            let delta = Delta { members, wants: Vec::new(), wants_all: false };
            let message = Message {
                cluster: CLUSTER,
                from: network.nodes[from].id,
                body: Body::Delta(delta),
                updates: Vec::new(),
            };
            let from = network.nodes[from].address.clone();
            network.step(index, Input::Received { from, message });
        }
        network.records = true;
        network
    }

    /// Adds a node without starting it, and returns its index.
    pub fn add(&mut self, id: NodeId, address: Address) -> usize {
        self.by_address.insert(address.clone(), self.nodes.len());
        self.nodes.push(Node {
            id,
            address,
            core: None,
            slow: None,
            stands_until: None,
            sent: Sent::default(),
            starts_count: 0,
            wake_at: None,
        });
        self.nodes.len() - 1
    }

    /// Starts or restarts a node.
    pub fn start(&mut self, index: usize, seeds: Vec<Address>, adapt: impl Fn(&mut Settings)) {
        let wall_ms = self.wall_ms + self.now.as_nanos() / 1_000_000;
        let node = &mut self.nodes[index];
        // The generations of two starts within one millisecond must differ by more than one,
        // because a generation exactly one above a node's own reveals a duplicate.
        node.starts_count += 2;
        let generation = Generation((wall_ms << 16) + node.starts_count);
        let mut settings = Settings::new(node.id, generation, CLUSTER);
        adapt(&mut settings);
        let rng = self.rng.fork();
        let description = description(node.address.clone());
        let core = Gossip::new(at(self.now), settings, description, seeds, rng);
        node.core = Some(core.expect("the settings fit together"));
        node.wake_at = None;
        self.settle(index);
    }

    /// Stops a node without notice.
    pub fn stop(&mut self, index: usize) {
        self.nodes[index].core = None;
    }

    /// Changes a node's address. Messages to the old one are lost.
    pub fn rename(&mut self, index: usize, address: Address) {
        self.by_address.remove(&self.nodes[index].address);
        self.by_address.insert(address.clone(), index);
        self.nodes[index].address = address.clone();
        self.step(index, Input::SetLocal(description(address)));
    }

    /// Blocks messages in both directions.
    pub fn cut(&mut self, one: usize, other: usize) {
        self.cut.insert((one, other));
        self.cut.insert((other, one));
    }

    /// Blocks messages in one direction.
    pub fn cut_one_way(&mut self, from: usize, to: usize) {
        self.cut.insert((from, to));
    }

    pub fn part(&mut self, ones: &[usize], others: &[usize]) {
        for one in ones {
            for other in others {
                self.cut(*one, *other);
            }
        }
    }

    pub fn heal(&mut self) {
        self.cut.clear();
    }

    pub fn step(&mut self, index: usize, input: Input) {
        let now = at(self.now);
        if let Some(core) = &mut self.nodes[index].core {
            core.step(now, input);
            self.settle(index);
        }
    }

    pub fn run(&mut self, duration: Duration) {
        self.run_until(self.now.after(duration), |_| false);
    }

    /// Advances the time until `done` returns `true`, which is checked after each event. Returns
    /// `false` if `end` comes first.
    pub fn run_until(&mut self, end: Instant, mut done: impl FnMut(&mut Self) -> bool) -> bool {
        while let Some((due, event)) = self.events.pop_until(end) {
            self.now = due;
            self.handle(event);
            if done(self) {
                return true;
            }
        }
        self.now = end;
        done(self)
    }

    fn handle(&mut self, event: Event) {
        let (Event::Arrival { to: index, .. } | Event::Wake { node: index }) = event;
        let timer = matches!(event, Event::Wake { .. });
        if let Some(later) = self.hangs_until(index, timer) {
            self.events.schedule(later, event);
            return;
        }
        match event {
            Event::Arrival { to, from, message } => {
                self.step(to, Input::Received { from, message });
            }
            Event::Wake { node } => {
                let Some(wake_at) = self.nodes[node].wake_at else { return };
                if wake_at <= self.now {
                    self.nodes[node].wake_at = None;
                    self.step(node, Input::Wake);
                }
            }
        }
    }

    fn hangs_until(&self, index: usize, timer: bool) -> Option<Instant> {
        if let Some(until) = self.nodes[index].stands_until.filter(|until| self.now < *until) {
            return Some(until);
        }
        let Slow { works, hangs, deaf_only } = self.nodes[index].slow?;
        if deaf_only && timer {
            return None;
        }
        let cycle = (works + hangs).as_nanos() as u64;
        let phase = self.now.as_nanos() % cycle;
        let left = cycle - phase;
        (u128::from(phase) >= works.as_nanos()).then(|| self.now.after(Duration::from_nanos(left)))
    }

    /// Processes a node's outputs and schedules its next wake.
    fn settle(&mut self, index: usize) {
        while let Some(output) = self.nodes[index].core.as_mut().and_then(Gossip::poll) {
            match output {
                Output::Send { to: _, address, message, lane } => {
                    self.send(index, &address, message, lane);
                }
                Output::Changed { .. } | Output::Event(_) if self.records => {
                    self.recorded.push(Recorded { at: self.now, by: index, output });
                }
                Output::Changed { .. } | Output::Event(_) => {}
            }
        }
        let node = &mut self.nodes[index];
        let Some(due) = node.core.as_ref().and_then(Gossip::deadline) else { return };
        let due = due.max(self.now);
        if node.wake_at.is_none_or(|wake_at| due < wake_at) {
            node.wake_at = Some(due);
            self.events.schedule(due, Event::Wake { node: index });
        }
    }

    fn send(&mut self, from: usize, address: &Address, message: Message, lane: Lane) {
        let bytes = message.encoded_len() as u64 + DATAGRAM_FRAME_BYTES;
        let sent = &mut self.nodes[from].sent;
        sent.messages += 1;
        sent.bytes += bytes;
        if lane == Lane::Bulk {
            sent.bulk_bytes += bytes;
        }
        let to = self.by_address.get(address).copied();
        let cut = to.is_none_or(|to| self.cut.contains(&(from, to)));
        let lost = cut || self.faults.loses(&mut self.rng);
        if self.traces {
            let mark = if lost { " ✗" } else { "" };
            let line = format!("{}{mark}", show(&message, address));
            self.trace.push((self.now, line));
        }
        let Some(to) = to.filter(|_| !lost) else { return };
        let from = self.nodes[from].address.clone();
        if self.faults.doubles(&mut self.rng) {
            self.post(to, from.clone(), message.clone());
        }
        self.post(to, from, message);
    }

    fn post(&mut self, to: usize, from: Address, message: Message) {
        let arrival = self.now.after(self.faults.delay(&mut self.rng));
        self.events.schedule(arrival, Event::Arrival { to, from, message });
    }
}

impl Node {
    pub fn core(&self) -> &Gossip {
        self.core.as_ref().expect("it is running")
    }
}

fn at(instant: Instant) -> Now {
    Now { instant, unix_ms: instant.as_nanos() / 1_000_000 }
}

/// Formats a message in one line: sender, address, body and updates.
pub fn show(message: &Message, to: &Address) -> String {
    let body = match &message.body {
        Body::Probe { seq, target } => format!("Probe {} of {target}", seq.0),
        Body::Ack { seq } => format!("Ack {}", seq.0),
        Body::IndirectProbe { seq, target, address } => {
            format!("IndirectProbe {} of {target} at {address}", seq.0)
        }
        Body::Nack { seq } => format!("Nack {}", seq.0),
        Body::Gossip => "Gossip".to_owned(),
        Body::Digest(digest) => {
            format!("Digest of {}, {} buckets", digest.present, digest.buckets.len())
        }
        Body::Summary(summary) => {
            let entries = summary.differing.iter().flat_map(|bucket| &bucket.entries);
            let nodes: Vec<String> = entries.map(|entry| entry.node.to_string()).collect();
            format!("Summary [{}]", nodes.join(" "))
        }
        Body::Delta(delta) => {
            let members: Vec<String> = delta.members.iter().map(show_member).collect();
            let wants: Vec<String> = delta.wants.iter().map(ToString::to_string).collect();
            let all = if delta.wants_all { ", wants all" } else { "" };
            let wants = if wants.is_empty() { String::new() } else { format!(", wants {wants:?}") };
            format!("Delta [{}]{wants}{all}", members.join(", "))
        }
    };
    let news: Vec<String> = message.updates.iter().map(show_update).collect();
    let news = if news.is_empty() { news.join("") } else { format!(" + {}", news.join(", ")) };
    format!("{} → {to} {body}{news}", message.from)
}

/// Formats a member as `n3 Alive 0.1`: id, state, incarnation and record version.
pub fn show_member(member: &Member) -> String {
    let (incarnation, version) = (member.incarnation.0, member.record.version.0);
    format!("{} {:?} {incarnation}.{version}", member.node(), member.state)
}

fn show_update(update: &Update) -> String {
    match update {
        Update::Member(member) => show_member(member),
        Update::Suspect { node, generation: _, incarnation, by } => {
            let by: Vec<String> = by.iter().map(ToString::to_string).collect();
            format!("{node} Suspect {} by {}", incarnation.0, by.join(" "))
        }
        Update::Down { node, generation: _, incarnation } => {
            format!("{node} Down {}", incarnation.0)
        }
    }
}

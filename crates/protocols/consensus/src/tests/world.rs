//! Simulated nodes, whose disks lose unsynced writes, on a network with delays, losses and
//! partitions.

use super::{
    bulk_lanes::BulkLanes,
    evidence::{Evidence, News},
};
use crate::*;
use base::{
    Duration, Engine, Instant, Lane, LogIndex, LogWrite, NodeId, Now, ProposalId, RecoveredLog,
    RequestId,
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use testkit::{Faults, Network, Wait};

/// State machine of these tests: the list of all applied data.
pub type State = Vec<(u64, Vec<u8>)>;

#[derive(Clone, Debug, Default)]
pub struct Disk {
    pub recovered: RecoveredLog,
    pub tables: State,
}

impl Disk {
    pub fn write(&mut self, write: &LogWrite, staged: &mut Option<(u64, State)>) {
        if let Some((index, _)) = &write.install {
            let (at, rows) = staged.take().expect("an install needs staged rows");
            assert_eq!(at, index.0, "the staged rows belong to another snapshot");
            self.tables = rows;
        }
        testkit::write_log(&mut self.recovered, write.clone());
    }
}

pub struct Node {
    pub running: Option<Consensus>,
    pub disk: Disk,
    pub pending: VecDeque<(WriteId, LogWrite)>,
    pub staged: Option<(u64, State)>,
    pub state: State,
    pub applied: u64,
    /// Term of the last entry that was applied since the start.
    applied_term: u64,
    pub views: BTreeMap<NodeId, (u64, State)>,
    settings: Settings,
    pub halted: Option<HaltReason>,
}

impl Node {
    fn reach_term(&mut self, term: u64) {
        assert!(term >= self.applied_term, "term {term} is applied after {}", self.applied_term);
        self.applied_term = term;
    }
}

#[derive(Clone)]
pub struct Packet {
    /// The encoded message.
    bytes: Vec<u8>,
    /// The rows of a snapshot.
    rows: Option<(u64, State)>,
    news: News,
}

pub struct World {
    pub engine: Engine,
    pub now: Now,
    pub nodes: BTreeMap<u64, Node>,
    pub network: Network<u64, Packet>,
    /// If set, messages of the bulk lane wait here before they enter the network.
    pub bulk_lanes: Option<BulkLanes<Packet>>,
    /// Maximum duration of a disk write.
    pub disk_max: Duration,
    /// Nodes whose writes all take this long instead.
    pub slow_disks: BTreeMap<u64, Duration>,
    disk_due: BTreeMap<u64, Instant>,
    pub trace: Vec<String>,
    /// Set by the environment variable `TRACE`.
    prints_trace: bool,
    pub outputs: Vec<(u64, Output)>,
    /// Data applied at each index, identical on all nodes.
    pub first_applied: BTreeMap<u64, Vec<u8>>,
    pub log_bytes_max: usize,
    /// Vote of each node by term, across restarts.
    votes: BTreeMap<(u64, u64), u64>,
    /// For each read, the last index with data that any node had applied when it began.
    reads: BTreeMap<u64, u64>,
    evidence: Evidence,
    /// Nodes whose timers and disks stand still.
    paused: BTreeSet<u64>,
    /// Leader of each term.
    leaders: BTreeMap<u64, u64>,
    /// Maps the process number of each copy to the node id that it uses. While there are copies,
    /// the checks of votes and leaders are off.
    copies: BTreeMap<u64, u64>,
    /// Node to crash, and the id of the write during which it crashes.
    pub crash_at: Option<(u64, u64)>,
}

pub const FAULTS: Faults = Faults {
    delay_min: Duration::from_micros(200),
    delay_max: Duration::from_micros(4200),
    ..Faults::none(Duration::ZERO)
};

impl World {
    /// ZAB receives links that keep the order of messages, because its sessions end otherwise.
    #[allow(clippy::disallowed_methods)]
    pub fn new(engine: Engine, seed: u64, voters: &[u64]) -> Self {
        let faults =
            if engine == Engine::Zab { Faults::none(FAULTS.delay_max / 2) } else { FAULTS };
        let mut world = Self {
            engine,
            now: Now::START,
            nodes: BTreeMap::new(),
            network: Network::datagrams(testkit::seed_bytes(seed), faults),
            bulk_lanes: None,
            disk_max: Duration::from_millis(5),
            slow_disks: BTreeMap::new(),
            disk_due: BTreeMap::new(),
            trace: Vec::new(),
            prints_trace: std::env::var_os("TRACE").is_some(),
            outputs: Vec::new(),
            first_applied: BTreeMap::new(),
            log_bytes_max: 64 << 20,
            votes: BTreeMap::new(),
            reads: BTreeMap::new(),
            evidence: Evidence::default(),
            paused: BTreeSet::new(),
            leaders: BTreeMap::new(),
            copies: BTreeMap::new(),
            crash_at: None,
        };
        for id in voters {
            world.add(*id, voters);
        }
        world
    }

    pub fn add(&mut self, id: u64, voters: &[u64]) {
        let voters = voters.iter().copied().map(NodeId).collect();
        let mut settings = Settings::new(NodeId(id), voters, 7);
        settings.engine = self.engine;
        settings.log_bytes_max = self.log_bytes_max;
        settings.entry_bytes_max = self.log_bytes_max / 4;
        self.add_with(id, settings, Disk::default());
    }

    fn add_with(&mut self, process: u64, settings: Settings, disk: Disk) {
        let node = Node {
            running: None,
            disk,
            pending: VecDeque::new(),
            staged: None,
            state: Vec::new(),
            applied: 0,
            applied_term: 0,
            views: BTreeMap::new(),
            settings,
            halted: None,
        };
        self.nodes.insert(process, node);
        self.start(process);
    }

    pub fn start(&mut self, id: u64) {
        let node = self.nodes.get_mut(&id).unwrap();
        assert!(node.running.is_none());
        let running =
            Consensus::recover(node.settings.clone(), self.now, node.disk.recovered.clone())
                .unwrap();
        node.running = Some(running);
        node.applied_term = 0;
        node.state = node.disk.tables.clone();
        node.applied = node.disk.recovered.applied.0;
        self.drain(id);
    }

    /// Starts another process on a copy of a node's disk.
    pub fn copy(&mut self, id: u64, copy: u64) {
        let Node { settings, disk, .. } = &self.nodes[&id];
        let (settings, disk) = (Settings { seed: 8, ..settings.clone() }, disk.clone());
        self.copies.insert(copy, id);
        self.add_with(copy, settings, disk);
    }

    /// Process that receives a message addressed to `id`. If the node has copies, picks at random
    /// among the processes that the sender can reach.
    fn process(&mut self, from: u64, id: u64) -> u64 {
        let copies = self.copies.iter().filter(|(_, of)| **of == id).map(|(copy, _)| *copy);
        let running = |process: &u64| self.nodes.get(process).is_some_and(|n| n.running.is_some());
        let mut processes: Vec<u64> = copies.chain([id]).filter(running).collect();
        processes.retain(|process| self.network.is_linked(&from, process));
        match processes.len() {
            0 => id,
            1 => processes[0],
            several => processes[self.network.rng.below(several as u64) as usize],
        }
    }

    /// Power loss, which discards all unsynced writes.
    pub fn crash(&mut self, id: u64) {
        let node = self.nodes.get_mut(&id).unwrap();
        node.running = None;
        // A snapshot is installed before the rest of its write, so a crash can separate the two.
        if let Some((_, write)) =
            node.pending.pop_front().filter(|_| self.network.rng.below(2) == 0)
        {
            node.disk.write(
                &LogWrite { install: write.install, ..LogWrite::default() },
                &mut node.staged,
            );
        }
        node.pending.clear();
        node.staged = None;
        node.views.clear();
        self.disk_due.remove(&id);
    }

    /// Stops a process, as `SIGSTOP` does. The messages to it are held until the caller resumes
    /// their links, which it may do long after [`Self::resume`].
    pub fn pause(&mut self, id: u64) {
        self.paused.insert(id);
        for other in self.nodes.keys() {
            self.network.hold(other, &id);
        }
    }

    pub fn resume(&mut self, id: u64) {
        self.paused.remove(&id);
    }

    pub fn is_paused(&self, id: u64) -> bool {
        self.paused.contains(&id)
    }

    pub fn step(&mut self, id: u64, input: Input) {
        if let Some(running) = &mut self.nodes.get_mut(&id).unwrap().running {
            running.step(self.now, input);
            self.drain(id);
        }
    }

    pub fn propose(&mut self, id: u64, proposal: u64, text: &str) {
        self.step(id, Input::Propose { id: ProposalId(proposal), data: Vec::from(text).into() });
    }

    fn drain(&mut self, id: u64) {
        loop {
            let node = self.nodes.get_mut(&id).unwrap();
            let Some(running) = &mut node.running else { return };
            let output = running.poll();
            if running.is_leader() {
                self.evidence.leads_with(running.members());
            }
            let Some(output) = output else { return running.check_invariants() };
            let line = format!("{} n{id} {output:?}", self.now.instant);
            if self.prints_trace {
                println!("{line}");
            }
            self.trace.push(line);
            self.execute(id, output.clone());
            self.outputs.push((id, output));
        }
    }

    fn execute(&mut self, id: u64, output: Output) {
        let delay =
            Duration::from_micros(self.network.rng.below(self.disk_max.as_micros() as u64 + 1));
        let node = self.nodes.get_mut(&id).unwrap();
        match output {
            Output::Persist { id: write_id, write } => {
                node.pending.push_back((write_id, write.into_value()));
                let delay = self.slow_disks.get(&id).copied().unwrap_or(delay);
                self.disk_due.insert(id, self.now.instant.after(delay));
                if self.crash_at.is_some_and(|(who, at)| who == id && at == write_id.0) {
                    self.crash_at = None;
                    self.crash(id);
                }
            }
            Output::Send { to, mut message } => {
                // A node and its copy may both vote, because they share one id.
                if self.copies.is_empty()
                    && let Some(message) = message.as_raft_mut()
                    && message.kind() == RaftMessageKind::VoteReply
                    && !message.reject
                {
                    let to = to.0;
                    let voted = *self.votes.entry((id, message.term)).or_insert(to);
                    assert_eq!(voted, to, "n{id} voted twice in term {}", message.term);
                }
                self.send(id, to.0, &message, None);
            }
            Output::SnapshotWanted { to } => {
                node.views.insert(to, (node.applied, node.state.clone()));
                let index = LogIndex(node.applied);
                self.step(id, Input::SnapshotReady { to, index });
            }
            Output::SendSnapshot { to, index, message } => {
                let rows = node.views.remove(&to).map(|(_, rows)| (index.0, rows));
                self.send(id, to.0, &message, rows);
                self.step(id, Input::SnapshotSent { to, ok: true });
            }
            Output::Apply { index, term, data, .. } => {
                let data = data.to_vec();
                node.reach_term(term.0);
                assert!(index.0 > node.applied, "applied twice, or backwards");
                node.applied = index.0;
                node.state.push((index.0, data.clone()));
                if !self.copies.is_empty() {
                    return;
                }
                let first = self.first_applied.entry(index.0).or_insert_with(|| data.clone());
                assert_eq!(*first, data, "two nodes applied different data at {index}");
            }
            Output::Advance { index, term } => {
                node.reach_term(term.0);
                node.applied = index.0;
            }
            Output::ReadReady { id: read, index } => {
                let needed = self.reads.get(&read.0).copied().unwrap_or(0);
                assert!(
                    index.0 >= needed,
                    "read {read} gets index {index}, but {needed} was applied"
                );
                if self.copies.is_empty() {
                    self.evidence.assert_confirms(id, read);
                }
            }
            Output::Restore { index } => {
                // After a copied node has voted, a snapshot can replace entries of later terms.
                node.applied_term = 0;
                node.state = node.disk.tables.clone();
                node.applied = index.0;
            }
            Output::Checkpoint => self.checkpoint(id),
            Output::MessageRefused { from, why: MessageFault::Invalid(why) }
                if self.engine != Engine::Raft =>
            {
                panic!("n{id} has refused a message of {from}: {why}")
            }
            Output::Halt(reason) => node.halted = Some(reason),
            Output::Leader { term, is_self: true, .. } if self.copies.is_empty() => {
                let leads = *self.leaders.entry(term.0).or_insert(id);
                assert_eq!(leads, id, "two leaders in {term}");
            }
            Output::Leader { .. } => {}
            Output::Refused { .. }
            | Output::Lost { .. }
            | Output::Unknown { .. }
            | Output::ReadFailed { .. }
            | Output::MembersChanged { .. }
            | Output::MessageRefused { .. }
            | Output::LogReplaced { .. } => {}
        }
    }

    pub fn checkpoint(&mut self, id: u64) {
        let node = self.nodes.get_mut(&id).unwrap();
        node.disk.tables = node.state.clone();
        node.disk.recovered.applied = LogIndex(node.applied);
        let applied = LogIndex(node.applied);
        self.step(id, Input::Checkpointed { applied });
    }

    fn send(&mut self, from: u64, to: u64, message: &Message, rows: Option<(u64, State)>) {
        let to = self.process(from, to);
        let packet = Packet { bytes: message.encode(), rows, news: self.evidence.send(from) };
        if let Some(lanes) = self.bulk_lanes.as_mut().filter(|_| message.lane() == Lane::Bulk) {
            return lanes.push(self.now.instant, from, to, packet.bytes.len(), packet);
        }
        self.network.send(self.now.instant, &from, &to, packet);
    }

    /// Completes the write in progress, if there is one.
    pub fn fsync(&mut self, id: u64) -> bool {
        self.disk_due.remove(&id);
        let node = self.nodes.get_mut(&id).unwrap();
        let Some((write_id, write)) = node.pending.pop_front() else { return false };
        node.disk.write(&write, &mut node.staged);
        self.step(id, Input::Persisted(write_id));
        true
    }

    fn deliver(&mut self, from: u64, to: u64, Packet { bytes, rows, news }: Packet) {
        let Some(node) = self.nodes.get_mut(&to) else { return };
        let message = Message::decode(&bytes).unwrap();
        // As the real driver, accepts no second snapshot while one is being installed.
        if rows.is_some() && node.running.as_ref().is_none_or(Consensus::installs) {
            return;
        }
        node.staged = rows.or(node.staged.take());
        self.evidence.receive(to, &news);
        let from = NodeId(self.copies.get(&from).copied().unwrap_or(from));
        self.step(to, Input::Message { from, message });
    }

    /// Processes all events until the given time.
    pub fn run_until(&mut self, until: Instant) {
        let mut wait = Wait::new(self.now, until.since(self.now.instant));
        while wait.next(self.deadline(), &mut self.now) {
            let now = self.now.instant;
            while let Some((from, to, packet)) = self.bulk_lanes.as_mut().and_then(|it| it.pop(now))
            {
                self.network.send(now, &from, &to, packet);
            }
            while let Some((from, to, packet)) = self.network.receive(now) {
                self.deliver(from, to, packet);
            }
            let ids: Vec<u64> = self.unpaused().collect();
            for id in ids {
                if self.disk_due.get(&id).is_some_and(|due| *due <= now) {
                    self.fsync(id);
                }
                let running = self.nodes[&id].running.as_ref();
                if running.and_then(Consensus::deadline).is_some_and(|due| due <= now) {
                    self.step(id, Input::Wake);
                }
            }
        }
    }

    fn unpaused(&self) -> impl Iterator<Item = u64> {
        self.nodes.keys().copied().filter(|id| !self.is_paused(*id))
    }

    fn deadline(&self) -> Option<Instant> {
        let running = self.unpaused().filter_map(|id| self.nodes[&id].running.as_ref());
        let disks = self.unpaused().filter_map(|id| self.disk_due.get(&id).copied());
        let lanes = self.bulk_lanes.iter().filter_map(BulkLanes::deadline);
        let messages = lanes.chain(self.network.deadline());
        running.filter_map(Consensus::deadline).chain(disks).chain(messages).min()
    }

    pub fn run(&mut self, ms: u64) {
        self.run_until(self.now.instant.after(Duration::from_millis(ms)));
    }

    pub fn leader(&self) -> Option<u64> {
        let mut leaders: Vec<_> = self
            .nodes
            .iter()
            .filter_map(|(id, node)| node.running.as_ref().map(|running| (running, *id)))
            .filter(|(running, _)| running.is_leader())
            .collect();
        leaders.sort_by_key(|(running, _)| running.term());
        leaders.last().map(|(_, id)| *id)
    }

    pub fn leads(&self, id: u64) -> bool {
        self.nodes[&id].running.as_ref().is_some_and(Consensus::is_leader)
    }

    pub fn texts(&self, id: u64) -> Vec<String> {
        let state = &self.nodes[&id].state;
        state.iter().map(|(_, data)| String::from_utf8_lossy(data).into_owned()).collect()
    }

    /// Partitions the network. Only nodes on the same side are connected.
    pub fn cut(&mut self, sides: &[&[u64]]) {
        self.network.heal();
        let ids: Vec<u64> = self.nodes.keys().copied().collect();
        for (a, b) in ids.iter().flat_map(|a| ids.iter().map(move |b| (a, b))) {
            if !sides.iter().any(|side| side.contains(a) && side.contains(b)) {
                self.network.cut(a, b);
            }
        }
    }

    pub fn heal(&mut self) {
        self.network.heal();
    }

    pub fn applied_proposals(&self) -> BTreeSet<u64> {
        self.outputs
            .iter()
            .filter_map(|(_, output)| match output {
                Output::Apply { proposal: Some(id), .. } => Some(id.0),
                _ => None,
            })
            .collect()
    }

    pub fn read(&mut self, id: u64, request: u64) {
        self.reads.insert(request, self.first_applied.keys().last().copied().unwrap_or(0));
        self.evidence.begin_read(RequestId(request));
        self.step(id, Input::ReadIndex { id: RequestId(request) });
    }
}

impl World {
    pub fn start_dead(&mut self) {
        let dead: Vec<_> =
            self.nodes.iter().filter(|(_, n)| n.running.is_none()).map(|(id, _)| *id).collect();
        for id in dead {
            self.start(id);
        }
    }

    pub fn checkpoint_if_alive(&mut self, id: u64) {
        if self.nodes[&id].running.is_some() {
            self.checkpoint(id);
        }
    }
}

//! One node of the search: an engine, its disk, and the facts that the laws need.

use crate::{
    message::Body,
    paxos::{self, Paxos},
    protocol::{self, Protocol},
    zab::{self, Zab},
    *,
};
use base::{LogIndex, LogWrite, NodeId, Now, ProposalId, RecoveredLog, RequestId};
use std::{collections::BTreeSet, fmt};

/// Ticks of [`Event::Wait`]: one heartbeat interval.
const WAIT_TICKS: usize = 2;
/// A node that keeps its role for this many ticks waits for its disk.
const TIMEOUT_TICKS_MAX: usize = 60;

/// A protocol whose state can be copied, and compared by its text.
pub trait Engine: Protocol + Clone + fmt::Debug {
    fn start(settings: Settings, disk: RecoveredLog) -> Result<Self, Error>;
}

impl Engine for Paxos {
    fn start(settings: Settings, disk: RecoveredLog) -> Result<Self, Error> {
        Self::recover(Settings { engine: base::Engine::Paxos, ..settings }, Now::START, disk)
    }
}

impl Engine for Zab {
    fn start(settings: Settings, disk: RecoveredLog) -> Result<Self, Error> {
        Self::recover(Settings { engine: base::Engine::Zab, ..settings }, Now::START, disk)
    }
}

/// Safety must not depend on the election. So `Campaign` and `Follow` dictate its result, which
/// saves many states and also covers results that a real election rarely has.
#[derive(Clone, Debug)]
pub enum Event {
    Receive(u64, Message),
    Fsync,
    /// Loses the unsynced write, and starts again. To the others, a node that stays down is one
    /// that receives nothing.
    Crash,
    /// Happens only on a node that believes it leads.
    Propose(&'static str),
    /// Happens only on a node that believes it leads. The search fills in the last index that any
    /// node has applied.
    Read {
        applied: u64,
    },
    /// A little time passes.
    Wait,
    /// Hears nothing until it gives up its role. The messages that it sends before that are lost.
    TimeOut,
    /// Multi-Paxos: times out, wins the pre-vote, and starts phase 1 in this ballot or the next
    /// that it has not promised.
    Campaign(u64),
    /// ZAB: times out unless it is in an election, and concludes that this node has won.
    Follow(u64),
}

impl Event {
    pub fn message_name(&self) -> Option<&'static str> {
        if let Self::Receive(_, message) = self { Some(message.inspect().name) } else { None }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Receive(from, Message(Body::Paxos(message))) => {
                write!(f, "← n{from} {message:?}")
            }
            Self::Receive(from, Message(Body::Zab(zab::Message::Session { packet, .. }))) => {
                write!(f, "← n{from} {packet:?}")
            }
            Self::Receive(from, Message(Body::Zab(message))) => write!(f, "← n{from} {message:?}"),
            _ => write!(f, "{self:?}"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    pub index: u64,
    pub term: u64,
    pub data: String,
}

/// The disk of a node, and everything that the node has ever told its driver, also before a crash.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    pub disk: BTreeSet<Entry>,
    /// Entries of its log that the node has known as committed.
    pub committed: BTreeSet<Entry>,
    /// Entries with data that the state machine has received.
    pub applied: BTreeSet<Entry>,
    /// Indexes that the state machine has passed without data.
    pub skipped: BTreeSet<u64>,
    /// The proposals with an outcome, each named by the length of its data.
    pub acknowledged: BTreeSet<usize>,
    pub lost: BTreeSet<usize>,
    /// Terms in which the node has led.
    pub led: BTreeSet<u64>,
    /// For each confirmed read, the last index that was applied when it began, and its read index.
    pub reads: BTreeSet<(u64, u64)>,
}

impl Facts {
    pub fn last_applied(&self) -> u64 {
        self.applied.last().map_or(0, |entry| entry.index)
    }
}

#[derive(Default)]
pub struct Effects {
    pub sent: Vec<(u64, Message)>,
    /// An output that no node has among correct peers.
    pub complaint: Option<String>,
}

#[derive(Clone, Debug)]
pub struct Node<E> {
    engine: E,
    disk: RecoveredLog,
    has_slow_disk: bool,
    unsynced: Option<(WriteId, LogWrite)>,
    /// Applied index since the last start.
    applied: u64,
    pub facts: Facts,
}

impl<E: Engine> Node<E> {
    /// A founder of the group, after its first write.
    pub fn new(id: u64, has_slow_disk: bool) -> Self {
        let voters = super::ALL.iter().copied().map(NodeId).collect();
        let (settings, disk) =
            (Settings::new(NodeId(id), voters, id << 8), RecoveredLog::default());
        let engine = E::start(settings, disk.clone()).unwrap();
        let (applied, facts) = (engine.replica().applied, Facts::default());
        let mut node = Self { engine, disk, has_slow_disk: false, unsynced: None, applied, facts };
        node.drain(&mut Effects::default());
        Self { has_slow_disk, ..node }
    }

    pub fn is_writing(&self) -> bool {
        self.unsynced.is_some()
    }

    /// `None` if the event cannot happen in this state.
    pub fn handle(&mut self, event: &Event) -> Option<Effects> {
        let (me, mut effects) = (self.engine.replica().id().0, Effects::default());
        match *event {
            Event::Receive(from, ref message) => self.receive(from, message.clone()),
            Event::Fsync => self.fsync()?,
            Event::Crash => self.crash(),
            Event::Propose(_) | Event::Read { .. } if !self.engine.is_leader() => return None,
            Event::Propose(data) => {
                self.step(Input::Propose {
                    id: ProposalId(data.len() as u64),
                    data: Vec::from(data).into(),
                });
            }
            Event::Read { applied } => self.step(Input::ReadIndex { id: RequestId(applied) }),
            Event::Wait => (0..WAIT_TICKS).for_each(|_| self.tick(&mut effects)),
            Event::TimeOut => self.time_out(&mut effects)?,
            Event::Campaign(ballot) => {
                self.time_out(&mut effects)?;
                effects.sent.clear();
                let granted = paxos::Message::PreVoteOk { promised: ballot - 1, chosen: 0 };
                self.receive(me % 3 + 1, granted.into());
            }
            Event::Follow(leader) if leader == me => return None,
            Event::Follow(leader) => {
                self.time_out(&mut effects)?;
                effects.sent.clear();
                self.receive(leader, zab::Message::Leading { round: 1 }.into());
            }
        }
        self.drain(&mut effects);
        Some(effects)
    }

    fn step(&mut self, input: Input) {
        protocol::step(&mut self.engine, Now::START, input);
    }

    fn receive(&mut self, from: u64, message: Message) {
        self.step(Input::Message { from: NodeId(from), message });
    }

    fn tick(&mut self, effects: &mut Effects) {
        self.engine.tick();
        self.drain(effects);
    }

    fn time_out(&mut self, effects: &mut Effects) -> Option<()> {
        for _ in 0..TIMEOUT_TICKS_MAX {
            let Inspection { role, phase, .. } = self.engine.inspect(LogIndex(u64::MAX));
            if role == Role::PreCandidate || phase == Some("election") {
                return Some(());
            }
            effects.sent.clear();
            self.tick(effects);
        }
        None
    }

    fn fsync(&mut self) -> Option<()> {
        let (id, write) = self.unsynced.take()?;
        testkit::write_log(&mut self.disk, write);
        self.facts.disk = entries(self.restarted().inspect(LogIndex(0))).collect();
        self.step(Input::Persisted(id));
        Some(())
    }

    fn restarted(&self) -> E {
        let settings = &self.engine.replica().settings;
        let settings = Settings { seed: settings.seed + 1, ..settings.clone() };
        E::start(settings, self.disk.clone()).expect("a node can start from its disk")
    }

    fn crash(&mut self) {
        (self.engine, self.unsynced) = (self.restarted(), None);
        self.applied = self.engine.log_start();
    }

    fn drain(&mut self, effects: &mut Effects) {
        let applied = self.applied;
        loop {
            while let Some(output) = protocol::poll(&mut self.engine) {
                self.execute(output, effects);
            }
            if self.has_slow_disk || self.fsync().is_none() {
                break;
            }
        }
        self.engine.check_invariants();
        if self.applied > applied {
            let log = entries(self.engine.inspect(LogIndex(0)));
            self.facts.committed.extend(log.filter(|entry| entry.index <= self.applied));
        }
    }

    fn execute(&mut self, output: Output, effects: &mut Effects) {
        let facts = &mut self.facts;
        match output {
            Output::Persist { id, write } => self.unsynced = Some((id, write.into_value())),
            Output::Send { to, message } => effects.sent.push((to.0, message)),
            Output::Apply { index: LogIndex(index), term, proposal, data } => {
                assert!(index > self.applied, "entry {index} is applied out of order");
                assert!(proposal.is_none_or(|id| id.0 == data.len() as u64), "wrong proposal");
                facts.skipped.extend(self.applied + 1..index);
                facts.acknowledged.extend(proposal.map(|_| data.len()));
                let data = String::from_utf8(data.to_vec()).unwrap();
                facts.applied.insert(Entry { index, term: term.0, data });
                self.applied = index;
            }
            Output::Advance { index, .. } => {
                facts.skipped.extend(self.applied + 1..=index.0);
                self.applied = index.0;
            }
            Output::Lost { id } | Output::Refused { id, .. } => {
                facts.lost.insert(id.0 as usize);
            }
            Output::Leader { term, is_self, .. } => facts.led.extend(is_self.then_some(term.0)),
            Output::ReadReady { id, index } => {
                facts.reads.insert((id.0, index.0));
            }
            Output::ReadFailed { .. } | Output::MembersChanged { .. } => {}
            other => effects.complaint = Some(format!("unexpected output: {other:?}")),
        }
    }
}

fn entries(inspection: Inspection) -> impl Iterator<Item = Entry> {
    inspection.entries.into_iter().map(|entry| Entry {
        index: entry.index.0,
        term: entry.term.0,
        data: String::from_utf8(entry.data.unwrap().into()).unwrap(),
    })
}

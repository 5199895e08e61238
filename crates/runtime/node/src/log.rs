//! This node's replica of the consensus log, and the leader that it knows.
//!
//! The engine starts only when the state tables are restored and the node belongs to a cluster,
//! because it replays the log onto these tables. Until then, the log ignores inputs and has no
//! members.

use crate::Notice;
use base::{Instant, LogIndex, NodeId, Now, RecoveredLog, Term};
use consensus::{Consensus, Input, Members, Output, Settings};

pub(crate) struct Log {
    me: NodeId,
    /// What the engine needs to start, until it does.
    unstarted: Option<(Settings, RecoveredLog)>,
    engine: Option<Consensus>,
    term: Term,
    leader: Option<NodeId>,
    /// Last known leader and its term; kept while there is no leader.
    last_leader: Option<(Term, NodeId)>,
}

impl Log {
    pub(crate) fn new(me: NodeId, settings: Settings, recovered: RecoveredLog) -> Self {
        let unstarted = Some((settings, recovered));
        Self { me, unstarted, engine: None, term: Term(0), leader: None, last_leader: None }
    }

    /// Whether the engine is about to start for the first time after a backup was restored.
    pub(crate) fn is_newly_restored(&self) -> bool {
        self.unstarted.as_ref().is_some_and(|(settings, recovered)| {
            consensus::is_newly_restored(settings.engine, recovered, self.me)
        })
    }

    pub(crate) fn start(&mut self, now: Now, voters: Vec<NodeId>) -> Result<(), consensus::Error> {
        let (settings, recovered) =
            self.unstarted.take().expect("the plane says so once, after `Restored`");
        self.engine = Some(Consensus::recover(Settings { voters, ..settings }, now, recovered)?);
        Ok(())
    }

    pub(crate) fn step(&mut self, now: Now, input: Input) {
        if let Some(engine) = &mut self.engine {
            engine.step(now, input);
        }
    }

    pub(crate) fn poll(&mut self) -> Option<Output> {
        self.engine.as_mut()?.poll()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.engine()?.deadline()
    }

    /// Follows `Output::Leader`. Returns a notice, unless the leader is unknown or was reported for
    /// this term.
    pub(crate) fn set_leader(&mut self, leader: Option<NodeId>, term: Term) -> Option<Notice> {
        self.leader = leader;
        self.term = term;
        let leader = leader.filter(|leader| self.last_leader != Some((term, *leader)))?;
        let previous = self.last_leader.replace((term, leader)).map(|(_, previous)| previous);
        Some(Notice::LeaderChanged { term, leader, previous })
    }

    pub(crate) fn term(&self) -> Term {
        self.term
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.leader == Some(self.me)
    }

    pub(crate) fn engine(&self) -> Option<&Consensus> {
        self.engine.as_ref()
    }

    pub(crate) fn members(&self) -> Option<&Members> {
        self.engine().map(Consensus::members)
    }

    pub(crate) fn voters(&self) -> &[NodeId] {
        self.members().map(|members| members.voters.as_slice()).unwrap_or_default()
    }

    /// Last index that this node itself knows to be committed. Applied entries are committed, even
    /// if the hard state on disk does not say so yet.
    pub(crate) fn own_commit(&self, applied: LogIndex) -> LogIndex {
        let durable = self.engine().map(Consensus::durable_commit);
        durable.unwrap_or_default().max(applied)
    }

    /// A sole voter needs no stored commit index, because it commits its whole log before it serves
    /// clients.
    pub(crate) fn must_persist_commit(&self, index: LogIndex) -> bool {
        self.engine().is_some_and(|engine| {
            engine.durable_commit() < index && !engine.members().is_sole_voter(self.me)
        })
    }
}

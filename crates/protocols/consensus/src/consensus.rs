//! The state machine that the driver uses, whatever the engine is.

use crate::{
    Error, Input, Inspection, Members, Output, Settings,
    codec::engine_of_log,
    paxos::Paxos,
    protocol::{self, Protocol},
    raft::Raft,
    zab::Zab,
};
use base::{Engine, Instant, LogIndex, NodeId, Now, RecoveredLog, Term};

/// One voter or learner of a consensus group.
pub struct Consensus(pub(crate) Box<dyn Protocol>);

impl std::fmt::Debug for Consensus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Consensus")
            .field("id", &self.0.replica().id())
            .field("leadership", &self.0.leadership())
            .field("applied", &self.applied())
            .finish_non_exhaustive()
    }
}

impl Consensus {
    /// Creates a node from the data on its disk.
    ///
    /// # Errors
    /// [`Error::Settings`] for contradictory settings, and [`Error::Engine`] for the log of another
    /// engine. [`Error::Version`], [`Error::Malformed`] or [`Error::Log`] if the data on disk is
    /// inconsistent; the node must not take part then.
    pub fn recover(settings: Settings, now: Now, recovered: RecoveredLog) -> Result<Self, Error> {
        settings.check()?;
        let configured = settings.engine;
        if let Some(stored) = engine_of_log(&recovered).filter(|stored| *stored != configured) {
            return Err(Error::Engine { stored, configured });
        }
        Ok(Self(match configured {
            Engine::Raft => Box::new(Raft::recover(settings, now, recovered)?),
            Engine::Paxos => Box::new(Paxos::recover(settings, now, recovered)?),
            Engine::Zab => Box::new(Zab::recover(settings, now, recovered)?),
        }))
    }

    /// Handles an input.
    pub fn step(&mut self, now: Now, input: Input) {
        protocol::step(&mut *self.0, now, input);
    }

    /// Next output to carry out, if any. Inputs that are stepped without a `poll` in between share
    /// one disk write.
    pub fn poll(&mut self) -> Option<Output> {
        protocol::poll(&mut *self.0)
    }

    /// Time at which `Wake` is due. `None` after a halt, and on a leader that is the only member
    /// and has no pending reads.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        protocol::deadline(&*self.0)
    }

    /// Last index that was emitted as `Apply` or `Advance`.
    #[must_use]
    pub fn applied(&self) -> LogIndex {
        LogIndex(self.0.replica().reported)
    }

    /// Commit index in the durable hard state. A checkpoint of the tables may contain later
    /// entries, because a restart raises the commit index to match it.
    #[must_use]
    pub fn durable_commit(&self) -> LogIndex {
        LogIndex(self.0.replica().writes.durable().commit)
    }

    /// Current term of this node: Raft's term, the promised ballot, or the accepted epoch.
    #[must_use]
    pub fn term(&self) -> Term {
        Term(self.0.leadership().term)
    }

    /// Current leader, if known.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.0.leadership().leader
    }

    /// Whether this node is the leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.0.is_leader()
    }

    /// On the leader: number of log entries that each member lacks. On other nodes: number of
    /// committed entries that this node has not applied.
    ///
    /// A member that has acknowledged nothing to this leader is left out. Its log is unknown, and
    /// the last index is no count of entries, because the log of a restored cluster starts at a
    /// high index.
    #[must_use]
    pub fn behind(&self) -> Vec<(NodeId, u64)> {
        self.0.behind()
    }

    /// Members as of the newest applied entry.
    #[must_use]
    pub fn members(&self) -> &Members {
        self.0.replica().members()
    }

    /// Whether a received snapshot is not durably installed yet, see [`base::LogWrite::install`].
    #[must_use]
    pub fn installs(&self) -> bool {
        self.0.replica().writes.has_install()
    }

    /// Size of the log in memory, in bytes.
    #[must_use]
    pub fn log_bytes(&self) -> usize {
        self.0.log_bytes()
    }

    /// Asserts the invariants that one node can check alone. Tests and the simulator call it after
    /// each step. A server never does, so bad input cannot trigger these assertions in production.
    ///
    /// # Panics
    /// If an invariant is broken.
    pub fn check_invariants(&self) {
        self.0.check_invariants();
    }

    /// Reads the state of the node, with its log from the index `from` on.
    #[must_use]
    pub fn inspect(&self, from: LogIndex) -> Inspection {
        self.0.inspect(from)
    }
}

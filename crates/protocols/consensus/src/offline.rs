//! Work on the log of a node that is not running: restoring a backup, and recovery after a majority
//! is lost for good.
//!
//! An entry is committed once a majority has it. With only one log left, nobody can tell which of
//! its last entries were committed: the commit index on disk is only a lower bound. Therefore
//! recovery keeps the whole log and treats it as committed. Dropping the tail could lose
//! acknowledged writes, for example those of a leader that counted this node's copy and then died.
//! Keeping the tail can at most apply writes whose outcome was reported as unknown.
//!
//! Only Multi-Paxos can have a log that is no prefix of any leader's log, because an acceptor takes
//! slots in any order. There the tail ends before the first slot that may follow a missed value.
//! Keeping more could apply a write without an earlier one, or a repeated write twice. The other
//! engines would have refused those slots.
//!
//! The driver applies the kept entries to its state tables, and then starts a new log, as after a
//! restore. Membership changes are left out, because the new log has only one member.

use crate::{
    Data, Error, Members, codec::engine_of_log, log::records, paxos, raft,
    replica::FIRST_SNAPSHOT_INDEX, zab,
};
use base::{Engine, LogIndex, LogWrite, NodeId, RecoveredLog, Term};
use std::collections::BTreeSet;

/// Summary of the log of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSummary {
    /// Engine that has written the log.
    pub engine: Engine,
    /// Index of the last entry.
    pub last: LogIndex,
    /// Term of the last entry.
    pub last_term: Term,
    /// Commit index on disk, which is a lower bound.
    pub commit: LogIndex,
    /// Newest term known to this node.
    pub term: Term,
    /// Voters as of the last entry, committed or not.
    pub voters: BTreeSet<NodeId>,
    /// Members without a vote, as of the same entry.
    pub learners: BTreeSet<NodeId>,
    /// All nodes that were ever members according to this log.
    pub named: BTreeSet<NodeId>,
    /// The only voter, if the cluster had exactly one voter at the commit index and at every later
    /// entry.
    pub sole_voter: Option<NodeId>,
}

/// Summarizes the log on a disk. `None` if the log was never written.
///
/// # Errors
/// As [`crate::Consensus::recover`].
pub fn log_summary(recovered: RecoveredLog) -> Result<Option<LogSummary>, Error> {
    match engine_of_log(&recovered).unwrap_or_default() {
        Engine::Raft => raft::survivor::log_summary(recovered),
        Engine::Paxos => records::log_summary::<paxos::HardState>(recovered),
        Engine::Zab => records::log_summary::<zab::HardState>(recovered),
    }
}

/// The entries that a last survivor must still apply to its state tables, in order.
///
/// # Errors
/// As [`crate::Consensus::recover`], and if the log was never written.
pub fn surviving_entries(recovered: RecoveredLog) -> Result<Vec<(LogIndex, Data)>, Error> {
    let applied = recovered.applied;
    let mut entries = match engine_of_log(&recovered).unwrap_or_default() {
        Engine::Raft => raft::survivor::surviving_entries(recovered),
        Engine::Paxos => records::surviving_entries::<paxos::HardState>(recovered),
        Engine::Zab => records::surviving_entries::<zab::HardState>(recovered),
    }?;
    entries.retain(|(index, data)| *index > applied && !data.is_empty());
    Ok(entries)
}

/// Creates the first log write of a node whose state was restored or recovered. The log starts
/// after `index`, with this node as the only voter.
#[must_use]
pub fn start_after(engine: Engine, index: LogIndex, me: NodeId) -> LogWrite {
    start_with(engine, index, Members::of_voters(vec![me]))
}

impl LogSummary {
    /// Creates the first write of a log that starts where this one ends, with the same members.
    #[must_use]
    pub fn continuation(&self) -> LogWrite {
        let voters = Members::of_voters(self.voters.iter().copied().collect());
        let members = Members { learners: self.learners.iter().copied().collect(), ..voters };
        start_with(self.engine, self.last, members)
    }
}

fn start_with(engine: Engine, index: LogIndex, members: Members) -> LogWrite {
    match engine {
        Engine::Raft => raft::survivor::start_after(index, members),
        Engine::Paxos => records::start_after::<paxos::HardState>(index, members),
        Engine::Zab => records::start_after::<zab::HardState>(index, members),
    }
}

/// Whether a log is still as [`start_after`] has written it, so that no node has run on it.
#[must_use]
pub fn is_newly_restored(engine: Engine, recovered: &RecoveredLog, me: NodeId) -> bool {
    if recovered.applied.0 <= FIRST_SNAPSHOT_INDEX || !recovered.entries.is_empty() {
        return false;
    }
    let first = start_after(engine, recovered.applied, me);
    recovered.hard_state == first.hard_state
        && recovered.snapshot == first.compact.map(|(_, snapshot)| snapshot)
}

/// Whether a log was never written.
pub(crate) fn is_blank(recovered: &RecoveredLog) -> Result<bool, Error> {
    let RecoveredLog { hard_state, snapshot, entries, applied } = recovered;
    let is_blank = hard_state.is_none() && snapshot.is_none() && entries.is_empty();
    if is_blank && applied.0 != 0 {
        return Err(log_error(applied.0, "the state tables are ahead of an empty log"));
    }
    Ok(is_blank)
}

/// Checks the applied index of the tables against a log from `start` to `last`. Returns the index
/// to continue from.
pub(crate) fn check_applied(start: u64, applied: u64, last: u64) -> Result<u64, Error> {
    // The initial snapshot is an exception, because its empty tables are never written.
    if applied < start && start > FIRST_SNAPSHOT_INDEX {
        return Err(log_error(applied, "the log was compacted beyond the state tables"));
    }
    if applied > last {
        return Err(log_error(
            applied,
            "the state tables are ahead of the log; if `trine cluster recover` was interrupted, run it again",
        ));
    }
    Ok(applied.max(start))
}

pub(crate) fn log_error(index: u64, why: &'static str) -> Error {
    Error::Log { index: LogIndex(index), why }
}

//! Committed entries that wait to be applied.
//!
//! The log is limited in bytes, but a short entry can copy much stored data: an edit of instances
//! writes all their metadata again. Consensus can deliver thousands of such entries at once, above
//! all after a restart. Their rows and views would all be in memory together. So after
//! [`COPIED_BYTES_MAX`], the node makes a checkpoint, and applies nothing until it is done.
//! Elections and replication continue meanwhile.
//!
//! Entries also wait here while the planes read a snapshot.

use base::{LogIndex, NodeId, ProposalId};
use consensus::Output;
use std::collections::VecDeque;

/// Size of the stored data that entries may copy between two pauses, in bytes.
const COPIED_BYTES_MAX: u64 = 32 << 20;
/// Number of waiting outputs from which on this node refuses expensive commands. The size of the
/// log limits the others.
const LONG_BACKLOG_LEN: usize = 64;
/// A command that copies this many bytes is expensive.
pub(crate) const EXPENSIVE_BYTES_MIN: u64 = 64 << 10;

/// Delayed outputs of consensus that concern the replicated state, in order.
#[derive(Default)]
pub(crate) struct Backlog {
    outputs: VecDeque<Output>,
    /// Bytes copied since the last pause.
    copied_bytes: u64,
    /// During a pause, the entry that a checkpoint must contain.
    paused_at: Option<LogIndex>,
}

impl Backlog {
    pub(crate) fn is_blocking(&self) -> bool {
        self.paused_at.is_some() || !self.outputs.is_empty()
    }

    /// Whether a new output that concerns the state must wait. A confirmed read does not: it waits
    /// for its index anyway, and nothing would limit the number of reads here while a full disk
    /// prolongs a pause.
    pub(crate) fn delays(&self, output: &Output) -> bool {
        self.is_blocking() && !matches!(output, Output::ReadReady { .. })
    }

    /// Whether another node may have applied a waiting entry, and answered its client. Even for a
    /// sole voter, that can be a learner or a former member.
    pub(crate) fn may_hide_writes(&self, was_sole_voter: bool, learners: &[NodeId]) -> bool {
        let is_alone = was_sole_voter && learners.is_empty();
        self.is_blocking() && !is_alone
    }

    pub(crate) fn is_long(&self) -> bool {
        self.outputs.len() >= LONG_BACKLOG_LEN
    }

    pub(crate) fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    /// The oldest output, except during a pause.
    pub(crate) fn pop(&mut self) -> Option<Output> {
        if self.paused_at.is_some() { None } else { self.outputs.pop_front() }
    }

    /// Counts the bytes that an entry has copied. Returns whether a pause begins, for which the
    /// caller must make a checkpoint.
    pub(crate) fn count(&mut self, index: LogIndex, copied_bytes: u64) -> bool {
        assert!(self.paused_at.is_none(), "entry {index} was applied during a pause");
        self.copied_bytes += copied_bytes;
        if self.copied_bytes >= COPIED_BYTES_MAX {
            self.copied_bytes = 0;
            self.paused_at = Some(index);
        }
        self.paused_at.is_some()
    }

    pub(crate) fn checkpointed(&mut self, applied: LogIndex) {
        self.paused_at.take_if(|index| *index <= applied);
    }

    /// Drops the entries, because a snapshot has replaced the tables. Returns the proposals whose
    /// outcome is now unknown.
    pub(crate) fn skip_entries(&mut self) -> Vec<ProposalId> {
        self.paused_at = None;
        let mut skipped = Vec::new();
        for output in std::mem::take(&mut self.outputs) {
            match output {
                Output::Apply { proposal, .. } => skipped.extend(proposal),
                Output::Advance { .. } | Output::Restore { .. } => {}
                other => self.outputs.push_back(other),
            }
        }
        skipped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Paused after entry 2. Entry 3 and a request for a checkpoint wait.
    fn paused() -> Backlog {
        let mut backlog = Backlog::default();
        assert!(!backlog.count(LogIndex(1), COPIED_BYTES_MAX - 1));
        assert!(backlog.count(LogIndex(2), 1));
        backlog.push(Output::Apply {
            index: LogIndex(3),
            term: base::Term(1),
            proposal: Some(ProposalId(7)),
            data: vec![0].into(),
        });
        backlog.push(Output::Checkpoint);
        backlog
    }

    #[test]
    fn earlier_checkpoint_does_not_end_a_pause() {
        let mut backlog = paused();
        backlog.checkpointed(LogIndex(1));
        assert!(backlog.pop().is_none());
        backlog.checkpointed(LogIndex(2));
        assert!(backlog.is_blocking(), "later entries must not overtake");
        assert!(matches!(backlog.pop(), Some(Output::Apply { .. })));
    }

    #[test]
    fn reads_do_not_pile_up_during_a_pause() {
        let read = Output::ReadReady { id: base::RequestId(1), index: LogIndex(2) };
        assert!(!paused().delays(&read));
        assert!(paused().delays(&Output::Checkpoint));
    }

    #[test]
    fn learner_can_be_ahead_of_a_paused_sole_voter() {
        assert!(paused().may_hide_writes(true, &[NodeId(2)]));
        assert!(paused().may_hide_writes(false, &[]));
        assert!(!paused().may_hide_writes(true, &[]));
        assert!(!Backlog::default().may_hide_writes(false, &[NodeId(2)]));
    }

    #[test]
    fn snapshot_replaces_only_the_waiting_entries() {
        let mut backlog = paused();
        assert_eq!(backlog.skip_entries(), [ProposalId(7)]);
        assert!(matches!(backlog.pop(), Some(Output::Checkpoint)));
        assert!(!backlog.is_blocking());
    }
}

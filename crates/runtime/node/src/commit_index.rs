//! Persists the commit index when no further entry does.
//!
//! Consensus writes the commit index together with the next entry, which saves an fsync for each write. But a node that
//! restarts without a quorum applies its log only up to the stored index. It would serve the state before the last write.

use crate::{Node, lifecycle::LeaveStep};
use base::{Duration, Instant, LogIndex};

/// The log counts as idle after this time without an applied entry.
const IDLE_TIME: Duration = Duration::from_millis(200);
/// Longest wait of a leaving node for the write. A disk that hangs must not use up the stop timeout.
const LEAVE_WAIT_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct CommitIndexTimers {
    write_at: Option<Instant>,
    is_leaving: bool,
    leave_wait: Option<LeaveWait>,
}

/// A leaving node waits until this commit index is durable.
#[derive(Clone, Copy, Debug)]
struct LeaveWait {
    index: LogIndex,
    until: Instant,
}

impl CommitIndexTimers {
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.write_at.into_iter().chain(self.leave_wait.map(|wait| wait.until)).min()
    }
}

impl Node {
    /// Schedules the write, after an entry was applied.
    pub(crate) fn schedule_commit_index(&mut self) {
        let delay = if self.commit_index.is_leaving { Duration::ZERO } else { IDLE_TIME };
        let is_needed = self.log.must_persist_commit(self.applied.index());
        self.commit_index.write_at = is_needed.then(|| self.now.instant.after(delay));
    }

    /// Starts the write at once. `LeaveStep::CommitIndex` follows.
    pub(crate) fn persist_commit_index_to_leave(&mut self) {
        let until = self.now.instant.after(LEAVE_WAIT_MAX);
        self.commit_index.is_leaving = true;
        self.commit_index.leave_wait = Some(LeaveWait { index: self.applied.index(), until });
        self.schedule_commit_index();
        self.review_commit_index();
    }

    /// Starts the write if it is due, and ends the wait of a leaving node.
    pub(crate) fn review_commit_index(&mut self) {
        let now = self.now.instant;
        let is_due = self.commit_index.write_at.take_if(|at| *at <= now).is_some();
        if is_due && self.log.must_persist_commit(self.applied.index()) {
            self.step_consensus(consensus::Input::PersistCommit);
        }
        if let Some(wait) = self.commit_index.leave_wait
            && (wait.until <= now || !self.log.must_persist_commit(wait.index))
        {
            self.commit_index.leave_wait = None;
            self.lifecycle.left(LeaveStep::CommitIndex, &mut self.outbox);
        }
    }
}

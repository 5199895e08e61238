//! Persists the commit index when no further entry does.
//!
//! Consensus writes the commit index together with the next entry, which saves an fsync for each
//! write. But a node that restarts without a quorum applies its log only up to the stored index. It
//! would serve the state before the last write.

use crate::log::Log;
use base::{Duration, Instant, LogIndex, Now};

/// The log counts as idle after this time without an applied entry.
const IDLE_TIME: Duration = Duration::from_millis(200);
/// Longest wait of a leaving node for the write. A disk that hangs must not use up the stop
/// timeout.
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

    /// Schedules the write, after an entry was applied.
    pub(crate) fn schedule(&mut self, now: Instant, applied: LogIndex, log: &Log) {
        let delay = if self.is_leaving { Duration::ZERO } else { IDLE_TIME };
        self.write_at = log.must_persist_commit(applied).then(|| now.after(delay));
    }

    /// Makes the write due at once, and begins to wait for it.
    pub(crate) fn leave(&mut self, now: Instant, applied: LogIndex, log: &Log) {
        self.is_leaving = true;
        self.leave_wait = Some(LeaveWait { index: applied, until: now.after(LEAVE_WAIT_MAX) });
        self.schedule(now, applied, log);
    }

    pub(crate) fn write_if_due(&mut self, now: Now, applied: LogIndex, log: &mut Log) {
        let is_due = self.write_at.take_if(|at| *at <= now.instant).is_some();
        if is_due && log.must_persist_commit(applied) {
            log.step(now, consensus::Input::PersistCommit);
        }
    }

    /// Ends the wait of a leaving node if the write is done or has timed out. Returns whether it
    /// has just ended.
    pub(crate) fn finish_leaving(&mut self, now: Instant, log: &Log) -> bool {
        self.leave_wait
            .take_if(|wait| wait.until <= now || !log.must_persist_commit(wait.index))
            .is_some()
    }
}

//! Jobs that wait for the disk thread, and the time for which that thread has made no progress.

use crate::QueuedJob;
use base::Instant;

#[derive(Default)]
pub(crate) struct DiskQueue {
    jobs: Vec<QueuedJob>,
    /// Whether the disk thread has taken jobs, and not completed them.
    is_running: bool,
    pending_since: Option<Instant>,
}

impl DiskQueue {
    pub(crate) fn push(&mut self, job: QueuedJob) {
        self.jobs.push(job);
    }

    pub(crate) fn take(&mut self) -> Vec<QueuedJob> {
        self.is_running |= !self.jobs.is_empty();
        std::mem::take(&mut self.jobs)
    }

    /// Notes that the taken jobs are complete.
    pub(crate) fn finish_batch(&mut self) {
        self.is_running = false;
        self.pending_since = None;
    }

    /// Time since which the disk has had jobs without completing any. It counts from the first call that finds them.
    pub(crate) fn watch(&mut self, now: Instant) -> Option<Instant> {
        if self.is_running || !self.jobs.is_empty() {
            self.pending_since.get_or_insert(now);
        }
        self.pending_since
    }
}

//! Jobs that wait for the two disk workers, and the backpressure between them.
//!
//! The log can get ahead of the tables, but rows then pile up in memory, and the log cannot be
//! compacted. So during one batch of the table worker, the log worker appends only a limited
//! *lead*, and then gets no jobs. Writes slow down instead of failing.

use crate::{
    DiskLane, QueuedJob,
    disk::{RECLAIM_INTERVAL, RECLAIM_INTERVAL_FULL},
};
use base::{Duration, Instant};
use node::DiskJob;

/// The limit of the lead is that of the log, divided by this number.
const LEAD_DIVISOR: usize = 16;
/// Rows alone wake the table worker only when this many jobs wait, or after this many bytes of log
/// entries.
const WAKE_JOBS: usize = 64;
const WAKE_BYTES: usize = 64 << 10;

pub(crate) struct DiskQueues {
    log: Queue,
    tables: Queue,
    /// Size of the entries that were appended since the table worker last took jobs.
    lead_bytes: usize,
    lead_bytes_max: usize,
    /// See [`node::Node::needs_disk_space`].
    needs_space: bool,
}

#[derive(Default)]
struct Queue {
    jobs: Vec<QueuedJob>,
    /// Whether the worker was woken for `jobs`.
    is_due: bool,
    activity: Activity,
    is_disk_full: bool,
    pending_since: Option<Instant>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Activity {
    #[default]
    Idle,
    Running,
    /// The batch may compact the tables, which takes long even on a healthy disk.
    Compacting,
}

impl DiskQueues {
    pub(crate) fn new(log_bytes_max: usize) -> Self {
        let lead_bytes_max = log_bytes_max / LEAD_DIVISOR;
        Self {
            log: Queue::default(),
            tables: Queue::default(),
            lead_bytes: 0,
            lead_bytes_max,
            needs_space: false,
        }
    }

    /// Queues a job. Returns whether its worker must be woken.
    pub(crate) fn push(&mut self, job: QueuedJob) -> bool {
        let can_wait = matches!(job, QueuedJob::Node(DiskJob::Tables { .. }))
            && self.tables.jobs.len() < WAKE_JOBS
            && self.lead_bytes < WAKE_BYTES;
        let queue = self.queue(job.lane());
        queue.jobs.push(job);
        queue.is_due |= !can_wait;
        !can_wait
    }

    pub(crate) fn take(&mut self, lane: DiskLane) -> Vec<QueuedJob> {
        if self.queue(lane).jobs.is_empty() || lane == DiskLane::Log && self.holds_log_back() {
            return Vec::new();
        }
        if lane == DiskLane::Tables {
            self.lead_bytes = 0;
        }
        let queue = self.queue(lane);
        let compacts =
            queue.jobs.iter().any(|job| matches!(job, QueuedJob::Reclaim(DiskLane::Tables)));
        queue.activity = if compacts { Activity::Compacting } else { Activity::Running };
        queue.is_due = false;
        std::mem::take(&mut queue.jobs)
    }

    /// Notes that the taken jobs are complete. Returns whether the log worker has waited for this,
    /// and must be woken.
    pub(crate) fn finish_batch(&mut self, lane: DiskLane) -> bool {
        let releases_log = lane == DiskLane::Tables && self.holds_log_back();
        let queue = self.queue(lane);
        queue.activity = Activity::Idle;
        queue.pending_since = None;
        releases_log
    }

    pub(crate) fn count_appended(&mut self, bytes: usize) {
        self.lead_bytes += bytes;
    }

    fn holds_log_back(&self) -> bool {
        self.tables.activity != Activity::Idle && self.lead_bytes > self.lead_bytes_max
    }

    /// Whether either worker finds the disk full.
    pub(crate) fn is_disk_full(&self) -> bool {
        self.log.is_disk_full || self.tables.is_disk_full
    }

    /// Whether space is needed before the disk is full. On a full disk, the workers know that
    /// themselves.
    pub(crate) fn must_urge_reclaim(&self) -> bool {
        self.needs_space && !self.is_disk_full()
    }

    /// Records whether the node needs disk space. Returns whether this need is new.
    pub(crate) fn set_needs_space(&mut self, needs_space: bool) -> bool {
        !std::mem::replace(&mut self.needs_space, needs_space) && needs_space
    }

    /// Time between two attempts to return unused space.
    pub(crate) fn reclaim_interval(&self) -> Duration {
        if self.is_disk_full() || self.needs_space {
            RECLAIM_INTERVAL_FULL
        } else {
            RECLAIM_INTERVAL
        }
    }

    /// Records the report of a worker. Returns whether [`Self::is_disk_full`] has changed.
    pub(crate) fn set_disk_full(&mut self, lane: DiskLane, is_full: bool) -> bool {
        let was_full = self.is_disk_full();
        self.queue(lane).is_disk_full = is_full;
        self.is_disk_full() != was_full
    }

    /// Time since which a worker has had jobs without completing any. It counts from the first call
    /// that finds them.
    pub(crate) fn watch(&mut self, now: Instant) -> Option<Instant> {
        [self.log.watch(now), self.tables.watch(now)].into_iter().flatten().min()
    }

    fn queue(&mut self, lane: DiskLane) -> &mut Queue {
        match lane {
            DiskLane::Log => &mut self.log,
            DiskLane::Tables => &mut self.tables,
        }
    }
}

impl Queue {
    fn watch(&mut self, now: Instant) -> Option<Instant> {
        let is_pending = match self.activity {
            Activity::Idle => self.is_due,
            Activity::Running => true,
            // If the disk hangs, or the compaction delays writes, the queue of the log shows it.
            Activity::Compacting => false,
        };
        is_pending.then(|| *self.pending_since.get_or_insert(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LogIndex;

    #[test]
    fn waiting_rows_neither_wake_nor_count_as_a_hung_disk() {
        let mut queues = DiskQueues::new(crate::LOG_BYTES_MAX);
        let rows = || DiskJob::Tables { applied: LogIndex(1), rows: Vec::new() }.into();
        for _ in 0..WAKE_JOBS {
            assert!(!queues.push(rows()));
        }
        assert_eq!(queues.watch(Instant::START), None);
        assert!(queues.push(rows()));
        assert_eq!(queues.watch(Instant::START), Some(Instant::START));
    }

    #[test]
    fn log_beyond_its_lead_is_woken_when_the_tables_finish() {
        let mut queues = DiskQueues::new(100 * LEAD_DIVISOR);
        queues.push(QueuedJob::Reclaim(DiskLane::Tables));
        assert_eq!(queues.take(DiskLane::Tables).len(), 1);
        assert_eq!(queues.watch(Instant::START), None);
        queues.count_appended(101);
        queues.push(DiskJob::Identity(Vec::new()).into());
        assert!(queues.take(DiskLane::Log).is_empty());
        assert_eq!(queues.watch(Instant::START), Some(Instant::START));
        assert!(queues.finish_batch(DiskLane::Tables));
        assert_eq!(queues.take(DiskLane::Log).len(), 1);
    }
}

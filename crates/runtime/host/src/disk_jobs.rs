//! The host's side of the disk: it queues jobs for the two workers, and tells the node about the
//! condition of the disk.

use crate::{
    DiskLane, Notices, QueuedJob, Settings, Signal, Timers,
    disk_queue::DiskQueues,
    lanes::Lanes,
    mutex::{Mutex, lock, rank},
    timers::Timer,
    wiring::Shared,
};
use base::{Instant, NodeId, Now, Row};
use node::{DiskJob, Input, Notice, RESTORED_TABLES};
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

/// The jobs that wait for the disk workers.
pub struct DiskJobs {
    queues: Mutex<DiskQueues, { rank::DISK }>,
    /// One for each `DiskLane`.
    signals: [Signal; 2],
    /// Data that is passed to the node once the state tables are loaded. Empty afterwards.
    warm_start: Mutex<Vec<Vec<u8>>>,
    damage: storage::Damage,
    /// Whether the node knows about `damage`.
    is_damage_reported: AtomicBool,

    lanes: Arc<Lanes>,
    timers: Arc<Timers>,
    notices: Arc<Notices>,
}

impl DiskJobs {
    pub(crate) fn new(
        settings: &Settings,
        shared: &Shared,
        damage: storage::Damage,
        warm_start: Vec<Vec<u8>>,
    ) -> Self {
        Self {
            queues: Mutex::new(DiskQueues::new(settings.limits.log_bytes_max)),
            signals: Default::default(),
            warm_start: Mutex::new(warm_start),
            damage,
            is_damage_reported: AtomicBool::default(),
            lanes: Arc::clone(&shared.lanes),
            timers: Arc::clone(&shared.timers),
            notices: Arc::clone(&shared.notices),
        }
    }

    /// Raised when a disk worker should take its jobs.
    #[must_use]
    pub fn signal(&self, lane: DiskLane) -> &Signal {
        &self.signals[lane as usize]
    }

    /// Takes the jobs that a disk worker may run now, in order. Unless there are none,
    /// `Host::disk_done` must follow.
    #[must_use]
    pub fn take(&self, lane: DiskLane) -> Vec<QueuedJob> {
        lock(&self.queues).take(lane)
    }

    pub(crate) fn push(&self, job: QueuedJob) {
        let lane = job.lane();
        if lock(&self.queues).push(job) {
            self.signal(lane).raise();
        }
    }

    /// Notes that a worker has completed the jobs that it took.
    pub(crate) fn finish_batch(&self, lane: DiskLane) {
        if lock(&self.queues).finish_batch(lane) {
            self.signal(DiskLane::Log).raise();
        }
    }

    /// Adds appended entries to the lead of the log over the tables.
    pub(crate) fn count_appended(&self, bytes: usize) {
        lock(&self.queues).count_appended(bytes);
    }

    /// See [`DiskQueues::watch`].
    pub(crate) fn watch(&self, now: Instant) -> Option<Instant> {
        lock(&self.queues).watch(now)
    }

    /// Begins to load the state tables, and schedules the first reclaim.
    pub(crate) fn start(&self, now: Now, id: NodeId) {
        let reclaim = now.instant.after(crate::disk::first_reclaim_delay(id));
        self.timers.set(Timer::Reclaim, Some(reclaim));
        let tables = DiskJob::Restore { table: RESTORED_TABLES.start, after: None };
        self.push(tables.into());
    }

    /// Passes a piece of the state tables to the node and requests the next one.
    pub(crate) fn restored_piece(&self, rows: Vec<Row>, next: Option<(u8, Option<Vec<u8>>)>) {
        if !rows.is_empty() {
            self.lanes.push(Input::restore(rows));
        }
        if let Some((table, after)) = next {
            self.push(DiskJob::Restore { table, after }.into());
        } else {
            let warm_start = std::mem::take(&mut *lock(&self.warm_start));
            if !warm_start.is_empty() {
                self.lanes.push(Input::WarmStart(warm_start));
            }
            self.lanes.push(Input::Restored);
        }
    }

    /// Whether a read has found damage in the state tables. The table worker can find it, or a
    /// worker that reads a backup.
    pub(crate) fn is_damaged(&self) -> bool {
        self.damage.check().is_err()
    }

    /// Tells the node once that its tables are damaged. Returns whether this call has done so.
    pub(crate) fn report_damage(&self) -> bool {
        let Err(error) = self.damage.check() else { return false };
        let is_new = !self.is_damage_reported.swap(true, Ordering::Relaxed);
        if is_new {
            self.notices.push(Notice::TablesDamaged(error.to_string()));
            self.lanes.push(Input::TablesDamaged);
        }
        is_new
    }

    /// Records whether a worker finds the disk full.
    pub(crate) fn set_full(&self, now: Now, lane: DiskLane, is_full: bool) {
        // Stays locked, so that the reports of both workers reach the node in the order in which
        // they were recorded.
        let mut queues = lock(&self.queues);
        if queues.set_disk_full(lane, is_full) {
            self.notices.push(if is_full { Notice::DiskFull } else { Notice::DiskFree });
            self.lanes.push(Input::DiskFull(is_full));
            self.schedule_reclaim(now, &queues);
        }
    }

    /// Records whether the node needs disk space. While it does, space is reclaimed more often.
    pub(crate) fn set_needs_space(&self, now: Now, needs_space: bool) {
        let mut queues = lock(&self.queues);
        if queues.set_needs_space(needs_space) {
            self.schedule_reclaim(now, &queues);
        }
    }

    /// Lets both workers return unused space to the file system.
    pub(crate) fn reclaim(&self, now: Now) {
        self.schedule_reclaim(now, &lock(&self.queues));
        if self.must_urge_reclaim() {
            self.push(QueuedJob::UrgeReclaim);
        }
        for lane in DiskLane::ALL {
            self.push(QueuedJob::Reclaim(lane));
        }
    }

    /// See [`DiskQueues::must_urge_reclaim`].
    pub(crate) fn must_urge_reclaim(&self) -> bool {
        lock(&self.queues).must_urge_reclaim()
    }

    /// Stops reclaiming, because the node halted.
    pub(crate) fn end(&self) {
        self.timers.set(Timer::Reclaim, None);
    }

    /// The queues stay locked, so that an outdated interval cannot replace a newer one.
    fn schedule_reclaim(&self, now: Now, queues: &DiskQueues) {
        self.timers.set(Timer::Reclaim, Some(now.instant.after(queues.reclaim_interval())));
    }
}

//! Disk access of a node. The log and the state tables each have a queue and a worker, so that
//! acknowledgements wait only for the log. `server` runs each worker on a thread of its own, `sim`
//! in virtual time.
//!
//! # Order
//!
//! Either worker can be ahead of the other. Where one depends on the other, its job is issued only
//! after the other's completion:
//!
//! * Rows follow the `Persisted` of their entries, so the tables are never ahead of the log.
//! * A compaction of the log follows `Checkpointed`, so the log always continues from the durable
//!   tables.
//! * A snapshot replaces the tables first, and then the log ([`DiskDone::Next`]). After a crash
//!   between the two, the next start replaces the log.

use crate::{BackupJob, OpenedBackup};
use base::{Duration, HybridTime, LogIndex, LogWrite, Row};
use node::{DiskJob, consensus::WriteId};
use storage::{Disk, Error, Location};

/// Time between two [`QueuedJob::Reclaim`].
pub(crate) const RECLAIM_INTERVAL: Duration = Duration::from_secs(60);
/// The same while the disk is full, or so low on space that publishes are rejected.
pub(crate) const RECLAIM_INTERVAL_FULL: Duration = Duration::from_secs(1);

/// Time from the start to the first [`QueuedJob::Reclaim`]. Replicas free the same rows, so nodes
/// that start together would otherwise compact together, and leave no majority that writes. Node
/// ids are random.
pub(crate) fn first_reclaim_delay(node: base::NodeId) -> Duration {
    const SPREAD_MS: u64 = 45_000;
    RECLAIM_INTERVAL.saturating_sub(Duration::from_millis(node.0 % SPREAD_MS))
}

/// Name under which the disk stores the upper bound of the issued hybrid times.
pub const CLOCK_VALUE: &str = "clock";

mod log_worker;
mod new_log;
mod outdated;
mod restore;
mod snapshots;
mod space;
mod survivor;
mod table_worker;

pub use log_worker::LogWorker;
pub use restore::{BackupSummary, RestoreError, RestoredNode, restore_backup, verify_backup};
pub use snapshots::{IncomingSnapshotId, OutgoingSnapshotId, SnapshotDone, SnapshotJob};
pub use survivor::{RecoverError, Survivor};
pub use table_worker::TableWorker;

/// Names a disk worker and its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskLane {
    Log,
    Tables,
}

impl DiskLane {
    pub const ALL: [Self; 2] = [Self::Log, Self::Tables];
}

/// A job in the queue of a disk worker. Either the node or the host has created it.
#[derive(Debug)]
pub enum QueuedJob {
    /// A job of the node.
    Node(DiskJob),
    /// A job of a snapshot transfer, in either direction.
    Snapshot(SnapshotJob),
    /// Open the state tables for a backup.
    Backup(BackupJob),
    /// Persist an upper bound of the hybrid times that this run of the node issues. No `DiskDone`
    /// confirms this job.
    Clock(HybridTime),
    /// First half of a log write that installs a snapshot.
    InstallTables(WriteId, LogWrite),
    /// Second half of such a write.
    InstallLog(WriteId, LogWrite),
    /// Return unused space to the file system. If the disk was full, also retry the failed jobs and
    /// check the free space.
    Reclaim(DiskLane),
    /// Make the next `Reclaim` compact the tables even for a small gain.
    UrgeReclaim,
}

impl QueuedJob {
    /// The worker that runs this job.
    #[must_use]
    pub fn lane(&self) -> DiskLane {
        match self {
            Self::Node(DiskJob::Persist { .. } | DiskJob::Identity(_))
            | Self::Clock(_)
            | Self::InstallLog(..) => DiskLane::Log,
            Self::Node(_)
            | Self::Snapshot(_)
            | Self::Backup(_)
            | Self::InstallTables(..)
            | Self::UrgeReclaim => DiskLane::Tables,
            Self::Reclaim(lane) => *lane,
        }
    }

    /// Whether the job appends to the Raft log.
    #[must_use]
    pub fn is_log_write(&self) -> bool {
        matches!(self, Self::Node(DiskJob::Persist { .. }))
    }
}

impl From<DiskJob> for QueuedJob {
    fn from(job: DiskJob) -> Self {
        Self::Node(job)
    }
}

/// Completion of a disk job.
#[derive(Debug)]
pub enum DiskDone {
    /// The write is durable.
    Persisted(WriteId),
    /// Entries of this many bytes were appended to the log.
    Appended(usize),
    /// The job continues on the other worker.
    Next(QueuedJob),
    /// The log entries up to this index have been part of a checkpoint for long enough to be
    /// removed.
    Expired(LogIndex),
    /// The identity record is durable.
    IdentityKept,
    /// Completion of a snapshot job.
    Snapshot(SnapshotDone),
    /// The state tables are open for a backup.
    Backup(OpenedBackup),
    /// The state tables are durable up to this log index.
    Checkpointed(LogIndex),
    /// Rows were read.
    Loaded {
        /// Id of the job.
        id: u64,
        /// The history, newest first.
        rows: config::LoadedRows,
    },
    /// A piece of the state tables, in order of table and key.
    Piece {
        /// Rows that were read.
        rows: Vec<Row>,
        /// Table and key after which the next piece starts; `None` after the last piece.
        next: Option<(u8, Option<Vec<u8>>)>,
    },
    /// A piece of the warm-start snapshot was not written, and the disk has room for a new one.
    WarmStartBroken,
    /// Whether this worker finds the disk full; sent when this changes.
    Full(bool),
    /// The disk is not reliable any more, so the node must stop.
    Failed(String),
}

/// Contents of the disk at the start of a node.
pub struct OpenedDisk {
    /// Workers that now own the disk.
    pub workers: DiskWorkers,
    /// See [`Disk::warning`].
    pub warning: Option<node::Notice>,
    /// Damage that later reads of the tables find.
    pub damage: storage::Damage,
    /// The log and the identity of the node.
    pub recovered: storage::Recovered,
    /// Warm-start snapshot that the node wrote before it stopped.
    pub warm_start: Vec<Vec<u8>>,
    /// Upper bound of the hybrid times that earlier generations have issued.
    pub clock_high_water: HybridTime,
}

/// Both workers of a disk.
pub struct DiskWorkers {
    pub log: LogWorker,
    pub tables: TableWorker,
}

impl DiskWorkers {
    /// Opens the disk and reads the data of earlier generations.
    ///
    /// # Errors
    /// See `storage::Disk::open`: the disk is in use, has another version or is corrupt, or the
    /// operating system failed.
    pub fn open(place: Location) -> Result<OpenedDisk, Error> {
        let (disk, recovered) = Disk::open_checked(place, outdated::refuse)?;
        let warm_start = disk.tables.read_warm_start()?;
        let clock = disk
            .log
            .value(CLOCK_VALUE)?
            .and_then(|bytes| Some(u64::from_be_bytes(bytes.try_into().ok()?)));
        let clock_high_water = HybridTime(clock.unwrap_or(0));
        let warning = disk.warning().map(|text| node::Notice::Warning(text.into()));
        let damage = disk.tables.damage();
        let reserve = disk.reserve();
        let workers = Self {
            log: LogWorker::new(disk.log, reserve.clone()),
            tables: TableWorker::new(disk.tables, reserve, recovered.log.applied),
        };
        Ok(OpenedDisk { workers, warning, damage, recovered, warm_start, clock_high_water })
    }

    /// Executes jobs of one lane, for a caller with only one thread.
    pub fn run(&mut self, lane: DiskLane, jobs: Vec<QueuedJob>) -> Vec<DiskDone> {
        match lane {
            DiskLane::Log => self.log.run(jobs),
            DiskLane::Tables => self.tables.run(jobs),
        }
    }
}

/// Removes every [`QueuedJob::Reclaim`], which must not wait behind jobs that need space. Returns
/// whether there was one.
fn take_reclaim(jobs: &mut Vec<QueuedJob>) -> bool {
    jobs.extract_if(.., |job| matches!(job, QueuedJob::Reclaim(_))).count() > 0
}

#[cfg(test)]
mod tests;

//! Disk access of a node: jobs run in order, and many log writes share one fsync.
//!
//! A `DiskWorker` owns the disk. `server` runs it on its own thread, `sim` in virtual time. Jobs run in the order in
//! which the node issued them, with the exceptions that `node::DiskJob` lists.

use crate::{BackupJob, OpenedBackup};
use base::{Deferred, HybridTime, LogIndex, LogWrite, Row};
use naming::WarmStartPiece;
use node::{DiskJob, RESTORED_TABLES, consensus::WriteId};
use std::{
    collections::{BTreeMap, VecDeque},
    ops::Bound,
};
use storage::{Disk, Error, Location};

/// Maximum number of rows per piece while the state tables are restored.
const RESTORE_ROWS_MAX: usize = 512;
/// Size of the values at which such a piece ends. The history can have hundreds of rows of 10 MiB.
const RESTORE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of the rows that were applied since the last checkpoint and are not durable yet. Above it, a checkpoint is
/// made.
const UNSETTLED_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Maximum number of rows that are buffered before they are written to the tables. `WAITING_BYTES_MAX` limits their size.
const WAITING_ROWS_MAX: usize = 256;
const WAITING_BYTES_MAX: usize = 512 * 1024;
/// Maximum size of the pieces of the warm-start snapshot that wait while the disk is full. Above it, the oldest pieces are
/// dropped.
const WARM_START_PIECES_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Name under which the disk stores the upper bound of the issued hybrid times.
const CLOCK_VALUE: &str = "clock";

mod new_log;
mod restore;
mod snapshots;
mod survivor;

pub use restore::{BackupSummary, RestoreError, RestoredNode, restore_backup, verify_backup};
use snapshots::Snapshots;
pub use snapshots::{IncomingSnapshotId, OutgoingSnapshotId, SnapshotDone, SnapshotJob};
pub use survivor::{RecoverError, Survivor};

/// A job in the queue of the disk worker. Either the node or the host has created it.
#[derive(Debug)]
pub enum QueuedJob {
    /// A job of the node.
    Node(DiskJob),
    /// A job of a snapshot transfer, in either direction.
    Snapshot(SnapshotJob),
    /// Open the state tables for a backup.
    Backup(BackupJob),
    /// Persist an upper bound of the hybrid times that this run of the node issues. No `DiskDone` confirms this job.
    Clock(HybridTime),
    /// Retry the jobs that failed because the disk was full, and check the free space.
    Probe,
}

impl QueuedJob {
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
    /// Whether the disk is full; sent when this changes.
    Full(bool),
    /// The disk is not reliable any more, so the node must stop.
    Failed(String),
}

/// Contents of the disk at the start of a node.
pub struct OpenedDisk {
    /// Worker that now owns the disk.
    pub worker: DiskWorker,
    /// The log and the identity of the node.
    pub recovered: storage::Recovered,
    /// Warm-start snapshot that the node wrote before it stopped.
    pub warm_start: Vec<Vec<u8>>,
    /// Upper bound of the hybrid times that earlier generations have issued.
    pub clock_high_water: HybridTime,
}

/// Amount of buffered rows, which have not been written to the state tables yet.
#[derive(Clone, Copy, Default)]
struct Waiting {
    jobs: usize,
    rows: usize,
    bytes: usize,
}

/// Executes disk jobs.
pub struct DiskWorker {
    disk: Disk,
    /// Jobs that failed because the disk was full, oldest first. Later jobs wait behind them.
    stalled: VecDeque<QueuedJob>,
    full: bool,
    /// Rows applied since the last checkpoint. If the disk runs out of space, the database is reopened at that checkpoint
    /// and loses these rows. The worker then writes them again, because the node assumes that they exist.
    unsettled: Vec<(LogIndex, Vec<Row>)>,
    unsettled_bytes: usize,
    /// Amount of rows at the end of `unsettled` that have not been written to the tables yet. The worker writes them before
    /// any read of the tables. After a crash, they are restored from the Raft log.
    waiting: Waiting,
    /// Pieces of the warm-start snapshot that wait to be written, oldest first.
    warm_start_pieces: VecDeque<WarmStartPiece>,
    snapshots: Snapshots,
    /// Whether the databases must be reopened and their lost rows written again, because the disk was full.
    behind: bool,
}

impl DiskWorker {
    /// Opens the disk and reads the data of earlier generations.
    ///
    /// # Errors
    /// See `storage::Disk::open`: the disk is in use, has another version or is corrupt, or the operating system
    /// failed.
    pub fn open(place: Location) -> Result<OpenedDisk, Error> {
        let (disk, recovered) = Disk::open(place)?;
        let warm_start = disk.read_warm_start();
        let clock = disk
            .value(CLOCK_VALUE)?
            .and_then(|bytes| Some(u64::from_be_bytes(bytes.try_into().ok()?)));
        let worker = Self {
            disk,
            stalled: VecDeque::new(),
            full: false,
            unsettled: Vec::new(),
            unsettled_bytes: 0,
            waiting: Waiting::default(),
            warm_start_pieces: VecDeque::new(),
            snapshots: Snapshots::default(),
            behind: false,
        };
        Ok(OpenedDisk {
            worker,
            recovered,
            warm_start,
            clock_high_water: HybridTime(clock.unwrap_or(0)),
        })
    }

    /// See [`Disk::warning`].
    pub(crate) fn warning(&self) -> Option<node::Notice> {
        self.disk.warning().map(|text| node::Notice::Warning(text.into()))
    }

    /// Persists the identity of this node, before other nodes receive it.
    ///
    /// # Errors
    /// If the disk cannot store it.
    pub fn set_identity(&mut self, identity: &[u8]) -> Result<(), Error> {
        self.disk.set_identity(identity)
    }

    /// Persists an upper bound of the hybrid times of this run of the node, so that the clock starts above this bound after
    /// a restart.
    ///
    /// # Errors
    /// If the disk cannot store it.
    pub fn set_clock(&mut self, time: HybridTime) -> Result<(), Error> {
        self.disk.set_value(CLOCK_VALUE, &time.0.to_be_bytes())
    }

    /// Executes jobs in order. Adjacent log writes share one fsync.
    pub fn run(&mut self, jobs: Vec<QueuedJob>) -> Vec<DiskDone> {
        self.stalled.extend(jobs);
        let mut done = Vec::new();
        if self.behind && !self.bring_back(&mut done) {
            return done;
        }
        while let Some(job) = self.stalled.pop_front() {
            let step = match job {
                QueuedJob::Node(job) => self.node_job(job, &mut done),
                QueuedJob::Snapshot(job) => self.snapshot(job, &mut done),
                QueuedJob::Backup(job) => self.open_backup(job, &mut done),
                QueuedJob::Clock(ceiling) => self
                    .set_clock(ceiling)
                    .inspect_err(|_| self.stalled.push_front(QueuedJob::Clock(ceiling))),
                QueuedJob::Probe => Ok(()),
            };
            match step {
                Ok(()) => {}
                Err(Error::Full { .. }) => {
                    self.stall(&mut done);
                    return done;
                }
                Err(error) => {
                    done.push(DiskDone::Failed(error.to_string()));
                    return done;
                }
            }
        }
        self.write_warm_start();
        self.note_room(&mut done);
        done
    }

    fn node_job(&mut self, job: DiskJob, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        match job {
            DiskJob::Persist { id, write } => match write.into_value() {
                write if write.install.is_some() => self.install(id, write, done),
                write => self.persist(id, write, done),
            },
            DiskJob::Tables { applied, rows } => {
                self.tables(applied, rows.into_iter().map(Deferred::into_value).collect(), done)
            }
            DiskJob::Checkpoint => {
                self.checkpoint(done).inspect_err(|_| self.repeat(DiskJob::Checkpoint))
            }
            DiskJob::Load { id, table, from, until, limit } => {
                if let Err(error) = self.put_waiting() {
                    self.repeat(DiskJob::Load { id, table, from, until, limit });
                    return Err(error);
                }
                let range = storage::Range {
                    from: Bound::Included(until),
                    until: Bound::Included(from),
                    reverse: true,
                    ..storage::Range::all(table, limit)
                };
                let rows = self.disk.range(&range).map_err(|error| error.to_string());
                let rows = rows.and_then(|rows| config::decode_history(&rows));
                done.push(DiskDone::Loaded { id, rows });
                Ok(())
            }
            DiskJob::Restore { table, after } => self.piece(table, after, done),
            DiskJob::Identity(bytes) => {
                if let Err(error) = self.disk.set_identity(&bytes) {
                    self.repeat(DiskJob::Identity(bytes));
                    return Err(error);
                }
                done.push(DiskDone::IdentityKept);
                Ok(())
            }
            DiskJob::WarmStart(piece) => {
                self.warm_start_pieces.push_back(piece);
                Ok(())
            }
            DiskJob::OpenSnapshot { .. } | DiskJob::OpenBackup { .. } => {
                unreachable!("the host queues `Snapshot` and `Backup` in their place")
            }
        }
    }

    fn open_backup(&mut self, job: BackupJob, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        let rows = self.put_waiting().and_then(|()| self.disk.snapshot_reader());
        let failed = rows.as_ref().err().cloned();
        done.push(DiskDone::Backup(job.open(rows)));
        failed.map_or(Ok(()), Err)
    }

    /// Puts a failed job back at the front of the queue, so that it is retried first.
    fn repeat(&mut self, job: DiskJob) {
        self.stalled.push_front(job.into());
    }

    /// Appends this write to the Raft log in one batch with the log writes that follow it in the queue. `Tables` jobs
    /// between these writes are postponed until after the batch. This is safe because their rows come from log entries that
    /// are already durable.
    fn persist(
        &mut self,
        id: WriteId,
        write: LogWrite,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        let (mut ids, mut writes, mut tables) = (vec![id], vec![write], VecDeque::new());
        while let Some(job) = self.stalled.pop_front() {
            match job {
                QueuedJob::Node(DiskJob::Persist { id, write }) => {
                    let write = write.into_value();
                    if write.install.is_some() {
                        self.repeat(DiskJob::Persist { id, write: write.into() });
                        break;
                    }
                    ids.push(id);
                    writes.push(write);
                }
                QueuedJob::Node(DiskJob::Tables { .. }) => tables.push_back(job),
                QueuedJob::Node(_)
                | QueuedJob::Snapshot(_)
                | QueuedJob::Backup(_)
                | QueuedJob::Clock(_)
                | QueuedJob::Probe => {
                    self.stalled.push_front(job);
                    break;
                }
            }
        }
        while let Some(job) = tables.pop_back() {
            self.stalled.push_front(job);
        }
        if let Err(error) = self.disk.append(&writes) {
            for (id, write) in ids.into_iter().zip(writes).rev() {
                self.repeat(DiskJob::Persist { id, write: write.into() });
            }
            return Err(error);
        }
        done.extend(ids.into_iter().map(DiskDone::Persisted));
        Ok(())
    }

    fn piece(
        &mut self,
        table: u8,
        after: Option<Vec<u8>>,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        if let Err(error) = self.put_waiting() {
            self.repeat(DiskJob::Restore { table, after });
            return Err(error);
        }
        let (mut rows, mut bytes) = (Vec::<Row>::new(), 0);
        let mut next = Some((table, after));
        // One piece can contain rows of several tables, because most tables are small. This saves round trips to the disk
        // thread when the node starts.
        while let Some((table, after)) = next.take() {
            let mut range = storage::Range::all(table, RESTORE_ROWS_MAX - rows.len());
            range.bytes = RESTORE_BYTES_MAX - bytes;
            if let Some(key) = after {
                range.from = Bound::Excluded(key);
            }
            let found = self.disk.range(&range)?;
            bytes += found.iter().map(|(_, value)| value.len()).sum::<usize>();
            rows.extend(found.into_iter().map(|(key, value)| Row {
                table,
                key,
                value: Some(value),
            }));
            if rows.len() == RESTORE_ROWS_MAX || bytes >= RESTORE_BYTES_MAX {
                next = Some((table, rows.last().map(|row| row.key.clone())));
                break;
            }
            next = RESTORED_TABLES.contains(&(table + 1)).then_some((table + 1, None));
        }
        done.push(DiskDone::Piece { rows, next });
        Ok(())
    }

    /// Buffers rows, so that many of them are written together. This pays off because the fixed overhead of a write equals
    /// the cost of about ten rows.
    fn tables(
        &mut self,
        applied: LogIndex,
        rows: Vec<Row>,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        let bytes = rows.iter().map(row_bytes).sum::<usize>();
        self.waiting.jobs += 1;
        self.waiting.rows += rows.len();
        self.waiting.bytes += bytes;
        self.unsettled_bytes += bytes;
        self.unsettled.push((applied, rows));
        if self.unsettled_bytes > UNSETTLED_BYTES_MAX {
            return self.checkpoint(done).inspect_err(|_| self.repeat(DiskJob::Checkpoint));
        }
        if self.waiting.rows > WAITING_ROWS_MAX || self.waiting.bytes > WAITING_BYTES_MAX {
            return self.put_waiting();
        }
        Ok(())
    }

    /// Writes the buffered rows to the tables. If several rows have the same key, only the last row is written.
    fn put_waiting(&mut self) -> Result<(), Error> {
        let waiting = &self.unsettled[self.unsettled.len() - self.waiting.jobs..];
        let Some((applied, _)) = waiting.last() else { return Ok(()) };
        let rows = waiting.iter().flat_map(|(_, rows)| rows);
        let newest: BTreeMap<_, _> = rows.map(|row| ((row.table, &row.key), row)).collect();
        self.disk.apply_rows(applied.0, newest.into_values())?;
        self.waiting = Waiting::default();
        Ok(())
    }

    fn checkpoint(&mut self, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        self.put_waiting()?;
        let applied = self.disk.checkpoint()?;
        self.unsettled.clear();
        self.unsettled_bytes = 0;
        done.push(DiskDone::Checkpointed(LogIndex(applied)));
        Ok(())
    }

    /// Writes the queued pieces of the warm-start snapshot. A piece that fails is dropped, because the snapshot is
    /// optional. If the disk is full, the pieces wait for free space.
    fn write_warm_start(&mut self) {
        while let Some(piece) = self.warm_start_pieces.pop_front() {
            if let Err(Error::Full { .. }) = self.write_piece(&piece) {
                self.warm_start_pieces.push_front(piece);
                break;
            }
        }
        let mut bytes: usize = self.warm_start_pieces.iter().map(|piece| piece.bytes.len()).sum();
        while bytes > WARM_START_PIECES_BYTES_MAX
            && let Some(piece) = self.warm_start_pieces.pop_front()
        {
            bytes -= piece.bytes.len();
        }
    }

    fn write_piece(&mut self, piece: &WarmStartPiece) -> Result<(), Error> {
        if piece.begins {
            self.disk.begin_warm_start()?;
        }
        self.disk.append_warm_start(&piece.bytes)?;
        if piece.completes {
            self.disk.finish_warm_start()?;
        }
        Ok(())
    }

    /// Handles a full disk: the failed jobs wait, and the node is notified so that it rejects writes.
    fn stall(&mut self, done: &mut Vec<DiskDone>) {
        self.behind = true;
        if !self.full {
            self.full = true;
            done.push(DiskDone::Full(true));
        }
        self.bring_back(done);
    }

    /// Reopens the databases after the disk was full, and rewrites the rows that the reopening has discarded. Returns
    /// `false` if this fails, for example because there is still not enough space.
    fn bring_back(&mut self, done: &mut Vec<DiskDone>) -> bool {
        self.give_up_snapshots(done);
        let brought = self.disk.reopen().and_then(|recovered| {
            let lost =
                self.unsettled.iter().filter(|(applied, _)| *applied > recovered.log.applied);
            lost.into_iter().try_for_each(|(applied, rows)| self.disk.apply_rows(applied.0, rows))
        });
        match brought {
            Ok(()) => (self.behind, self.waiting) = (false, Waiting::default()),
            Err(Error::Full { .. }) => {}
            Err(error) => done.push(DiskDone::Failed(error.to_string())),
        }
        !self.behind
    }

    fn note_room(&mut self, done: &mut Vec<DiskDone>) {
        let full = self.disk.free_space_low();
        if full != self.full {
            self.full = full;
            done.push(DiskDone::Full(full));
        }
    }
}

/// Number of bytes that a row counts against `UNSETTLED_BYTES_MAX` and `WAITING_BYTES_MAX`.
fn row_bytes(row: &Row) -> usize {
    size_of::<Row>() + row.key.len() + row.value.as_ref().map_or(0, Vec::len)
}

#[cfg(test)]
mod tests;

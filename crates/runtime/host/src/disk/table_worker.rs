//! The worker of the state tables and the warm-start snapshot. No acknowledgement waits for it, so
//! it collects many rows, and writes them in the order of their keys.

use super::{DiskDone, QueuedJob, snapshots::Snapshots, space::Space, take_reclaim};
use crate::BackupJob;
use base::{Deferred, LogIndex, Row};
use naming::WarmStartPiece;
use node::{DiskJob, RESTORED_TABLES};
use std::{
    collections::{BTreeMap, VecDeque},
    ops::Bound,
};
use storage::{Error, Reserve, TableStore};

/// Maximum number of rows per piece while the state tables are restored.
pub(super) const RESTORE_ROWS_MAX: usize = 512;
/// Size of the values at which such a piece ends. The history can have hundreds of rows of 10 MiB.
pub(super) const RESTORE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum size of the rows since the last checkpoint. Above it, a checkpoint is made. When the
/// disk becomes full, these rows and those in the queue should fit into `storage::RESERVE_BYTES`.
const UNSETTLED_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum number of buffered rows. A read of the tables waits until they are written.
const WAITING_ROWS_MAX: usize = 4096;
/// Number of `Reclaim` jobs for which the log keeps entries after their checkpoint, so that a
/// follower that was away briefly needs no snapshot.
const KEPT_ROUNDS: usize = 5;

/// Amount of buffered rows, which have not been written to the state tables yet.
#[derive(Clone, Copy, Default)]
struct Waiting {
    jobs: usize,
    rows: usize,
}

/// Whether the warm-start snapshot that is being written has all its pieces so far. One with a gap
/// gets no further pieces, or it could replace a complete one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WarmStart {
    Intact,
    Broken,
    /// It is broken, and the node was asked for a new one.
    Requested,
}

/// Executes the jobs of [`super::DiskLane::Tables`].
pub struct TableWorker {
    pub(super) store: TableStore,
    space: Space,
    /// Jobs that are not complete, oldest first. They remain here while the worker is stalled.
    jobs: VecDeque<QueuedJob>,
    /// Rows applied since the last checkpoint. If the disk runs out of space, the database is
    /// reopened at that checkpoint and loses these rows. The worker then writes them again, because
    /// the node assumes that they exist.
    unsettled: Vec<(LogIndex, Vec<Row>)>,
    unsettled_bytes: usize,
    /// Amount of rows at the end of `unsettled` that have not been written to the tables yet. The
    /// worker writes them before any read of the tables. After a crash, they are restored from the
    /// Raft log.
    waiting: Waiting,
    warm_start: WarmStart,
    pub(super) snapshots: Snapshots,
    /// Applied index of the durable tables.
    checkpoint: LogIndex,
    /// The same after each of the last `Reclaim` jobs, oldest first.
    rounds: VecDeque<LogIndex>,
}

impl TableWorker {
    pub(super) fn new(store: TableStore, reserve: Reserve, checkpoint: LogIndex) -> Self {
        Self {
            store,
            space: Space::new(reserve),
            jobs: VecDeque::new(),
            unsettled: Vec::new(),
            unsettled_bytes: 0,
            waiting: Waiting::default(),
            warm_start: WarmStart::Intact,
            snapshots: Snapshots::default(),
            checkpoint,
            rounds: VecDeque::new(),
        }
    }

    /// Executes jobs in order.
    pub fn run(&mut self, mut jobs: Vec<QueuedJob>) -> Vec<DiskDone> {
        let reclaims = take_reclaim(&mut jobs);
        let mut pieces = Vec::new();
        for job in jobs {
            if let QueuedJob::Node(DiskJob::WarmStart(piece)) = job {
                pieces.push(piece);
            } else {
                self.jobs.push_back(job);
            }
        }
        let mut done = Vec::new();
        if reclaims || !self.space.is_stalled() {
            let result = self.run_batch(reclaims, &mut done);
            done.extend(self.space.record(result));
        }
        done.extend(self.write_warm_start(&pieces));
        if self.space.is_stalled() {
            self.give_up_snapshots(&mut done);
        }
        // Also while stalled, because a shorter log can make the room that the tables need.
        if reclaims {
            self.rounds.push_back(self.checkpoint);
            if self.rounds.len() > KEPT_ROUNDS {
                done.extend(self.rounds.pop_front().map(DiskDone::Expired));
            }
        }
        done
    }

    fn run_batch(&mut self, reclaims: bool, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        if self.space.is_stalled() {
            self.reopen()?;
        }
        while let Some(job) = self.jobs.pop_front() {
            match self.run_job(job, done) {
                // The job has reported its failure, and the host learns the cause from
                // `storage::Damage`.
                Ok(()) | Err(Error::Damaged { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        if reclaims {
            if !self.unsettled.is_empty() {
                self.checkpoint(done)?;
            }
            self.store.reclaim_space()?;
            self.space.reserve.renew();
        }
        Ok(())
    }

    fn run_job(&mut self, job: QueuedJob, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        match job {
            QueuedJob::Node(job) => self.node_job(job, done),
            QueuedJob::Snapshot(job) => self.snapshot(job, done),
            QueuedJob::Backup(job) => self.open_backup(job, done),
            QueuedJob::InstallTables(id, write) => self.install(id, write, done),
            QueuedJob::UrgeReclaim => {
                self.store.urge_reclaim();
                Ok(())
            }
            QueuedJob::InstallLog(..) | QueuedJob::Clock(_) | QueuedJob::Reclaim(_) => {
                unreachable!("not queued for the tables")
            }
        }
    }

    /// Reopens the tables after the disk was full, and writes the rows again that this has
    /// discarded.
    fn reopen(&mut self) -> Result<(), Error> {
        let kept = LogIndex(self.store.reopen()?);
        self.waiting.jobs = self.unsettled.iter().filter(|(applied, _)| *applied > kept).count();
        self.put_waiting()
    }

    fn node_job(&mut self, job: DiskJob, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        match job {
            DiskJob::Tables { applied, rows } => {
                self.tables(applied, rows.into_iter().map(Deferred::into_value).collect(), done)
            }
            DiskJob::Checkpoint => {
                self.checkpoint(done).inspect_err(|_| self.repeat(DiskJob::Checkpoint))
            }
            DiskJob::Load { id, first_table, read } => {
                if let Err(error) = self.put_waiting() {
                    self.repeat(DiskJob::Load { id, first_table, read });
                    return Err(error);
                }
                let rows = read.run(|table, key| {
                    self.store.get(first_table + table, key).map_err(|error| error.to_string())
                });
                done.push(DiskDone::Loaded { id, rows });
                Ok(())
            }
            DiskJob::Restore { table, after } => self.piece(table, after, done),
            DiskJob::WarmStart(_) => unreachable!("pieces are not queued"),
            DiskJob::Persist { .. } | DiskJob::Identity(_) => unreachable!("a job of the log"),
            DiskJob::OpenSnapshot { .. } | DiskJob::OpenBackup { .. } => {
                unreachable!("the host queues `Snapshot` and `Backup` in their place")
            }
        }
    }

    fn open_backup(&mut self, job: BackupJob, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        let rows = self.put_waiting().and_then(|()| self.store.snapshot_reader());
        let failed = rows.as_ref().err().cloned();
        done.push(DiskDone::Backup(job.open(rows)));
        failed.map_or(Ok(()), Err)
    }

    /// Puts a failed job back at the front of the queue, so that it is retried first.
    pub(super) fn repeat(&mut self, job: impl Into<QueuedJob>) {
        self.jobs.push_front(job.into());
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
        // One piece can contain rows of several tables, because most tables are small. This saves
        // round trips to the disk thread when the node starts.
        while let Some((table, after)) = next.take() {
            let mut range = storage::Range::all(table, RESTORE_ROWS_MAX - rows.len());
            range.bytes = RESTORE_BYTES_MAX - bytes;
            if let Some(key) = after {
                range.from = Bound::Excluded(key);
            }
            let found = self.store.range(&range)?;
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

    /// Buffers rows, so that many of them are written together. This pays off because the fixed
    /// overhead of a write equals the cost of about ten rows.
    fn tables(
        &mut self,
        applied: LogIndex,
        rows: Vec<Row>,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        let bytes = rows.iter().map(row_bytes).sum::<usize>();
        self.waiting.jobs += 1;
        self.waiting.rows += rows.len();
        self.unsettled_bytes += bytes;
        self.unsettled.push((applied, rows));
        if self.unsettled_bytes > UNSETTLED_BYTES_MAX {
            return self.checkpoint(done).inspect_err(|_| self.repeat(DiskJob::Checkpoint));
        }
        if self.waiting.rows > WAITING_ROWS_MAX {
            return self.put_waiting();
        }
        Ok(())
    }

    /// Writes the buffered rows to the tables. If several rows have the same key, only the last row
    /// is written.
    pub(super) fn put_waiting(&mut self) -> Result<(), Error> {
        let waiting = &self.unsettled[self.unsettled.len() - self.waiting.jobs..];
        let Some((applied, _)) = waiting.last() else { return Ok(()) };
        let rows = waiting.iter().flat_map(|(_, rows)| rows);
        let newest: BTreeMap<_, _> = rows.map(|row| ((row.table, &row.key), row)).collect();
        self.store.apply_rows(applied.0, newest.into_values())?;
        self.waiting = Waiting::default();
        Ok(())
    }

    pub(super) fn checkpoint(&mut self, done: &mut Vec<DiskDone>) -> Result<(), Error> {
        self.put_waiting()?;
        let applied = LogIndex(self.store.checkpoint()?);
        self.settle(applied);
        done.push(DiskDone::Checkpointed(applied));
        Ok(())
    }

    /// Drops the rows in memory, because the durable tables, which have this index, include their
    /// effects.
    pub(super) fn settle(&mut self, applied: LogIndex) {
        self.checkpoint = applied;
        // The snapshot of a leader with another log can have a lower index than an earlier
        // checkpoint.
        self.rounds.retain(|round| *round <= applied);
        self.unsettled = Vec::new();
        self.unsettled_bytes = 0;
        self.waiting = Waiting::default();
    }

    /// Writes pieces of the warm-start snapshot, and returns the news for the host. Only a failed
    /// fsync stops the node, which can do without the snapshot. A full disk gets no pieces, because
    /// deletes and purges need the released reserve.
    fn write_warm_start(&mut self, pieces: &[WarmStartPiece]) -> Option<DiskDone> {
        for piece in pieces {
            if self.warm_start != WarmStart::Intact && !piece.begins {
                continue;
            }
            if self.space.is_full() {
                self.warm_start = WarmStart::Broken;
                continue;
            }
            self.warm_start = match self.write_piece(piece) {
                Ok(()) => WarmStart::Intact,
                Err(error @ Error::SyncFailed { .. }) => {
                    return Some(DiskDone::Failed(error.to_string()));
                }
                Err(_) => WarmStart::Broken,
            };
        }
        if self.warm_start != WarmStart::Broken || self.space.is_full() {
            return None;
        }
        self.warm_start = WarmStart::Requested;
        Some(DiskDone::WarmStartBroken)
    }

    fn write_piece(&mut self, piece: &WarmStartPiece) -> Result<(), Error> {
        if piece.begins {
            self.store.begin_warm_start()?;
        }
        self.store.append_warm_start(&piece.bytes)?;
        if piece.completes {
            self.store.finish_warm_start()?;
        }
        Ok(())
    }
}

/// Number of bytes that a row counts against `UNSETTLED_BYTES_MAX`.
fn row_bytes(row: &Row) -> usize {
    size_of::<Row>() + row.key.len() + row.value.as_ref().map_or(0, Vec::len)
}

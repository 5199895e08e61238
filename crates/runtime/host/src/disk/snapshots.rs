//! Disk jobs of Raft snapshots. An outgoing snapshot is read in pieces from a read view of the
//! state tables. An incoming snapshot is staged: its pieces are stored apart from the state tables
//! until the snapshot replaces these tables.

use super::{DiskDone, QueuedJob, TableWorker};
use base::{LogIndex, LogWrite};
use bytes::Bytes;
use node::consensus::WriteId;
use std::collections::BTreeMap;
use storage::{Error, SnapshotReader};

/// Identifies a snapshot that is sent to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OutgoingSnapshotId(pub u64);

/// Identifies a snapshot that is received from a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IncomingSnapshotId(pub u64);

/// A disk job of a snapshot transfer.
#[derive(Debug)]
pub enum SnapshotJob {
    /// Open a consistent view of the current state tables; completed by `Opened`.
    Open(OutgoingSnapshotId),
    /// Read the next piece of a view; completed by `Read` or `Lost`.
    Read(OutgoingSnapshotId),
    /// Close a read view that is no longer needed. No `SnapshotDone` confirms this job.
    Drop(OutgoingSnapshotId),
    /// Start to stage a received snapshot. Success is not reported; a failure is reported by
    /// `StagingFailed`.
    Stage {
        /// Id by which the `Put` jobs refer to this snapshot.
        id: IncomingSnapshotId,
        /// Log index of the last entry that the snapshot includes.
        through: LogIndex,
    },
    /// Stage the next piece; completed by `Staged` or `StagingFailed`.
    Put(IncomingSnapshotId, Bytes),
    /// Delete the staged snapshot, unless it has already replaced the tables. No `SnapshotDone`
    /// confirms this job.
    Forget(IncomingSnapshotId),
}

/// Completion of a snapshot job.
#[derive(Debug, PartialEq, Eq)]
pub enum SnapshotDone {
    /// The log index of the opened view, or `None` if it could not be opened.
    Opened(OutgoingSnapshotId, Option<LogIndex>),
    /// The next piece. `None` means that all pieces have been read; the read view is then closed.
    Read(OutgoingSnapshotId, Option<Vec<u8>>),
    /// The read view was closed before all pieces were read, for example because the disk was full.
    Lost(OutgoingSnapshotId),
    /// A piece was staged. The flag is `true` for the last piece; then the whole snapshot is
    /// durable.
    Staged(IncomingSnapshotId, bool),
    /// The staged snapshot was lost, for this reason.
    StagingFailed(IncomingSnapshotId, String),
}

/// State of the snapshot transfers that read from the disk or write to it.
#[derive(Default)]
pub(super) struct Snapshots {
    readers: BTreeMap<OutgoingSnapshotId, SnapshotReader>,
    stage: Option<StagedSnapshot>,
}

#[derive(Clone, Copy)]
struct StagedSnapshot {
    id: IncomingSnapshotId,
    through: LogIndex,
    /// Whether the whole snapshot is durable.
    is_whole: bool,
}

impl TableWorker {
    pub(super) fn snapshot(
        &mut self,
        job: SnapshotJob,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        match job {
            SnapshotJob::Open(transfer) => self.open_view(transfer, done),
            SnapshotJob::Read(transfer) => self.read_view(transfer, done),
            SnapshotJob::Drop(transfer) => {
                self.snapshots.readers.remove(&transfer);
                Ok(())
            }
            SnapshotJob::Stage { id, through } => {
                self.snapshots.stage = Some(StagedSnapshot { id, through, is_whole: false });
                let begun = self.store.begin_install();
                self.check_staging(&begun, done);
                begun
            }
            SnapshotJob::Put(stage, piece) => self.put(stage, &piece, done),
            SnapshotJob::Forget(stage) => {
                if self.snapshots.stage.take_if(|staged| staged.id == stage).is_some() {
                    self.store.abandon_install()?;
                }
                Ok(())
            }
        }
    }

    fn open_view(
        &mut self,
        transfer: OutgoingSnapshotId,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        let opened = self.put_waiting().and_then(|()| self.store.snapshot_reader());
        let through = opened.as_ref().ok().map(|reader| LogIndex(reader.applied()));
        done.push(DiskDone::Snapshot(SnapshotDone::Opened(transfer, through)));
        self.snapshots.readers.insert(transfer, opened?);
        Ok(())
    }

    fn read_view(
        &mut self,
        transfer: OutgoingSnapshotId,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        let Some(reader) = self.snapshots.readers.get_mut(&transfer) else {
            done.push(DiskDone::Snapshot(SnapshotDone::Lost(transfer)));
            return Ok(());
        };
        let piece = reader.next_piece().inspect_err(|_| {
            self.snapshots.readers.remove(&transfer);
            done.push(DiskDone::Snapshot(SnapshotDone::Lost(transfer)));
        })?;
        if piece.is_none() {
            self.snapshots.readers.remove(&transfer);
        }
        done.push(DiskDone::Snapshot(SnapshotDone::Read(transfer, piece)));
        Ok(())
    }

    /// Stages a piece. Ignores pieces of a lost snapshot, because `StagingFailed` has already
    /// reported the loss.
    fn put(
        &mut self,
        stage: IncomingSnapshotId,
        piece: &[u8],
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        if self.snapshots.stage.is_none_or(|staged| staged.id != stage) {
            return Ok(());
        }
        let put = self.store.install_piece(piece).and_then(|is_last| {
            if is_last {
                // A checkpoint makes the staged snapshot durable now. Otherwise the snapshot would
                // be lost if the disk filled up before the Raft engine installs or rejects it.
                self.checkpoint(done)?;
            }
            Ok(is_last)
        });
        self.check_staging(&put, done);
        match put {
            Ok(is_last) => {
                if let Some(staged) = &mut self.snapshots.stage {
                    staged.is_whole = is_last;
                }
                done.push(DiskDone::Snapshot(SnapshotDone::Staged(stage, is_last)));
                Ok(())
            }
            // The peer sent a bad piece; the disk is fine.
            Err(Error::Piece { .. }) => self.store.abandon_install(),
            Err(error) => Err(error),
        }
    }

    fn check_staging<T>(&mut self, result: &Result<T, Error>, done: &mut Vec<DiskDone>) {
        if let Err(error) = result
            && let Some(staged) = self.snapshots.stage.take()
        {
            let lost = SnapshotDone::StagingFailed(staged.id, error.to_string());
            done.push(DiskDone::Snapshot(lost));
        }
    }

    /// Closes all read views and drops an incompletely staged snapshot, because the files are about
    /// to be reopened.
    pub(super) fn give_up_snapshots(&mut self, done: &mut Vec<DiskDone>) {
        for (transfer, _) in std::mem::take(&mut self.snapshots.readers) {
            done.push(DiskDone::Snapshot(SnapshotDone::Lost(transfer)));
        }
        if let Some(staged) = self.snapshots.stage.take_if(|staged| !staged.is_whole) {
            let lost = SnapshotDone::StagingFailed(staged.id, "the disk is full".to_owned());
            done.push(DiskDone::Snapshot(lost));
        }
    }

    /// Replaces the tables by the staged snapshot, and passes the write on to the log worker.
    pub(super) fn install(
        &mut self,
        id: WriteId,
        write: LogWrite,
        done: &mut Vec<DiskDone>,
    ) -> Result<(), Error> {
        let (index, snapshot) = write.install.as_ref().expect("the write installs one");
        if self.snapshots.stage.map(|staged| staged.through) != Some(*index) {
            return Err(Error::Piece { number: 0, why: "another snapshot was staged" });
        }
        if let Err(error) = self.store.install(index.0, snapshot) {
            // If the disk is full, the job is repeated, and `install` continues where it stopped.
            self.repeat(QueuedJob::InstallTables(id, write));
            return Err(error);
        }
        self.snapshots.stage = None;
        self.settle(*index);
        done.push(DiskDone::Next(QueuedJob::InstallLog(id, write)));
        Ok(())
    }
}

#[cfg(test)]
mod tests;

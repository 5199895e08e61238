//! Backups that clients read from this node.
//!
//! The table worker first writes the rows of all applied entries, and then opens a read view of the
//! state tables. A worker thread reads the next part of the backup whenever the client has accepted
//! the previous part. So a backup needs memory for only a few parts, and delays no write to the
//! Raft log.

use crate::{
    DiskJobs, HostCounters, QueuedJob, Settings, ViewStore, limits,
    mutex::{Mutex, lock},
    random::Random,
    token_keys::Sealer,
    wiring::Shared,
};
use base::{ConnectionId, HybridTime, NodeId, Now, RequestId};
use bytes::Bytes;
use edge::{Backup, BackupParts, BackupRefusal};
use std::sync::Arc;
use storage::{BackupHeader, BackupWriter, Error, SnapshotReader};

/// Maximum number of backups that run on a node at once. The number is limited because the disk
/// must keep the old versions of changed rows while a backup runs.
pub const BACKUPS_MAX: usize = 2;

/// A backup that waits for the table worker to open a read view of the state tables.
#[derive(Debug)]
pub struct BackupJob {
    to: ConnectionId,
    id: RequestId,
    header: BackupHeader,
    sealer: Sealer,
    /// Clone of `Backups::running`. While it exists, this job counts as a running backup.
    running: Arc<()>,
}

/// Result of a `BackupJob`: the backup with its read view of the state tables, or the reason why
/// the view could not be opened.
#[derive(Debug)]
pub struct OpenedBackup {
    pub(crate) to: ConnectionId,
    pub(crate) id: RequestId,
    pub(crate) backup: Result<Backup, BackupRefusal>,
}

#[derive(Debug)]
struct RunningBackup {
    writer: Mutex<BackupWriter>,
    _running: Arc<()>,
}

impl BackupParts for RunningBackup {
    fn next_part(&self) -> Option<Bytes> {
        lock(&self.writer).next_part().map(Bytes::from)
    }
}

impl BackupJob {
    pub(crate) fn open(self, rows: Result<SnapshotReader, Error>) -> OpenedBackup {
        let Self { to, id, header, sealer, running } = self;
        let backup = rows.map(|rows| {
            let rows = rows.with_rows(node::is_backed_up);
            let rows = rows.map_values(move |table, key, value| sealer.seal(table, key, value));
            let writer = Mutex::new(BackupWriter::new(header, rows));
            Backup(Arc::new(RunningBackup { writer, _running: running }))
        });
        let backup = backup.map_err(|error| BackupRefusal::Disk(error.to_string()));
        OpenedBackup { to, id, backup }
    }
}

/// Starts backups, and limits their number.
pub(crate) struct Backups {
    id: NodeId,
    /// Version of the program.
    version: &'static str,
    /// Counts the running backups through its reference count: each of them holds a clone.
    running: Arc<()>,

    disk: Arc<DiskJobs>,
    views: Arc<ViewStore>,
    counters: Arc<HostCounters>,
    random: Arc<Random>,
}

impl Backups {
    pub(crate) fn new(settings: &Settings, shared: &Shared, disk: &Arc<DiskJobs>) -> Self {
        Self {
            id: shared.id,
            version: settings.version,
            running: Arc::default(),
            disk: Arc::clone(disk),
            views: Arc::clone(&shared.views),
            counters: Arc::clone(&shared.counters),
            random: Arc::clone(&shared.random),
        }
    }

    /// Queues a disk job that opens a backup. Refuses the request if `BACKUPS_MAX` backups are
    /// running.
    pub(crate) fn open(
        &self,
        now: Now,
        (to, id): (ConnectionId, RequestId),
        clock: HybridTime,
    ) -> Result<(), BackupRefusal> {
        let running = Arc::clone(&self.running);
        // Subtracts the two references that belong to no running backup: `self.running` and
        // `running`.
        if Arc::strong_count(&running) - 2 >= BACKUPS_MAX {
            self.counters.reject(limits::BACKUPS);
            return Err(BackupRefusal::TooMany(BACKUPS_MAX));
        }
        let cluster = self.views.cluster().and_then(|view| view.formation.cluster());
        let header = BackupHeader {
            created_ms: now.unix_ms,
            clock: clock.0,
            cluster: cluster.map_or(0, |cluster| cluster.0),
            node: self.id.0,
            index: 0, // The disk sets it.
            program: self.version.to_owned(),
        };
        let secret = self.views.cluster().and_then(|view| view.secret.clone());
        let sealer = self.random.draw(|rng| Sealer::new(secret, rng));
        self.disk.push(QueuedJob::Backup(BackupJob { to, id, header, sealer, running }));
        Ok(())
    }
}

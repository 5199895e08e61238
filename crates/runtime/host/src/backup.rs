//! Backups that clients read from this node.
//!
//! The table worker first writes the rows of all applied entries, and then opens a read view of the state tables. A worker
//! thread reads the next part of the backup whenever the client has accepted the previous part. So a backup needs memory
//! for only a few parts, and delays no write to the Raft log.

use crate::{Host, QueuedJob, limits, mutex::lock, session::Ready, token_keys::Sealer};
use base::{ConnectionId, HybridTime, Now, RequestId};
use bytes::Bytes;
use edge::{Backup, BackupParts, BackupRefusal, HostReply, SessionEvent};
use std::sync::{Arc, Mutex};
use storage::{BackupHeader, BackupWriter, Error, SnapshotReader};

/// Maximum number of backups that run on a node at once. The number is limited because the disk must keep the old versions
/// of changed rows while a backup runs.
pub const BACKUPS_MAX: usize = 2;

/// A backup that waits for the table worker to open a read view of the state tables.
#[derive(Debug)]
pub struct BackupJob {
    to: ConnectionId,
    id: RequestId,
    header: BackupHeader,
    sealer: Sealer,
    /// Clone of `Host::backups`. While it exists, this job counts as a running backup.
    running: Arc<()>,
}

/// Result of a `BackupJob`: the backup with its read view of the state tables, or the reason why the view could not be
/// opened.
#[derive(Debug)]
pub struct OpenedBackup {
    to: ConnectionId,
    id: RequestId,
    backup: Result<Backup, BackupRefusal>,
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
            let rows = rows.with_tables(node::is_backed_up);
            let rows = rows.map_values(move |table, key, value| sealer.seal(table, key, value));
            let writer = Mutex::new(BackupWriter::new(header, rows));
            Backup(Arc::new(RunningBackup { writer, _running: running }))
        });
        let backup = backup.map_err(|error| BackupRefusal::Disk(error.to_string()));
        OpenedBackup { to, id, backup }
    }
}

impl Host {
    /// Queues a disk job that opens a backup. Refuses the request if `BACKUPS_MAX` backups are running.
    pub(crate) fn open_backup(
        &self,
        now: Now,
        (to, id): (ConnectionId, RequestId),
        clock: HybridTime,
        ready: &mut Ready,
    ) {
        let running = Arc::clone(&self.backups);
        // Subtracts the two references that belong to no running backup: `self.backups` and `running`.
        if Arc::strong_count(&running) - 2 >= BACKUPS_MAX {
            self.counters.reject(limits::BACKUPS);
            let refusal = Err(BackupRefusal::TooMany(BACKUPS_MAX));
            return self.reply_to(to, id, HostReply::BackupBegun(refusal).into(), ready);
        }
        let cluster = self.views.cluster().and_then(|view| view.formation.cluster());
        let header = BackupHeader {
            created_ms: now.unix_ms,
            clock: clock.0,
            cluster: cluster.map_or(0, |cluster| cluster.0),
            node: self.id.0,
            index: 0, // The disk sets it.
            program: self.settings.version.to_owned(),
        };
        let secret = self.views.cluster().and_then(|view| view.secret.clone());
        let sealer = Sealer::new(secret, &mut lock(&self.salts));
        self.push_disk_job(QueuedJob::Backup(BackupJob { to, id, header, sealer, running }));
    }

    /// Passes an opened backup to the session that requested it.
    pub(crate) fn backup_opened(&self, now: Now, opened: OpenedBackup) {
        let OpenedBackup { to, id, backup } = opened;
        if let Some(slot) = self.slot(to) {
            slot.post(SessionEvent::Reply { id, reply: HostReply::BackupBegun(backup).into() });
            self.run(now, &[slot]);
        }
    }
}

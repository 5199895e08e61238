//! In-memory model of a disk: every write is durable at once. It does not use redb.

use base::{LogIndex, LogWrite, Row};
use host::{DiskDone, QueuedJob};
use std::collections::BTreeMap;

/// Log writes and state tables of one node.
#[derive(Debug, Default)]
pub struct ModelDisk {
    /// All log writes so far.
    pub writes: Vec<LogWrite>,
    /// Rows by table and key.
    pub tables: BTreeMap<(u8, Vec<u8>), Vec<u8>>,
    applied: LogIndex,
}

impl ModelDisk {
    /// Runs one job.
    pub fn run(&mut self, job: QueuedJob) -> Option<DiskDone> {
        match job {
            QueuedJob::Node(node::DiskJob::Persist { id, write }) => {
                self.writes.push(write.into_value());
                Some(DiskDone::Persisted(id))
            }
            QueuedJob::Node(node::DiskJob::Tables { applied, rows }) => {
                self.applied = applied;
                for Row { table, key, value } in rows.into_iter().map(base::Deferred::into_value) {
                    match value {
                        Some(value) => self.tables.insert((table, key), value),
                        None => self.tables.remove(&(table, key)),
                    };
                }
                None
            }
            QueuedJob::Node(node::DiskJob::Checkpoint) => {
                Some(DiskDone::Checkpointed(self.applied))
            }
            QueuedJob::Node(node::DiskJob::Load { id, first_table, read }) => {
                let rows = read.run(|table, key| {
                    Ok(self.tables.get(&(first_table + table, key.to_vec())).cloned())
                });
                Some(DiskDone::Loaded { id, rows })
            }
            // There are no rows to restore, because all data of the first start is still in the
            // log.
            QueuedJob::Node(node::DiskJob::Restore { .. }) => {
                Some(DiskDone::Piece { rows: Vec::new(), next: None })
            }
            QueuedJob::Node(node::DiskJob::Identity(_)) => Some(DiskDone::IdentityKept),
            QueuedJob::Snapshot(_)
            | QueuedJob::Backup(_)
            | QueuedJob::Clock(_)
            | QueuedJob::Node(
                node::DiskJob::OpenSnapshot { .. }
                | node::DiskJob::OpenBackup { .. }
                | node::DiskJob::WarmStart(_),
            )
            | QueuedJob::InstallTables(..)
            | QueuedJob::InstallLog(..)
            | QueuedJob::UrgeReclaim
            | QueuedJob::Reclaim(_) => None,
        }
    }
}

//! Backups of the replicated state.

use bytes::Bytes;
use std::{fmt::Debug, sync::Arc};

/// A backup file that a client receives part by part. It contains the replicated state at one log
/// index. The disk keeps that state until the last clone of this value is dropped.
#[derive(Clone, Debug)]
pub struct Backup(pub Arc<dyn BackupParts>);

/// Parts of a backup file. Implemented by `host`.
pub trait BackupParts: Debug + Send + Sync {
    /// Reads the next part from the disk, on a worker thread. `None` at the end of the file.
    fn next_part(&self) -> Option<Bytes>;
}

impl PartialEq for Backup {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

/// Reason why a node could not begin a backup.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BackupRefusal {
    /// The node already runs the maximum number of backups.
    #[error("this node is already writing {0} backups")]
    TooMany(usize),
    /// The disk cannot be read.
    #[error("{0}")]
    Disk(String),
}

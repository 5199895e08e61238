//! Continuous backups.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Tells a continuous backup whether there is anything to save.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupPosition {
    /// ID of the cluster.
    pub cluster: String,
    /// Last log index that the node has applied.
    pub applied: u64,
    /// A backup at this log index or later is current. Audit records and the records of backups are
    /// not changes.
    pub last_change: u64,
}

/// What a continuous backup has stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BackupProgress {
    /// ID of the cluster.
    pub cluster: String,
    /// All changes up to this log index are saved.
    pub saved: u64,
}

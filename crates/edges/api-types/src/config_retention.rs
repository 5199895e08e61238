//! Limits of the config history.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Limits and size of the config history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigRetention {
    /// Time for which a version is kept after it was replaced, in milliseconds.
    pub max_age_ms: u64,
    /// Maximum number of versions per config.
    pub max_versions: u32,
    /// Maximum size of all past versions. It takes precedence over the other limits. An automatic
    /// limit is absent until the history has reached 1 MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_bytes: Option<u64>,
    /// Whether `max_bytes` follows the smallest disk among the voters.
    pub automatic: bool,
    /// Size of all past versions.
    pub bytes: u64,
    /// Whether `max_bytes` has dropped versions within the last day.
    pub evicting: bool,
}

/// New limits of the config history. Omitted limits stay as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RetentionUpdate {
    /// Time for which a version is kept after it was replaced, in milliseconds; at least one hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_age_ms: Option<u64>,
    /// Maximum number of versions per config, from 1 to 1000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_versions: Option<u32>,
    /// Maximum size of all past versions; at least 1 MiB, or 0 for the automatic limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_bytes: Option<u64>,
}

/// Result of purging a config's history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PurgeResult {
    /// Number of removed versions.
    pub purged: usize,
    /// Whether the config still has a formal or gray version. A purge does not remove these.
    pub exists: bool,
}

//! Deleted configs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A deleted config that can be restored from its history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeletedConfig {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Revision of the deletion. Its entry in the history has the author and the last content.
    pub revision: u64,
    /// Time of the deletion.
    pub deleted_at: String,
}

impl From<&config::Deletion> for DeletedConfig {
    fn from(deletion: &config::Deletion) -> Self {
        let config::ConfigKey { namespace, group, data_id } = (*deletion.key).clone();
        let deleted_at = crate::rfc3339(deletion.at_ms);
        Self { namespace, group, data_id, revision: deletion.revision.0, deleted_at }
    }
}

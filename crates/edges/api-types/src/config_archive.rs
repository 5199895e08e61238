//! Result of an import of configs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Result of the import of an archive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ImportResult {
    /// Number of published configs.
    pub published: usize,
    /// Configs that were left out, because they exist or the import was aborted.
    pub skipped: Vec<UnpublishedConfig>,
    /// Configs that could not be published.
    pub failed: Vec<UnpublishedConfig>,
    /// Files that do not contain a config.
    pub unrecognized: Vec<String>,
}

/// Config that was not published.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UnpublishedConfig {
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Reason why the config was not published. Empty if the config already exists, or the import
    /// was aborted.
    pub reason: String,
}

impl From<&edge::UnpublishedConfig> for UnpublishedConfig {
    fn from(config: &edge::UnpublishedConfig) -> Self {
        let edge::UnpublishedConfig { key, reason } = config;
        let (group, data_id) = (Arc::clone(&key.group), Arc::clone(&key.data_id));
        Self { group, data_id, reason: reason.clone() }
    }
}

//! Result of an import of configs.

use edge::Unrecognized;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};

/// Result of the import of an archive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImportResult {
    /// Number of configs that are now as in the archive.
    pub published: usize,
    /// Number of those that were so already.
    #[serde(default)]
    pub unchanged: usize,
    /// Configs that were left out on purpose, such as existing ones with the policy `skip`.
    pub skipped: Vec<UnpublishedConfig>,
    /// Configs that could not be published. The import is complete only if there are none.
    pub failed: Vec<UnpublishedConfig>,
    /// Files that are not configs, such as a README.
    pub unrecognized: Vec<String>,
}

/// The result before any config is imported.
impl From<Vec<Unrecognized>> for ImportResult {
    fn from(unrecognized: Vec<Unrecognized>) -> Self {
        let mut result = Self::default();
        for other in unrecognized {
            let (list, path, reason) = match other {
                Unrecognized::File(path) => {
                    result.unrecognized.push(path);
                    continue;
                }
                Unrecognized::InvalidPath(path) if path.contains(char::REPLACEMENT_CHARACTER) => {
                    (&mut result.failed, path, "its path is not UTF-8")
                }
                Unrecognized::InvalidPath(path) => {
                    (&mut result.failed, path, "its path is not a valid GROUP/DATA_ID")
                }
                Unrecognized::NoDescription(path) => {
                    (&mut result.failed, path, "it is not listed in .metadata.yml")
                }
                Unrecognized::NoFile(path) => {
                    (&mut result.skipped, path, "it is listed in .metadata.yml, but has no file")
                }
            };
            let (group, data_id) = path.split_once('/').unwrap_or(("", &path));
            let (group, data_id) = (group.into(), data_id.into());
            list.push(UnpublishedConfig { group, data_id, reason: reason.to_owned() });
        }
        result
    }
}

/// Config that was not published.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnpublishedConfig {
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Reason why the config was not published.
    pub reason: String,
}

impl fmt::Display for UnpublishedConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { group, data_id, reason } = self;
        // Nodes of 0.4.0 send no reason in these cases.
        let reason = if reason.is_empty() { "it or an earlier config exists" } else { reason };
        write!(f, "{group}/{data_id}: {reason}")
    }
}

impl From<&edge::UnpublishedConfig> for UnpublishedConfig {
    fn from(config: &edge::UnpublishedConfig) -> Self {
        let edge::UnpublishedConfig { key, reason } = config;
        let (group, data_id) = (Arc::clone(&key.group), Arc::clone(&key.data_id));
        Self { group, data_id, reason: reason.clone() }
    }
}

//! Gray versions of configs: contents for some clients only.

use super::Config;
use config::GrayRule;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Gray version of a config: a content for some clients only.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GrayVersion {
    /// Name of the version: `beta` selects clients by address, and `tag_…` selects clients that
    /// send this tag. Any other name belongs to a version that selects clients by `labels`.
    pub name: String,
    /// Addresses of the clients that see this version. Empty unless the name is `beta`.
    pub ips: Vec<Arc<str>>,
    /// Rule of a version for clients with certain labels. Only the Nacos API creates such versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub labels: Option<GrayLabels>,
    /// Content and details of this version.
    #[serde(flatten)]
    pub config: Config,
}

/// Gray version without its content, as in the list of a namespace.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GraySummary {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Name of the version.
    pub name: String,
    /// Log index of its last change.
    pub revision: u64,
    /// Time of its last publish.
    pub modified_at: String,
    /// User who published it last; empty if there was no login.
    pub modified_by: Arc<str>,
    /// Whether the config exists. The version's clients receive it even if not.
    pub has_config: bool,
}

/// Rule that selects clients by their labels.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GrayLabels {
    /// Condition in the syntax of Nacos, such as `region=east`.
    pub expression: Arc<str>,
    /// If several versions match a client, the client sees the version with the highest priority.
    pub priority: i32,
}

/// Request to publish a gray version. The version `beta` is for the clients in `ips`, and a version
/// `tag_…` for clients that send this tag.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GrayUpdate {
    /// New content.
    pub content: Arc<str>,
    /// Addresses of the clients that see the version `beta`, without port. Unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ips: Option<Vec<Arc<str>>>,
    /// Key of an encrypted content, itself encrypted by the client; empty for plain text. Required
    /// if the content replaces another one that is encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_data_key: Option<Arc<str>>,
}

impl GraySummary {
    /// Summary of a version, whose config may be missing.
    #[must_use]
    pub fn of(gray: &config::Gray, has_config: bool) -> Self {
        let config::ConfigKey { namespace, group, data_id } = gray.entry.key.clone();
        Self {
            namespace,
            group,
            data_id,
            name: gray.rule.name().to_string(),
            revision: gray.entry.revision.0,
            modified_at: crate::rfc3339(gray.entry.modified_ms),
            modified_by: Arc::clone(&gray.entry.author.user),
            has_config,
        }
    }
}

impl From<&config::Gray> for GrayVersion {
    fn from(gray: &config::Gray) -> Self {
        let ips = match &gray.rule {
            GrayRule::Beta(ips) => ips.split(',').map(|ip| ip.trim().into()).collect(),
            GrayRule::Tag(_) | GrayRule::Rollout { .. } | GrayRule::Labels(_) => Vec::new(),
        };
        let labels = match &gray.rule {
            GrayRule::Labels(rule) => {
                Some(GrayLabels { expression: rule.expression.clone(), priority: rule.priority })
            }
            GrayRule::Beta(_) | GrayRule::Tag(_) | GrayRule::Rollout { .. } => None,
        };
        Self { name: gray.rule.name().to_string(), ips, labels, config: Config::from(&gray.entry) }
    }
}

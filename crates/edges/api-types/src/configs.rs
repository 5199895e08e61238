//! Configs, their changes and their history.

use crate::dates::rfc3339;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Config without its content, as in a list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigSummary {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Content type: `yaml`, `json`, …
    #[serde(rename = "type")]
    pub content_type: Arc<str>,
    /// Length of the content in bytes.
    pub bytes: usize,
    /// md5 of the content.
    pub md5: Arc<str>,
    /// Log index of the last change.
    pub revision: u64,
    /// Time of the last publish.
    pub modified_at: String,
    /// User who published last; empty if there was no login.
    pub modified_by: Arc<str>,
    /// Description of the config.
    pub description: Arc<str>,
    /// Tags, separated by commas.
    pub tags: Arc<str>,
    /// Name of the application that owns the config.
    pub app: Arc<str>,
    /// Encryption key of the content, itself encrypted by the client. Absent if the content is not
    /// encrypted.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub encrypted_data_key: Arc<str>,
    /// Number of clients that listen to the config. Only with `listeners=true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listeners: Option<usize>,
    /// Number of listeners that do not have the newest content yet. Only with `listeners=true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behind: Option<usize>,
}

/// Config with its content.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// Fields that lists also show.
    #[serde(flatten)]
    pub summary: ConfigSummary,
    /// Content of this version of the config.
    pub content: Arc<str>,
    /// Time of the first publish.
    pub created_at: String,
    /// Keys whose values belong to this environment. A promotion leaves them out by default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_keys: Vec<Arc<str>>,
}

/// Request to replace the own keys of a config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OwnKeysUpdate {
    /// All keys whose values belong to this environment, such as `spring.datasource.url`.
    pub own_keys: Vec<Arc<str>>,
    /// Own keys that the config must currently have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cas_own_keys: Option<Vec<Arc<str>>>,
}

/// One change in a request to change several configs. Either all changes are made, or none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlannedChange {
    /// Namespace of the config. The default is `public`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<Arc<str>>,
    /// Group of the config. The default is `DEFAULT_GROUP`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<Arc<str>>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// New content. Absent if the config is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<Arc<str>>,
    /// Whether to remove the config.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remove: bool,
    /// md5 that the current content must have. Empty if the config must not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cas_md5: Option<Arc<str>>,
    /// Content type: `yaml`, `json`, … Unchanged if absent.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub content_type: Option<Arc<str>>,
    /// Description of the config. Unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<Arc<str>>,
    /// Tags, separated by commas. Unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tags: Option<Arc<str>>,
    /// Name of the application that owns the config. Unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<Arc<str>>,
    /// Key of an encrypted content, itself encrypted by the client; empty for plain text. Required
    /// if the content replaces another one that is encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_data_key: Option<Arc<str>>,
    /// All keys whose values belong to this environment. Unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_keys: Option<Vec<Arc<str>>>,
    /// Own keys that the config must currently have. Needs `content` and `own_keys`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cas_own_keys: Option<Vec<Arc<str>>>,
}

/// Past change of a config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigChange {
    /// Log index of the change.
    pub revision: u64,
    /// `insert`, `update` or `delete`.
    #[schemars(extend("enum" = ["insert", "update", "delete"]))]
    pub operation: String,
    /// Content type of this version: `yaml`, `json`, …
    #[serde(rename = "type", default)]
    pub content_type: Arc<str>,
    /// Description of this version. Absent if the node is older than 0.5.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<Arc<str>>,
    /// Tags of this version, separated by commas. Absent if the node is older than 0.5.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tags: Option<Arc<str>>,
    /// Application that owned this version. Absent if the node is older than 0.5.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<Arc<str>>,
    /// md5 of the new content; for a removal, of the removed content.
    pub md5: Arc<str>,
    /// Length in bytes of the content that `md5` refers to.
    pub bytes: usize,
    /// Time of the change.
    pub modified_at: String,
    /// User who made the change.
    pub modified_by: Arc<str>,
    /// Address of the client that made the change.
    pub address: Arc<str>,
    /// The author's reason for the change.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub note: Arc<str>,
    /// Id of the change request whose approval made this change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change_request: Option<u64>,
    /// User who approved that request. Unlike the note, the author cannot set this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approved_by: Option<Arc<str>>,
    /// The reason that an administrator gave for bypassing the review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bypass_reason: Option<Arc<str>>,
    /// Gray version that was changed: `beta`, `tag_…`, `rollout` or the name of a label rule.
    /// Absent for the formal version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gray: Option<String>,
    /// Event of a rollout, if this change belongs to one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutChange>,
    /// Key of an encrypted content, itself encrypted by the client.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub encrypted_data_key: Arc<str>,
    /// Keys whose values belong to this environment. A promotion leaves them out by default.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_keys: Vec<Arc<str>>,
    /// Content, if it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<Arc<str>>,
}

/// Rollout event in the history of a config.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RolloutChange {
    /// The rollout started.
    Started,
    /// The rollout ended: its content became the formal version.
    Published,
    /// The rollout was rolled back: all clients have the former content again.
    RolledBack,
}

/// History entry of a config, to be imported from another server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PastChange {
    /// Namespace of the config. The default is `public`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub namespace: Option<Arc<str>>,
    /// Group of the config. The default is `DEFAULT_GROUP`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<Arc<str>>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// `insert`, `update` or `delete`.
    pub operation: PastOperation,
    /// Content after the change; for a removal, the removed content.
    pub content: Arc<str>,
    /// Key of an encrypted content, itself encrypted by the client.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub encrypted_data_key: Arc<str>,
    /// Content type: `yaml`, `json`, … The default is `text`.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub content_type: Option<Arc<str>>,
    /// Time of the change, such as 2026-11-21T03:44:55Z.
    pub modified_at: String,
    /// User who made the change.
    #[serde(default)]
    pub modified_by: Arc<str>,
    /// Address of the client that made the change.
    #[serde(default)]
    pub address: Arc<str>,
}

/// Kind of a past change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PastOperation {
    /// The config was created.
    Insert,
    /// The config's content was changed.
    Update,
    /// The config was removed.
    Delete,
}

/// Page of the history of a config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigHistory {
    /// Changes, newest first.
    pub changes: Vec<ConfigChange>,
    /// Value of `before` for the next page. Absent if this page is empty, which marks the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
}

impl From<&config::Entry> for ConfigSummary {
    fn from(entry: &config::Entry) -> Self {
        Self {
            namespace: Arc::clone(&entry.key.namespace),
            group: Arc::clone(&entry.key.group),
            data_id: Arc::clone(&entry.key.data_id),
            content_type: Arc::clone(&entry.details.content_type),
            bytes: entry.content.len(),
            md5: Arc::clone(&entry.md5),
            revision: entry.revision.0,
            modified_at: rfc3339(entry.modified_ms),
            modified_by: Arc::clone(&entry.author.user),
            description: Arc::clone(&entry.details.description),
            tags: Arc::clone(&entry.details.tags),
            app: Arc::clone(&entry.details.app_name),
            encrypted_data_key: Arc::clone(&entry.details.encrypted_data_key),
            listeners: None,
            behind: None,
        }
    }
}

impl From<&config::Entry> for Config {
    fn from(entry: &config::Entry) -> Self {
        Self {
            summary: ConfigSummary::from(entry),
            content: Arc::clone(&entry.content),
            created_at: rfc3339(entry.created_ms),
            own_keys: entry.details.own_keys.to_vec(),
        }
    }
}

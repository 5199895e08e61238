//! Effects of changes to configs, before they are published.

use super::{GrayListeners, Problem};
use edge::ContentChange;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Effects of several changes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigPlan {
    /// Effects of each change, in the order of the request.
    pub changes: Vec<ChangeEffect>,
    /// Nodes that did not answer. Their listeners are not counted.
    pub silent: Vec<String>,
    /// Error that `POST /v1/configs` would return for these changes now. None of the changes would
    /// then be made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<Problem>,
}

/// Effect of the change of one config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangeEffect {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// md5 of the current content. Absent if the config does not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_md5: Option<Arc<str>>,
    /// md5 of the new content. Absent if the config is removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_md5: Option<Arc<str>>,
    /// Method of the comparison. It tells whether `keys` contains key paths or line numbers.
    pub compared_by: ComparedBy,
    /// Differences between the current and the new content.
    pub keys: Vec<KeyChange>,
    /// Number of further differences, which are not in `keys`.
    pub more_keys: usize,
    /// Number of clients that would receive the change. 0 if the content stays the same.
    pub listeners: usize,
    /// Clients that would not receive the change, because they receive a gray version.
    pub gray: Vec<GrayListeners>,
    /// Whether the change would end a running rollout of the config.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_rollout: bool,
}

/// Method by which two contents are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ComparedBy {
    /// By key path, such as `server.port`.
    Keys,
    /// By line. Used if the content type has no keys, or if a content is invalid or has too many or
    /// too deeply nested keys. Also used if the contents differ only in comments or formatting.
    Lines,
    /// The contents are too large to be compared.
    Nothing,
}

/// Difference between two contents.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeyChange {
    /// Key path or line number. A removed line has its number in the old content, an added line its
    /// number in the new content.
    pub key: String,
    /// `added`, `changed` or `removed`.
    #[schemars(extend("enum" = ["added", "changed", "removed"]))]
    pub kind: String,
    /// Current value. Long values are cut.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// New value. Long values are cut.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
}

impl From<edge::ComparedBy> for ComparedBy {
    fn from(by: edge::ComparedBy) -> Self {
        match by {
            edge::ComparedBy::Keys => Self::Keys,
            edge::ComparedBy::Lines => Self::Lines,
            edge::ComparedBy::Nothing => Self::Nothing,
        }
    }
}

impl From<ContentChange> for KeyChange {
    fn from(ContentChange { key, before, after }: ContentChange) -> Self {
        let kind = match (&before, &after) {
            (None, _) => "added",
            (_, None) => "removed",
            (Some(_), Some(_)) => "changed",
        };
        Self { key, kind: kind.to_owned(), before, after }
    }
}

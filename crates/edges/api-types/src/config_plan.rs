//! Effects of changes to configs, before they are published.

use super::{ContentDiff, GrayListeners, InvalidSyntax, Problem};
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
    /// Differences between the current and the new content.
    #[serde(flatten)]
    pub diff: ContentDiff,
    /// The first mistake in the new content, even if the syntax check is overridden.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syntax: Option<InvalidSyntax>,
    /// Number of clients that would receive the change. 0 if the content stays the same.
    pub listeners: usize,
    /// The gray versions of the config. Their clients would not receive the change.
    pub gray: Vec<GrayListeners>,
    /// Whether the change would end a running rollout of the config.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_rollout: bool,
}

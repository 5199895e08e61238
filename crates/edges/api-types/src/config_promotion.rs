//! Comparison of two namespaces, and promotion of configs from one to the other.

use crate::{ContentDiff, InvalidSyntax, KeyChange, List, PlannedChange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Differences between the configs of two namespaces.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NamespaceComparison {
    /// The configs that differ, ordered by group and data id.
    #[serde(flatten)]
    pub page: List<ConfigDifference>,
    /// Number of configs with equal contents.
    pub equal: usize,
    /// Number of configs that `fold=true` has left out, because they differ only in own keys,
    /// comments or layout.
    #[serde(default)]
    pub folded: usize,
    /// Number of configs that were not compared, because the user may read them in only one of the
    /// namespaces.
    pub forbidden: usize,
}

/// Config that differs between two namespaces.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigDifference {
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Which namespaces have the config.
    pub exists_in: ExistsIn,
    /// The differences. `before` is the value in the target, and `after` the value in the source.
    #[serde(flatten)]
    pub diff: ContentDiff,
    /// Number of differences in own keys that `fold=true` has left out.
    #[serde(default)]
    pub folded_keys: usize,
}

/// The namespaces of a comparison that have a config.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ExistsIn {
    /// The config is missing in the target.
    Source,
    /// The config is missing in the source.
    Target,
    /// Both have it, with different contents.
    Both,
}

/// Request to preview a promotion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Promotion {
    /// Id of the source namespace.
    pub from: String,
    /// Id of the target namespace.
    pub to: String,
    /// The configs to promote.
    pub configs: Vec<SelectedConfig>,
    /// Whether to take all keys without a choice, except own keys, secrets and removals.
    #[serde(default)]
    pub all: bool,
    /// Choices for single keys. Nothing is selected by default.
    #[serde(default)]
    pub choices: Vec<KeyChoice>,
}

/// Config to promote.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SelectedConfig {
    /// Group of the config. The default is `DEFAULT_GROUP`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Data id of the config.
    pub data_id: String,
    /// Whether to copy the whole content, including its own keys and secrets.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub whole: bool,
}

/// The choice for one key in a promotion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyChoice {
    /// The config, as `GROUP/DATA_ID`. If absent, the choice applies to all configs that have no
    /// choice of their own for the key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config: Option<String>,
    /// The key, as the preview names it. The source or the target must have it.
    pub key: String,
    /// What to do with the key.
    pub choice: Choice,
}

/// What a promotion does with a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Choice {
    /// Promote it, even if it is an own key, a secret or a removal.
    Take,
    /// Leave it out, and mark it as an own key of the target.
    Keep,
    /// Leave it out this time, despite `all`.
    Postpone,
}

/// Preview of a promotion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PromotionPlan {
    /// The selected configs, in the order of the request.
    pub configs: Vec<PromotedConfig>,
    /// Body for `POST /v1/configs`, which publishes exactly this preview, or nothing if a target
    /// has changed since. Empty if nothing would change, or if a config has an obstacle.
    pub changes: Vec<PlannedChange>,
    /// Whether keys differ, but none was chosen. `changes` is then empty.
    pub needs_choice: bool,
    /// Names the keys of the source that the target will lack, secrets first, in at most 256
    /// characters. Append it to the note of a change request, whose reviewer sees only `changes`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remark: Option<String>,
}

/// Preview of the promotion of one config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PromotedConfig {
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Content in the source namespace.
    pub source: Arc<str>,
    /// Current content in the target namespace. Absent if the config is missing there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Arc<str>>,
    /// md5 of `target`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_md5: Option<Arc<str>>,
    /// Whether a content is encrypted.
    pub encrypted: bool,
    /// Whether the whole content is copied: on request, or for a new config whose type has no keys.
    pub whole: bool,
    /// All keys that differ. Empty if the whole content is copied.
    pub keys: Vec<PromotedKey>,
    /// Why the config cannot be promoted by key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<Obstacle>,
    /// The first mistake in the resulting content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syntax: Option<InvalidSyntax>,
}

/// A key that differs between the source and the target of a promotion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PromotedKey {
    /// `before` is the value in the target, and `after` the value in the source.
    #[serde(flatten)]
    pub change: KeyChange,
    /// Whether the key is promoted.
    pub selected: bool,
    /// Whether this promotion marks it as an own key of the target.
    pub marks: bool,
}

/// Why a config cannot be promoted by key. Edit the target instead, or copy the whole content.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Obstacle {
    /// Kind of the obstacle.
    pub code: ObstacleCode,
    /// Explanation in English.
    pub why: String,
}

/// Kind of an obstacle to a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ObstacleCode {
    /// The type has no keys, or the types and the extension contradict each other.
    NoKeys,
    /// A content is encrypted.
    Encrypted,
    /// A content does not parse, or is too large.
    Unreadable,
    /// The selected keys cannot be written into the target. Another selection may work.
    NotEditable,
}

//! Comparison of two namespaces, and promotion of configs from one to the other.

use crate::{ComparedBy, InvalidSyntax, KeyChange, List, PlannedChange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Differences between the configs of two namespaces.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NamespaceComparison {
    /// The configs that differ, ordered by group and data id.
    #[serde(flatten)]
    pub page: List<ConfigDifference>,
    /// Number of configs with equal contents.
    pub equal: usize,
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
    /// Method of the comparison. It tells whether `keys` contains key paths or line numbers.
    pub compared_by: ComparedBy,
    /// The differences. `before` is the value in the target, and `after` the value in the source.
    pub keys: Vec<KeyChange>,
    /// Number of further differences, which are not in `keys`.
    pub more_keys: usize,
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
    /// Ids of the blocks to leave out, from an earlier preview. The target keeps its own lines
    /// there.
    #[serde(default)]
    pub skip: BTreeSet<String>,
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
}

/// Preview of a promotion.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PromotionPlan {
    /// The selected configs, in the order of the request.
    pub configs: Vec<PromotedConfig>,
    /// Body for `POST /v1/configs`, which publishes exactly this preview, or nothing if a target
    /// has changed since. Empty if no content would change.
    pub changes: Vec<PlannedChange>,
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
    /// Whether a content is encrypted. It then has no blocks, and is promoted as a whole.
    pub encrypted: bool,
    /// The differences, in order.
    pub blocks: Vec<ChangedBlock>,
    /// The first mistake in the resulting content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syntax: Option<InvalidSyntax>,
}

/// Lines of the target, and the lines of the source that replace them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangedBlock {
    /// Derived from the config's name and the lines, so the same change has the same id in later
    /// promotions.
    pub id: String,
    /// Number of the block's first line in the target, starting at 1.
    pub target_line: usize,
    /// Number of lines in the target.
    pub removed: usize,
    /// Number of the block's first line in the source, starting at 1.
    pub source_line: usize,
    /// Number of lines in the source.
    pub added: usize,
    /// Whether the block is left out.
    pub skipped: bool,
}

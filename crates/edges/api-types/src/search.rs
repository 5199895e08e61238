//! Results of searches across namespaces.

use crate::{ConfigSummary, Instance, SecretRange};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// Version of a config that a search has found. Without `gray` and `change_request`, it is the
/// published one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigMatch {
    /// Fields that lists also show.
    #[serde(flatten)]
    pub config: ConfigSummary,
    /// Name of the gray version that has this content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gray: Option<String>,
    /// Id of the pending change request that proposes this content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change_request: Option<u64>,
    /// The first lines of the content that contain the text.
    pub lines: Vec<MatchedLine>,
    /// Whether further lines contain the text.
    pub more_lines: bool,
}

/// Line of a content that contains the searched text.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MatchedLine {
    /// Line number, starting at 1.
    pub line: usize,
    /// The line. A long one is cut around the match.
    pub text: String,
    /// Whether the start of the line is missing in `text`.
    pub clipped: bool,
    /// The lines that enclose this one, outermost first. They show which key it belongs to.
    pub parents: Vec<String>,
    /// The parts of `text` to mask.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secrets: Vec<SecretRange>,
}

/// Instance that a search has found.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct InstanceMatch {
    /// Namespace of the service.
    pub namespace: Arc<str>,
    /// Group of the service.
    pub group: Arc<str>,
    /// Name of the service.
    pub service: Arc<str>,
    /// The instance.
    #[serde(flatten)]
    pub instance: Instance,
    /// Keys of the metadata entries that contain the text.
    pub matched_keys: Vec<Arc<str>>,
    /// The parts of their values to mask, by key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<Arc<str>, Vec<SecretRange>>,
}

//! Differences between two contents of a config, and the secrets in them.

use crate::InvalidSyntax;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Two contents to compare.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ContentPair {
    /// Data id of the config, which need not exist.
    pub data_id: String,
    /// Type of both contents. By default, the extension of the data id decides.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub content_type: Option<Arc<str>>,
    /// The old content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Arc<str>>,
    /// The new content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Arc<str>>,
}

/// Result of comparing two contents.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ContentComparison {
    /// The differences.
    #[serde(flatten)]
    pub diff: ContentDiff,
    /// The parts of both contents to mask.
    pub secrets: ContentSecrets,
    /// The first mistake in the new content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syntax: Option<InvalidSyntax>,
}

/// Differences between two contents.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ContentDiff {
    /// Method of the comparison. It tells whether `keys` contains key paths or line numbers.
    pub compared_by: ComparedBy,
    /// The differences, in the order of the new content.
    pub keys: Vec<KeyChange>,
    /// Number of further differences, which are not in `keys`.
    pub more_keys: usize,
    /// A change of the line ends. It does not appear in `keys`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line_ends: Option<LineEndChange>,
}

/// Method by which two contents are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ComparedBy {
    /// By key path, such as `server.port`. Comments and layout are ignored.
    Keys,
    /// By line, because the keys of a content cannot be read. Nothing is masked.
    Lines,
    /// The contents are too large to be compared.
    Nothing,
}

/// Difference between two contents.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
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
    /// The parts of `before` to mask.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub before_secrets: Vec<SecretRange>,
    /// The parts of `after` to mask.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after_secrets: Vec<SecretRange>,
    /// Whether one of the values contains a secret.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// Whether one of the two configs marks the key as belonging to its environment.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub own: bool,
}

/// Position of a secret in a text, counted in Unicode code points.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecretRange {
    /// Number of code points before the secret.
    pub start: usize,
    /// Number of code points up to its end.
    pub end: usize,
}

/// The secret values in two contents. There are none unless the contents were compared by key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ContentSecrets {
    /// Secrets in the old content, in order.
    pub before: Vec<SecretRange>,
    /// Secrets in the new content, in order.
    pub after: Vec<SecretRange>,
}

/// Change of the line ends of a content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LineEndChange {
    /// Line ends of the old content.
    pub before: LineEnds,
    /// Line ends of the new content.
    pub after: LineEnds,
}

/// The characters that end the lines of a content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LineEnds {
    /// Line feed, as on Unix.
    Lf,
    /// Carriage return and line feed, as on Windows.
    Crlf,
    /// Carriage return.
    Cr,
    /// More than one kind.
    Mixed,
}

//! Syntax errors in the contents of configs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The first mistake in a content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InvalidSyntax {
    /// Namespace of the config.
    pub namespace: Arc<str>,
    /// Group of the config.
    pub group: Arc<str>,
    /// Data id of the config.
    pub data_id: Arc<str>,
    /// Format that the content must have, such as `YAML`.
    pub format: String,
    /// Line number, starting at 1.
    pub line: usize,
    /// Column in characters, starting at 1.
    pub column: usize,
    /// The parser's message.
    pub reason: String,
}

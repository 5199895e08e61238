//! API tokens.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// An API token, without its secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ApiToken {
    /// Name of the token.
    pub name: Arc<str>,
    /// Role of the token. Absent if the role was deleted, which disables the token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Arc<str>>,
    /// Time at which the token was created.
    pub created_at: String,
    /// Time at which the token expires. Absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
    /// Version of the token, for the header `If-Match` of a write.
    #[serde(default)]
    pub etag: String,
}

/// Request to create an API token.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApiTokenOptions {
    /// Name of the token: 1 to 48 letters, digits, `_` and `-`.
    pub name: Arc<str>,
    /// Role whose permissions the token has.
    pub role: Arc<str>,
    /// Lifetime in seconds. If omitted, the token never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_s: Option<u64>,
}

/// A new API token.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NewApiToken {
    /// Name of the token.
    pub name: Arc<str>,
    /// The token, to be sent as `Authorization: Bearer …`. It cannot be shown again.
    pub token: String,
    /// Time at which the token expires. Absent if it never does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
}

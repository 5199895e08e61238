//! Namespaces and login.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Request to replace the key that signs login tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TokenKeyRotation {
    /// Milliseconds for which the old key stays valid, at most 24 hours. 0 revokes all login tokens
    /// immediately.
    pub grace_ms: u64,
}

/// Namespace of services and configs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Namespace {
    /// Id of the namespace.
    pub id: Arc<str>,
    /// Display name.
    pub name: Arc<str>,
    /// Description of the namespace.
    pub description: Arc<str>,
    /// Whether the namespace is listed only because it has configs or services. It was never
    /// created, or it was removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub implicit: bool,
    /// Whether changes of its configs need a review.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub protected: bool,
    /// Lowest consistency at which SDKs read its configs, such as `auto(2000ms,50ms)`. Absent if
    /// they always get an answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consistency: Option<String>,
    /// Version of these settings, for the header `If-Match` of a write.
    #[serde(default)]
    pub etag: String,
}

/// Request to set the lowest consistency at which SDKs read the configs of a namespace.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamespaceConsistency {
    /// `stale`, `bounded(2s)`, `linearizable`, `auto(2s,50ms)`, or `default` to remove the setting.
    pub consistency: String,
}

/// Request to create or change a namespace.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamespaceUpdate {
    /// Display name. If omitted, it stays as it is; a new namespace gets its id.
    #[serde(default)]
    pub name: Option<Arc<str>>,
    /// Description of the namespace. If omitted, it stays as it is.
    #[serde(default)]
    pub description: Option<Arc<str>>,
}

/// Request to log in.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Credentials {
    /// Name of the user.
    pub username: Arc<str>,
    /// Password of the user.
    pub password: String,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credentials").field("username", &self.username).finish_non_exhaustive()
    }
}

/// Response to a login.
#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Token {
    /// Login token, to be sent as `Authorization: Bearer …`.
    pub token: String,
    /// User that the token belongs to.
    pub username: Arc<str>,
    /// Time at which the token expires.
    pub expires_at: String,
}

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Token").field("username", &self.username).finish_non_exhaustive()
    }
}

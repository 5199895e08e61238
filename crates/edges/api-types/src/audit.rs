//! The audit log.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One page of the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditRecords {
    /// The records, newest first.
    pub items: Vec<AuditRecord>,
    /// Value of `before` for the next page, which may be empty. `null` if no older records exist.
    pub next: Option<u64>,
}

/// Who did what, from where, and with which result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditRecord {
    /// Position in the audit log, the same on every node.
    pub id: u64,
    /// Time of the request. For repeated requests, the time of the last one.
    pub at: String,
    /// Node that received the request.
    pub node: String,
    /// Name of the user. Empty without a login.
    pub actor: String,
    /// IP address of the client. Empty if the node itself has acted.
    pub address: String,
    /// Such as `login`, `config.publish` or `role.grant`.
    pub action: String,
    /// Names of the affected items.
    pub resource: String,
    /// Further facts, such as the reason for a denial. May be empty.
    pub detail: String,
    /// `ok`, `unchanged`, `begun`, `failed`, `denied` or `unknown`.
    pub result: String,
    /// Number of requests that this record stands for.
    pub count: u64,
}

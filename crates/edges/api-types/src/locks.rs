//! Locks and their leases.

use crate::dates::rfc3339;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Lock that is held.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Lock {
    /// Name of the lock.
    pub key: Arc<str>,
    /// Name that the holder has given itself.
    pub owner: Arc<str>,
    /// Fencing token of the grant.
    pub token: u64,
    /// Duration of the lease after each renewal, in milliseconds.
    pub ttl_ms: u64,
    /// Time of the grant.
    pub granted_at: String,
    /// Time of the last renewal.
    pub renewed_at: String,
    /// Number of clients that wait for the lock.
    pub waiters: usize,
}

/// Request to acquire a lock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Acquisition {
    /// Name that identifies the holder. Clients that must exclude each other need different names,
    /// because a request with the current holder's name renews the lock.
    pub owner: Arc<str>,
    /// Duration of the lease, in milliseconds. The default is 30 s.
    #[serde(default)]
    pub ttl_ms: Option<u64>,
    /// Maximum wait for the lock, in milliseconds. The default is not to wait.
    #[serde(default)]
    pub wait_ms: Option<u64>,
}

/// Request to renew a lock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Renewal {
    /// Fencing token of the grant.
    pub token: u64,
    /// New duration of the lease, in milliseconds. Unchanged if absent.
    #[serde(default)]
    pub ttl_ms: Option<u64>,
}

/// Response to a granted or renewed lock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Grant {
    /// Name of the lock.
    pub key: Arc<str>,
    /// Fencing token, to be sent with every write under the lock. A later holder has a greater
    /// token, so storage can reject a former holder.
    pub token: u64,
    /// Duration of the lease in milliseconds. The client must measure it from the moment it sent
    /// the request.
    pub ttl_ms: u64,
}

impl From<&lock::View> for Lock {
    fn from(view: &lock::View) -> Self {
        let lease = &view.lease;
        Self {
            key: Arc::clone(&view.key),
            owner: Arc::clone(&lease.owner),
            token: lease.token.0,
            ttl_ms: lease.ttl_ms,
            granted_at: rfc3339(lease.granted_ms),
            renewed_at: rfc3339(lease.renewed_ms),
            waiters: view.waiters,
        }
    }
}

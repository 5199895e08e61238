//! Data types of the lock plane.

use base::{ConnectionId, LogIndex, RequestId};
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};

/// Fencing token: the index of the log entry that granted the lock. Later grants of a lock have
/// greater tokens.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Token(pub u64);

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

impl From<LogIndex> for Token {
    fn from(index: LogIndex) -> Self {
        Self(index.0)
    }
}

/// Origin of a request. It is unique in the cluster, and its connection identifies the node that
/// must reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Requester {
    pub connection: ConnectionId,
    pub id: RequestId,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lease {
    pub owner: Arc<str>,
    pub token: Token,
    /// Log index of the grant or the latest renewal.
    pub renewed: LogIndex,
    /// Time to live in milliseconds, from the grant or the latest renewal.
    pub ttl_ms: u64,
    pub requester: Requester,
    /// Wall clock at the grant in milliseconds, for display only.
    pub granted_ms: u64,
    /// Wall clock at the latest renewal in milliseconds, for display only.
    pub renewed_ms: u64,
    /// Number of times that the owner has entered the lock and not left it. Zero for a lease that
    /// was only acquired. Stored behind the other fields, since version 2 of the row.
    #[serde(skip)]
    pub holds: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiter {
    pub owner: Arc<str>,
    pub ttl_ms: u64,
    /// Maximum waiting time in milliseconds, from the time at which the request is applied.
    pub wait_ms: u64,
    pub requester: Requester,
    /// Wall clock at the request in milliseconds, for display only.
    pub since_ms: u64,
}

impl Waiter {
    pub(crate) fn new(
        owner: &Arc<str>,
        ttl_ms: u64,
        wait_ms: u64,
        requester: Requester,
        since_ms: u64,
    ) -> Self {
        Self { owner: Arc::clone(owner), ttl_ms, wait_ms, requester, since_ms }
    }
}

/// Identifies a lease to end. A later renewal makes this value stale, and the lease continues.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseEnd {
    pub key: Arc<str>,
    pub token: Token,
    /// Log index of its grant or latest renewal.
    pub renewed: LogIndex,
}

/// Immutable view of a held lock, for readers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    pub key: Arc<str>,
    pub lease: Lease,
    pub waiters: usize,
}

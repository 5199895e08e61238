//! Requests, replicated commands and replies.

use crate::{LeaseEnd, Requester, Token};
use base::{Duration, Limit, LogIndex, RequestId};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Acquires a lock. If the owner already holds it, this renews the lease and keeps the token.
    Acquire {
        /// Key of the lock: 1 to `KEY_BYTES_MAX` bytes.
        key: Arc<str>,
        /// Name of the holder: 1 to `OWNER_BYTES_MAX` bytes. Clients that exclude each other must
        /// use different names.
        owner: Arc<str>,
        /// Lease time without renewal: `TTL_MIN` to `TTL_MAX`.
        ttl: Duration,
        /// Maximum time to wait if the lock is held: zero to `WAIT_MAX`.
        wait: Duration,
    },
    /// Renews a lease. Its ttl restarts when the command is applied.
    Renew {
        key: Arc<str>,
        token: Token,
        /// New ttl; `None` keeps the previous one.
        ttl: Option<Duration>,
    },
    Release {
        key: Arc<str>,
        /// Fencing token of the lease. `None` releases the current lease, whatever its token is.
        /// Operators use this.
        token: Option<Token>,
    },
    /// Acquires a lock if it is free, or renews the owner's lease, and adds a hold.
    Enter {
        key: Arc<str>,
        owner: Arc<str>,
        ttl: Duration,
        /// Whether the owner may already have a hold.
        is_reentrant: bool,
    },
    /// Removes a hold of the owner. The last one releases the lock.
    Leave { key: Arc<str>, owner: Arc<str> },
    /// Renews the owner's lease, whatever its token is.
    KeepAlive { key: Arc<str>, owner: Arc<str>, ttl: Duration },
    /// Acquires a free lock for a client that names no owner. Such a client cannot acquire its own
    /// lock again.
    AcquireAnonymous { key: Arc<str>, ttl: Duration },
    /// Releases a lease that `AcquireAnonymous` created, whichever client holds it. A linearizable
    /// read must precede the request, because this node looks up the lease in its local state.
    ReleaseAnonymous { key: Arc<str> },
    /// Withdraws an `Acquire` of this connection. If it was granted and not renewed since, the lock
    /// is released.
    Cancel { key: Arc<str>, id: RequestId },
    /// Sets whether the leases of this connection end when it closes. Applies to leases that it
    /// acquires later.
    EndWithConnection(bool),
}

/// Replicated command. Contains everything that `apply` needs besides the replicated state, so that
/// every node gets the same result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replicated form of `Request::Acquire`.
    Acquire {
        key: Arc<str>,
        owner: Arc<str>,
        ttl_ms: u64,
        wait_ms: u64,
        requester: Requester,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
    /// Replicated form of `Request::Renew`.
    Renew {
        key: Arc<str>,
        token: Token,
        /// New ttl; `None` keeps the previous one.
        ttl_ms: Option<u64>,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
    /// Replicated form of `Request::Release`.
    Release {
        key: Arc<str>,
        token: Option<Token>,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
    /// Ends expired leases, and removes waiters that have expired or whose clients are gone. Leases
    /// that were renewed in the meantime continue.
    End {
        /// Leases to end. The next waiters are granted their locks.
        leases: Vec<LeaseEnd>,
        /// Waiters to remove, by key and ticket.
        waiters: Vec<(Arc<str>, LogIndex)>,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
    /// Replicated form of `Request::Enter`.
    Enter {
        key: Arc<str>,
        owner: Arc<str>,
        ttl_ms: u64,
        is_reentrant: bool,
        requester: Requester,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
    /// Replicated form of `Request::Leave`.
    Leave {
        key: Arc<str>,
        owner: Arc<str>,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
    /// Replicated form of `Request::KeepAlive`.
    KeepAlive {
        key: Arc<str>,
        owner: Arc<str>,
        ttl_ms: u64,
        requester: Requester,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
    /// Ends leases whose clients are gone. Leases that were renewed in the meantime continue.
    Abandon {
        leases: Vec<LeaseEnd>,
        why: journal::Abandonment,
        /// Wall clock of the proposer in milliseconds.
        at_ms: u64,
    },
}

/// Outcome of a command, identical on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Granted {
        /// Fencing token, to be sent with each write to the protected resource.
        token: Token,
        ttl_ms: u64,
    },
    /// The owner has entered or left the lock, and still holds it this many times.
    Holds {
        token: Token,
        count: u32,
    },
    /// Another owner holds the lock, or the same owner and the lock is not reentrant; nothing
    /// changed.
    Held {
        owner: Arc<str>,
        token: Token,
    },
    /// The lock was not granted within the waiting time.
    TimedOut,
    Renewed {
        token: Token,
        ttl_ms: u64,
    },
    Released,
    /// No lease has this token or owner; nothing changed.
    NotHeld {
        /// Token of the current lease, if the lock is held.
        current: Option<Token>,
    },
    /// A limit was reached; nothing changed.
    Full {
        /// Limited items, for example `locks`.
        what: &'static str,
        limit: usize,
    },
    /// Outcome of `End`, `Cancel` and `EndWithConnection`, which cannot fail.
    Ended,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    Outcome(Outcome),
    /// The lock may have been granted or not. Acquire it again with the same owner, or read its
    /// state.
    Unknown,
    /// The request is invalid; nothing changed.
    Refused(Refusal),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("{what} is empty")]
    Empty { what: &'static str },
    #[error("{what} of {bytes} bytes exceeds the limit of {bytes_max}")]
    TooLong { what: &'static str, bytes: usize, bytes_max: usize },
    #[error("{what} contains a control character")]
    Illegal { what: &'static str },
    #[error("{what} of {given:?} is not between {min:?} and {max:?}")]
    OutOfRange { what: &'static str, given: Duration, min: Duration, max: Duration },
}

impl Reply {
    #[must_use]
    pub fn limit(&self) -> Option<Limit> {
        match self {
            Self::Outcome(Outcome::Full { .. }) => Some(plane::limits::TABLE_FULL),
            Self::Refused(Refusal::TooLong { .. }) => Some(plane::limits::NAME_LENGTH),
            Self::Outcome(
                Outcome::Granted { .. }
                | Outcome::Holds { .. }
                | Outcome::Held { .. }
                | Outcome::TimedOut
                | Outcome::Renewed { .. }
                | Outcome::Released
                | Outcome::NotHeld { .. }
                | Outcome::Ended,
            )
            | Self::Refused(
                Refusal::Empty { .. } | Refusal::Illegal { .. } | Refusal::OutOfRange { .. },
            )
            | Self::Unknown => None,
        }
    }
}

//! Leases of clients that know neither owners nor tokens, such as the SDKs before Nacos 3.3.

use crate::{Lock, Outcome, Reply, Requester, Token};
use std::sync::Arc;

/// Start of the owner's name in such a lease. Stored leases contain it, so it must not change.
const OWNER_PREFIX: &str = "nacos-";

/// Each request has its own owner. Otherwise a second request of the same client would also get the lock.
pub(crate) fn owner(Requester { connection, id }: Requester) -> Arc<str> {
    format!("{OWNER_PREFIX}{connection}-{}", id.0).into()
}

impl Lock {
    /// Token of the lease that a client without an owner may release, or the reply if there is none.
    ///
    /// The client's own lease may have expired. Its late release must not free the lock of a named owner.
    pub(crate) fn anonymous_token(&self, key: &str) -> Result<Token, Reply> {
        match self.leases.get(key) {
            Some(lease) if lease.owner.starts_with(OWNER_PREFIX) && lease.holds == 0 => {
                Ok(lease.token)
            }
            // The lease may be in the part of the snapshot that is not restored yet.
            None if self.restoring => Err(Reply::Unknown),
            other => {
                Err(Reply::Outcome(Outcome::NotHeld { current: other.map(|lease| lease.token) }))
            }
        }
    }
}

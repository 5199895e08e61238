//! Leases of clients that know neither owners nor tokens, such as the SDKs before Nacos 3.3.

use crate::{Lock, Outcome, Reply, Requester, Token};
use std::sync::Arc;

/// Prefix of the generated owner name of an anonymous lease. It must not change, because stored
/// leases contain it.
const OWNER_PREFIX: &str = "nacos-";

/// Generates an owner name that is unique to the request. With one name per client, a second
/// request of that client would also get the lock.
pub(crate) fn owner(Requester { connection, id }: Requester) -> Arc<str> {
    format!("{OWNER_PREFIX}{connection}-{}", id.0).into()
}

impl Lock {
    /// Token of the current lease if that lease is anonymous. Otherwise, the reply that rejects the
    /// release.
    ///
    /// Named leases are excluded because a release can arrive late, after the client's own lease
    /// has expired and a named owner has acquired the lock.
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

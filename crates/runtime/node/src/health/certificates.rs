//! Keeps clients away from a node that has started with an expired peer certificate.
//!
//! An isolated node normally serves, because the other nodes may be dead. This one knows that the
//! fault is its own. Providers that moved to it would vanish from the lists of all other nodes.
//! SDKs ignore `/readyz`, so it must not serve at all.

use base::{Duration, Instant, Now};
use edge::{Certificate, CertificateUse};

/// Time after a renewal in which the nodes dial each other again and synchronize their registries.
const RECONNECT_TIME: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
pub(crate) struct Certificates {
    all: Vec<Certificate>,
    /// Time of the last report that found the peer certificate expired, and so may have replaced
    /// it.
    renewed_at: Option<Instant>,
}

impl Certificates {
    pub(crate) fn set(&mut self, now: Now, all: Vec<Certificate>) {
        if self.is_expired_for_peers(now) {
            self.renewed_at = Some(now.instant);
        }
        self.all = all;
    }

    pub(crate) fn all(&self) -> &[Certificate] {
        &self.all
    }

    pub(super) fn is_expired_for_peers(&self, now: Now) -> bool {
        self.all.iter().any(|it| it.used_by == CertificateUse::Nodes && it.end_ms <= now.unix_ms)
    }

    /// Whether a member of a larger cluster may begin to serve.
    pub(crate) fn allow_serving(&self, now: Now) -> bool {
        !self.is_expired_for_peers(now)
            && self.renewed_at.is_none_or(|at| now.instant.since(at) >= RECONNECT_TIME)
    }
}

//! The time after a restore in which providers register again.
//!
//! A backup has no ephemeral instances, so an empty list proves nothing at first, and the edges
//! withhold it. Only the restored node can tell when the cluster began to serve. The nodes that
//! join it follow its health reports.

use base::{Duration, Instant};

/// The slowest SDK registers again on a timer of 30 s, and needs some seconds to reconnect.
const PROVIDER_WAIT: Duration = Duration::from_secs(45);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProviderWait {
    /// The node was restored, and does not accept registrations yet.
    Pending,
    Until(Instant),
    Over,
}

impl ProviderWait {
    pub(super) fn update(&mut self, now: Instant, serves_registry: bool) {
        match *self {
            Self::Pending if serves_registry => *self = Self::Until(now.after(PROVIDER_WAIT)),
            Self::Until(end) if end <= now => *self = Self::Over,
            Self::Pending | Self::Until(_) | Self::Over => {}
        }
    }

    pub(super) fn is_active(self) -> bool {
        self != Self::Over
    }
}

//! Periods in which two nodes listed different instances.

use base::Duration;

/// Minimum length of a disagreement. Shorter ones are part of normal operation, because
/// registrations need some time to arrive.
pub const DISAGREEMENT_MIN: Duration = Duration::from_secs(5);
/// Time after the start of a node during which its registry may differ from the others.
pub const DISAGREEMENT_GRACE: Duration = Duration::from_secs(10);
/// Time for which a disagreement is kept after its end.
pub const DISAGREEMENT_KEPT: Duration = Duration::from_secs(24 * 60 * 60);

/// Period in which the registry of another node differed from the local one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Disagreement {
    /// Last time before the disagreement at which the registries were equal, in Unix milliseconds.
    pub from_ms: u64,
    /// First time at which the registries were equal again, in Unix milliseconds. `None` while the
    /// disagreement lasts.
    pub to_ms: Option<u64>,
}

//! Reconnect storms. When a large node is lost, the others may need minutes to register all its
//! clients again. A client that has not returned in the usual time is then probably still waiting,
//! so its records stay listed while many others return.

use base::{Duration, Instant};

/// Number of records that must return within [`STORM_WINDOW`] to begin or prolong a storm.
pub const STORM_RETURNS_MIN: u32 = 100;

/// Time in which returns are counted, and for which a storm lasts after them. It is well below
/// `ORPHAN_LISTED_TIME`, so clients that return quickly delay no expiry.
pub const STORM_WINDOW: Duration = Duration::from_secs(10);

/// Time after its last sign of life at which a record expires even in a storm.
pub const STORM_LISTED_TIME_MAX: Duration = Duration::from_secs(120);

/// Detects whether the clients that have lost one node are returning in large numbers.
#[derive(Clone, Copy, Debug, Default)]
pub struct Storm {
    /// Number of returns since `counted_since`.
    returns: u32,
    counted_since: Instant,
    /// End of the storm, unless more records return.
    until: Instant,
}

impl Storm {
    /// Counts a record whose client has returned.
    pub fn count_return(&mut self, now: Instant) {
        if self.returns == 0 || now.since(self.counted_since) > STORM_WINDOW {
            self.returns = 0;
            self.counted_since = now;
        }
        self.returns += 1;
        if self.returns == STORM_RETURNS_MIN {
            self.returns = 0;
            self.until = now.after(STORM_WINDOW);
        }
    }

    /// Time until which the storm keeps a record listed. Without a storm, it is in the past.
    #[must_use]
    pub fn keeps_until(&self, last_seen: Instant) -> Instant {
        self.until.min(last_seen.after(STORM_LISTED_TIME_MAX))
    }
}

//! Pacing, so that a steady stream of changes shares its messages.

use base::{Duration, Instant};

/// Under load, a peer receives one delta in this time. Full deltas do not wait.
pub const DELTA_INTERVAL: Duration = Duration::from_millis(5);

/// Number of deltas that leave at once after a quiet time. One request can cause several.
const BURST_MAX: u32 = 4;

/// Rate limit of the deltas to one peer: a token bucket.
#[derive(Debug, Default)]
pub(crate) struct DeltaPace {
    /// Time at which the bucket is full again.
    full_at: Instant,
}

impl DeltaPace {
    /// Earliest time for the next delta, which is `now` or later.
    pub(crate) fn next_at(&self, now: Instant) -> Instant {
        let refill_time = self.full_at.max(now).since(now);
        now.after(refill_time.saturating_sub(DELTA_INTERVAL * (BURST_MAX - 1)))
    }

    /// Takes a token, if there is one.
    pub(crate) fn take(&mut self, now: Instant) -> bool {
        let has_token = self.next_at(now) <= now;
        if has_token {
            self.full_at = self.full_at.max(now).after(DELTA_INTERVAL);
        }
        has_token
    }
}

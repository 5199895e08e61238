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

/// Selects the deltas of one peer to acknowledge. An acknowledgement covers all earlier deltas, so
/// every second one suffices while they come in quick succession.
#[derive(Debug, Default)]
pub(crate) struct AckPace {
    /// The next delta gets no acknowledgement if it arrives before this time.
    skip_until: Option<Instant>,
}

impl AckPace {
    /// Notes a delta, and returns whether to acknowledge it.
    pub(crate) fn note_delta(&mut self, now: Instant) -> bool {
        // One unacknowledged delta must not block the sender.
        const { assert!(crate::DELTAS_IN_FLIGHT_MAX > 1) };
        let is_due = self.skip_until.is_none_or(|until| until <= now);
        self.skip_until = is_due.then(|| now.after(2 * DELTA_INTERVAL));
        is_due
    }
}

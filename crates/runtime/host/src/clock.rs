//! The ceiling: a persisted upper bound for the hybrid times that the node issues.
//!
//! After a restart, the clock starts above the ceiling, even if the wall clock was set back. This
//! is necessary because subscribers ignore a service list whose version is older than that of their
//! current list.

use crate::LogWorker;
use base::{Duration, HybridClock, HybridTime, Instant, Now};

/// Number of milliseconds by which the persisted ceiling of the hybrid clock is ahead of the wall
/// clock. The versions of service lists are hybrid times, so after a restart they may be this far
/// in the future.
const CLOCK_AHEAD_MS: u64 = 10_000;

/// If the hybrid clock reaches its ceiling again within this time, it is following a peer whose
/// clock is ahead.
const CLOCK_RUNS: Duration = Duration::from_secs(5);

pub(crate) struct ClockCeiling {
    ceiling: HybridTime,
    /// Time at which the ceiling was last raised.
    raised: Instant,
}

impl ClockCeiling {
    /// Returns the start time of this run of the node, which is later than all times of earlier
    /// runs, and the first ceiling. The ceiling is persisted before any time is issued, so that no
    /// later run issues the same times.
    pub(crate) fn start(
        worker: &mut LogWorker,
        now: Now,
        warm_start: &[Vec<u8>],
        persisted: HybridTime,
    ) -> Result<(HybridTime, Self), storage::Error> {
        let restored = naming::warm_start_high_water(warm_start).unwrap_or_default();
        let boot = HybridClock::above(persisted.max(restored)).tick(now);
        let ceiling = clock_ceiling(boot, now);
        worker.set_clock(ceiling)?;
        Ok((boot, Self { ceiling, raised: now.instant }))
    }

    /// Raises the ceiling if the clock, which is at `high_water`, is about to reach it. Returns the
    /// new ceiling to persist.
    pub(crate) fn raise(&mut self, now: Now, high_water: HybridTime) -> Option<HybridTime> {
        let near = HybridTime::from_unix_ms(high_water.unix_ms() + 500);
        if near <= self.ceiling {
            return None;
        }
        // A clock that follows a peer needs a larger step.
        let runs = now.instant.since(self.raised) < CLOCK_RUNS;
        let reached = if runs { near.unix_ms() + CLOCK_AHEAD_MS } else { near.unix_ms() };
        self.ceiling = clock_ceiling(HybridTime::from_unix_ms(reached), now);
        self.raised = now.instant;
        Some(self.ceiling)
    }
}

/// Returns the ceiling to persist when the hybrid clock is at `reached`. Normally, the ceiling is
/// `CLOCK_AHEAD_MS` after the wall clock, so that it rarely has to be written. If the hybrid clock
/// is already further ahead, the ceiling is only one second after `reached`. A small margin
/// suffices then, because such a clock hardly advances; a larger margin would push the clock
/// further ahead at each restart.
pub(crate) fn clock_ceiling(reached: HybridTime, now: Now) -> HybridTime {
    let ahead = now.unix_ms.saturating_add(CLOCK_AHEAD_MS);
    HybridTime::from_unix_ms(ahead.max(reached.unix_ms() + 1_000))
}

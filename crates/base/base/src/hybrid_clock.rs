//! Hybrid logical clock (Kulkarni et al. 2014): close to wall time, but never goes back.
//!
//! The clock *accepts* the times that other nodes send: every time that it issues afterwards is
//! greater. So effects sort after their causes, even if the wall clocks of the nodes differ. It
//! rejects times more than [`CLOCK_SKEW_MAX`] ahead of its own wall clock. Otherwise one node whose
//! clock shows the next century would advance the clocks of all others. Hybrid clocks are persisted
//! and never go back, so the cluster would show wrong times until that century.
//!
//! * The limit is one day, because common mistakes are smaller: a clock set to local time is up to
//!   14 hours off, and a wrong date often one day. Accepting them is harmless: the hybrid times of
//!   all nodes are up to a day ahead until the wall clocks catch up.
//! * If a received time is beyond the limit, it is rejected, and the events of sender and receiver
//!   are no longer ordered. Clamping the time to the limit would not order them either, and would
//!   advance the receiver's clock with every message. [`HybridClock::observe`] returns `false`, so
//!   that the caller can report the clock skew.
//! * The limit does not apply to times that this node issued itself ([`HybridClock::above`],
//!   [`HybridClock::raise`]). Nor does it apply to a jump of the node's own wall clock, which may
//!   have shown 1970 before it was set. So a node that has issued times of the next century
//!   continues to do so, and must be replaced by a node with an empty disk.

use crate::Now;
use core::{fmt, str::FromStr, time::Duration};
use serde::{Deserialize, Serialize};

/// Maximum distance by which a received time may be ahead of the local wall clock.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(24 * 3600);

/// 48 bits of wall-clock milliseconds, followed by a 16-bit counter.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct HybridTime(pub u64);

impl HybridTime {
    /// First hybrid time of a millisecond.
    #[must_use]
    pub const fn from_unix_ms(unix_ms: u64) -> Self {
        Self(unix_ms << 16)
    }

    /// Milliseconds since 1970. The value can be ahead of the wall clock, for example after the
    /// wall clock was set back.
    #[must_use]
    pub const fn unix_ms(self) -> u64 {
        self.0 >> 16
    }
}

impl fmt::Display for HybridTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.unix_ms(), self.0 & 0xffff)
    }
}

impl FromStr for HybridTime {
    type Err = ();

    /// Parses the form that `Display` writes.
    fn from_str(text: &str) -> Result<Self, ()> {
        let (unix_ms, counter) = text.split_once('.').ok_or(())?;
        let unix_ms: u64 = unix_ms.parse().map_err(|_| ())?;
        let counter: u16 = counter.parse().map_err(|_| ())?;
        let start = unix_ms.checked_mul(1 << 16).ok_or(())?;
        Ok(Self(start | u64::from(counter)))
    }
}

/// Issues hybrid times. Each one is greater than all times that the clock has issued or accepted
/// before.
#[derive(Clone, Debug, Default)]
pub struct HybridClock {
    last: HybridTime,
}

impl HybridClock {
    /// Creates a clock above `high_water`, the highest time that earlier generations of this node
    /// may have issued.
    #[must_use]
    pub const fn above(high_water: HybridTime) -> Self {
        Self { last: high_water }
    }

    /// Issues the next time: the wall clock's if that is greater, else the last time plus one.
    pub fn tick(&mut self, now: Now) -> HybridTime {
        self.last = HybridTime(self.last.0 + 1).max(HybridTime::from_unix_ms(now.unix_ms));
        self.last
    }

    /// Whether the clock accepts a received time: it is at most [`CLOCK_SKEW_MAX`] ahead of the
    /// wall clock, or the clock has already reached it.
    #[must_use]
    pub fn accepts(&self, now: Now, other: HybridTime) -> bool {
        let limit = now.unix_ms.saturating_add(CLOCK_SKEW_MAX.as_millis() as u64);
        other <= self.last || other.unix_ms() <= limit
    }

    /// Accepts a received time, so that all times issued later are greater. Returns `false` without
    /// a change if it is too far ahead of the wall clock.
    pub fn observe(&mut self, now: Now, other: HybridTime) -> bool {
        let accepts = self.accepts(now, other);
        if accepts {
            self.last = self.last.max(other);
        }
        accepts
    }

    /// Advances the clock to a time that this node issued itself, for example before a restart.
    /// Unlike a received time, it may be any distance ahead of the wall clock.
    pub fn raise(&mut self, own: HybridTime) {
        self.last = self.last.max(own);
    }

    /// Greatest time that the clock has issued or accepted.
    #[must_use]
    pub const fn last(&self) -> HybridTime {
        self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use core::time::Duration;
    use std::string::ToString;

    #[test]
    fn hybrid_clock_grows_when_wall_clock_stops_or_jumps_back() {
        let mut clock = HybridClock::default();
        let noon = Now::START.after(Duration::from_secs(100));
        let first = clock.tick(noon);
        assert_eq!(first.unix_ms(), 100_000);
        let second = clock.tick(noon);
        let third = clock.tick(Now::START);
        assert!(first < second && second < third);
        assert!(clock.observe(noon, HybridTime::from_unix_ms(200_000)));
        assert!(clock.tick(noon) > HybridTime::from_unix_ms(200_000));
    }

    #[test]
    fn hybrid_time_survives_text_round_trip() {
        for time in [HybridTime(0), HybridTime((1_795_232_695_824 << 16) | 3), HybridTime(u64::MAX)]
        {
            assert_eq!(time.to_string().parse(), Ok(time));
        }
        for wrong in ["", "1", "1.", "-1.0", "1.65536", "281474976710656.0"] {
            assert_eq!(wrong.parse::<HybridTime>(), Err(()), "{wrong}");
        }
    }

    #[test]
    fn hybrid_clock_ignores_times_more_than_a_day_ahead() {
        let noon = Now::START.after(Duration::from_secs(100));
        let day = CLOCK_SKEW_MAX;
        let limit = HybridTime::from_unix_ms(noon.after(day).unix_ms + 1);
        let mut clock = HybridClock::default();
        let first = clock.tick(noon);
        for junk in [limit, HybridTime::from_unix_ms(1 << 40), HybridTime(u64::MAX)] {
            assert!(!clock.observe(noon, junk));
            assert_eq!(clock.last(), first, "after {junk}");
        }
        assert!(clock.observe(noon, HybridTime(limit.0 - 1)));
        assert_eq!(clock.tick(noon), limit);
        // The hybrid clock keeps its time when the wall clock goes back. It still accepts every
        // time that it has already reached.
        assert!(clock.observe(Now::START, limit));
        assert!(!clock.observe(Now::START, HybridTime(limit.0 + 1)));
        assert!(clock.tick(Now::START) > limit);
        // After `raise`, the clock accepts the raised time, although it is far ahead of the wall
        // clock.
        clock.raise(HybridTime::from_unix_ms(1 << 40));
        assert!(clock.observe(noon, HybridTime::from_unix_ms(1 << 40)));
    }
}

//! The use of a key, for the LRU and LFU eviction policies.
//!
//! Each key has a [`Stamp`], and the key with the earliest one is evicted first. Under LRU, the
//! stamp is the time of the last access. Under LFU, it is the time at which the key's access
//! counter will have decayed to zero.
//!
//! A segment stores each stamp in 16 bits, as its distance from the segment's [`Horizon`].
//! Distances do not change as time passes, so they never wrap around, and idle keys need no
//! maintenance.

use base::Instant;

/// Initial access counter of a new key. It is above 0, so that a new key is not evicted before it
/// can be used again.
const FIRST_COUNT: u8 = 5;
/// An access increments a counter with the probability
/// `1 / ((counter - FIRST_COUNT) * COUNT_FACTOR + 1)`.
const COUNT_FACTOR: u32 = 10;
/// A counter decreases by one in this time.
const DECAY_SECONDS: u32 = 60;
/// Stamps begin this long before the clock, because a restored key can be older than the process.
const ORIGIN_SECONDS: u64 = 365 * 24 * 3600;

/// Distances below this one, about nine hours, are exact. They use half of the 16-bit values.
const EXACT_SECONDS: u32 = 1 << 15;
/// Precision of longer distances. They saturate after 97 days.
const COARSE_SECONDS: u32 = 256;
/// A horizon is a multiple of this time.
const HORIZON_SECONDS: u32 = EXACT_SECONDS / 2;

const _: () = {
    assert!(HORIZON_SECONDS.is_multiple_of(COARSE_SECONDS), "rounding errors must not add up");
    assert!(HORIZON_SECONDS + 256 * DECAY_SECONDS <= EXACT_SECONDS, "counters must be exact");
};

/// A time in seconds, which ranks a key for eviction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stamp(u32);

impl Stamp {
    /// Keys with a lower rank are evicted first.
    pub fn rank(self) -> u64 {
        self.0.into()
    }
}

/// A time that no stamp of a segment exceeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Horizon(pub u32);

impl Horizon {
    /// The earliest horizon that can encode `stamp`.
    pub fn covering(stamp: Stamp) -> Self {
        Self(stamp.0.checked_next_multiple_of(HORIZON_SECONDS).unwrap_or(u32::MAX))
    }

    pub fn encode(self, stamp: Stamp) -> u16 {
        let distance = self.0 - stamp.0;
        let exact = distance.min(EXACT_SECONDS);
        u16::try_from(exact + (distance - exact) / COARSE_SECONDS).unwrap_or(u16::MAX)
    }

    pub fn decode(self, bits: u16) -> Stamp {
        let exact = u32::from(bits).min(EXACT_SECONDS);
        Stamp(self.0 - exact - (u32::from(bits) - exact) * COARSE_SECONDS)
    }
}

/// Computes and interprets stamps, for the current time and eviction policy.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Access {
    now: Stamp,
    /// Whether the policy is LFU.
    pub counts: bool,
    /// If true, using a key does not update its stamp.
    pub is_kept: bool,
    /// Random number that decides whether a counter grows. Drawn again for each command.
    pub chance: u32,
}

impl Access {
    pub fn new(now: Instant, counts: bool) -> Self {
        let seconds = ORIGIN_SECONDS + now.as_nanos() / 1_000_000_000;
        let now = Stamp(u32::try_from(seconds).unwrap_or(u32::MAX));
        Self { now, counts, is_kept: false, chance: 0 }
    }

    /// Returns the stamp of a new key.
    pub fn first(self) -> Stamp {
        if self.counts { self.with_count(FIRST_COUNT) } else { self.now }
    }

    /// Returns the stamp of a key after another access.
    pub fn again(self, before: Stamp) -> Stamp {
        if self.is_kept {
            return before;
        }
        if !self.counts {
            return self.now;
        }
        let count = self.count(before);
        let steps = u32::from(count.saturating_sub(FIRST_COUNT)) * COUNT_FACTOR + 1;
        self.with_count(count.saturating_add(u8::from(self.chance < u32::MAX / steps)))
    }

    /// Returns the stamp of a key with this access counter.
    pub fn with_count(self, count: u8) -> Stamp {
        Stamp(self.now.0.saturating_add(u32::from(count) * DECAY_SECONDS))
    }

    /// Returns the stamp of a key that was last used `seconds` ago.
    pub fn with_idle(self, seconds: u64) -> Stamp {
        Stamp(self.now.0.saturating_sub(u32::try_from(seconds).unwrap_or(u32::MAX)))
    }

    /// Returns the access counter of a key.
    pub fn count(self, stamp: Stamp) -> u8 {
        let count = (stamp.0 / DECAY_SECONDS).saturating_sub(self.now.0 / DECAY_SECONDS);
        u8::try_from(count).unwrap_or(u8::MAX)
    }

    /// Returns the number of seconds since the last access.
    pub fn idle(self, stamp: Stamp) -> u32 {
        self.now.0.saturating_sub(stamp.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64, counts: bool) -> Access {
        Access::new(Instant::from_nanos(seconds * 1_000_000_000), counts)
    }

    #[test]
    fn encoding_keeps_the_order_and_saturates() {
        let horizon = Horizon::covering(at(0, false).first());
        for bits in 1..=u16::MAX {
            assert!(horizon.decode(bits) < horizon.decode(bits - 1));
            assert_eq!(horizon.encode(horizon.decode(bits)), bits);
        }
        assert_eq!(horizon.encode(Stamp(0)), u16::MAX);
    }

    #[test]
    fn counter_grows_slower_and_decays() {
        let mut rng = base::Rng::from_seed([1; 32]);
        let (mut access, mut counts) = (at(0, true), Vec::new());
        let mut stamp = access.first();
        for accesses in 1..=10_000 {
            access.chance = rng.next_u64() as u32;
            stamp = access.again(stamp);
            if [100, 10_000].contains(&accesses) {
                counts.push(access.count(stamp));
            }
        }
        assert!((7..16).contains(&counts[0]) && (35..65).contains(&counts[1]), "{counts:?}");
        assert_eq!(at(600, true).count(stamp), counts[1] - 10);
        assert_eq!(at(6000, true).count(stamp), 0);
    }
}

//! The last access of a key, encoded in 16 bits, for the LRU and LFU eviction policies.
//!
//! LRU policies store the time of the last access in seconds. LFU policies store a logarithmic
//! access counter, and the minute of the last access. These times wrap around after 18 hours for
//! LRU, and after 4 hours for LFU. After each wrap-around, a key that has been idle all that time
//! briefly looks recently used.

use base::Instant;

/// Initial access counter of a new key. It is above 0, so that a new key is not evicted before it can be used again.
const FIRST_COUNT: u8 = 5;
/// An access increments a counter with the probability `1 / ((counter - FIRST_COUNT) * COUNT_FACTOR + 1)`.
const COUNT_FACTOR: u32 = 10;

/// Encodes and decodes the last access of keys, for the current time and eviction policy.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Access {
    /// Current time: in seconds for LRU policies, in minutes for LFU policies.
    time: u16,
    pub counts: bool,
    /// If true, using a key does not update its last access.
    pub is_kept: bool,
    /// Random number that decides whether a counter grows. Drawn again for each command.
    pub chance: u32,
}

impl Access {
    pub fn new(now: Instant, counts: bool) -> Self {
        let seconds = now.as_nanos() / 1_000_000_000;
        Self {
            time: if counts { seconds / 60 } else { seconds } as u16,
            counts,
            is_kept: false,
            chance: 0,
        }
    }

    /// Returns the access bits of a new key.
    pub fn first(self) -> u16 {
        if self.counts { self.pack(FIRST_COUNT) } else { self.time }
    }

    /// Returns the access bits of a key after another access. `before` holds the bits before this access.
    pub fn again(self, before: u16) -> u16 {
        if self.is_kept {
            return before;
        }
        if !self.counts {
            return self.time;
        }
        let count = self.count(before);
        let steps = u32::from(count.saturating_sub(FIRST_COUNT)) * COUNT_FACTOR + 1;
        self.pack(count.saturating_add(u8::from(self.chance < u32::MAX / steps)))
    }

    /// Encodes the current minute and the LFU counter `count` in 16 bits.
    pub fn pack(self, count: u8) -> u16 {
        u16::from_be_bytes([self.time as u8, count])
    }

    /// Returns the access bits of a key that was last used `idle` seconds ago.
    pub fn after(self, idle: u64) -> u16 {
        self.time.wrapping_sub(u16::try_from(idle).unwrap_or(u16::MAX))
    }

    /// Returns the access counter of a key. The counter decreases by one in each minute without an access.
    pub fn count(self, bits: u16) -> u8 {
        let [minute, count] = bits.to_be_bytes();
        count.saturating_sub((self.time as u8).wrapping_sub(minute))
    }

    /// Returns the number of seconds since the last access.
    pub fn idle(self, bits: u16) -> u16 {
        self.time.wrapping_sub(bits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64, counts: bool) -> Access {
        Access::new(Instant::from_nanos(seconds * 1_000_000_000), counts)
    }

    #[test]
    fn idle_time_survives_wrap_around() {
        let bits = at(65_530, false).first();
        assert_eq!(at(65_540, false).idle(bits), 10);
    }

    #[test]
    fn counter_grows_slower_and_decays() {
        let mut rng = base::Rng::from_seed([1; 32]);
        let (mut access, mut counts) = (at(0, true), Vec::new());
        let mut bits = access.first();
        for accesses in 1..=10_000 {
            access.chance = rng.next_u64() as u32;
            bits = access.again(bits);
            if [100, 10_000].contains(&accesses) {
                counts.push(access.count(bits));
            }
        }
        assert!((7..16).contains(&counts[0]) && (35..65).contains(&counts[1]), "{counts:?}");
        assert_eq!(at(600, true).count(bits), counts[1] - 10);
        assert_eq!(at(6000, true).count(bits), 0);
    }
}

//! The first log index of a cluster that continues the state of another one, after a restore or a
//! recovery.
//!
//! Log indexes are also fencing tokens and revisions, so they must never repeat. But the surviving
//! state does not tell how far the old cluster got, nor whether it was already restored or
//! recovered elsewhere. Only time orders these clusters. So a new log starts at an index that grows
//! with the wall clock, faster than any cluster writes.

use base::{LogIndex, Now};

/// Upper bound for the average number of log entries that a cluster writes per millisecond.
const ENTRIES_PER_MS_MAX: u64 = 100;
/// Number of indexes that are skipped if the clock is evidently wrong.
const INDEX_GAP: u64 = 1 << 32;

/// Returns a log index above all that earlier clusters can have used by now. `known` is the last
/// index of the surviving state.
pub(super) fn index_after(known: LogIndex, now: Now) -> LogIndex {
    let by_clock = INDEX_GAP + now.unix_ms * ENTRIES_PER_MS_MAX;
    LogIndex(if by_clock > known.0 { by_clock } else { known.0 + INDEX_GAP })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u64) -> Now {
        Now { unix_ms: 1_900_000_000_000 + second * 1000, ..Now::START }
    }

    #[test]
    fn old_state_continues_above_repeated_recoveries() {
        let first = index_after(LogIndex(50), at(0));
        let second = index_after(first.next(), at(10));
        let from_backup = index_after(LogIndex(7), at(20));
        assert!(first.0 + 500_000 < second.0 && second.0 + 500_000 < from_backup.0);
    }

    #[test]
    fn clock_in_1970_still_leaves_a_gap() {
        for known in [LogIndex(7), index_after(LogIndex(7), at(0))] {
            assert!(index_after(known, Now::START).0 > known.0 + INDEX_GAP / 2);
        }
    }
}

//! Figures that need a past: rates and the peak of the memory for `INFO`, and the warning about full memory.

use crate::{Notice, state::StoreState};
use base::{Duration, Instant};
use edge::CacheStatus;
use keyspace::EvictionPolicy;

/// Shortest time over which a rate is measured. An idle store needs no timer, because the turn of `INFO` ends the interval.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The warning is repeated only after the memory was used to less than this part.
const MEMORY_RELIEF_PERCENT: u64 = 70;

#[derive(Debug, Default)]
pub(crate) struct Trends {
    /// Commands, input bytes and output bytes per second, in the last interval.
    pub rates: [f64; 3],
    /// The beginning of the present interval, and the counters then.
    begin: (Instant, [u64; 3]),
    /// The most memory at the beginning of a turn.
    pub peak_bytes: usize,
    is_memory_low: bool,
}

impl StoreState {
    /// Called at the beginning of each turn.
    pub fn follow_trends(&mut self) {
        let Self { trends, traffic, now, .. } = self;
        trends.peak_bytes = trends.peak_bytes.max(self.keyspace.heap_size());
        let time = now.instant.since(trends.begin.0);
        let before = trends.begin.1;
        if time >= INTERVAL_MIN {
            let counts = [traffic.commands, traffic.input_bytes, traffic.output_bytes];
            trends.rates = [0, 1, 2]
                .map(|it| counts[it].saturating_sub(before[it]) as f64 / time.as_secs_f64());
            trends.begin = (now.instant, counts);
        }
    }

    pub fn take_memory_warning(&mut self) -> Option<Notice> {
        let (Some(limit), EvictionPolicy::NoEviction) = self.keyspace.memory_limit() else {
            return None;
        };
        let percent = (self.keyspace.heap_size() as u64 * 100).checked_div(limit as u64)?;
        let was_low = self.trends.is_memory_low;
        self.trends.is_memory_low = percent
            >= if was_low { MEMORY_RELIEF_PERCENT } else { CacheStatus::MEMORY_WARNING_PERCENT };
        (self.trends.is_memory_low && !was_low).then_some(Notice::MemoryLow(percent))
    }
}

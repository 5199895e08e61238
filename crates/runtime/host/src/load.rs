//! Load of the node by minute, for `/v1/load`.
//!
//! The counters of a node are totals since its start. `server` regularly calls `record_load`, which
//! adds their increase since the previous call to the current minute.

use crate::mutex::{Mutex, lock};
use base::Now;
use edge::{Load, LoadMinute};
use std::collections::VecDeque;

/// Number of minutes that are kept: one day.
const MINUTES_MAX: usize = 24 * 60;

/// The load of the last day.
#[derive(Default)]
pub(crate) struct LoadHistory(Mutex<Minutes>);

impl LoadHistory {
    /// Adds the load since the last call. The arguments are totals since the start.
    pub(crate) fn record(&self, now: Now, counters: &edge::Counters, requests: u64) {
        let totals = Load {
            registrations: counters.registered,
            pushes: counters.pushed,
            config_writes: counters.published + counters.removed,
            requests,
        };
        lock(&self.0).add(now.unix_ms, totals);
    }

    pub(crate) fn minutes(&self) -> Vec<LoadMinute> {
        lock(&self.0).minutes()
    }
}

#[derive(Debug, Default)]
struct Minutes {
    minutes: VecDeque<LoadMinute>,
    /// Counters at the last call of `add`.
    totals: Load,
}

impl Minutes {
    /// Adds the growth of the counters to the current minute.
    fn add(&mut self, unix_ms: u64, totals: Load) {
        let growth = totals.with(self.totals, u64::saturating_sub);
        self.totals = totals;
        let minute = unix_ms / 60_000;
        match self.minutes.back_mut() {
            // The last minute is later than the current one if the wall clock was set back. The
            // growth is then added to the last minute, too.
            Some(last) if last.minute >= minute => {
                last.load = last.load.with(growth, u64::saturating_add);
            }
            Some(_) | None => self.minutes.push_back(LoadMinute { minute, load: growth }),
        }
        if self.minutes.len() > MINUTES_MAX {
            self.minutes.pop_front();
        }
    }

    fn minutes(&self) -> Vec<LoadMinute> {
        self.minutes.iter().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_history_has_growth_of_each_minute() {
        let mut history = Minutes::default();
        let mut add = |second: u64, requests| {
            history.add(second * 1_000, Load { requests, ..Load::default() });
            let minutes = history.minutes();
            minutes.iter().map(|one| (one.minute, one.load.requests)).collect::<Vec<_>>()
        };
        assert_eq!(add(0, 3), [(0, 3)]);
        assert_eq!(add(59, 5), [(0, 5)]);
        assert_eq!(add(180, 6), [(0, 5), (3, 1)]);
        assert_eq!(add(60, 8), [(0, 5), (3, 3)], "the clock was set back");
        for minute in 4..3_000 {
            add(minute * 60, 8);
        }
        let minutes = history.minutes();
        assert_eq!((minutes.len(), minutes[0].minute), (MINUTES_MAX, 3_000 - MINUTES_MAX as u64));
    }
}

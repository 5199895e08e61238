//! Load of the node by minute, for `/v1/load`.
//!
//! The counters of a node are totals since its start. `server` regularly calls `record_load`, which adds their increase
//! since the previous call to the current minute.

use crate::{Host, mutex::lock};
use base::Now;
use edge::{Load, LoadMinute};
use std::collections::VecDeque;

/// Number of minutes that are kept: one day.
const MINUTES_MAX: usize = 24 * 60;

#[derive(Debug, Default)]
pub(crate) struct LoadHistory {
    minutes: VecDeque<LoadMinute>,
    /// Counters at the last call of `add`.
    totals: Load,
}

impl LoadHistory {
    /// Adds the growth of the counters to the current minute.
    fn add(&mut self, unix_ms: u64, totals: Load) {
        let growth = totals.with(self.totals, u64::saturating_sub);
        self.totals = totals;
        let minute = unix_ms / 60_000;
        match self.minutes.back_mut() {
            // The last minute is later than the current one if the wall clock was set back. The growth is then added to the
            // last minute, too.
            Some(last) if last.minute >= minute => {
                last.load = last.load.with(growth, u64::saturating_add);
            }
            Some(_) | None => self.minutes.push_back(LoadMinute { minute, load: growth }),
        }
        if self.minutes.len() > MINUTES_MAX {
            self.minutes.pop_front();
        }
    }

    pub(crate) fn minutes(&self) -> Vec<LoadMinute> {
        self.minutes.iter().copied().collect()
    }
}

impl Host {
    /// Sets the resident memory of the process, which the API shows.
    pub fn set_memory(&self, bytes: u64) {
        self.views.set_memory(bytes);
    }

    /// Sets the size of the disk in bytes, from which the leader derives the size limit of the config history.
    pub fn set_disk_capacity(&self, now: Now, bytes: u64) {
        self.push_input(node::Input::DiskCapacity(bytes));
        self.run(now, &[]);
    }

    /// Sets the free space of the disk in bytes. Configs stop growing before it runs out.
    pub fn set_disk_available(&self, now: Now, bytes: u64) {
        self.push_input(node::Input::DiskAvailable(bytes));
        self.run(now, &[]);
        // If another thread is stepping the node, the next measurement sees the change.
        let needs_space = self.with_node(now, node::Node::needs_disk_space);
        let needed_space = std::mem::replace(&mut lock(&self.disk_jobs).needs_space, needs_space);
        if needs_space && !needed_space && self.halted().is_none() {
            self.schedule_reclaim(now);
        }
    }

    /// Adds the load since the last call. `requests` is the number of all requests since the start.
    pub fn record_load(&self, now: Now, requests: u64) {
        let counters = self.with_node(now, node::Node::counters);
        let totals = Load {
            registrations: counters.registered,
            pushes: counters.pushed,
            config_writes: counters.published + counters.removed,
            requests,
        };
        lock(&self.load).add(now.unix_ms, totals);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_history_has_growth_of_each_minute() {
        let mut history = LoadHistory::default();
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

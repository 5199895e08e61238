//! Tells the planner how much memory and CPU time the slots of a primary take.
//!
//! The CPU time of the store's thread is divided among the slots like its sampled commands.

use crate::statistics::Statistics;
use base::{Duration, Instant, LogIndex};
use keyspace::Keyspace;
use shards::{HOT_KEY_BYTES_MAX, LISTED_SLOTS_MAX, Load, SlotLoad};
use std::{cmp::Reverse, collections::BTreeMap};

const INTERVAL: Duration = Duration::from_secs(10);
/// A slot is listed if it has this many times the mean size of the slots, or this many samples.
const LARGE_FACTOR: u64 = 16;
const BUSY_SAMPLES_MIN: usize = 3;
/// Below this CPU time a second, or this size, nothing is worth listing. So an idle cache has short
/// reports.
const NOTABLE: SlotLoad = SlotLoad { bytes: 1 << 20, cpu_ns: 50_000_000 };

/// The last report.
#[derive(Clone, Copy)]
struct Measured {
    at: Instant,
    cpu: Duration,
    /// Version of the shard.
    version: LogIndex,
}

/// Measures the load between two reports.
#[derive(Default)]
pub(super) struct LoadMeter {
    last: Option<Measured>,
}

impl LoadMeter {
    /// The load of a primary, if a report is due: regularly, and after each change of its shard.
    pub fn take(
        &mut self,
        shard: &shards::Shard,
        keyspace: &Keyspace,
        statistics: &Statistics,
        at: Instant,
    ) -> Option<Load> {
        let before = self.last;
        if before.is_some_and(|it| it.version == shard.version && at.since(it.at) < INTERVAL) {
            return None;
        }
        let usage = statistics.usage();
        let now = Measured { at, cpu: usage.system_time + usage.user_time, version: shard.version };
        self.last = Some(now);
        let before = before.unwrap_or(now);
        let period = at.since(before.at);
        let used = now.cpu.saturating_sub(before.cpu);
        let cpu_ns = (used.as_nanos() * 1_000_000_000).checked_div(period.as_nanos()).unwrap_or(0);
        Some(load(keyspace, shard, period, cpu_ns as u64))
    }
}

fn load(keyspace: &Keyspace, shard: &shards::Shard, period: Duration, cpu_ns: u64) -> Load {
    let own = shard.slot_set();
    let bytes = |slot| keyspace.slot_bytes(slot) as u64;
    let total = SlotLoad { bytes: own.iter().map(bytes).sum(), cpu_ns };
    let (all_samples, mut keys) = keyspace.hot_keys(usize::MAX);
    keys.retain(|hot| cpu_ns >= NOTABLE.cpu_ns && own.contains(slots::slot(&hot.key)));
    let mut samples: BTreeMap<u16, usize> = BTreeMap::new();
    keys.iter().for_each(|hot| *samples.entry(slots::slot(&hot.key)).or_default() += hot.samples);
    let load = |slot| {
        let samples = samples.get(&slot).map_or(0, |samples| *samples as u64);
        (
            slot,
            SlotLoad { bytes: bytes(slot), cpu_ns: cpu_ns * samples / all_samples.max(1) as u64 },
        )
    };
    let large_min = NOTABLE.bytes.max(LARGE_FACTOR * total.bytes / own.len().max(1) as u64);
    let mut large: Vec<u16> = own.iter().filter(|slot| bytes(*slot) >= large_min).collect();
    large.sort_by_key(|slot| Reverse(bytes(*slot)));
    let mut busy: Vec<u16> =
        samples.keys().copied().filter(|it| samples[it] >= BUSY_SAMPLES_MIN).collect();
    busy.sort_by_key(|slot| Reverse(samples[slot]));
    let listed = large.into_iter().take(LISTED_SLOTS_MAX / 4).chain(busy.iter().copied());
    let hottest = keys.iter().find(|hot| Some(&slots::slot(&hot.key)) == busy.first());
    Load {
        version: shard.version,
        period,
        evicts: keyspace.evicts_any_key(),
        total,
        slots: listed.take(LISTED_SLOTS_MAX).map(load).collect(),
        hot_key: hottest
            .map_or(Vec::new(), |hot| hot.key.iter().copied().take(HOT_KEY_BYTES_MAX).collect()),
    }
}

//! Memory and CPU time of each slot, from the reports of the primaries. Every voter keeps them, so
//! a new leader has them too.

use crate::{Map, SLOTS, Shard, ShardId};
use base::{Duration, Instant, LogIndex};
use serde::{Deserialize, Serialize};
use std::{cmp::Reverse, collections::BTreeMap, iter::Sum, sync::Arc};

/// Maximum number of slots that a [`Load`] lists.
pub const LISTED_SLOTS_MAX: usize = 40;
/// A [`Load`] has only this much of a key.
pub const HOT_KEY_BYTES_MAX: usize = 64;
/// CPU time is averaged over about this time.
const AVERAGE_TIME: Duration = Duration::from_secs(300);
/// A shard must be above its limits for this long before slots leave it.
const PATIENCE: Duration = Duration::from_secs(180);
/// CPU time a second below which no primary counts as busy: half of a core.
pub(crate) const BUSY_CPU_NS: u64 = 500_000_000;
/// No correct report has more. Sums of such values cannot overflow.
const LOAD_MAX: SlotLoad = SlotLoad { bytes: 1 << 42, cpu_ns: 1 << 32 };

/// What one or more slots take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotLoad {
    /// Memory of keys and values.
    pub bytes: u64,
    /// CPU time in each second, in nanoseconds.
    pub cpu_ns: u64,
}

impl Sum for SlotLoad {
    fn sum<I: Iterator<Item = Self>>(loads: I) -> Self {
        loads.fold(Self::default(), |sum, it| Self {
            bytes: sum.bytes + it.bytes,
            cpu_ns: sum.cpu_ns + it.cpu_ns,
        })
    }
}

/// Report of a primary about its slots.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Load {
    /// Version of its shard.
    pub version: LogIndex,
    /// Time since its last report.
    pub period: Duration,
    /// Whether it may evict each of its keys.
    pub evicts: bool,
    /// All its slots together.
    pub total: SlotLoad,
    /// The largest and the busiest slots. The others share the rest equally.
    pub slots: Vec<(u16, SlotLoad)>,
    /// The most used key of the busiest slot; empty if there is none.
    pub hot_key: Vec<u8>,
}

impl Load {
    fn is_valid(&self) -> bool {
        let fits = |it: &SlotLoad| it.bytes <= LOAD_MAX.bytes && it.cpu_ns <= LOAD_MAX.cpu_ns;
        self.slots.len() <= LISTED_SLOTS_MAX
            && self.hot_key.len() <= HOT_KEY_BYTES_MAX
            && fits(&self.total)
            && self.slots.iter().all(|(slot, load)| *slot < SLOTS && fits(load))
    }
}

/// A slot that alone takes more CPU time than a mean shard. No move can help.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HotSlot {
    /// Number of the slot.
    pub slot: u16,
    /// The start of its most used key; empty if that is unknown.
    pub key: Vec<u8>,
}

/// Whether a shard has too much of something. It begins and ends at different limits, so that the
/// planner can rest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Strain {
    #[default]
    None,
    /// Above the upper limit since this time.
    Rising(Instant),
    /// It was for long enough, and is not below the lower limit yet.
    Lasting,
}

impl Strain {
    /// `is_above` says whether the value exceeds its upper limit.
    fn update(&mut self, now: Instant, is_above: bool, value: u64, mean: u64) {
        *self = match *self {
            Self::Lasting if value * 10 > mean * 11 => Self::Lasting,
            Self::Rising(since) if is_above && now.since(since) >= PATIENCE => Self::Lasting,
            Self::Rising(since) if is_above => Self::Rising(since),
            Self::None if is_above => Self::Rising(now),
            Self::None | Self::Rising(_) | Self::Lasting => Self::None,
        }
    }
}

/// What is known about a shard that has reported.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reported {
    /// Time that its reports cover, up to [`AVERAGE_TIME`].
    observed: Duration,
    pub(crate) evicts: bool,
    pub(crate) memory: Strain,
    pub(crate) cpu: Strain,
    pub(crate) hot_slot: Option<HotSlot>,
}

/// The values belong to the slots, so they follow a move at once.
#[derive(Clone, Debug, Default)]
pub(crate) struct Statistics {
    slots: BTreeMap<Arc<str>, Vec<SlotLoad>>,
    pub(crate) shards: BTreeMap<ShardId, Reported>,
}

impl Statistics {
    /// The load of each slot of a cache; empty before the first report.
    pub(crate) fn slots(&self, cache: &str) -> &[SlotLoad] {
        self.slots.get(cache).map_or(&[], Vec::as_slice)
    }

    /// Whether every key of a cache may be evicted, so that any shard can make room for any slots.
    pub(crate) fn evicts(&self, map: &Map, cache: &str) -> bool {
        map.shards_of(cache).all(|(id, _)| self.shards.get(&id).is_some_and(|it| it.evicts))
    }

    pub(crate) fn total(&self, shard: &Shard) -> SlotLoad {
        let all = self.slots(&shard.cache);
        let ranges = shard
            .slots
            .iter()
            .filter_map(|(first, last)| all.get(usize::from(*first)..=usize::from(*last)));
        ranges.flatten().copied().sum()
    }

    /// How full a shard is, in thousandths. A shard that evicts is always full, so its number of
    /// slots counts instead, as if all shards together were just full.
    pub(crate) fn fullness(&self, id: ShardId, shard: &Shard, (capacity, all): (u64, u64)) -> u64 {
        let bytes = match self.shards.get(&id) {
            Some(reported) if reported.evicts => all / u64::from(SLOTS) * shard.slots_len() as u64,
            Some(_) | None => self.total(shard).bytes,
        };
        bytes.saturating_mul(1000) / capacity.max(1)
    }

    /// Takes a report. `capacity` gives the memory limit of a shard.
    pub(crate) fn record(
        &mut self,
        now: Instant,
        map: &Map,
        (id, load): (ShardId, Load),
        capacity: impl Fn(&Shard) -> u64,
    ) {
        self.shards.retain(|id, _| map.shards.contains_key(id));
        let is_current = |shard: &&Arc<Shard>| shard.version <= load.version && load.is_valid();
        let Some(shard) = map.shards.get(&id).filter(is_current) else { return };
        let reported = self.shards.entry(id).or_default();
        let period = load.period.min(AVERAGE_TIME);
        reported.observed = AVERAGE_TIME.min(reported.observed + period);
        reported.evicts = load.evicts;
        let slots = self
            .slots
            .entry(shard.cache.clone())
            .or_insert_with(|| vec![SlotLoad::default(); SLOTS.into()]);
        spread(slots, shard, &load, (period, reported.observed));

        let others: Vec<_> = map.shards_of(&shard.cache).collect();
        let all = others.iter().map(|(_, it)| capacity(it)).sum();
        let fullness = |id, shard| self.fullness(id, shard, (capacity(shard), all));
        let mean_fullness =
            others.iter().map(|(id, it)| fullness(*id, it)).sum::<u64>() / others.len() as u64;
        let fullness = fullness(id, shard);
        let cpu_ns = self.total(shard).cpu_ns;
        let slots = self.slots(&shard.cache);
        let mean_cpu_ns = slots.iter().map(|it| it.cpu_ns).sum::<u64>() / others.len() as u64;
        let is_hot = |slot: &u16| slots[usize::from(*slot)].cpu_ns > mean_cpu_ns.max(BUSY_CPU_NS);
        let hot =
            shard.slot_set().iter().filter(is_hot).max_by_key(|it| slots[usize::from(*it)].cpu_ns);
        let reported = self.shards.entry(id).or_default();
        let is_full = fullness > 700 && fullness * 4 > mean_fullness * 5;
        reported.memory.update(now, is_full, fullness, mean_fullness);
        // The aim is 1.25 times the mean. With that as the limit, noise would hide a shard that is
        // just above it.
        let is_busy = cpu_ns > BUSY_CPU_NS && cpu_ns * 5 > mean_cpu_ns * 6;
        reported.cpu.update(now, is_busy, cpu_ns, mean_cpu_ns);
        // The first key stays, so that the view does not change with each report.
        let known =
            reported.hot_slot.take().filter(|it| Some(it.slot) == hot && !it.key.is_empty());
        // The slot is hot on average, but the key is from the last report, in which another slot
        // can be the busiest.
        let busiest = load.slots.iter().min_by_key(|(_, it)| Reverse(it.cpu_ns)).map(|it| it.0);
        let key = if busiest == hot { load.hot_key } else { Vec::new() };
        reported.hot_slot = known.or(hot.map(|slot| HotSlot { slot, key }));
    }
}

/// Replaces the sizes of the slots of a shard, and adds `period` to averages of CPU time that cover
/// `observed` with it.
fn spread(
    slots: &mut [SlotLoad],
    shard: &Shard,
    load: &Load,
    (period, observed): (Duration, Duration),
) {
    let own = shard.slot_set();
    let listed: BTreeMap<u16, SlotLoad> =
        load.slots.iter().copied().filter(|it| own.contains(it.0)).collect();
    let sum = listed.values().copied().sum::<SlotLoad>();
    let others = (own.len() - listed.len()).max(1) as u64;
    let rest = SlotLoad {
        bytes: load.total.bytes.saturating_sub(sum.bytes) / others,
        cpu_ns: load.total.cpu_ns.saturating_sub(sum.cpu_ns) / others,
    };
    let new = period.as_millis() as u64;
    let all = (observed.as_millis() as u64).max(1);
    for slot in own.iter() {
        let average = &mut slots[usize::from(slot)];
        let now = listed.get(&slot).unwrap_or(&rest);
        let cpu_ns = (average.cpu_ns * (all - new) + now.cpu_ns * new) / all;
        *average = SlotLoad { bytes: now.bytes, cpu_ns };
    }
}

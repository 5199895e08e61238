//! Chooses the slots to move. As in Google's Slicer (Adya et al., OSDI 2016), it moves as little as
//! it can.
//!
//! | rule | starts | stops |
//! |---|---|---|
//! | slots | the number of shards changes | each shard has its share, by capacity |
//! | memory | a shard is above 70 % and 1.25 times the mean, for 3 min | 1.1 times the mean |
//! | load | a primary is above half a core and 1.2 times the mean, for 3 min | 1.1 times the mean, or a gain below 5 % |
//!
//! A shard takes part in one move at a time, and so does the node of a primary. Nothing moves while
//! a shard has no primary.
//!
//! A very busy slot can overload its new shard, which then waits for 3 min itself. So a skewed load
//! can take more than 15 min to balance.

use super::{Action, Cluster, Reason, Step};
use crate::{
    Balance, EndedMove, MOVE_SLOTS_MAX, Move, Purpose, SLOTS, Shard, ShardId, SlotLoad,
    moves::MOVE_RANGES_MAX,
    statistics::{BUSY_CPU_NS, Reported, Strain},
};
use base::NodeId;
use slots::SlotSet;
use std::{cmp::Reverse, collections::BTreeSet, sync::Arc};

/// Size of a move, unless it has only one slot. So a cancelled move wastes little.
const MOVE_BYTES_MAX: u64 = 64 << 20;
/// A slot that has moved for its memory or load, or for an operator, stays for this long.
const STAY_MS: u64 = 30 * 60 * 1000;
/// The wait after a cancelled move doubles with each, from the first of these times to the second.
const RETRY_MS: (u64, u64) = (1000, 512_000);
/// CPU time of a target after a move, in percent of the mean. The second limit applies if no move
/// keeps the first, as when two very busy slots share a shard. The target then gives quiet slots
/// away itself.
const TARGET_CPU_PERCENTS: [u64; 2] = [105, 150];
/// A slot is busy or large if it takes this many times the mean of its shard.
const NOTABLE_FACTOR: u64 = 4;

/// A shard with its figures.
struct Weighed<'a> {
    id: ShardId,
    shard: &'a Shard,
    reported: &'a Reported,
    slots: usize,
    /// Number of slots that its capacity entitles it to.
    share: usize,
    load: SlotLoad,
    capacity: u64,
    /// Memory that the next move may fill.
    room: u64,
    /// In thousandths.
    fullness: u64,
}

/// Upper limits for the slots of a move.
#[derive(Clone, Copy)]
struct Limits {
    slots: usize,
    load: SlotLoad,
}

struct Balancer<'a> {
    cluster: &'a Cluster<'a>,
    shards: Vec<Weighed<'a>>,
    slots: &'a [SlotLoad],
    mean_cpu_ns: u64,
    /// The nodes whose primaries copy keys, or hand over.
    busy: BTreeSet<NodeId>,
}

impl Cluster<'_> {
    pub(super) fn balance(&self, cache: &Arc<str>, handover: Option<&Step>) -> Vec<Step> {
        let Some(shards) = self.weigh(cache) else { return Vec::new() };
        let mean_cpu_ns =
            shards.iter().map(|it| it.load.cpu_ns).sum::<u64>() / shards.len().max(1) as u64;
        let slots = self.statistics.slots(cache);
        let mut balancer =
            Balancer { cluster: self, shards, slots, mean_cpu_ns, busy: BTreeSet::new() };
        self.map.moves.open.values().for_each(|open| balancer.occupy([open.from, open.to]));
        if let Some(Step { action: Action::HandOver { shard, .. }, .. }) = handover {
            balancer.occupy([*shard]);
        }
        let is_resizing = self.map.goals.resizing.contains(cache);
        let balance = self.map.caches[cache].balance;
        let mut steps = Vec::new();
        while let Some(moved) = balancer.next(is_resizing, balance) {
            balancer.occupy([moved.from, moved.to]);
            steps.push(Step { reason: Reason::Move(moved.purpose), action: Action::Move(moved) });
        }
        if is_resizing && steps.is_empty() {
            return Vec::from_iter(balancer.end_resize(cache));
        }
        steps
    }

    /// `None` unless every shard has a primary that has reported.
    fn weigh(&self, cache: &str) -> Option<Vec<Weighed<'_>>> {
        let weight = |id, shard| {
            if self.map.goals.retiring.contains(&id) { 0 } else { self.capacity(shard).max(1) }
        };
        let all: u64 = self.map.shards_of(cache).map(|(id, shard)| weight(id, shard)).sum();
        let slots_up_to =
            |weight| (u128::from(weight) * u128::from(SLOTS) / u128::from(all.max(1))) as usize;
        let mut shards = Vec::new();
        let mut before = 0;
        let evicts = self.statistics.evicts(self.map, cache);
        for (id, shard) in self.map.shards_of(cache) {
            let reported =
                self.statistics.shards.get(&id).filter(|_| !self.failed.contains(&id))?;
            let load = self.statistics.total(shard);
            let capacity = self.capacity(shard);
            let share = slots_up_to(before + weight(id, shard)) - slots_up_to(before);
            before += weight(id, shard);
            let usable = self.usable_bytes(shard);
            let room = usable.saturating_sub(load.bytes).max(if evicts { usable / 2 } else { 0 });
            let slots = shard.slots_len();
            let fullness = self.statistics.fullness(id, shard, (capacity, all));
            shards.push(Weighed {
                id,
                shard,
                reported,
                slots,
                share,
                load,
                capacity,
                room,
                fullness,
            });
        }
        Some(shards)
    }

    fn age_ms(&self, ended: &EndedMove) -> u64 {
        self.unix_ms.saturating_sub(ended.unix_ms)
    }
}

impl Balancer<'_> {
    fn node(&self, shard: ShardId) -> Option<NodeId> {
        Some(self.cluster.map.shards.get(&shard)?.primary?.store.node)
    }

    fn occupy<const N: usize>(&mut self, shards: [ShardId; N]) {
        self.busy.extend(shards.map(|shard| self.node(shard)).into_iter().flatten());
    }

    /// Whether a move between two shards could begin now.
    fn is_ready(&self, source: &Weighed<'_>, target: &Weighed<'_>) -> bool {
        let is_free =
            |it: &Weighed<'_>| self.node(it.id).is_some_and(|node| !self.busy.contains(&node));
        let ended = self.cluster.map.moves.ended.iter().rev();
        let between = ended.filter(|it| (it.moved.from, it.moved.to) == (source.id, target.id));
        let cancelled: Vec<_> = between.take_while(|it| it.obstacle.is_some()).collect();
        let wait_ms = (RETRY_MS.0 << cancelled.len().saturating_sub(1).min(16)).min(RETRY_MS.1);
        is_free(source)
            && is_free(target)
            && target.shard.may_receive_from(source.shard)
            && cancelled.first().is_none_or(|last| self.cluster.age_ms(last) >= wait_ms)
    }

    /// The first move that `choose` finds, from the sources in the order of `rank` and to the
    /// targets in the opposite one.
    fn find<R: Ord>(
        &self,
        rank: impl Fn(&Weighed<'_>) -> R,
        gives: impl Fn(&Weighed<'_>) -> bool,
        choose: impl Fn(&Weighed<'_>, &Weighed<'_>) -> Option<Move>,
    ) -> Option<Move> {
        let mut ranked: Vec<&Weighed<'_>> = self.shards.iter().collect();
        ranked.sort_by_key(|it| Reverse(rank(it)));
        ranked.iter().filter(|source| gives(source)).find_map(|source| {
            let targets = ranked.iter().rev().filter(|it| it.id != source.id && it.share > 0);
            targets.filter(|it| self.is_ready(source, it)).find_map(|it| choose(source, it))
        })
    }

    fn next(&self, is_resizing: bool, balance: Balance) -> Option<Move> {
        if is_resizing {
            let excess = |it: &Weighed<'_>| (it.share == 0, it.slots as isize - it.share as isize);
            return self.find(
                excess,
                |it| it.slots > it.share,
                |source, it| self.even_slots(source, it),
            );
        }
        let is_full =
            |it: &Weighed<'_>| balance >= Balance::Memory && it.reported.memory == Strain::Lasting;
        let is_busy =
            |it: &Weighed<'_>| balance >= Balance::Load && it.reported.cpu == Strain::Lasting;
        let relieve = |percent: u64| {
            let ceiling = self.mean_cpu_ns * percent / 100;
            self.find(|it| it.load.cpu_ns, is_busy, |from, to| self.even_load(from, to, ceiling))
        };
        self.find(|it| it.fullness, is_full, |source, it| self.even_memory(source, it))
            .or_else(|| TARGET_CPU_PERCENTS.into_iter().find_map(relieve))
    }

    fn even_slots(&self, source: &Weighed<'_>, target: &Weighed<'_>) -> Option<Move> {
        let take = |target: &Weighed<'_>, wanted: usize| {
            let load = SlotLoad { bytes: target.room, cpu_ns: u64::MAX };
            let limits = Limits { slots: wanted.min(source.slots - source.share), load };
            self.take(
                source.shard.slots.iter().rev().flat_map(|(first, last)| (*first..=*last).rev()),
                limits,
            )
        };
        let lacking = |it: &Weighed<'_>| take(it, it.share.saturating_sub(it.slots));
        let mut slots = lacking(target);
        // The shard that lacks slots may wait for a store of this one. The others then take more
        // than their share for now.
        let is_taker =
            |it: &Weighed<'_>| it.shard.may_receive_from(source.shard) && !lacking(it).is_empty();
        if source.share == 0 && !self.shards.iter().any(is_taker) {
            slots = take(target, source.slots.div_ceil(self.shards.len() - 1));
        }
        self.cut(
            source,
            target,
            &slots,
            if source.share == 0 { Purpose::Empty } else { Purpose::Fill },
        )
    }

    fn even_memory(&self, source: &Weighed<'_>, target: &Weighed<'_>) -> Option<Move> {
        let mean = self.shards.iter().map(|it| it.fullness).sum::<u64>() / self.shards.len() as u64;
        let excess = source.fullness.checked_sub(mean)?;
        let lack = mean.checked_sub(target.fullness)?;
        if source.fullness * 10 <= mean * 11 {
            return None;
        }
        let cpu_ns = (self.mean_cpu_ns * 5 / 4).max(BUSY_CPU_NS).saturating_sub(target.load.cpu_ns);
        let (slots, bytes) = if source.reported.evicts {
            (
                (excess * source.share as u64).min(lack * target.share as u64) as usize / 1000,
                u64::MAX,
            )
        } else {
            (usize::MAX, (source.capacity / 1000 * excess).min(target.capacity / 1000 * lack))
        };
        let limits = Limits { slots, load: SlotLoad { bytes: bytes.min(target.room), cpu_ns } };
        let slots = self.take(self.movable(source, |it| it.bytes), limits);
        // Slots without keys would move for ever.
        let gain = if source.reported.evicts {
            slots.len() * 1000 / source.share.max(1)
        } else {
            (self.sum(&slots).bytes * 1000 / source.capacity.max(1)) as usize
        };
        self.cut(source, target, &slots, Purpose::Memory).filter(|_| gain >= 10)
    }

    /// The busiest slot stays, because it would only overload another shard. The target stays below
    /// `ceiling`, and exceeds the mean notably only if it stays far below the source.
    fn even_load(&self, source: &Weighed<'_>, target: &Weighed<'_>, ceiling: u64) -> Option<Move> {
        let mean = self.mean_cpu_ns;
        let own = source.shard.slot_set();
        if source.load.cpu_ns * 10 <= mean * 11 {
            return None;
        }
        let ceiling = ceiling.min((source.load.cpu_ns - mean / 4).max(mean * 21 / 20));
        let cpu_ns = (source.load.cpu_ns - mean).min(ceiling.checked_sub(target.load.cpu_ns)?);
        // These bounds keep the memory even. A single slot hardly matters for that, but it can be
        // very busy.
        let slots = source
            .slots
            .saturating_sub(source.share / 3)
            .min((target.share * 5 / 4).saturating_sub(target.slots))
            .max(1);
        let busiest = own.iter().max_by_key(|slot| self.slots[usize::from(*slot)].cpu_ns);
        let others = self.movable(source, |it| it.cpu_ns).filter(|slot| Some(*slot) != busiest);
        let slots =
            self.take(others, Limits { slots, load: SlotLoad { bytes: target.room, cpu_ns } });
        self.cut(source, target, &slots, Purpose::Load)
            .filter(|_| self.sum(&slots).cpu_ns * 20 >= mean)
    }

    /// The slots of a shard that have not moved lately: the notable ones by `weight`, then the
    /// others, from the end.
    fn movable(
        &self,
        source: &Weighed<'_>,
        weight: fn(&SlotLoad) -> u64,
    ) -> impl Iterator<Item = u16> {
        let stays = |it: &&EndedMove| {
            let is_targeted = !matches!(it.moved.purpose, Purpose::Fill | Purpose::Empty);
            is_targeted && it.obstacle.is_none() && self.cluster.age_ms(it) < STAY_MS
        };
        let ended = self.cluster.map.moves.ended.iter().filter(stays);
        let movable =
            ended.fold(source.shard.slot_set(), |slots, it| &slots - &it.moved.slot_set());
        let notable_min = NOTABLE_FACTOR * weight(&source.load) / source.slots.max(1) as u64;
        let notable =
            |slot: u16| Some(weight(&self.slots[usize::from(slot)])).filter(|it| *it > notable_min);
        let mut slots: Vec<u16> = movable.iter().collect();
        slots.sort_by_key(|slot| Reverse((notable(*slot), *slot)));
        slots.into_iter()
    }

    /// Takes each slot that still fits the limits.
    fn take(
        &self,
        slots: impl Iterator<Item = u16>,
        Limits { slots: count, mut load }: Limits,
    ) -> Vec<u16> {
        let fits = |slot: &u16| {
            let SlotLoad { bytes, cpu_ns } = self.slots[usize::from(*slot)];
            let left = load.bytes.checked_sub(bytes).zip(load.cpu_ns.checked_sub(cpu_ns));
            left.map(|(bytes, cpu_ns)| load = SlotLoad { bytes, cpu_ns }).is_some()
        };
        slots.filter(fits).take(count).collect()
    }

    fn sum(&self, slots: &[u16]) -> SlotLoad {
        slots.iter().map(|slot| self.slots[usize::from(*slot)]).sum()
    }

    /// A move of as many of the first slots as one move may have.
    fn cut(
        &self,
        source: &Weighed<'_>,
        target: &Weighed<'_>,
        slots: &[u16],
        purpose: Purpose,
    ) -> Option<Move> {
        let mut taken = SlotSet::default();
        let mut bytes = 0;
        let mut ranges = 0;
        for slot in slots.iter().copied().take(MOVE_SLOTS_MAX) {
            bytes += self.slots[usize::from(slot)].bytes;
            ranges += usize::from(slot + 1 == SLOTS || !taken.contains(slot + 1));
            if ranges > MOVE_RANGES_MAX || bytes > MOVE_BYTES_MAX && !taken.is_empty() {
                break;
            }
            taken.insert(slot);
        }
        let slots: Vec<_> = taken.ranges().collect();
        (!slots.is_empty()).then_some(Move { from: source.id, to: target.id, slots, purpose })
    }

    /// The step for a resizing cache in which no move can begin.
    fn end_resize(&self, cache: &Arc<str>) -> Option<Step> {
        let is_moving = |it: &Weighed<'_>| self.cluster.map.moves.of(it.id).is_some();
        let could_give = |source: &Weighed<'_>| {
            let mut targets = self.shards.iter().filter(|it| it.id != source.id && it.share > 0);
            source.slots > source.share && targets.any(|it| self.even_slots(source, it).is_some())
        };
        if self.shards.iter().any(is_moving) {
            return None;
        }
        if let Some(source) = self.shards.iter().find(|it| could_give(it)) {
            let last = self.cluster.map.moves.ended.iter().rfind(|it| it.moved.from == source.id);
            let reason = Reason::Cancelled(last?.obstacle?);
            return Some(Step { action: Action::Postpone(source.id), reason });
        }
        Some(match self.shards.iter().find(|it| self.cluster.map.goals.retiring.contains(&it.id)) {
            Some(left) => {
                Step { action: Action::Postpone(left.id), reason: Reason::TooLittleMemory }
            }
            None => Step { action: Action::EndResize(cache.clone()), reason: Reason::Done },
        })
    }
}

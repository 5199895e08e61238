//! The voter: confirms leases, votes for new primaries, and reports failed ones. It needs no disk.
//!
//! It confirms only the epoch in its own map, which never goes back. So once it knows a new epoch,
//! its support for the old lease runs out. It votes when that has happened.

use crate::{
    Epoch, Map, ShardId,
    message::{Claim, Grant},
};
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// Time after a confirmation by which its lease has surely ended. It exceeds [`crate::LEASE`] by
/// the drift of two clocks.
pub const SILENCE: Duration = Duration::from_millis(3400);
/// A primary that asks but has no lease for this long has failed, too. For example, the answers do
/// not reach it.
const WITHOUT_LEASE_MAX: Duration = Duration::from_secs(4);

#[derive(Debug)]
pub(crate) struct Voter {
    /// An earlier run of this node may have confirmed any epoch until this time.
    started: Instant,
    /// Time of the last confirmation of each epoch whose lease may still be valid.
    confirmed: BTreeMap<(ShardId, Epoch), Instant>,
    watches: BTreeMap<ShardId, Watch>,
}

/// The signs of life of one primary.
#[derive(Clone, Copy, Debug)]
struct Watch {
    epoch: Epoch,
    asked: Instant,
    had_lease: Instant,
}

impl Watch {
    fn fails_at(self) -> Instant {
        self.asked.after(SILENCE).min(self.had_lease.after(WITHOUT_LEASE_MAX))
    }
}

impl Voter {
    pub(crate) fn new(started: Instant) -> Self {
        Self { started, confirmed: BTreeMap::new(), watches: BTreeMap::new() }
    }

    /// Confirms a claim if it names the epoch in `map`. That map must be at least as new as any of
    /// an earlier run. `is_alone` means that every lease of an earlier run has ended with that
    /// run's process.
    pub(crate) fn confirm(
        &mut self,
        now: Instant,
        map: &Map,
        Claim { shard, epoch, has_lease }: Claim,
        is_alone: bool,
    ) -> Option<Grant> {
        let present = map.shards.get(&shard).filter(|present| present.epoch == epoch)?;
        self.confirmed.insert((shard, epoch), now);
        if let Some(watch) = self.watches.get_mut(&shard) {
            watch.asked = now;
            watch.had_lease = if has_lease { now } else { watch.had_lease };
        }
        let mut earlier = self.confirmed.range((shard, Epoch::default())..(shard, epoch));
        let knows_all = now.since(self.started) > SILENCE || present.former_primary.is_none();
        let is_vote = (knows_all || is_alone) && earlier.all(|(_, at)| now.since(*at) > SILENCE);
        Some(Grant { epoch, is_vote })
    }

    /// Whether the primary of this epoch has recently asked for its lease.
    pub(crate) fn has_confirmed(&self, shard: ShardId, epoch: Epoch) -> bool {
        self.confirmed.contains_key(&(shard, epoch))
    }

    pub(crate) fn release(&mut self, shard: ShardId, epoch: Epoch) {
        self.confirmed.remove(&(shard, epoch));
    }

    /// Gives each new primary of the map its time.
    pub(crate) fn watch(&mut self, now: Instant, map: &Map) {
        self.confirmed.retain(|_, at| now.since(*at) <= SILENCE);
        self.watches.retain(|id, _| map.shards.contains_key(id));
        for (id, shard) in map.shards.iter().filter(|(_, shard)| shard.primary.is_some()) {
            if self.watches.get(id).is_none_or(|watch| watch.epoch != shard.epoch) {
                self.watches.insert(*id, Watch { epoch: shard.epoch, asked: now, had_lease: now });
            }
        }
    }

    /// Withdraws all reports. For a node that is no voter, or that could not listen for a while.
    pub(crate) fn stop_watching(&mut self) {
        self.watches.clear();
    }

    pub(crate) fn failed(&self, now: Instant) -> BTreeSet<ShardId> {
        let failed = self.watches.iter().filter(|(_, watch)| watch.fails_at() <= now);
        failed.map(|(id, _)| *id).collect()
    }

    /// Time of the next new report.
    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.watches.values().map(|watch| watch.fails_at()).filter(|at| *at > now).min()
    }
}

//! Keeps the stores of each shard complete. A store is added first, and another is removed only
//! when enough are in sync.

use super::{Action, Cluster, Reason, Step};
use crate::{Acks, Shard, ShardId, StoreName, placement::Spares};
use base::Duration;
use std::cmp::Reverse;

/// A shard that rejects writes for lack of a replica gets a spare after this time. A restart
/// usually takes less.
const REJECTING_TIME_MAX: Duration = Duration::from_secs(10);

impl Cluster<'_> {
    /// `possible` is the number of replicas for which the cache has nodes.
    pub(super) fn place(
        &self,
        (id, shard): (ShardId, &Shard),
        possible: usize,
        spares: &mut Spares,
    ) -> Option<Step> {
        let step = |stores, reason| Step { action: Action::Place { shard: id, stores }, reason };
        let replicas = usize::from(self.map.policy(shard).replicas);
        let working = self.working(shard).count();
        let is_retiring = self.map.goals.retiring.contains(&id);
        let wanted = replicas + 1 + usize::from(self.needs_substitute(id, shard));
        if working < wanted
            && (!is_retiring || working == 0)
            && let Some(spare) = self.take_spare(shard, spares)
        {
            return Some(step([&shard.stores[..], &[spare]].concat(), Reason::TooFewReplicas));
        }
        // A store that is gone may be the only one with the keys.
        let has_primary = !self.failed.contains(&id) && !self.unheard.contains(&id);
        let primary = shard.primary.filter(|_| has_primary)?.store;
        let synced: Vec<_> =
            self.working(shard).filter(|store| shard.in_sync.contains(store)).collect();
        if self.is_draining(primary) && !is_retiring {
            let to = self.successor(shard)?;
            let action = Action::HandOver { shard: id, to };
            return Some(Step { action, reason: Reason::Draining(primary) });
        }
        let without = |surplus| shard.stores.iter().copied().filter(|it| *it != surplus).collect();
        for store in shard.replicas().filter(|store| self.is_gone(shard, *store)) {
            if self.is_abolished(shard, store)
                || synced.len() >= replicas && !self.is_draining(store)
            {
                return Some(step(without(store), Reason::Gone(store)));
            }
            if self.is_draining(store) && synced.len() >= possible {
                return Some(step(without(store), Reason::Draining(store)));
            }
        }
        // The newest store was added to replace another one, so it gets its time.
        let newest = *shard.stores.last()?;
        let is_syncing = newest != primary
            && !synced.contains(&newest)
            && self.is_up_for(newest, Duration::ZERO);
        let surplus = self.surplus(shard, &shard.stores, spares)?;
        (synced.len() >= replicas && working > replicas + 1 && !is_syncing)
            .then(|| step(without(surplus), Reason::TooManyReplicas))
    }

    /// The largest replica that is in sync. If that is too small, one that holds the keys gets its
    /// time to catch up.
    fn successor(&self, shard: &Shard) -> Option<StoreName> {
        let rank = |store: &StoreName| {
            let fits = self.has_memory_for(store.node, shard);
            Reverse((fits, shard.in_sync.contains(store), self.store_memory(store.node)))
        };
        let running = self.working(shard).filter(|store| self.is_up_for(*store, Duration::ZERO));
        running.min_by_key(rank).filter(|store| shard.in_sync.contains(store))
    }

    /// A spare that is too small is the last resort: without a replica, all keys are at risk.
    fn take_spare(&self, shard: &Shard, spares: &mut Spares) -> Option<StoreName> {
        let large_enough =
            spares.take_if(&shard.stores, |node, _| self.has_memory_for(node, shard));
        large_enough.or_else(|| spares.take(&shard.stores))
    }

    /// Whether none of a shard's replicas gets in sync, for example because of a broken link or a
    /// full disk.
    fn needs_substitute(&self, id: ShardId, shard: &Shard) -> bool {
        let policy = self.map.policy(shard);
        let patience = match policy.acks {
            Acks::Replica | Acks::Durable => REJECTING_TIME_MAX,
            Acks::Primary => policy.replace_after,
        };
        policy.replicas > 0
            && !self.failed.contains(&id)
            && self.working(shard).count() == shard.stores.len()
            && self.unreplicated.get(&id).is_some_and(|time| *time >= patience)
    }

    /// The first shard of a cache that stays, and lacks a store.
    pub(super) fn incomplete(&self, cache: &str) -> Option<&Shard> {
        let mut kept =
            self.map.shards_of(cache).filter(|(id, _)| !self.map.goals.retiring.contains(id));
        let lacks =
            |shard: &Shard| self.working(shard).count() <= self.map.policy(shard).replicas.into();
        kept.find(|(_, shard)| lacks(shard)).map(|(_, shard)| shard)
    }

    /// The replica that a shard with these stores can best do without: one that is not in sync, or
    /// that an incomplete shard can use, or that is too small, or that shares its zone, or whose
    /// node has no spare; or else the oldest. A new store counts as in sync.
    pub(super) fn surplus(
        &self,
        shard: &Shard,
        stores: &[StoreName],
        spares: &Spares,
    ) -> Option<StoreName> {
        let taken = self.incomplete(&shard.cache).map_or(&[][..], |other| &other.stores);
        let rank = |store: &StoreName| {
            let is_synced = shard.in_sync.contains(store) || !shard.stores.contains(store);
            let in_zone =
                stores.iter().filter(|it| spares.zone(it.node) == spares.zone(store.node));
            let is_useless = taken.iter().any(|other| other.node == store.node);
            let fits = self.has_memory_for(store.node, shard);
            (is_synced, is_useless, fits, in_zone.count() == 1, spares.has_on(store.node))
        };
        stores.iter().copied().filter(|store| !shard.is_primary(*store)).min_by_key(rank)
    }
}

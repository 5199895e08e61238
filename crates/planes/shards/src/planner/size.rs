//! Keeps the number of shards at what the stores allow: their number divided by the size of a
//! shard, rounded down.

use super::{Action, Cluster, Reason, Step};
use crate::{Balance, Policy, SHARDS_MAX, Shard, ShardId, StoreName, placement::Spares};
use base::{Duration, NodeId};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// A cache grows when no node has started for this long. So slots move only once if several nodes
/// join together.
const QUIET_TIME: Duration = Duration::from_secs(5);

/// A store is large enough for a shard if it holds this much of its keys. Similar machines differ
/// slightly in memory, which must not keep a full cache from growing.
const FITTING_PERCENT_MIN: u64 = 95;

/// The layout that the stores of a cache allow, without those that are gone.
#[derive(Clone, Copy, Debug)]
pub(super) struct Size {
    policy: Policy,
    shards: usize,
    /// Number of stores of each shard.
    stores: usize,
}

impl Size {
    pub(super) fn replicas(self) -> usize {
        self.stores - 1
    }
}

impl Cluster<'_> {
    pub(super) fn size(&self, cache: &str, policy: Policy, spares: &Spares) -> Size {
        let mut by_node: BTreeMap<NodeId, usize> = BTreeMap::new();
        let placed = self.map.shards_of(cache).flat_map(|(_, shard)| self.working(shard));
        placed.chain(spares.all()).for_each(|store| *by_node.entry(store.node).or_default() += 1);
        let stores = by_node.len().clamp(1, usize::from(policy.replicas) + 1);
        // A shard takes at most one store of a node.
        let fit = |shards: &usize| {
            by_node.values().map(|it| it.min(shards)).sum::<usize>() >= shards * stores
        };
        Size { policy, shards: (1..=policy.shards_max()).take_while(fit).count().max(1), stores }
    }

    pub(super) fn resize(&self, cache: &Arc<str>, size: Size, spares: Spares) -> Option<Step> {
        let (retiring, kept): (Vec<_>, Vec<_>) =
            self.map.shards_of(cache).partition(|(id, _)| self.map.goals.retiring.contains(id));
        for (id, shard) in &retiring {
            if shard.slots.is_empty() && self.map.moves.of(*id).is_none() {
                return Some(Step { action: Action::RemoveShard(*id), reason: Reason::Done });
            }
            if kept.len() < size.shards {
                return Some(Step { action: Action::Keep(*id), reason: Reason::EnoughStores });
            }
        }
        let working = |shard: &Shard| self.working(shard).count();
        // A replacement that has begun will free a store.
        if kept.iter().any(|(id, shard)| self.failed.contains(id) || working(shard) > size.stores) {
            return None;
        }
        if kept.len() > size.shards {
            let (id, _) =
                kept.iter().min_by_key(|(id, it)| (working(it), it.slots_len(), Reverse(*id)))?;
            return self.retire(*id, &kept);
        }
        if let Some(lacking) = self.incomplete(cache).filter(|it| working(it) < size.stores) {
            let taken = lacking.stores.iter().map(|store| store.node).collect();
            let harmless =
                self.swap(&kept, &spares, &taken, |node, it| self.has_memory_for(node, it));
            // As in `take_spare`, a replica that is too small is better than a missing one.
            return harmless.or_else(|| self.swap(&kept, &spares, &taken, |_, _| true));
        }
        let is_calm =
            self.nodes_of(cache).all(|(_, node, _)| !node.is_up || node.age >= QUIET_TIME)
                && kept
                    .iter()
                    .flat_map(|(_, shard)| &shard.stores)
                    .all(|it| self.is_up_for(*it, QUIET_TIME));
        let has_room = kept.len() < size.shards && self.map.shards.len() < SHARDS_MAX.into();
        let will_grow = has_room && size.policy.balance > Balance::Off;
        if is_calm
            && retiring.is_empty()
            && self.incomplete(cache).is_none()
            && let Some(step) = self.spread(&kept, &spares, will_grow)
        {
            return Some(step);
        }
        (is_calm && will_grow).then(|| self.grow(cache, size, &kept, spares))?
    }

    /// Whether all stores of a shard stay, and its replicas are in sync.
    pub(super) fn is_whole(&self, shard: &Shard) -> bool {
        self.working(shard).count() == shard.stores.len()
            && shard.in_sync.len() == usize::from(self.map.policy(shard).replicas)
    }

    /// Empties a shard, if the others have the memory for its keys.
    fn retire(&self, id: ShardId, kept: &[(ShardId, &Shard)]) -> Option<Step> {
        let mut bytes = 0;
        let mut room = 0;
        for (other, shard) in kept {
            self.statistics.shards.get(other)?;
            bytes += self.statistics.total(shard).bytes;
            room += if *other == id { 0 } else { self.usable_bytes(shard) };
        }
        Some(if bytes <= room || self.statistics.evicts(self.map, &self.map.shards[&id].cache) {
            Step { action: Action::Retire(id), reason: Reason::TooFewStores }
        } else {
            Step { action: Action::Postpone(id), reason: Reason::TooLittleMemory }
        })
    }

    fn grow(
        &self,
        cache: &Arc<str>,
        size: Size,
        kept: &[(ShardId, &Shard)],
        mut spares: Spares,
    ) -> Option<Step> {
        let nodes: BTreeSet<NodeId> = spares.all().map(|store| store.node).collect();
        if nodes.len() < size.stores {
            return self.swap(kept, &spares, &nodes, |node, shard| {
                let has_several = spares.all().filter(|it| it.node == node).count() > 1;
                has_several && self.has_memory_for(node, shard)
            });
        }
        let mut stores = Vec::new();
        for _ in 0..size.stores {
            stores.push(spares.take(&stores)?);
        }
        let primaries = kept.iter().filter_map(|(_, shard)| shard.primary);
        stores.sort_by_key(|store| {
            primaries.clone().filter(|it| it.store.node == store.node).count()
        });
        let action = Action::AddShard { cache: cache.clone(), stores };
        Some(Step { action, reason: Reason::EnoughStores })
    }

    /// Adds a spare to a complete shard that its node `suits`. The shard will then free a store
    /// outside of the nodes `taken`.
    fn swap(
        &self,
        kept: &[(ShardId, &Shard)],
        spares: &Spares,
        taken: &BTreeSet<NodeId>,
        suits: impl Fn(NodeId, &Shard) -> bool,
    ) -> Option<Step> {
        let add = |spare: StoreName, (id, shard): &(ShardId, &Shard)| {
            let stores = [&shard.stores[..], &[spare]].concat();
            let freed = self.surplus(shard, &stores, spares)?;
            let fits =
                shard.stores.iter().all(|it| it.node != spare.node) && !taken.contains(&freed.node);
            let action = Action::Place { shard: *id, stores };
            (self.is_whole(shard) && fits && suits(spare.node, shard))
                .then_some(Step { action, reason: Reason::MisplacedSpares })
        };
        spares.all().find_map(|spare| kept.iter().find_map(|shard| add(spare, shard)))
    }

    /// The memory limit of each store of a node, if it has announced one.
    pub(super) fn store_memory(&self, node: NodeId) -> Option<u64> {
        Some(self.nodes.get(&node)?.stores?.memory_bytes())
    }

    /// Whether a store of this node is large enough for the present keys of a shard. Until the
    /// primary has reported, it counts as full.
    pub(super) fn has_memory_for(&self, node: NodeId, shard: &Shard) -> bool {
        let memory = self.store_memory(node).unwrap_or(0);
        let holds = |bytes: u64| memory >= bytes / 100 * FITTING_PERCENT_MIN;
        let Some(primary) = shard.primary else { return true };
        if self.store_memory(primary.store.node).is_some_and(holds) {
            return true;
        }
        let placed = self.map.shard_of(primary.store);
        let has_reported = placed.is_some_and(|(id, _)| self.statistics.shards.contains_key(&id));
        has_reported && holds(self.statistics.total(shard).bytes)
    }

    pub(super) fn capacity(&self, shard: &Shard) -> u64 {
        shard.capacity(|node| self.nodes.get(&node)?.stores)
    }

    /// The memory that moves may fill. The rest is left to the clients.
    pub(super) fn usable_bytes(&self, shard: &Shard) -> u64 {
        self.capacity(shard) / 5 * 4
    }
}

//! The planner: a pure function from the state of the cluster to the next steps, each with its
//! reason.
//!
//! For each cache, the first rule that finds something to do wins:
//!
//! 1. Create the cache, or follow a change of its settings.
//! 2. Give each shard its number of replicas, and replace stores that are gone or drained
//!    (`replicas.rs`).
//! 3. Have as many shards as the stores allow (`size.rs`). Before spares form a new shard, they
//!    spread the present ones over the zones (`zones.rs`).
//! 4. Even out the primaries by one handover, and move slots of the other shards (`balance.rs`).

mod balance;
mod replicas;
mod size;
mod step;
mod zones;

pub use step::{Action, Reason, Step};

use crate::{
    Map, NodeStores, Policy, SHARDS_MAX, Shard, ShardId, StoreName, StoreSet,
    placement::{Spares, next_handover},
    statistics::Statistics,
};
use base::{Duration, NodeId};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// A node receives primaries for the sake of balance only after it has been up for this long.
const SETTLE_TIME: Duration = Duration::from_secs(30);

/// Time in which a starting node learns the map, and gossip spreads what follows from it.
const START_TIME: Duration = Duration::from_secs(5);

/// Everything that the planner knows.
pub(crate) struct Cluster<'a> {
    pub(crate) map: &'a Map,
    pub(crate) nodes: BTreeMap<NodeId, Node<'a>>,
    pub(crate) removed: &'a BTreeSet<NodeId>,
    /// Shards without a working primary.
    pub(crate) failed: BTreeSet<ShardId>,
    /// Shards whose primary this node has not heard recently. After a start, the failure reports
    /// lag behind this.
    pub(crate) unheard: BTreeSet<ShardId>,
    /// Shards without a replica that is in sync, and for how long they have had none.
    pub(crate) unreplicated: BTreeMap<ShardId, Duration>,
    /// Whether no more nodes are expected, so that a new cache can be placed.
    pub(crate) is_complete: bool,
    pub(crate) statistics: &'a Statistics,
    /// Wall clock in milliseconds since 1970, to compare with the times in the map.
    pub(crate) unix_ms: u64,
}

#[derive(Clone, Copy)]
pub(crate) struct Node<'a> {
    pub(crate) stores: Option<&'a NodeStores>,
    pub(crate) is_up: bool,
    /// Time since it has come up or gone down.
    pub(crate) age: Duration,
    pub(crate) unfit: StoreSet,
    pub(crate) short_of_room: StoreSet,
    pub(crate) withholds_spares: bool,
}

pub(crate) fn plan(cluster: &Cluster<'_>) -> Vec<Step> {
    let announced = cluster.nodes.values().filter_map(|node| Some(&node.stores?.cache));
    let caches: BTreeSet<&Arc<str>> = announced.chain(cluster.map.caches.keys()).collect();
    let removed = cluster.map.goals.draining.intersection(cluster.removed);
    let forget = |node: &NodeId| Step { action: Action::EndDrain(*node), reason: Reason::Done };
    caches
        .into_iter()
        .flat_map(|cache| cluster.plan_cache(cache))
        .chain(removed.map(forget))
        .collect()
}

impl Cluster<'_> {
    fn plan_cache(&self, cache: &Arc<str>) -> Vec<Step> {
        let Some(policy) = self.map.caches.get(cache) else {
            return Vec::from_iter(self.create(cache));
        };
        if let Some(step) = self.plan_policy_change(cache, *policy) {
            return vec![step];
        }
        let mut spares = self.spares(cache);
        let size = self.size(cache, *policy, &spares);
        let place = |(id, shard)| self.place((id, shard), size.replicas(), &mut spares);
        let steps: Vec<Step> = self.map.shards_of(cache).filter_map(place).collect();
        if !steps.is_empty() {
            return steps;
        }
        let postponed = match self.resize(cache, size, spares) {
            Some(step) if !matches!(step.action, Action::Postpone(_)) => return vec![step],
            postponed => postponed,
        };
        let handover = self.even_out(cache);
        let moves = self.balance(cache, handover.as_ref());
        postponed.into_iter().chain(handover).chain(moves).collect()
    }

    /// The nodes that have announced stores for a cache.
    fn nodes_of(&self, cache: &str) -> impl Iterator<Item = (NodeId, Node<'_>, &NodeStores)> {
        let all = self.nodes.iter().filter_map(|(id, node)| Some((*id, *node, node.stores?)));
        all.filter(move |(.., stores)| *stores.cache == *cache)
    }

    fn spares(&self, cache: &str) -> Spares {
        let mut spares = Spares::default();
        for (id, node, stores) in self.nodes_of(cache) {
            let is_free =
                |it: &StoreName| !self.is_draining(*it) && self.map.shard_of(*it).is_none();
            // Before the first cache exists, no spare can belong to one.
            let is_offered = node.is_up && (!node.withholds_spares || self.map.caches.is_empty());
            let free = stores
                .names(id)
                .filter(|it| is_offered && is_free(it) && !node.unfit.contains(it.number));
            spares.add_node(id, stores.zone.clone(), free.collect());
        }
        self.map.shards_of(cache).for_each(|(_, shard)| spares.count_pairs(&shard.stores));
        spares
    }

    fn create(&self, cache: &Arc<str>) -> Option<Step> {
        let nodes = || self.nodes_of(cache).map(|(.., stores)| stores);
        // Stores with buses have keys of their own, which only an adoption keeps.
        let policy = Policy::strictest(nodes()).filter(|_| !nodes().any(|it| it.has_bus))?;
        let room = policy.shards_max().min(usize::from(SHARDS_MAX) - self.map.shards.len());
        let groups = self.spares(cache).form_groups(usize::from(policy.replicas) + 1, room);
        let is_due = self.is_complete && !groups.is_empty();
        let action = Action::Create { cache: cache.clone(), policy, groups };
        is_due.then_some(Step { action, reason: Reason::NewCache })
    }

    /// A setting changes when a rolling restart has brought it to the last node.
    fn plan_policy_change(&self, cache: &Arc<str>, present: Policy) -> Option<Step> {
        // A node that has only just started may not know yet that its stores have several
        // databases.
        let is_informed =
            |node: &&Node<'_>| !present.is_single || node.is_up && node.age >= START_TIME;
        let wish = |node: NodeId| {
            Some(self.nodes.get(&node).filter(is_informed)?.stores?.wanted_policy(present))
        };
        let stores = self.map.shards_of(cache).flat_map(|(_, shard)| &shard.stores);
        let nodes = stores.map(|store| store.node).filter(|node| !self.removed.contains(node));
        let mut wishes = nodes.map(wish);
        let policy = wishes.next()?.filter(|policy| *policy != present)?;
        let action = Action::SetPolicy { cache: cache.clone(), policy };
        wishes.all(|wish| wish == Some(policy)).then_some(Step { action, reason: Reason::Settings })
    }

    /// Whether a store can never return.
    fn is_abolished(&self, shard: &Shard, store: StoreName) -> bool {
        let has_it = |it: &NodeStores| it.cache == shard.cache && it.port(store.number).is_some();
        let lacks_it = |node: &Node<'_>| {
            node.is_up && !node.withholds_spares && !node.stores.is_some_and(has_it)
        };
        self.removed.contains(&store.node) || self.nodes.get(&store.node).is_some_and(lacks_it)
    }

    fn is_draining(&self, store: StoreName) -> bool {
        self.map.goals.draining.contains(&store.node)
    }

    /// Whether a store must be replaced.
    fn is_gone(&self, shard: &Shard, store: StoreName) -> bool {
        let replace_after = self.map.policy(shard).replace_after;
        let is_overdue = |node: &Node<'_>| !node.is_up && node.age >= replace_after;
        self.is_abolished(shard, store)
            || self.is_draining(store)
            || self.nodes.get(&store.node).is_some_and(is_overdue)
    }

    /// The stores of a shard that stay.
    fn working(&self, shard: &Shard) -> impl Iterator<Item = StoreName> {
        shard.stores.iter().copied().filter(|store| !self.is_gone(shard, *store))
    }

    fn is_up_for(&self, store: StoreName, time: Duration) -> bool {
        self.nodes.get(&store.node).is_some_and(|node| node.is_up && node.age >= time)
    }

    /// A handover would cancel a move, so the shards of a move keep their primaries.
    fn even_out(&self, cache: &str) -> Option<Step> {
        let mut ids = Vec::new();
        let mut groups = Vec::new();
        for (id, shard) in self.map.shards_of(cache) {
            let primary = shard.primary.filter(|_| !self.failed.contains(&id))?.store;
            let is_free = self.map.moves.of(id).is_none() && !self.map.goals.retiring.contains(&id);
            let may_lead = |it: &StoreName| {
                is_free
                    && self.is_up_for(*it, SETTLE_TIME)
                    && !self.is_draining(*it)
                    && !self.nodes[&it.node].short_of_room.contains(it.number)
                    && self.has_memory_for(it.node, shard)
            };
            ids.push(id);
            groups.push(
                [primary]
                    .into_iter()
                    .chain(shard.in_sync.iter().copied().filter(may_lead))
                    .collect(),
            );
        }
        let (group, place) = next_handover(&groups)?;
        let action = Action::HandOver { shard: ids[group], to: groups[group][place] };
        Some(Step { action, reason: Reason::UnevenPrimaries })
    }
}

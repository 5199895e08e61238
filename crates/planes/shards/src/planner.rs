//! The planner: a pure function from the state of the cluster to the next steps, each with its reason.
//!
//! For each cache, the first rule that finds something to do wins:
//!
//! 1. Create the cache, or follow a change of its settings.
//! 2. Give each shard its number of replicas, and replace stores that are gone.
//! 3. Even out the primaries by one handover.

use crate::{
    Map, NodeStores, Policy, SHARDS_MAX, Shard, ShardId, StoreName,
    placement::{Spares, next_handover},
};
use base::{Duration, NodeId};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

/// A node receives primaries for the sake of balance only after it has been up for this long.
const SETTLE_TIME: Duration = Duration::from_secs(30);

/// A change that the planner wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// What the leader proposes or requests.
    pub action: Action,
    /// The rule that has applied.
    pub reason: Reason,
}

/// What a [`Step`] does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Create a cache.
    Create {
        /// Name that its nodes announce.
        cache: Arc<str>,
        /// The strictest settings of its nodes.
        policy: Policy,
        /// The stores of each shard, the primary first.
        groups: Vec<Vec<StoreName>>,
    },
    /// Change the settings of a cache.
    SetPolicy {
        /// Name of the cache.
        cache: Arc<str>,
        /// The new settings.
        policy: Policy,
    },
    /// Change the stores of a shard.
    Place {
        /// Number of the shard.
        shard: ShardId,
        /// All its stores from now on.
        stores: Vec<StoreName>,
    },
    /// Make a replica the primary.
    HandOver {
        /// Number of the shard.
        shard: ShardId,
        /// A replica that is in sync.
        to: StoreName,
    },
}

/// Reason for a [`Step`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Nodes have stores for a cache that does not exist yet.
    NewCache,
    /// All nodes of the cache have these settings.
    Settings,
    /// The shard has fewer working stores than it should.
    TooFewReplicas,
    /// The shard has more stores than it should.
    TooManyReplicas,
    /// This store does not exist any more, or has been down for longer than `replace_after`.
    Gone(StoreName),
    /// The numbers of primaries on two nodes differ by more than one.
    UnevenPrimaries,
}

impl Step {
    /// The step and its reason in words. `name` gives the name of a node.
    pub fn describe<N: fmt::Display>(&self, name: impl Fn(NodeId) -> N) -> String {
        let store = |store: &StoreName| store.describe(&name);
        let action = match &self.action {
            Action::Create { cache, groups, .. } => {
                format!("create the cache {cache} with {} shards", groups.len())
            }
            Action::SetPolicy { cache, .. } => format!("change the settings of the cache {cache}"),
            Action::Place { shard, stores } => {
                let stores: Vec<String> = stores.iter().map(store).collect();
                format!("place shard {shard} on {}", stores.join(", "))
            }
            Action::HandOver { shard, to } => format!("hand shard {shard} over to {}", store(to)),
        };
        let reason = match &self.reason {
            Reason::NewCache => "its nodes are there",
            Reason::Settings => "all its nodes have new ones",
            Reason::TooFewReplicas => "it has too few replicas",
            Reason::TooManyReplicas => "it has too many replicas",
            Reason::Gone(gone) => &format!("{} is gone", store(gone)),
            Reason::UnevenPrimaries => "the nodes have different numbers of primaries",
        };
        format!("{action}, because {reason}")
    }
}

/// Everything that the planner knows.
pub(crate) struct Cluster<'a> {
    pub(crate) map: &'a Map,
    pub(crate) nodes: BTreeMap<NodeId, Node<'a>>,
    pub(crate) removed: &'a BTreeSet<NodeId>,
    /// Shards without a working primary.
    pub(crate) failed: BTreeSet<ShardId>,
    /// Whether no more nodes are expected, so that a new cache can be placed.
    pub(crate) is_complete: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Node<'a> {
    pub(crate) stores: Option<&'a NodeStores>,
    pub(crate) is_up: bool,
    /// Time since it has come up or gone down.
    pub(crate) age: Duration,
}

pub(crate) fn plan(cluster: &Cluster<'_>) -> Vec<Step> {
    let announced = cluster.nodes.values().filter_map(|node| Some(&node.stores?.cache));
    let caches: BTreeSet<&Arc<str>> = announced.chain(cluster.map.caches.keys()).collect();
    caches.into_iter().flat_map(|cache| cluster.plan_cache(cache)).collect()
}

impl Cluster<'_> {
    fn plan_cache(&self, cache: &Arc<str>) -> Vec<Step> {
        let Some(policy) = self.map.caches.get(cache) else {
            return Vec::from_iter(self.create(cache));
        };
        if let Some(step) = self.follow_settings(cache, *policy) {
            return vec![step];
        }
        let mut spares = self.spares(cache);
        let place = |(id, shard)| self.place(id, shard, *policy, &mut spares);
        let steps: Vec<Step> = self.map.shards_of(cache).filter_map(place).collect();
        if steps.is_empty() { Vec::from_iter(self.even_out(cache)) } else { steps }
    }

    /// The nodes that have announced stores for a cache.
    fn nodes_of(&self, cache: &str) -> impl Iterator<Item = (NodeId, Node<'_>, &NodeStores)> {
        let all = self.nodes.iter().filter_map(|(id, node)| Some((*id, *node, node.stores?)));
        all.filter(move |(.., stores)| *stores.cache == *cache)
    }

    fn spares(&self, cache: &str) -> Spares {
        let mut spares = Spares::default();
        for (id, node, stores) in self.nodes_of(cache) {
            let free = stores.names(id).filter(|it| node.is_up && self.map.shard_of(*it).is_none());
            spares.add_node(id, stores.zone.clone(), free.collect());
        }
        self.map.shards_of(cache).for_each(|(_, shard)| spares.count_pairs(&shard.stores));
        spares
    }

    fn create(&self, cache: &Arc<str>) -> Option<Step> {
        // If the nodes disagree, the strictest setting is the safe one.
        let policies = self.nodes_of(cache).map(|(.., stores)| stores.policy);
        let policy = policies.max_by_key(|it| (it.acks as u8, it.replicas))?;
        let room = usize::from(SHARDS_MAX) - self.map.shards.len();
        let groups = self.spares(cache).form_groups(usize::from(policy.replicas) + 1, room);
        let is_due = self.is_complete && !groups.is_empty();
        let action = Action::Create { cache: cache.clone(), policy, groups };
        is_due.then_some(Step { action, reason: Reason::NewCache })
    }

    /// A setting changes when a rolling restart has brought it to the last node.
    fn follow_settings(&self, cache: &Arc<str>, present: Policy) -> Option<Step> {
        let wish = |node: NodeId| Some(self.nodes.get(&node)?.stores?.policy);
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
        let lacks_it = |node: &Node<'_>| node.is_up && !node.stores.is_some_and(has_it);
        self.removed.contains(&store.node) || self.nodes.get(&store.node).is_some_and(lacks_it)
    }

    /// Adds a store first, and removes one only when enough others are in sync.
    fn place(
        &self,
        id: ShardId,
        shard: &Shard,
        policy: Policy,
        spares: &mut Spares,
    ) -> Option<Step> {
        let is_overdue = |node: &Node<'_>| !node.is_up && node.age >= policy.replace_after;
        let is_gone = |store: &StoreName| {
            self.is_abolished(shard, *store) || self.nodes.get(&store.node).is_some_and(is_overdue)
        };
        let step = |stores, reason| Step { action: Action::Place { shard: id, stores }, reason };
        let wanted = usize::from(policy.replicas) + 1;
        let working = shard.stores.iter().filter(|store| !is_gone(store)).count();
        if working < wanted
            && let Some(spare) = spares.take(&shard.stores)
        {
            return Some(step([&shard.stores[..], &[spare]].concat(), Reason::TooFewReplicas));
        }
        // A store that is gone may be the only one with the keys.
        if self.failed.contains(&id) {
            return None;
        }
        let without = |surplus| shard.stores.iter().copied().filter(|it| *it != surplus).collect();
        let synced = shard.in_sync.iter().filter(|store| !is_gone(store)).count();
        let has_enough = synced >= usize::from(policy.replicas);
        let may_go = |it: &StoreName| has_enough && is_gone(it) || self.is_abolished(shard, *it);
        if let Some(gone) = shard.replicas().find(may_go) {
            return Some(step(without(gone), Reason::Gone(gone)));
        }
        let surplus = shard.replicas().max_by_key(|store| !shard.in_sync.contains(store))?;
        (has_enough && working > wanted).then(|| step(without(surplus), Reason::TooManyReplicas))
    }

    fn even_out(&self, cache: &str) -> Option<Step> {
        let is_settled = |store: &StoreName| {
            self.nodes.get(&store.node).is_some_and(|node| node.is_up && node.age >= SETTLE_TIME)
        };
        let (mut ids, mut groups) = (Vec::new(), Vec::new());
        for (id, shard) in self.map.shards_of(cache) {
            let primary = shard.primary.filter(|_| !self.failed.contains(&id))?.store;
            let successors = shard.in_sync.iter().copied().filter(is_settled);
            ids.push(id);
            groups.push([primary].into_iter().chain(successors).collect());
        }
        let (group, place) = next_handover(&groups)?;
        let action = Action::HandOver { shard: ids[group], to: groups[group][place] };
        Some(Step { action, reason: Reason::UnevenPrimaries })
    }
}

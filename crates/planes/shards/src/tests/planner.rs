//! Properties of the placement and of the planner. Each step takes effect at once, and replicas need no time to sync.

use super::{node_stores, secs};
use crate::{
    Action, Cause, Command, Map, NewShard, NodeStores, Policy, Position, Primary, Shard,
    ShardChange, ShardId, Step, StoreName,
    planner::{self, Node},
};
use base::{Duration, LogIndex, NodeId};
use proptest::{collection::vec, prelude::*, sample::Index};
use std::collections::{BTreeMap, BTreeSet};

const REPLACE_AFTER: Duration = secs(600);
const PLANS_MAX: usize = 100;

#[derive(Clone, Debug, Default)]
struct Cluster {
    map: Map,
    nodes: BTreeMap<NodeId, NodeStores>,
    /// The nodes that are down, with the time since.
    down: BTreeMap<NodeId, Duration>,
    removed: BTreeSet<NodeId>,
}

/// Zone and number of stores of each node.
type Layout = Vec<(u8, u8)>;

fn layouts() -> impl Strategy<Value = Layout> {
    vec((0..3_u8, 1..=4_u8), 1..=7)
}

impl Cluster {
    fn placed(layout: &Layout, replicas: u8) -> Self {
        let mut cluster = Self::default();
        cluster.add("main", layout, replicas);
        cluster.settle();
        cluster
    }

    fn add(&mut self, cache: &str, layout: &Layout, replicas: u8) {
        let policy = Policy { replicas, replace_after: REPLACE_AFTER, ..Policy::default() };
        for (zone, count) in layout {
            let (cache, zone) = (cache.into(), zone.to_string().into());
            let stores = NodeStores { cache, zone, ..node_stores(*count, policy) };
            self.nodes.insert(NodeId(self.nodes.len() as u64 + 1), stores);
        }
    }

    fn is_up(&self, store: StoreName) -> bool {
        !self.down.contains_key(&store.node) && !self.removed.contains(&store.node)
    }

    fn plan(&self, failed: BTreeSet<ShardId>) -> Vec<Step> {
        let members = self.nodes.iter().filter(|(id, _)| !self.removed.contains(id));
        let nodes = members.map(|(id, stores)| {
            let down = self.down.get(id).copied();
            (
                *id,
                Node { stores: Some(stores), is_up: down.is_none(), age: down.unwrap_or(secs(60)) },
            )
        });
        let (map, nodes, removed) = (&self.map, nodes.collect(), &self.removed);
        planner::plan(&planner::Cluster { map, nodes, removed, failed, is_complete: true })
    }

    /// The map refuses two stores of a shard on one node, and a store in two shards.
    fn apply(&mut self, command: Command) {
        let index = LogIndex(self.map.version.0 + 1);
        assert!(self.map.apply(index, command.clone()), "refused: {command:?}");
    }

    fn change(&mut self, shard: ShardId, change: ShardChange) {
        self.apply(Command::Change { shard, expected: self.map.shards[&shard].version, change });
    }

    fn promote(&mut self, id: ShardId, store: StoreName, cause: Cause) {
        let Shard { lineage, epoch, .. } = *self.map.shards[&id];
        let position = Some(Position { lineage, epoch, offset: 0 });
        self.change(
            id,
            ShardChange::Promote(Primary { store, run: 0, position, cause, unix_ms: 0 }),
        );
    }

    fn carry_out(&mut self, Step { action, .. }: Step) {
        match action {
            Action::Create { cache, policy, groups } => {
                let shard = |stores| NewShard { lineage: 0, slots: (0, 0), stores };
                self.apply(Command::Create {
                    cache,
                    policy,
                    shards: groups.into_iter().map(shard).collect(),
                });
            }
            Action::SetPolicy { cache, policy } => {
                self.apply(Command::SetPolicy { cache, expected: self.map.version, policy });
            }
            Action::Place { shard, stores } => self.change(shard, ShardChange::Place(stores)),
            Action::HandOver { shard, to } => self.promote(shard, to, Cause::Handover),
        }
    }

    /// Does the work of elections and primaries. Returns the shards that stay without a primary.
    fn recover(&mut self) -> BTreeSet<ShardId> {
        let mut failed = BTreeSet::new();
        for (id, shard) in self.map.shards.clone() {
            match (shard.primary, shard.in_sync.iter().find(|it| self.is_up(**it))) {
                (None, _) => self.promote(id, shard.stores[0], Cause::First),
                (Some(primary), _) if self.is_up(primary.store) => {}
                (Some(_), Some(replica)) => self.promote(id, *replica, Cause::Failover),
                (Some(_), None) => failed.extend([id]),
            }
            if !failed.contains(&id) {
                let in_sync =
                    self.map.shards[&id].replicas().filter(|it| self.is_up(*it)).collect();
                self.change(id, ShardChange::SetInSync(in_sync));
            }
        }
        failed
    }

    fn settle(&mut self) -> Vec<Step> {
        self.settle_with(Self::recover)
    }

    /// Plans until nothing is left to do. Returns all steps.
    fn settle_with(&mut self, recover: fn(&mut Self) -> BTreeSet<ShardId>) -> Vec<Step> {
        let mut all = Vec::new();
        for _ in 0..PLANS_MAX {
            let failed = recover(self);
            let steps = self.plan(failed);
            if steps.is_empty() {
                return all;
            }
            all.extend(steps.clone());
            steps.into_iter().for_each(|step| self.carry_out(step));
        }
        panic!("the planner does not rest: {:?}", &all[all.len() - 2..]);
    }

    /// The stores of each shard, the primary first.
    fn groups(&self, cache: &str) -> Vec<Vec<StoreName>> {
        let group =
            |it: &Shard| [it.primary.unwrap().store].into_iter().chain(it.replicas()).collect();
        self.map.shards_of(cache).map(|(_, shard)| group(shard)).collect()
    }

    /// The greatest difference between the numbers of primaries on two nodes.
    fn imbalance(&self, primaries: &[NodeId]) -> usize {
        let counts =
            self.nodes.keys().map(|node| primaries.iter().filter(|it| *it == node).count());
        counts.clone().max().unwrap() - counts.min().unwrap()
    }

    fn primaries(&self) -> Vec<NodeId> {
        self.groups("main").iter().map(|group| group[0].node).collect()
    }

    /// The least imbalance of all choices of primaries, by trying them.
    fn best_imbalance(&self) -> usize {
        let mut choices = BTreeSet::from([Vec::new()]);
        for group in self.groups("main") {
            let extend = |choice: &Vec<NodeId>, store: &StoreName| {
                let mut longer = [&choice[..], &[store.node]].concat();
                longer.sort_unstable();
                longer
            };
            choices =
                choices.iter().flat_map(|it| group.iter().map(|store| extend(it, store))).collect();
        }
        choices.iter().map(|choice| self.imbalance(choice)).min().unwrap()
    }

    fn any_node(&self, at: Index) -> NodeId {
        NodeId(1 + at.index(self.nodes.len()) as u64)
    }
}

/// Whether bins of these sizes can fill `count` groups of `size` stores, with no two stores of a group from one bin.
fn can_fill(bins: impl Iterator<Item = usize>, count: usize, size: usize) -> bool {
    bins.map(|stores| stores.min(count)).sum::<usize>() >= count * size
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn new_cache_takes_one_step_and_distinct_nodes(layout in layouts(), replicas in 0..3_u8) {
        let mut cluster = Cluster::default();
        cluster.add("main", &layout, replicas);
        prop_assert_eq!(cluster.settle().len(), 1);
        for group in cluster.groups("main") {
            let nodes: BTreeSet<NodeId> = group.iter().map(|store| store.node).collect();
            let size = layout.len().min(usize::from(replicas) + 1);
            prop_assert_eq!((nodes.len(), group.len()), (size, size));
        }
    }

    #[test]
    fn new_cache_has_as_many_shards_as_possible(layout in layouts(), replicas in 0..3_u8) {
        let groups = Cluster::placed(&layout, replicas).groups("main");
        let nodes = layout.iter().map(|(_, stores)| usize::from(*stores));
        prop_assert!(!can_fill(nodes, groups.len() + 1, groups[0].len()), "{groups:?}");
    }

    #[test]
    fn zones_differ_whenever_possible(layout in layouts(), replicas in 1..3_u8) {
        let cluster = Cluster::placed(&layout, replicas);
        let groups = cluster.groups("main");
        let stores_in = |zone| layout.iter().filter(|it| it.0 == zone).map(|it| usize::from(it.1)).sum();
        let is_spread = |group: &Vec<StoreName>| {
            let zones: BTreeSet<_> = group.iter().map(|it| &cluster.nodes[&it.node].zone).collect();
            zones.len() == group.len()
        };
        let is_possible = can_fill((0..3).map(stores_in), groups.len(), groups[0].len());
        prop_assert_eq!(groups.iter().all(is_spread), is_possible, "{:?}", groups);
    }

    #[test]
    fn equal_nodes_differ_by_at_most_one_primary(
        zones in vec(0..3_u8, 1..=12), stores in 1..=8_u8, replicas in 0..3_u8,
    ) {
        let cluster = Cluster::placed(&zones.iter().map(|zone| (*zone, stores)).collect(), replicas);
        prop_assert!(cluster.imbalance(&cluster.primaries()) <= 1, "{:?}", cluster.groups("main"));
    }

    #[test]
    fn primaries_are_as_even_as_possible_after_failovers(
        layout in vec((0..3_u8, 1..=3_u8), 2..=6), replicas in 1..3_u8, failures in vec(any::<Index>(), 0..4),
    ) {
        let mut cluster = Cluster::placed(&layout, replicas);
        for failure in failures {
            cluster.down.insert(cluster.any_node(failure), secs(1));
            cluster.recover();
            cluster.down.clear();
            cluster.recover();
        }
        cluster.settle();
        prop_assert_eq!(cluster.imbalance(&cluster.primaries()), cluster.best_imbalance());
    }

    #[test]
    fn node_keeps_its_places_until_replace_after(layout in layouts(), lost: Index) {
        prop_assume!(layout.len() > 1);
        let mut cluster = Cluster::placed(&layout, 1);
        let lost = cluster.any_node(lost);
        cluster.add("main", &vec![(0, 4)], 1);
        cluster.down.insert(lost, REPLACE_AFTER - secs(1));
        let steps = cluster.settle();
        prop_assert!(steps.iter().all(|it| matches!(it.action, Action::HandOver { .. })), "{steps:?}");
        cluster.down.insert(lost, REPLACE_AFTER);
        cluster.settle();
        for group in cluster.groups("main") {
            prop_assert!(group.len() == 2 && group.iter().all(|it| it.node != lost), "{group:?}");
        }
    }

    /// No step ever takes the last store with the keys: the map refuses a shard without its primary.
    #[test]
    fn planner_rests_after_any_changes(
        layout in layouts(), replicas in 0..3_u8, changes in vec((0..6_u8, any::<Index>(), 0..3_u8), 1..8),
    ) {
        let mut cluster = Cluster::placed(&layout, replicas);
        for (kind, node, number) in changes {
            let node = cluster.any_node(node);
            match kind {
                0 => cluster.down.extend([(node, REPLACE_AFTER * u32::from(number))]),
                1 => cluster.down.clear(),
                2 => cluster.removed.extend([node]),
                3 => cluster.nodes.values_mut().for_each(|it| it.policy.replicas = number),
                _ => cluster.add("main", &vec![(number, 2)], cluster.nodes[&node].policy.replicas),
            }
            cluster.settle();
        }
    }

    /// The voters report the primary of a removed node only some seconds later.
    #[test]
    fn planner_rests_before_the_failover(layout in layouts(), replicas in 0..3_u8, removed: Index) {
        let mut cluster = Cluster::placed(&layout, replicas);
        cluster.removed.insert(cluster.any_node(removed));
        cluster.add("main", &vec![(0, 4)], replicas);
        cluster.settle_with(|_| BTreeSet::new());
    }

    #[test]
    fn named_caches_are_independent(
        main in layouts(), other in layouts(), replicas in (0..3_u8, 0..3_u8), lost: Index,
    ) {
        let mut alone = Cluster::default();
        alone.add("main", &main, replicas.0);
        let mut both = alone.clone();
        both.add("other", &other, replicas.1);
        let lost = alone.any_node(lost);
        both.settle();
        let others = both.groups("other");
        prop_assert!(others.iter().flatten().all(|it| !alone.nodes.contains_key(&it.node)));
        for cluster in [&mut alone, &mut both] {
            cluster.settle();
            cluster.down.insert(lost, REPLACE_AFTER);
            cluster.settle();
        }
        prop_assert_eq!((both.groups("main"), both.groups("other")), (alone.groups("main"), others));
    }
}

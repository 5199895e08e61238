//! Properties of the placement, and of the planner's rules for stores.

use super::{
    layout::{Cluster, REPLACE_AFTER, layouts},
    secs,
};
use crate::{Acks, StoreName};
use base::NodeId;
use proptest::{collection::vec, prelude::*, sample::Index};
use std::collections::BTreeSet;

/// Whether bins of these sizes can fill `count` groups of `size` stores, with no two stores of a
/// group from one bin.
pub fn can_fill(bins: impl Iterator<Item = usize>, count: usize, size: usize) -> bool {
    bins.map(|stores| stores.min(count)).sum::<usize>() >= count * size
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(6, 48)))]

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
        let places = |it: &Cluster| it.groups("main").concat().iter().filter(|it| it.node == lost).count();
        let before = places(&cluster);
        cluster.settle();
        prop_assert_eq!(places(&cluster), before);
        cluster.down.insert(lost, REPLACE_AFTER);
        cluster.settle();
        for group in cluster.groups("main") {
            prop_assert!(group.len() == 2 && group.iter().all(|it| it.node != lost), "{group:?}");
        }
    }

    /// No step ever takes the last store with the keys: the map refuses a shard without its
    /// primary.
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

#[test]
fn cache_that_becomes_linearizable_keeps_its_replicas() {
    for (before, after) in [(0, 2), (1, 1)] {
        let mut cluster = Cluster::placed(&vec![(0, 2); 3], before);
        for node in cluster.nodes.values_mut() {
            node.policy.acks = Acks::Durable;
            node.policy.replicas = 2;
            node.keeps_replicas = true;
        }
        cluster.settle();
        let policy = cluster.map.caches["main"];
        assert_eq!((policy.acks, policy.replicas), (Acks::Durable, after));
    }
}

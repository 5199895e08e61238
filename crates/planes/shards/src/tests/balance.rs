//! The planner's rules for the number of shards and for their slots. Hours are virtual.

use super::{
    layout::{Cluster, REPLACE_AFTER, layouts},
    planner::can_fill,
    rng, secs,
};
use crate::{Action, Command, LISTED_SLOTS_MAX, Load, Purpose, Reason, SLOTS, SlotLoad, Step};
use base::{NodeId, Rng};
use proptest::{prelude::*, sample::Index};
use std::{cmp::Reverse, collections::BTreeMap};

const CORE: u64 = 1_000_000_000;
const SLOT_BYTES: u64 = 1000;

fn moved_slots(steps: &[Step]) -> usize {
    let len =
        |step: &Step| if let Action::Move(it) = &step.action { it.slot_set().len() } else { 0 };
    steps.iter().map(len).sum()
}

fn drain(cluster: &mut Cluster, node: NodeId) {
    let mut goals = cluster.map.goals.clone();
    goals.draining.insert(node);
    cluster.apply(Command::SetGoals(goals));
}

/// Each shard has its replicas and its share, and no further shard would fit on the `nodes`.
#[track_caller]
fn assert_complete(cluster: &Cluster, replicas: u8, nodes: &[NodeId]) {
    let (groups, counts) = (cluster.groups("main"), cluster.slot_counts());
    let size = nodes.len().min(usize::from(replicas) + 1);
    let is_complete = |group: &Vec<crate::StoreName>| {
        group.len() == size && group.iter().all(|it| nodes.contains(&it.node))
    };
    assert!(groups.iter().all(is_complete), "{groups:?}");
    let stores = nodes.iter().map(|node| cluster.nodes[node].ports.len());
    assert!(!can_fill(stores, groups.len() + 1, size), "{groups:?}");
    assert!(counts.iter().max().unwrap() - counts.iter().min().unwrap() <= 1, "{counts:?}");
}

#[test]
fn fourth_node_gets_its_share_with_the_fewest_moves() {
    let mut cluster = Cluster::placed(&vec![(0, 2); 3], 1);
    cluster.add("main", &vec![(0, 2)], 1);
    assert_eq!(moved_slots(&cluster.settle()), 4096);
    assert_eq!(
        (cluster.slot_counts(), cluster.imbalance(&cluster.primaries())),
        (vec![4096; 4], 0)
    );
    drain(&mut cluster, NodeId(2));
    assert_eq!(moved_slots(&cluster.settle()), 4096);
    assert_complete(&cluster, 1, &[1, 3, 4].map(NodeId));
}

#[test]
fn larger_stores_get_more_slots() {
    let mut cluster = Cluster::placed(&vec![(0, 1)], 0);
    cluster.add("main", &vec![(0, 1)], 0);
    cluster.nodes.get_mut(&NodeId(2)).unwrap().memory_mib *= 3;
    cluster.settle();
    assert_eq!(cluster.slot_counts(), [4096, 12_288]);
}

#[test]
fn shard_stays_if_the_others_lack_memory() {
    let mut cluster = Cluster { slot_bytes: 120_000, ..Cluster::default() };
    cluster.add("main", &vec![(0, 1); 3], 0);
    cluster.settle();
    drain(&mut cluster, NodeId(3));
    assert_eq!(
        cluster.settle().iter().map(|it| it.reason).collect::<Vec<_>>(),
        [Reason::TooLittleMemory]
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::cases(6, 48)))]

    #[test]
    fn cache_uses_all_nodes_that_join(first in layouts(), later in layouts(), replicas in 0..2_u8) {
        let flat = |layout: Vec<(u8, u8)>| layout.into_iter().take(4).map(|(_, stores)| (0, stores)).collect();
        let mut cluster = Cluster::placed(&flat(first), replicas);
        cluster.add("main", &flat(later), replicas);
        cluster.settle();
        assert_complete(&cluster, replicas, &Vec::from_iter(cluster.nodes.keys().copied()));
    }

    #[test]
    fn cache_gives_up_a_node(layout in layouts(), replicas in 0..3_u8, node: Index, is_dead: bool) {
        prop_assume!(layout.len() > usize::from(replicas) + 1 && (replicas > 0 || !is_dead));
        let mut cluster = Cluster::placed(&layout, replicas);
        let node = cluster.any_node(node);
        if is_dead { cluster.down.extend([(node, REPLACE_AFTER)]) } else { drain(&mut cluster, node) }
        cluster.settle();
        assert_complete(&cluster, replicas, &Vec::from_iter(cluster.nodes.keys().copied().filter(|it| *it != node)));
    }
}

/// Twelve shards, and clients that use 100 000 keys with a Zipf distribution of 0.99.
struct Workload {
    cluster: Cluster,
    /// CPU time of each slot, such that a mean shard takes 0.6 cores.
    cpu_ns: Vec<u64>,
    rng: Rng,
}

impl Workload {
    fn new(seed: u64) -> Self {
        let (mut rng, mut weights) = (rng(seed), vec![0.0; SLOTS.into()]);
        (1..=100_000).for_each(|rank| {
            weights[rng.below(SLOTS.into()) as usize] += f64::from(rank).powf(-0.99)
        });
        let unit = 12.0 * 0.6 * CORE as f64 / weights.iter().sum::<f64>();
        let cpu_ns = weights.iter().map(|weight| (weight * unit) as u64).collect();
        Self { cluster: Cluster::placed(&vec![(0, 4); 6], 1), cpu_ns, rng }
    }

    /// The CPU time of the busiest shard, divided by the mean.
    fn skew(&self) -> f64 {
        let shards = self.cluster.map.shards.values();
        let sums = shards
            .map(|it| it.slot_set().iter().map(|slot| self.cpu_ns[usize::from(slot)]).sum::<u64>());
        sums.max().unwrap() as f64 * 12.0 / self.cpu_ns.iter().sum::<u64>() as f64
    }

    /// Each primary reports once a minute, with errors of up to 20 %. Returns the planner's steps.
    fn run(&mut self, minutes: u64) -> Vec<Step> {
        let mut steps = Vec::new();
        for _ in 0..minutes {
            self.cluster.time += secs(60);
            for (id, shard) in self.cluster.map.shards.clone() {
                let percent = 80 + self.rng.below(41);
                let load = |slot: u16| {
                    (
                        slot,
                        SlotLoad {
                            bytes: SLOT_BYTES,
                            cpu_ns: self.cpu_ns[usize::from(slot)] * percent / 100,
                        },
                    )
                };
                let mut slots: Vec<_> = shard.slot_set().iter().map(load).collect();
                let total = slots.iter().map(|it| it.1).sum();
                slots.select_nth_unstable_by_key(LISTED_SLOTS_MAX, |it| Reverse(it.1.cpu_ns));
                slots.truncate(LISTED_SLOTS_MAX);
                let load = Load {
                    period: secs(60),
                    total,
                    slots,
                    hot_key: b"hot".into(),
                    ..Load::default()
                };
                self.cluster.report(id, load);
            }
            steps.extend(self.cluster.settle());
        }
        steps
    }
}

/// With the seed 4, the two busiest keys begin in one shard.
#[test]
#[ignore = "slow without optimisation"]
fn skewed_load_is_evened_out_and_then_left_alone() {
    for seed in testkit::seeds(3..5) {
        let mut workload = Workload::new(seed);
        let (before, first) = (workload.skew(), workload.run(15).len());
        let (after, later) = (workload.skew(), workload.run(120).len());
        println!(
            "busiest shard: {before:.2}, and {after:.2} after {first} moves; then {later} moves in 2 h"
        );
        assert!(after <= 1.25 && after < before);
        // The errors of the reports can push a shard over the threshold late. Unlike flapping, such
        // moves improve the balance.
        let gain = after - workload.skew();
        assert!(later <= 2 || gain >= 0.01 * later as f64, "{later} moves have gained {gain:.2}");
    }
}

#[test]
#[ignore = "slow without optimisation"]
fn planner_rests_for_a_day_with_a_restarting_node() {
    let mut workload = Workload::new(1);
    workload.cpu_ns[77] = CORE;
    workload.run(60);
    let mut steps = Vec::new();
    for _ in 0..24 * 60 {
        workload.cluster.down.insert(NodeId(1), secs(20));
        steps.extend(workload.cluster.settle());
        workload.cluster.down.clear();
        steps.extend(workload.run(1));
    }
    steps.retain(|step| !matches!(step.action, Action::HandOver { .. }));
    assert!(steps.iter().all(|it| matches!(it.action, Action::Move(_))), "{steps:?}");
    let [copied, all] = [moved_slots(&steps) as u64, SLOTS.into()].map(|slots| slots * SLOT_BYTES);
    println!("{} moves have copied {copied} of {all} B in 24 h", steps.len());
    assert!(steps.len() <= 24 && copied <= all / 10);
}

/// Settles, and expects this many shards with two stores in different zones.
#[track_caller]
fn assert_spread(cluster: &mut Cluster, shards: usize) {
    for step in cluster.settle() {
        let drops_copy = matches!(&step.action, Action::Place { stores, .. } if stores.len() < 2);
        assert!(!drops_copy, "{step:?}");
    }
    let groups = cluster.groups("main");
    let zone = |store: crate::StoreName| cluster.nodes[&store.node].zone.clone();
    assert!(groups.iter().all(|it| it.len() == 2 && zone(it[0]) != zone(it[1])), "{groups:?}");
    assert_eq!(groups.len(), shards);
}

#[test]
fn second_zone_gets_a_store_of_every_shard() {
    for (old, new, stores, shards) in [(2, 1, 1, 1), (2, 2, 1, 2), (3, 3, 2, 6)] {
        let mut cluster = Cluster::placed(&vec![(0, stores); old], 1);
        cluster.add("main", &vec![(1, stores); new], 1);
        assert_spread(&mut cluster, shards);
    }
}

#[test]
fn growth_in_one_of_three_zones_exposes_no_shard() {
    for zone in 0..3 {
        for added in [vec![(zone, 2)], vec![(zone, 1); 2]] {
            let mut cluster = Cluster::placed(&vec![(0, 2), (1, 2), (2, 2)], 1);
            cluster.add("main", &added, 1);
            assert_spread(&mut cluster, 4);
        }
    }
}

#[test]
fn cancelled_drain_spreads_a_cache_without_spares() {
    let mut cluster = Cluster::placed(&vec![(0, 1); 4], 1);
    let group = cluster.groups("main").remove(0);
    for store in &group {
        cluster.nodes.get_mut(&store.node).unwrap().zone = "1".into();
    }
    assert!(cluster.settle().is_empty());
    drain(&mut cluster, group[1].node);
    cluster.settle();
    cluster.carry_out(Step { action: Action::EndDrain(group[1].node), reason: Reason::Done });
    assert_spread(&mut cluster, 2);
}

#[test]
fn small_spare_in_another_zone_replaces_no_replica() {
    let mut cluster = Cluster::placed(&vec![(0, 1); 2], 1);
    cluster.add("main", &vec![(1, 1)], 1);
    cluster.nodes.get_mut(&NodeId(3)).unwrap().memory_mib -= 1;
    assert!(cluster.settle().is_empty());
    cluster.nodes.get_mut(&NodeId(3)).unwrap().memory_mib += 1;
    assert_spread(&mut cluster, 1);
}

#[test]
fn small_stores_are_not_traded_for_large_shards() {
    let mut cluster = Cluster::placed(&vec![(0, 1); 6], 1);
    let mut nodes: Vec<NodeId> = cluster.groups("main").concat().iter().map(|it| it.node).collect();
    cluster.add("main", &vec![(0, 1)], 1);
    nodes.push(NodeId(7));
    // Two large shards with one zone each, a small one with two zones, and a small spare.
    for (number, zone) in ["a", "a", "b", "b", "c", "b", "a"].into_iter().enumerate() {
        let node = cluster.nodes.get_mut(&nodes[number]).unwrap();
        node.zone = zone.into();
        node.memory_mib = if number < 4 { 1024 } else { 1023 };
    }
    let steps = cluster.settle();
    assert!(!steps.iter().any(|step| matches!(step.action, Action::Place { .. })), "{steps:?}");
}

/// Equal nodes with stores of 1024 MiB, and one replica for each shard.
fn filled(nodes: usize, stores: u8, slot_bytes: u64) -> Cluster {
    let mut cluster = Cluster { slot_bytes, ..Cluster::default() };
    cluster.add("main", &vec![(0, stores); nodes], 1);
    cluster.settle();
    cluster
}

fn set_memory(cluster: &mut Cluster, node: u64, memory_mib: u32) {
    cluster.nodes.get_mut(&NodeId(node)).unwrap().memory_mib = memory_mib;
}

#[test]
fn replacement_prefers_a_spare_that_holds_the_keys() {
    for (slot_bytes, last_mib, chosen) in [(50_000, 1024, 4), (1000, 1024, 3), (50_000, 512, 3)] {
        let mut cluster = filled(2, 1, slot_bytes);
        cluster.add("main", &vec![(0, 1); 2], 1);
        set_memory(&mut cluster, 3, 512);
        set_memory(&mut cluster, 4, last_mib);
        drain(&mut cluster, NodeId(2));
        cluster.settle();
        assert_eq!(cluster.groups("main")[0][1].node, NodeId(chosen));
    }
}

#[test]
fn drain_hands_over_to_a_store_that_holds_the_keys() {
    // The large store is a replica already, or a spare that has yet to get in sync.
    for replicas in [2, 1] {
        let mut cluster = Cluster { slot_bytes: 50_000, ..Cluster::default() };
        cluster.add("main", &vec![(0, 1); 3], replicas);
        cluster.settle();
        set_memory(&mut cluster, 2, 512);
        drain(&mut cluster, NodeId(1));
        cluster.settle();
        assert_eq!(cluster.map.shards[&0].primary.unwrap().store.node, NodeId(3));
    }
}

#[test]
fn surplus_replica_is_the_one_that_is_too_small() {
    let mut cluster = Cluster { slot_bytes: 50_000, ..Cluster::default() };
    cluster.add("main", &vec![(0, 1); 3], 2);
    cluster.settle();
    set_memory(&mut cluster, 3, 512);
    for node in cluster.nodes.values_mut() {
        node.policy.replicas = 1;
    }
    cluster.settle();
    assert_eq!(cluster.groups("main")[0][1].node, NodeId(2));
}

#[test]
fn full_cache_grows_only_onto_a_node_of_similar_size() {
    let mut cluster = filled(3, 2, 196_000);
    cluster.add("main", &vec![(0, 2)], 1);
    for (memory_mib, shards) in [(512, 3), (1000, 4)] {
        set_memory(&mut cluster, 4, memory_mib);
        cluster.settle();
        assert_eq!(cluster.groups("main").len(), shards);
    }
}

#[test]
fn balancing_promotes_no_replica_that_is_too_small() {
    let mut cluster = filled(2, 2, 100_000);
    cluster.down.insert(NodeId(2), secs(1));
    cluster.recover();
    cluster.down.clear();
    for (memory_mib, imbalance) in [(512, 2), (800, 0)] {
        set_memory(&mut cluster, 2, memory_mib);
        cluster.settle();
        assert_eq!(cluster.imbalance(&cluster.primaries()), imbalance);
    }
}

#[test]
fn hot_slot_is_named_and_stays() {
    let mut workload = Workload::new(1);
    workload.cpu_ns[77] = CORE;
    let moved = moved_slots(&workload.run(20));
    assert!(moved > 0 && workload.cluster.map.shards[&0].slot_set().contains(77));
    let reported = workload.cluster.statistics.shards.values();
    let hot = reported.filter_map(|it| it.hot_slot.as_ref()).map(|it| (it.slot, &it.key[..]));
    assert!(hot.eq([(77, &b"hot"[..])]));
}

#[test]
fn full_shard_gives_slots_away_after_three_minutes() {
    let mut cluster = Cluster::placed(&vec![(0, 2); 3], 1);
    let bytes = |slot: u16| if slot < 5000 { 180_000 } else { 40_000 };
    let mut purposes = BTreeMap::new();
    for minute in 0..10 {
        cluster.time += secs(60);
        for (id, shard) in cluster.map.shards.clone() {
            let total = SlotLoad { bytes: shard.slot_set().iter().map(bytes).sum(), cpu_ns: 0 };
            cluster.report(id, Load { total, ..Load::default() });
        }
        purposes.extend(cluster.settle().first().map(|step| (minute, step.reason)));
    }
    assert_eq!(purposes.first_key_value(), Some((&3, &Reason::Move(Purpose::Memory))));
    let sizes = cluster.map.shards.values().map(|it| it.slot_set().iter().map(bytes).sum::<u64>());
    assert!(sizes.clone().max().unwrap() * 3 * 10 <= sizes.sum::<u64>() * 11);
}

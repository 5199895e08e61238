//! Which copies a starting node waits for. Node 1 has the primary, 2 its replica, and 3 a spare.

use super::{N1, N2, N3, secs, store_of, world::World};
use crate::{DiskState, Policy};
use base::NodeId;

/// The replica restarts behind a broken link without `lost` writes, and node 3 without a map.
fn cluster_with_cut_off_replica(lost: usize) -> World {
    let mut world = World::new(0, &[1, 1, 1, 0, 0], Policy::default(), 0);
    world.leader = Some(NodeId(5));
    world.run(secs(5));
    world.settle();
    assert_eq!(world.shard(0).stores, [N1, N2].map(store_of));
    world.crash(N2, lost);
    world.cut(N1, N2);
    world.run(secs(6));
    world.start(N2);
    world.run(secs(5));
    world.crash(N3, usize::MAX);
    world.node(N3).rows.clear();
    world.start(N3);
    world
}

fn starting(world: &World) -> Vec<NodeId> {
    let is_starting = |id: &NodeId| world.nodes[id].plane.as_ref().unwrap().is_starting();
    world.nodes.keys().copied().filter(is_starting).collect()
}

#[test]
fn cut_off_replica_keeps_no_node_unready() {
    let mut world = cluster_with_cut_off_replica(0);
    world.run(secs(20));
    assert_eq!(starting(&world), [N2, N3]);
    world.run(secs(10));
    assert!(starting(&world).is_empty());
    world.cuts.clear();
    world.settle();
}

#[test]
fn cut_off_replica_without_files_keeps_its_own_node_unready() {
    let mut world = cluster_with_cut_off_replica(usize::MAX);
    world.run(secs(30));
    assert_eq!(starting(&world), [N2]);
}

#[test]
fn broken_off_full_sync_keeps_its_own_node_unready() {
    let mut world = cluster_with_cut_off_replica(usize::MAX);
    world.store(store_of(N2)).disk = DiskState::Replacing;
    world.run(secs(30));
    assert_eq!(starting(&world), [N2]);
}

#[test]
fn node_that_lost_its_disk_waits_for_a_second_copy() {
    let mut world = cluster_with_cut_off_replica(0);
    world.node(N3).members.successors.insert(NodeId(9), N3);
    world.run(secs(30));
    assert_eq!(starting(&world), [N3]);
    world.cuts.clear();
    world.run(secs(10));
    assert!(starting(&world).is_empty());
}

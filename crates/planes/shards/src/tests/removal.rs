//! The removal of a cache that has no node left.

use super::{N1, N2, N3, layout::Cluster, secs, store_of, world::World};
use crate::{Cause, Command, Policy, Request};
use base::{LogIndex, NodeId};

const N4: NodeId = NodeId(4);

/// Returns whether the cache is gone afterwards.
fn accept_loss(world: &mut World) -> bool {
    world.run(secs(10));
    assert_eq!(world.laws.map.caches.len(), 1, "only an operator removes a cache");
    assert!(world.nodes[&N4].plane.as_ref().unwrap().view.has_failed(0));
    world.request(N4, Request::AcceptLoss(0));
    world.run(secs(2));
    world.laws.map.caches.is_empty()
}

#[test]
fn accepted_loss_removes_a_cache_only_without_nodes() {
    let mut world = World::new(0, &[1, 1, 1, 0, 0, 0, 0], Policy::default(), 0);
    world.leader = Some(NodeId(7));
    world.run(secs(5));
    world.settle();
    assert_eq!(world.shard(0).stores, [N1, N2].map(store_of));
    for node in [N1, N2, N3] {
        world.crash(node, 0);
    }
    assert!(!accept_loss(&mut world), "its nodes are only down");
    world.removed = [N1, N2].into();
    assert!(!accept_loss(&mut world), "a member has announced a spare");
    world.crash(N4, 0);
    world.start(N4);
    assert!(!accept_loss(&mut world), "nothing is known of that member after a restart");
    world.removed.insert(N3);
    assert!(accept_loss(&mut world));
    assert!(world.laws.map.shards.is_empty());
}

#[test]
fn removal_spares_other_caches_and_a_later_one_with_its_name() {
    let mut cluster = Cluster::placed(&vec![(0, 1); 2], 1);
    cluster.add("queue", &vec![(0, 1); 2], 1);
    cluster.settle();
    for shard in [0, 1] {
        let store = cluster.map.shards[&shard].stores[0];
        cluster.promote(shard, store, Cause::Loss);
    }
    // This cluster gives all shards the same lineage.
    cluster.map.losses[0].lineage = 1;
    let main = cluster.groups("main");
    let removal = Command::RemoveCache { cache: "queue".into(), seen: cluster.map.version };
    cluster.apply(removal.clone());
    assert_eq!((cluster.groups("main"), cluster.map.shards.len()), (main, 1));
    assert_eq!(Vec::from_iter(cluster.map.open_losses().map(|loss| loss.shard)), [0]);

    cluster.settle();
    assert_eq!(cluster.groups("queue").len(), 1);
    let index = LogIndex(cluster.map.version.0 + 1);
    assert!(!cluster.map.apply(index, removal));
}

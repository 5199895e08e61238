//! The removal of a cache that has no node left.

use super::{
    N1, N2, N3,
    layout::Cluster,
    node_stores, secs,
    store::Store,
    store_of,
    world::{Event, World},
};
use crate::{Cause, Command, Policy, RemovalRefusal, Request, ShardChange};
use base::{LogIndex, NodeId};

const N4: NodeId = NodeId(4);
const LEADER: NodeId = NodeId(7);

/// A cluster whose only shard is on `N1` and `N2`, which are down. `N3` has this many spares.
fn without_shard_nodes(spares: u8) -> World {
    let mut world = World::new(0, &[1, 1, spares, 0, 0, 0, 0], Policy::default(), 0);
    world.leader = Some(LEADER);
    world.run(secs(5));
    world.settle();
    assert_eq!(world.shard(0).stores, [N1, N2].map(store_of));
    world.crash(N1, 0);
    world.crash(N2, 0);
    world
}

fn removal(world: &World) -> Request {
    Request::RemoveCache(world.shard(0).cache.clone())
}

fn remove(world: &mut World, node: NodeId) -> Result<(), RemovalRefusal> {
    world.run(secs(10));
    assert_eq!(world.laws.map.caches.len(), 1, "only an operator removes a cache");
    world.request(node, removal(world));
    world.run(secs(2));
    let outcome = world.node(node).removal.take().expect("a reply");
    assert_eq!(world.laws.map.caches.is_empty(), outcome.is_ok());
    outcome
}

/// Restarts `N3` with an empty store, and adds that to the shard.
fn rejoin(world: &mut World) {
    let store = store_of(N3);
    world.crash(N3, 0);
    world.node(N3).settings.stores = Some(node_stores(1, Policy::default()));
    world.stores.insert(store, Store::default());
    world.events.schedule(world.now, Event::Turn(store));
    world.start(N3);
    let change = ShardChange::Place([N1, N2, N3].map(store_of).into());
    world.commit(Command::Change { shard: 0, expected: world.shard(0).version, change });
}

#[test]
fn cache_is_removed_only_without_nodes() {
    let mut world = without_shard_nodes(1);
    world.crash(N3, 0);
    assert_eq!(remove(&mut world, N4), Err(RemovalRefusal::HasNodes), "they are only down");
    world.removed = [N1, N2].into();
    assert_eq!(remove(&mut world, N4), Err(RemovalRefusal::HasNodes), "a member has a spare");
    world.crash(N4, 0);
    world.start(N4);
    assert_eq!(remove(&mut world, N4), Err(RemovalRefusal::UnknownMember(N3)));
    world.removed.insert(N3);
    let again = removal(&world);
    assert_eq!(remove(&mut world, N4), Ok(()));
    assert!(world.laws.map.shards.is_empty());
    world.request(N4, again);
    assert_eq!(world.node(N4).removal, Some(Err(RemovalRefusal::NotInMap)));
}

#[test]
fn accepted_loss_removes_no_cache() {
    let mut world = without_shard_nodes(0);
    world.removed = [N1, N2].into();
    world.run(secs(10));
    assert!(world.nodes[&N4].plane.as_ref().unwrap().view.has_failed(0));
    world.request(N4, Request::AcceptLoss(0));
    world.run(secs(2));
    assert_eq!(world.laws.map.caches.len(), 1);
}

/// The operator has seen a cache without nodes. The shard now waits for the keys of its former
/// stores, and the removal must not give them up.
#[test]
fn rejoin_before_the_request_causes_no_promotion() {
    let mut world = without_shard_nodes(0);
    world.removed = [N1, N2].into();
    world.run(secs(10));
    let epoch = world.shard(0).epoch;
    rejoin(&mut world);
    assert_eq!(remove(&mut world, N3), Err(RemovalRefusal::HasNodes));
    world.run(secs(10));
    assert_eq!(world.shard(0).epoch, epoch);

    world.request(N3, Request::AcceptLoss(0));
    world.run(secs(10));
    assert_eq!(world.laws.map.open_losses().count(), 1, "only the consent was missing");
}

#[test]
fn rejoin_before_the_entry_keeps_the_cache() {
    let mut world = without_shard_nodes(0);
    world.removed = [N1, N2].into();
    world.run(secs(10));
    world.hold(N4, LEADER);
    world.request(N4, removal(&world));
    let held = world.held.remove(&(N4, LEADER)).unwrap();
    rejoin(&mut world);
    world.deliver(held);
    world.run(secs(2));
    assert_eq!(world.node(N4).removal, Some(Err(RemovalRefusal::Changed)));
    assert!(world.shard(0).stores.contains(&store_of(N3)));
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

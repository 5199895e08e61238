//! The last copy of a shard's keys is never overwritten, and a copy that exists is used.
//!
//! Three machines run one shard. Store `n` is on machine `n`.

use crate::auto::{POWER_LOSS, finish, layout, seconds, start};
use aof::Directory;
use base::{Duration, LogIndex};
use shards::{Acks, Cause, Policy, Request};
use sim::{CacheLayout, Fault, World};
use store::Persist;

pub fn one_shard(acks: Acks, replicas: u8) -> CacheLayout {
    let auto = Some(Policy { acks, replicas, ..Policy::default() });
    CacheLayout {
        stores_per_machine: 1,
        clients: 3,
        auto,
        persist: Persist::Always,
        ..layout(acks)
    }
}

/// The primary, a replica, and the third store.
pub fn roles(world: &World) -> [usize; 3] {
    let replica = (0..3).find(|store| world.primary_of(*store).is_some()).expect("a replica");
    let primary = world.primary_of(replica).expect("just found");
    [primary, replica, 3 - primary - replica]
}

fn cause(world: &World) -> Cause {
    world.shards().expect("a node runs").map.shards[&0].primary.expect("a primary").cause
}

/// Whether any store acknowledges a write within this time.
pub fn writes_within(world: &mut World, limit: Duration) -> bool {
    let since = world.now();
    world.run(limit);
    !world.writers_since(since).is_empty()
}

#[test]
fn successor_with_a_full_disk_overwrites_nothing() {
    // In the shorter time, the primary cannot learn of the full disk.
    for writing_ms in [200, 6000] {
        let mut world = start(1, one_shard(Acks::Replica, 1));
        let [primary, replica, _] = roles(&world);
        world.fill_store_disk(replica, true);
        world.run(Duration::from_millis(writing_ms));
        world.stop_machine(primary, Fault::Kill);
        world.run(seconds(9));
        world.stop_in_order(replica);
        world.fill_store_disk(replica, false);
        world.power_on(replica);
        world.run(seconds(10));
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn primary_without_room_hands_over_to_a_replica_with_room() {
    let mut world = start(2, CacheLayout { clients: 1, ..layout(Acks::Primary) });
    let replica = (0..6).find(|store| world.primary_of(*store).is_some()).expect("a replica");
    let primary = world.primary_of(replica).expect("just found");
    let since = world.now();
    for store in [replica, primary] {
        world.set_store_quota(store, 0);
        world.run(seconds(3));
    }
    assert!(world.promoted_since(since).is_empty(), "the replica has no room either");
    world.set_store_quota(replica, u64::MAX);
    world.run(seconds(4));
    assert_eq!(world.shard_primary(replica), Some(replica));
    world.run(seconds(35));
    assert!(!world.promoted_since(since).contains(&primary), "balancing does not undo it");
    world.set_store_quota(primary, u64::MAX);
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn primary_with_a_full_disk_hands_over() {
    let mut world = start(2, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    world.fill_store_disk(primary, true);
    world.run(seconds(3));
    assert_eq!((world.shard_primary(replica), cause(&world)), (Some(replica), Cause::Handover));
    assert!(world.shards().unwrap().map.shards[&0].in_sync.is_empty());
    world.fill_store_disk(primary, false);
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn primary_with_a_hung_disk_is_replaced() {
    let mut world = start(3, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    world.stall_store_disk(primary, seconds(20));
    world.run(seconds(16));
    assert_eq!(world.shard_primary(replica), Some(replica));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn disk_that_hangs_in_a_full_sync_keeps_no_node_unready() {
    let mut world = start(3, CacheLayout { clients: 1, ..one_shard(Acks::Primary, 1) });
    let [_, replica, _] = roles(&world);
    let is_starting = |world: &World| world.shards_at(replica).expect("it runs").is_starting;
    // Before its first checkpoint, the node would count as new, and must wait for its copy.
    world.run(seconds(70));
    world.stop_machine(replica, Fault::Kill);
    world.wipe_store(replica);
    world.power_on(replica);
    world.await_cache("the store runs", |world| world.probe_store(replica).is_some());
    world.stall_store_disk(replica, seconds(50));
    world.run(seconds(25));
    assert!(is_starting(&world));
    world.run(seconds(20));
    assert!(!is_starting(&world));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn stopping_primary_waits_for_a_stalled_replica() {
    for acks in [Acks::Primary, Acks::Replica] {
        let mut world = start(4, one_shard(acks, 1));
        let [primary, replica, _] = roles(&world);
        world.hang_store(replica, Duration::from_millis(2000));
        world.run(Duration::from_millis(200));
        world.stop_in_order(primary);
        assert_eq!((world.shard_primary(replica), cause(&world)), (Some(replica), Cause::Handover));
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn stop_without_a_successor_is_no_worse_than_a_crash() {
    let mut world = start(5, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    world.hang_store(replica, seconds(10));
    world.run(Duration::from_millis(200));
    world.stop_in_order(primary);
    assert!(writes_within(&mut world, seconds(12)));
    finish(world);
}

#[test]
fn writes_do_not_wait_for_a_departed_primary() {
    for is_graceful in [true, false] {
        let mut world = start(6, one_shard(Acks::Replica, 2));
        let [primary, ..] = roles(&world);
        let since = world.now();
        if is_graceful {
            world.stop_in_order(primary);
        } else {
            world.stop_machine(primary, Fault::Kill);
        }
        world.await_cache("a promotion", |world| !world.promoted_since(since).is_empty());
        world.run(Duration::from_millis(200));
        assert!(writes_within(&mut world, seconds(1)), "graceful: {is_graceful}");
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn spare_replaces_a_replica_behind_a_broken_link() {
    let mut world = start(7, one_shard(Acks::Replica, 1));
    let [primary, replica, spare] = roles(&world);
    world.split(&[&[primary], &[replica]]);
    world.run(seconds(25));
    assert!(writes_within(&mut world, seconds(2)));
    assert_eq!(world.primary_of(spare), Some(primary));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn last_replica_takes_over_with_all_acknowledged_writes() {
    let mut world = start(8, one_shard(Acks::Replica, 1));
    let [primary, replica, _] = roles(&world);
    world.stop_in_order(replica);
    world.run(seconds(6));
    world.stop_machine(primary, POWER_LOSS);
    world.power_on(replica);
    world.run(seconds(12));
    assert_eq!((world.shard_primary(replica), cause(&world)), (Some(replica), Cause::Failover));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn last_replica_without_its_tail_waits_for_the_primary() {
    let mut world = start(9, one_shard(Acks::Replica, 1));
    let [primary, replica, _] = roles(&world);
    world.stall_store_disk(replica, seconds(1));
    world.run(Duration::from_millis(500));
    world.stop_machine(replica, POWER_LOSS);
    world.run(seconds(6));
    world.stop_machine(primary, POWER_LOSS);
    world.power_on(replica);
    world.run(seconds(12));
    assert_eq!(world.shard_primary(replica), Some(primary));
    assert_eq!(finish(world).lost, 0);
}

/// Promotes an emptied replica while the primary is down, and starts the primary again.
fn accept_loss(world: &mut World, primary: usize, replica: usize) {
    world.stop_machine(primary, Fault::Kill);
    world.stop_machine(replica, Fault::Kill);
    world.wipe_store(replica);
    world.power_on(replica);
    world.run(seconds(12));
    world.request_shards(replica, Request::AcceptLoss(0));
    world.run(seconds(3));
    assert_eq!(cause(world), Cause::Loss);
    world.power_on(primary);
    // The power fails between the copy of the old files and the completion of the new ones.
    world.run_until(seconds(3), |world| {
        !world.store_directory(primary).names("lost+found").unwrap().is_empty()
    });
    world.stop_machine(primary, POWER_LOSS);
    world.power_on(primary);
    world.run(seconds(6));
}

#[test]
fn lost_keys_are_kept_until_the_loss_is_acknowledged() {
    let mut world = start(10, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    let copies = |world: &World| world.store_directory(primary).names("lost+found").unwrap();
    let open_losses = |world: &World| world.shards().unwrap().map.open_losses().count();
    accept_loss(&mut world, primary, replica);
    let first = copies(&world);
    let log = format!("lost+found/{}/appendonly.aof.1.incr.aof", first[0]);
    let log = world.store_directory(primary).read(&log);
    assert!(String::from_utf8_lossy(&log).contains("key15"));

    world.command_store(primary, "CLUSTER FAILOVER");
    world.run(seconds(2));
    accept_loss(&mut world, primary, replica);
    assert_eq!((&copies(&world), open_losses(&world)), (&first, 2));

    world.request_shards(replica, Request::AcknowledgeLoss(0, None));
    world.heal_cache();
    assert_eq!((copies(&world).len(), open_losses(&world)), (1, 1));
    assert_ne!(copies(&world), first);
    finish(world);
}

#[test]
fn future_epoch_acknowledges_no_loss() {
    let mut world = start(10, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    accept_loss(&mut world, primary, replica);
    let seen = world.shards().unwrap().map.open_losses().next().unwrap().epoch;
    for (epoch, open) in [(LogIndex(u64::MAX), 1), (seen, 0)] {
        world.request_shards(replica, Request::AcknowledgeLoss(0, Some(epoch)));
        world.run(seconds(2));
        assert_eq!(world.shards().unwrap().map.open_losses().count(), open, "{epoch:?}");
    }
}

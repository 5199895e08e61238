//! Promotions that rest on the files of a restarted store, while another store is silent or
//! damaged.
//!
//! Unless a test says otherwise, three machines run one shard, and store `n` is on machine `n`.

use crate::{
    auto::{POWER_LOSS, finish, layout, seconds, start},
    last_copy::{one_shard, roles, writes_within},
};
use aof::Directory;
use shards::{Acks, Request};
use sim::{CacheLayout, Fault, LogDamage, World};
use store::Persist;

fn stop_all(world: &mut World, fault: Fault) {
    for machine in 0..3 {
        world.stop_machine(machine, fault);
    }
}

fn start_without(world: &mut World, absent: usize) {
    for machine in (0..3).filter(|machine| *machine != absent) {
        world.power_on(machine);
    }
}

fn open_losses(world: &World) -> usize {
    world.shards().expect("a node runs").map.open_losses().count()
}

fn copies(world: &World, store: usize) -> usize {
    world.store_directory(store).names("lost+found").unwrap().len()
}

fn warnings(world: &mut World, machine: usize) -> String {
    world.request(machine, http::Method::GET, "/v1/warnings", seconds(6)).expect("a reply").text
}

/// Ends the writes of a store until it restarts, and lets its replicas catch up.
fn pause_writes(world: &mut World, store: usize) {
    world.command_store(store, "CLIENT PAUSE 60000 WRITE");
    world.run(seconds(1));
}

#[test]
fn longer_copy_survives_a_truncated_successor() {
    let mut world = start(1, CacheLayout { clients: 1, ..one_shard(Acks::Durable, 1) });
    world.check_cache_history(false);
    let [primary, replica, _] = roles(&world);
    // The second copy must neither replace the first, nor keep the store out of sync.
    for round in 1..=2 {
        world.run(seconds(15));
        stop_all(&mut world, POWER_LOSS);
        world.damage_store(replica, LogDamage::Truncated);
        start_without(&mut world, primary);
        world.await_cache("a promotion", |world| world.shard_primary(replica) == Some(replica));
        world.run(seconds(4));
        assert_eq!(open_losses(&world), round - 1, "nothing points to a loss yet");
        world.heal_cache();
        assert_eq!((copies(&world, primary), open_losses(&world)), (round, round));
        world.request_shards(primary, Request::HandOver { shard: 0, to: None });
    }
    assert!(warnings(&mut world, primary).contains("data-loss"));
    assert!(finish(world).lost > 0);
}

#[test]
fn late_store_that_became_a_spare_sets_its_files_aside() {
    let mut world = start(1, CacheLayout { clients: 1, ..one_shard(Acks::Durable, 1) });
    world.check_cache_history(false);
    let [primary, replica, _] = roles(&world);
    world.run(seconds(15));
    stop_all(&mut world, POWER_LOSS);
    world.damage_store(replica, LogDamage::Truncated);
    start_without(&mut world, primary);
    world.run(seconds(35));
    // A restart finds the copy that it has made before.
    for _ in 0..2 {
        world.heal_cache();
        assert_eq!(world.shard_primary(primary), None, "it is a spare");
        assert_eq!((copies(&world, primary), open_losses(&world)), (1, 1));
        world.stop_machine(primary, POWER_LOSS);
    }
    finish(world);
}

#[test]
fn late_store_without_further_writes_causes_no_alarm() {
    let mut world = start(2, one_shard(Acks::Durable, 1));
    let [primary, replica, _] = roles(&world);
    pause_writes(&mut world, primary);
    stop_all(&mut world, POWER_LOSS);
    start_without(&mut world, primary);
    world.await_cache("a promotion", |world| world.shard_primary(replica) == Some(replica));
    world.heal_cache();
    assert_eq!(world.shards().unwrap().map.losses, []);
    assert_eq!(copies(&world, primary), 0);
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn default_cache_recovers_with_two_of_three_nodes() {
    let mut world = start(3, CacheLayout { clients: 2, ..layout(Acks::Primary) });
    for store in 0..6 {
        if world.primary_of(store).is_none() {
            pause_writes(&mut world, store);
        }
    }
    stop_all(&mut world, Fault::Stop);
    let since = world.now();
    start_without(&mut world, 2);
    world.run(seconds(28));
    assert_eq!(world.promoted_since(since).len(), 1, "two shards wait for the third node");
    world.run(seconds(15));
    assert_eq!((world.writers_since(since).len(), open_losses(&world)), (3, 2));
    world.heal_cache();
    assert_eq!(open_losses(&world), 0, "the third node had nothing more");
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn skipped_primary_keeps_its_further_writes() {
    let mut world = start(4, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    world.stop_machine(replica, POWER_LOSS);
    world.run(seconds(1));
    stop_all(&mut world, POWER_LOSS);
    start_without(&mut world, primary);
    assert!(writes_within(&mut world, seconds(42)));
    world.heal_cache();
    assert_eq!((copies(&world, primary), open_losses(&world)), (1, 1));
    assert!(finish(world).lost > 0);
}

/// Only the setting with which the files were written counts.
#[test]
fn primary_resumes_alone_only_with_synced_files() {
    for (before, after) in
        [(Persist::Always, Persist::Everysec), (Persist::Everysec, Persist::Always)]
    {
        let mut world = start(5, CacheLayout { persist: before, ..one_shard(Acks::Replica, 1) });
        let [_, replica, _] = roles(&world);
        stop_all(&mut world, Fault::Stop);
        world.set_cache_persist(after);
        let since = world.now();
        start_without(&mut world, replica);
        world.run(seconds(42));
        assert_eq!(world.promoted_since(since).is_empty(), before == Persist::Everysec);
        assert_eq!(open_losses(&world), 0);
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn damaged_store_is_named_and_skipped() {
    let mut world = start(6, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    stop_all(&mut world, Fault::Stop);
    world.damage_store(primary, LogDamage::Corrupt);
    let operations = world.store_directory(primary).operations();
    for machine in 0..3 {
        world.power_on(machine);
    }
    assert!(writes_within(&mut world, seconds(45)));
    let warnings = warnings(&mut world, replica);
    assert!(warnings.contains("incr.aof is damaged at byte"), "{warnings}");
    assert_eq!(world.store_directory(primary).operations(), operations, "the files are untouched");
    world.stop_machine(primary, Fault::Kill);
    world.wipe_store(primary);
    world.heal_cache();
    assert_eq!(open_losses(&world), 1, "nobody knows what the files had");
    finish(world);
}

#[test]
fn truncated_log_never_loses_writes_silently() {
    for seed in testkit::seeds(0..6) {
        let acks = [Acks::Primary, Acks::Replica, Acks::Durable][seed as usize % 3];
        let mut world = start(seed, CacheLayout { clients: 2, ..one_shard(acks, 1) });
        world.check_cache_history(false);
        world.run(seconds(5));
        let [primary, replica, _] = roles(&world);
        let [damaged, late] = if seed % 2 == 0 { [primary, replica] } else { [replica, primary] };
        pause_writes(&mut world, primary);
        stop_all(&mut world, POWER_LOSS);
        world.damage_store(damaged, LogDamage::Truncated);
        start_without(&mut world, late);
        world.run(seconds(42));
        world.heal_cache();
        let is_kept = copies(&world, late) == 1;
        let is_reported = open_losses(&world) == 1;
        assert!(world.lost_cache_writes() == 0 || is_kept && is_reported, "seed {seed}");
        finish(world);
    }
}

//! A primary that is busy or paused does not blame its replica for late confirmations.

use crate::{
    auto::{finish, layout, seconds, start},
    last_copy::{one_shard, roles},
};
use base::Duration;
use shards::{Acks, Request};
use sim::{CacheLayout, World};
use store::Persist;

/// Checks that no in-sync list changes during a delay of a primary, or after it.
fn assert_replica_stays(delay: impl Fn(&mut World, usize)) {
    for acks in [Acks::Primary, Acks::Replica] {
        let mut world = start(1, CacheLayout { persist: Persist::Always, ..layout(acks) });
        let primary = world.shard_primary(0).expect("it has one");
        let version = |world: &World| world.shards().expect("a node runs").map.version;
        world.run(seconds(1));
        let before = version(&world);
        delay(&mut world, primary);
        world.run(seconds(7));
        assert_eq!(version(&world), before, "{acks:?}");
        assert_eq!(finish(world).lost, 0);
    }
}

const LONG_SCRIPT: &str = "EVAL \"for i = 1, 50000 do redis.call('ping') end\" 0";

/// Commands take no time in the simulator. Each of these stops stretches a script by 200 ms.
fn stretch_script(world: &mut World, store: usize, stops: usize) {
    for _ in 0..stops {
        world.run(Duration::from_micros(400));
        world.hang_store(store, Duration::from_millis(200));
        world.run(Duration::from_millis(200));
    }
}

#[test]
fn replica_stays_in_sync_during_a_long_script() {
    assert_replica_stays(|world, primary| {
        world.command_store(primary, LONG_SCRIPT);
        stretch_script(world, primary, 24);
    });
}

#[test]
fn handover_waits_for_a_long_script() {
    let mut world = start(1, one_shard(Acks::Primary, 1));
    let [primary, replica, _] = roles(&world);
    world.command_store(primary, LONG_SCRIPT);
    stretch_script(&mut world, primary, 2);
    world.request_shards(primary, Request::HandOver { shard: 0, to: None });
    for _ in 0..12 {
        // A thread resumes after a random delay. Like a real script, this one lets it report.
        world.run(Duration::from_millis(1));
        stretch_script(&mut world, primary, 1);
    }
    assert_eq!(world.shard_primary(replica), Some(primary), "the script is still running");
    world.run(seconds(3));
    assert_eq!(world.shard_primary(replica), Some(replica));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn replica_stays_in_sync_during_client_pause() {
    assert_replica_stays(|world, primary| world.command_store(primary, "CLIENT PAUSE 5000 ALL"));
}

#[test]
fn replica_stays_in_sync_during_a_slow_fsync() {
    assert_replica_stays(|world, primary| world.stall_store_disk(primary, seconds(5)));
}

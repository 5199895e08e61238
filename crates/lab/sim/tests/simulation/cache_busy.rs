//! A primary that is busy or paused does not blame its replica for late confirmations.

use crate::auto::{finish, layout, seconds, start};
use base::Duration;
use shards::Acks;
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

#[test]
fn replica_stays_in_sync_during_a_long_script() {
    assert_replica_stays(|world, primary| {
        world.command_store(primary, "EVAL \"for i = 1, 50000 do redis.call('ping') end\" 0");
        // Commands take no time in the simulator. These short stops stretch the script to 4.8 s.
        for _ in 0..24 {
            world.run(Duration::from_micros(400));
            world.hang_store(primary, Duration::from_millis(200));
            world.run(Duration::from_millis(200));
        }
    });
}

#[test]
fn replica_stays_in_sync_during_client_pause() {
    assert_replica_stays(|world, primary| world.command_store(primary, "CLIENT PAUSE 5000 ALL"));
}

#[test]
fn replica_stays_in_sync_during_a_slow_fsync() {
    assert_replica_stays(|world, primary| world.stall_store_disk(primary, seconds(5)));
}

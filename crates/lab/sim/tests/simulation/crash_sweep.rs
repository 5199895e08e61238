//! Power loss after each disk operation of a few publishes. Acknowledged writes exist afterwards.

use crate::common::{acknowledged, assert_sound, crashes, finish, publisher, started_disk, world};
use base::{Duration, Instant};
use sim::{Fault, World};
use storage::{SimDisk, Survivors};

const PUBLISHES: u64 = 14;

/// Number of disk operations of the whole workload, including the start.
fn operations(disk: &SimDisk) -> u64 {
    let mut world = world(7, disk);
    let before = world.disk().operations();
    let client = world.add_config_client(publisher(PUBLISHES, 3_000));
    finish(&mut world, client);
    assert_eq!(acknowledged(&world).len(), PUBLISHES as usize);
    world.disk().operations() - before
}

fn first_start(survivors: Survivors) {
    let operations = started_disk().operations();
    let empty = || SimDisk::new(sim::seeded(5));
    let mut world = World::with_disk(sim::seeded(6), empty(), crate::common::settings(), false);
    assert!(world.run_until(Duration::from_secs(10), World::is_ready));
    let all = operations.max(world.disk().operations());
    for after in 0..all {
        let mut world = World::with_disk(sim::seeded(6), empty(), crate::common::settings(), false);
        world.arm_power_loss(after, survivors);
        let client = world.add_config_client(publisher(1, 100));
        finish(&mut world, client);
        assert_sound(&world, &format!("first start, power loss after {after}, {survivors:?}"));
    }
}

#[test]
fn first_start_after_power_loss_succeeds() {
    for survivors in [Survivors::None, Survivors::TornLast, Survivors::Random] {
        first_start(survivors);
    }
}

fn sweep(survivors: Survivors) {
    let disk = started_disk();
    let all = operations(&disk);
    assert!(all > 60, "{all} operations are too few for a sweep");
    let mut crashed = 0;
    for after in 0..all {
        let mut world = world(7, &disk);
        world.arm_power_loss(after, survivors);
        let client = world.add_config_client(publisher(PUBLISHES, 3_000));
        finish(&mut world, client);
        crashed += crashes(&world);
        assert_sound(&world, &format!("power loss after {after} operations, {survivors:?}"));
    }
    assert!(crashed as u64 == all, "only {crashed} of {all} crash points were reached");
}

#[test]
fn acknowledged_writes_survive_loss_of_unsynced_data() {
    sweep(Survivors::None);
}

#[test]
fn acknowledged_writes_survive_a_torn_write() {
    sweep(Survivors::TornLast);
}

#[test]
fn acknowledged_writes_survive_random_data_loss() {
    sweep(Survivors::Random);
}

#[test]
fn acknowledged_writes_survive_kill_at_any_moment() {
    let disk = started_disk();
    for millis in 0..120 {
        let mut world = world(7, &disk);
        world.plan(Instant::START.after(Duration::from_micros(millis * 1_700)), Fault::Kill);
        let client = world.add_config_client(publisher(PUBLISHES, 3_000));
        finish(&mut world, client);
        assert_eq!(crashes(&world), 1);
        assert_sound(&world, &format!("killed after {millis} steps"));
    }
}

#[test]
fn acknowledged_writes_survive_a_start_on_a_full_disk() {
    let disk = started_disk();
    for after in 0..operations(&disk) {
        for reserve in [false, true] {
            let what = format!("power loss after {after} operations, reserve taken: {reserve}");
            let mut world = world(7, &disk);
            world.arm_power_loss(after, Survivors::Random);
            let client = world.add_config_client(publisher(PUBLISHES, 3_000));
            assert!(world.run_until(Duration::from_secs(120), |it| crashes(it) > 0), "{what}");
            world.plan(world.now(), Fault::FillDisk { reserve });
            let serves = world.run_until(Duration::from_secs(10), World::is_ready);
            assert_eq!(serves, !reserve, "{what}");
            world.plan(world.now(), Fault::FreeDisk);
            finish(&mut world, client);
            assert_sound(&world, &what);
        }
    }
}

//! A running cache changes between the modes `manual` and `auto`, while clients write.

use crate::auto::{POWER_LOSS, finish, seconds, start};
use base::Duration;
use shards::{Acks, Request, Switch, Veto};
use sim::{CacheLayout, Endpoint, Fault, World};
use store::Persist;

fn manual(seed: u64, persist: Persist) -> World {
    let layout = CacheLayout { is_adoptable: true, persist, ..crate::auto::layout(Acks::Primary) };
    let mut world = start(seed, layout);
    world.run(seconds(2));
    world
}

fn last(world: &World) -> Option<Switch> {
    world.shards()?.map.switches.last.clone()
}

/// Asks for the other mode, and runs until a node has applied the entry that opens the switch.
fn open(world: &mut World) {
    let before = last(world);
    for _ in 0..20 {
        world.request_shards(0, Request::Switch { is_adoption: !world.is_auto() });
        if world.run_until(seconds(1), |world| last(world) != before) {
            return;
        }
    }
    panic!("no switch has opened: {:?}", world.violations());
}

fn outcome(world: &mut World) -> Result<(), Veto> {
    world.await_cache("a decision", |world| last(world).is_some_and(|it| it.outcome.is_some()));
    world.heal_cache();
    let outcome = last(world).and_then(|switch| switch.outcome);
    outcome.unwrap_or_else(|| panic!("violation: {:?}", world.violations())).map_err(|it| it.veto)
}

fn switch(world: &mut World) -> Result<(), Veto> {
    open(world);
    outcome(world)
}

/// Kills the node of a primary, and waits for a failover.
fn fail_over(world: &mut World) {
    let (replica, primary) =
        (0..6).find_map(|it| Some((it, world.primary_of(it)?))).expect("a pair");
    let since = world.now();
    world.stop_machine(primary % 3, Fault::Kill);
    world.await_cache("a failover", |world| world.writers_since(since).contains(&replica));
    world.heal_cache();
}

#[test]
fn switches_cause_no_error_and_no_full_sync() {
    for persist in [Persist::Everysec, Persist::Always] {
        let mut world = manual(1, persist);
        let errors = world.cache_errors();
        for is_auto in [true, false, true, false] {
            open(&mut world);
            let copies =
                |world: &World| (0..6).any(|it| world.probe_store(it).unwrap().replaces_files);
            assert!(!world.run_until(seconds(3), copies));
            assert_eq!((outcome(&mut world), world.is_auto()), (Ok(()), is_auto));
        }
        let errors = world.cache_errors() - errors;
        assert_eq!((finish(world).lost, errors), (0, 0));
    }
}

#[test]
fn cache_fails_over_after_each_switch() {
    for switches in [1, 2] {
        let mut world = manual(2, Persist::Always);
        (0..switches).for_each(|_| assert_eq!(switch(&mut world), Ok(())));
        world.run(seconds(2));
        fail_over(&mut world);
        finish(world);
    }
}

#[test]
fn cache_that_never_had_buses_is_released() {
    let mut world = start(3, crate::auto::layout(Acks::Primary));
    world.add_buses();
    for machine in 0..3 {
        world.stop_in_order(machine);
        if machine == 1 {
            world.wipe_store(1);
        }
        world.heal_cache();
        world.move_any_key(0);
        world.run(seconds(1));
    }
    assert_eq!((switch(&mut world), world.is_auto()), (Ok(()), false));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn veto_or_silence_cancels_an_adoption() {
    let mut world = manual(4, Persist::Always);
    world.command_store(0, &format!("CLUSTER SETSLOT 0 MIGRATING {:040x}", 2));
    assert_eq!(switch(&mut world), Err(Veto::Migrating));
    world.command_store(0, "CLUSTER SETSLOT 0 STABLE");
    world.hang_store(4, seconds(5));
    assert_eq!(switch(&mut world), Err(Veto::Silent));
    world.run(seconds(6));
    assert_eq!(switch(&mut world), Ok(()));
    assert_eq!(finish(world).lost, 0);
}

/// The disks lag behind, and the power fails as soon as the map has the cache.
#[test]
fn adopted_keys_survive_a_power_loss() {
    let mut world = manual(5, Persist::Everysec);
    (0..6).for_each(|store| world.stall_store_disk(store, Duration::from_millis(700)));
    open(&mut world);
    assert!(world.run_until(seconds(3), World::is_auto));
    (0..3).for_each(|machine| world.stop_machine(machine, POWER_LOSS));
    assert_eq!(finish(world).lost, 0);
}

/// The state of each party. It changes with each step of a switch.
fn progress(world: &World) -> impl PartialEq + use<> {
    let store = |store| {
        let probe =
            world.probe_store(store).map(|it| (it.map_version.is_some(), it.lease.is_some()));
        (
            probe,
            world.read_bus(store, slots::Bus::sealed),
            world.shards_at(store % 3).map(|it| it.map.version),
        )
    };
    (0..6).map(store).collect::<Vec<_>>()
}

/// Each case is one combination of direction, step, fault and machine.
fn interrupt(case: u64) {
    let (is_release, fault, machine, step) =
        (case % 2 == 1, case / 2 % 4, (case / 8 % 3) as usize, case / 8 % 32);
    let mut world = manual(case, Persist::Always);
    if is_release {
        assert_eq!(switch(&mut world), Ok(()));
    }
    open(&mut world);
    for _ in 0..step {
        let before = progress(&world);
        world.run_until(Duration::from_millis(200), |world| progress(world) != before);
    }
    match fault {
        0 => (0..3).for_each(|machine| world.stop_machine(machine, POWER_LOSS)),
        1 => world.stop_machine(machine, Fault::Kill),
        2 => world.stop_machine(machine, Fault::Pause(seconds(8))),
        _ => world.split_cache(|it| it == Endpoint::Machine(machine)),
    }
    world.run(seconds(9));
    world.heal_cache();
    if outcome(&mut world).is_err() {
        world.run(seconds(6));
        assert_eq!(switch(&mut world), Ok(()));
    }
    assert_eq!(world.is_auto(), !is_release);
    let lost = finish(world).lost;
    // A failover may lose the last write of each client.
    assert!(lost <= if fault == 0 { 0 } else { 6 }, "{lost} writes are lost");
}

#[test]
fn switch_survives_each_fault_at_each_step() {
    for case in testkit::seeds(0..256) {
        interrupt(case);
    }
}

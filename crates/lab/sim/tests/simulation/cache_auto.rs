//! The cache in the mode `auto` under faults: nodes and stores in one world. `sim::cache` has the
//! laws that every run checks.
//!
//! Unless a test says otherwise, three machines run two stores each, which form three shards. Store
//! `n` is on machine `n % 3`.

use crate::auto::{POWER_LOSS, finish, layout, seconds, start};
use base::Duration;
use journal::{Promotion, ShardEvent};
use shards::{Acks, Cause, Policy};
use sim::{CacheLayout, Endpoint, Fault, Suspension, World};
use store::Persist;

/// The primary and the replica of the shard of store 0.
fn pair(world: &World) -> (usize, usize) {
    let primary = world.shard_primary(0).expect("it has one");
    (primary, (0..6).find(|store| world.primary_of(*store) == Some(primary)).expect("a replica"))
}

fn causes(world: &World) -> Vec<Cause> {
    let view = world.shards().expect("a node runs");
    view.map.shards.values().filter_map(|shard| Some(shard.primary?.cause)).collect()
}

/// Time until this store acknowledges a write.
fn await_write(world: &mut World, store: usize) -> Duration {
    let since = world.now();
    world.await_cache("a write", |world| world.writers_since(since).contains(&store));
    world.now().since(since)
}

#[test]
fn new_nodes_form_a_cache() {
    for (machines, shards) in [(1, 2), (2, 2), (3, 3)] {
        let world = start(1, CacheLayout { machines, login: true, ..layout(Acks::Primary) });
        assert_eq!(causes(&world), vec![Cause::First; shards]);
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn replica_takes_over_within_the_silence() {
    let mut world = start(2, layout(Acks::Replica));
    let (primary, replica) = pair(&world);
    world.stop_machine(primary % 3, POWER_LOSS);
    let since = world.now();
    world.await_cache("a promotion", |world| world.promoted_since(since).contains(&replica));
    assert!(world.now().since(since) < Duration::from_millis(4500));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn rolling_restart_loses_nothing() {
    for acks in [Acks::Primary, Acks::Replica] {
        let mut world = start(3, layout(acks));
        for machine in 0..3 {
            world.stop_in_order(machine);
            world.run(seconds(1));
            world.heal_cache();
        }
        assert_eq!(causes(&world), [Cause::Handover; 3]);
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn handover_causes_no_error() {
    let mut world = start(4, CacheLayout { persist: Persist::Always, ..layout(Acks::Replica) });
    let errors = world.cache_errors();
    for _ in 0..4 {
        let (_, replica) = pair(&world);
        world.command_store(replica, "CLUSTER FAILOVER");
        assert!(await_write(&mut world, replica) < Duration::from_millis(500));
        world.run(seconds(1));
    }
    assert_eq!(world.cache_errors(), errors);
    assert_eq!(finish(world).lost, 0);
}

/// Its own node, its replica and the voters all see a restarted primary differently.
#[test]
fn empty_primary_does_not_replace_its_replica() {
    for has_files in [false, true] {
        let mut world = start(5, CacheLayout { has_files, ..layout(Acks::Replica) });
        let (primary, replica) = pair(&world);
        world.stop_machine(primary % 3, Fault::Kill);
        world.wipe_store(primary);
        world.power_on(primary % 3);
        await_write(&mut world, replica);
        assert_eq!(finish(world).lost, 0);
    }
}

#[test]
fn empty_store_waits_for_the_silent_one() {
    let mut world = start(6, layout(Acks::Replica));
    let (primary, replica) = pair(&world);
    world.hang_store(replica, seconds(15));
    world.stop_machine(primary % 3, Fault::Kill);
    world.wipe_store(primary);
    world.power_on(primary % 3);
    world.run(seconds(12));
    assert_eq!(world.shards_at(primary % 3).expect("it runs").waiting.len(), 1);
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn outdated_replica_is_not_promoted() {
    let mut world = start(7, CacheLayout { persist: Persist::Always, ..layout(Acks::Primary) });
    let (primary, replica) = pair(&world);
    world.stop_in_order(replica % 3);
    world.run(seconds(6));
    world.stop_machine(primary % 3, Fault::Kill);
    world.power_on(replica % 3);
    world.run(seconds(15));
    assert_eq!(world.shard_primary(replica), Some(primary));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn restarted_replica_needs_no_full_sync() {
    let mut world = start(8, layout(Acks::Primary));
    let (_, replica) = pair(&world);
    for fault in [Fault::Kill, POWER_LOSS] {
        world.stop_machine(replica % 3, fault);
        world.run(seconds(1));
        world.power_on(replica % 3);
        let copies = |world: &World| world.probe_store(replica).is_some_and(|it| it.replaces_files);
        assert!(!world.run_until(seconds(8), copies));
    }
    finish(world);
}

#[test]
fn power_loss_of_all_nodes_loses_nothing_durable() {
    let mut world = start(9, CacheLayout { persist: Persist::Always, ..layout(Acks::Primary) });
    for _ in 0..2 {
        (0..3).for_each(|machine| world.stop_machine(machine, POWER_LOSS));
        world.heal_cache();
    }
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn replica_whose_disk_had_failed_waits_for_its_primary() {
    let mut world = start(12, CacheLayout { persist: Persist::Always, ..layout(Acks::Primary) });
    let (primary, replica) = pair(&world);
    for _ in 0..2000 {
        world.fail_store_disk(replica);
        world.run(Duration::from_millis(1));
    }
    (0..3).for_each(|machine| world.stop_machine(machine, POWER_LOSS));
    (0..3).filter(|machine| *machine != primary % 3).for_each(|machine| world.power_on(machine));
    world.run(seconds(20));
    assert_eq!(world.shard_primary(replica), Some(primary));
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn suspended_or_hung_primary_acknowledges_nothing() {
    let mut world = start(10, layout(Acks::Replica));
    for moment in [Some(Suspension::BeforeConfirmation), Some(Suspension::AfterConfirmation), None]
    {
        let (primary, replica) = pair(&world);
        match moment {
            Some(moment) => world.suspend_store(primary, moment, seconds(7)),
            None => world.hang_store(primary, seconds(7)),
        }
        await_write(&mut world, replica);
        world.heal_cache();
    }
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn cut_off_primary_stops_before_its_successor_starts() {
    let mut world = start(11, layout(Acks::Primary));
    let (primary, replica) = pair(&world);
    world
        .split_cache(|it| [Endpoint::Machine(primary % 3), Endpoint::CacheClient(0)].contains(&it));
    await_write(&mut world, replica);
    finish(world);
}

/// The primary is cut off with its clients, and acknowledges writes until its lease ends.
#[test]
fn journal_says_how_much_a_failover_has_lost() {
    let mut world = start(11, layout(Acks::Primary));
    let (primary, replica) = pair(&world);
    let offset =
        |world: &World, store| world.probe_store(store).expect("it runs").replication.offset;
    world.split_cache(|it| {
        it == Endpoint::Machine(primary % 3) || matches!(it, Endpoint::CacheClient(_))
    });
    world.run(seconds(1));
    let (since, received) = (world.now(), offset(&world, replica));
    let lags = world.shard_progress(primary).expect("it runs").lags;
    assert!(lags[0].1 >= offset(&world, primary) - received, "{lags:?}");
    world.await_cache("a promotion", |world| world.promoted_since(since).contains(&replica));
    let written = offset(&world, primary);
    assert!(written > received);
    world.heal_cache();

    let mut events = world.shard_events(replica).expect("its node runs");
    events.retain(|event| !matches!(event, ShardEvent::Planned(_)));
    let [
        ..,
        ShardEvent::Promoted { cause: Promotion::Failover, former, reported_by, .. },
        ShardEvent::Continued { offset: continued, .. },
        ShardEvent::Discarded { store, offset: kept, bytes },
    ] = &events[..]
    else {
        panic!("{events:?}");
    };
    assert_eq!((former.as_ref(), reported_by.len()), (Some(store), 2));
    assert_eq!((*continued, *kept, *bytes), (received, received, written - received));
    assert!(finish(world).lost > 0);
}

#[test]
fn each_of_two_nodes_keeps_its_shard() {
    let mut world = start(13, CacheLayout { machines: 2, ..layout(Acks::Primary) });
    world.stop_machine(1, POWER_LOSS);
    world.run(seconds(6));
    let since = world.now();
    world.run(seconds(10));
    assert!(world.writers_since(since).iter().map(|store| store % 2).eq([0]));
    finish(world);
}

/// Otherwise a rolling restart would go on during an election, and stop the only store that has the
/// keys.
#[test]
fn short_lack_of_a_leader_makes_no_node_ready() {
    let mut world = start(16, layout(Acks::Replica));
    world.stop_machine(0, Fault::Kill);
    world.split_cache(|it| it == Endpoint::Machine(0));
    world.power_on(0);
    for (time, expected) in [(58, 503), (4, 200)] {
        world.run(seconds(time));
        let reply = world.request(0, http::Method::GET, "/readyz", seconds(1));
        assert_eq!(reply.expect("a reply").status, expected);
    }
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn lagging_node_hands_over_its_primaries() {
    for fault in [Fault::HangDisk(seconds(30)), Fault::FillDisk { reserve: true }] {
        let mut world = start(17, layout(Acks::Replica));
        let (primary, replica) = pair(&world);
        world.plan_on(primary % 3, world.now(), fault);
        world.publish(replica % 3, "key", &"x".repeat(30_000), seconds(1));
        world.run(seconds(20));
        assert!(await_write(&mut world, replica) < seconds(1), "{fault:?}");
        assert!(causes(&world).contains(&Cause::Handover));
        world.plan_on(primary % 3, world.now(), Fault::FreeDisk);
        assert_eq!(finish(world).lost, 0);
    }
}

/// The stores have no files, so only the consensus log waits for the disks.
#[test]
fn stalled_consensus_disks_cause_no_error() {
    let mut world = start(15, CacheLayout { has_files: false, ..layout(Acks::Replica) });
    let errors = world.cache_errors();
    for machine in 0..3 {
        world.plan_on(machine, world.now(), Fault::SlowDisk(Some(seconds(62))));
        world.plan_on(machine, world.now().after(seconds(60)), Fault::SlowDisk(None));
    }
    let reply = world.publish(0, "stalled", "x", seconds(1));
    assert!(reply.is_none(), "the log still commits");
    for _ in 0..13 {
        let since = world.now();
        world.run(seconds(5));
        assert_eq!((world.writers_since(since).len(), world.cache_errors()), (3, errors));
    }
    assert_eq!(causes(&world), [Cause::First; 3]);
    assert_eq!(finish(world).lost, 0);
}

/// Kills a node, starts it again, and waits until each node has one primary again.
fn kill_in_rounds(rounds: u64) {
    let (mut world, mut rng) = (start(14, layout(Acks::Replica)), sim::seeded(14));
    for _ in 0..rounds {
        let machine = rng.below(3) as usize;
        world.stop_machine(machine, Fault::Kill);
        world.run(seconds(rng.below(8)));
        world.heal_cache();
        world.await_cache("one primary on each node", |world| {
            let mut primaries = (0..6).filter(|store| world.shard_primary(*store) == Some(*store));
            primaries.try_fold(0, |seen, store| {
                (seen & 1 << (store % 3) == 0).then_some(seen | 1 << (store % 3))
            }) == Some(7)
        });
        world.heal_cache();
    }
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn placement_is_restored_after_a_failure() {
    kill_in_rounds(1);
}

#[test]
fn placement_is_restored_after_50_failures() {
    kill_in_rounds(50);
}

#[test]
fn laws_hold_under_random_faults() {
    for seed in testkit::seeds(0..4) {
        let (machines, stores_per_machine, replicas) =
            [(3, 2, 1), (5, 1, 1), (3, 3, 2)][seed as usize % 3];
        let acks = [Acks::Replica, Acks::Primary][seed as usize % 2];
        let persist = [Persist::Everysec, Persist::Always][seed as usize / 2 % 2];
        let auto = Some(Policy { acks, replicas, replace_after: seconds(10), ..Policy::default() });
        let mut world = start(
            seed,
            CacheLayout { machines, stores_per_machine, auto, persist, ..layout(acks) },
        );
        world.shake_cache(16);
        finish(world);
    }
}

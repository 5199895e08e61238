//! A Redis Cluster of stores beside their nodes, under faults. `sim::cache` has the laws that every
//! run checks, and `xtask/src/mutate/list.rs` the bugs that these tests must find.
//!
//! Unless a test says otherwise, six machines run one store each, and the stores 3, 4 and 5 begin
//! as replicas of 0, 1 and 2.

use base::{Duration, Instant};
use sim::{CacheLayout, CacheTotals, Endpoint, Fault, NODE_TIMEOUT, Suspension, World};
use std::collections::BTreeSet;
use storage::Survivors;
use store::Persist;

const POWER_LOSS: Fault = Fault::PowerLoss(Survivors::None);

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// Starts a cache, and lets its clients write for a while. With `TRACE=1`, a failed run prints all
/// its events.
#[allow(clippy::disallowed_methods)]
fn start(seed: u64, layout: CacheLayout) -> World {
    let mut world = World::with_cache(seed, layout, std::env::var("TRACE").is_ok());
    world.run(seconds(5));
    world
}

fn with(persist: Persist) -> CacheLayout {
    CacheLayout { persist, ..CacheLayout::default() }
}

#[track_caller]
fn finish(mut world: World) -> CacheTotals {
    let totals = world.finish_cache();
    println!("{totals:?}");
    let violations = world.violations();
    assert!(
        violations.is_empty(),
        "{}\nviolation: {}",
        world.trace().lines().join("\n"),
        violations[0]
    );
    totals
}

fn await_promotion(world: &mut World, store: usize) {
    let since = world.now();
    world.await_cache("a promotion", |world| world.promoted_since(since).contains(&store));
    world.await_cache("a write of the promoted store", |world| {
        world.writers_since(since).contains(&store)
    });
}

#[test]
fn cache_without_faults_loses_nothing() {
    let mut world = start(
        1,
        CacheLayout { machines: 3, stores_per_machine: 2, login: true, ..CacheLayout::default() },
    );
    world.run(seconds(10));
    world.heal_cache();
    let CacheTotals { acknowledged, lost, epochs } = finish(world);
    assert!(acknowledged > 1000);
    assert_eq!((lost, epochs), (0, 3));
}

#[test]
fn cache_keeps_its_laws_under_random_faults() {
    for seed in testkit::seeds(0..6) {
        let (machines, stores_per_machine) = [(3, 2), (6, 1), (5, 2)][seed as usize % 3];
        let persist = [Persist::Always, Persist::Everysec][seed as usize % 2];
        let mut world = start(seed, CacheLayout { machines, stores_per_machine, ..with(persist) });
        world.shake_cache(20);
        finish(world);
    }
}

/// Each fault lasts until the promotion, so no two stores may ever be able to write one slot.
#[test]
fn lasting_faults_never_leave_two_writers() {
    for seed in testkit::seeds(0..3) {
        let mut world = start(seed, CacheLayout::default());
        for primary in 0..3 {
            let machine = Endpoint::Machine(primary);
            match (seed as usize + primary) % 3 {
                0 => world.stop_machine(primary, POWER_LOSS),
                1 => world.suspend_store(primary, Suspension::BeforeConfirmation, NODE_TIMEOUT * 3),
                _ => world.split_cache(|it| it == machine || it == Endpoint::CacheClient(0)),
            }
            await_promotion(&mut world, primary + 3);
            world.heal_cache();
        }
        finish(world);
    }
}

/// The candidate dies after it has requested votes, and stays down.
#[test]
fn primary_resumes_without_its_candidate() {
    let mut world = start(6, CacheLayout::default());
    world.command_store(3, "CLUSTER FAILOVER");
    let is_candidate =
        |world: &World| world.read_bus(3, |bus| bus.candidacy().is_some()) == Some(true);
    assert!(world.run_until(seconds(5), is_candidate));
    world.stop_machine(3, POWER_LOSS);
    world.run(seconds(6));
    let resumed = world.now();
    world.run(seconds(3));
    assert_eq!(world.writers_since(resumed), [0, 1, 2].into());
    world.heal_cache();
    assert_eq!(finish(world).lost, 0);
}

/// Suspends each primary for longer than its lease, so that its replica takes over in the middle of
/// a turn.
fn suspend_primaries(layout: CacheLayout) -> World {
    let mut world = start(2, layout);
    for (store, moment) in [(0, Suspension::BeforeConfirmation), (1, Suspension::AfterConfirmation)]
    {
        world.suspend_store(store, moment, NODE_TIMEOUT * 4);
        await_promotion(&mut world, store + 3);
        world.run(NODE_TIMEOUT * 3);
    }
    world.heal_cache();
    world
}

#[test]
fn suspended_primary_acknowledges_nothing() {
    finish(suspend_primaries(with(Persist::Everysec)));
    finish(suspend_primaries(with(Persist::Always)));
}

/// This is why `server` reads `CLOCK_BOOTTIME`.
#[test]
fn clock_that_misses_a_suspension_allows_two_writers() {
    let world =
        suspend_primaries(CacheLayout { counts_suspension: false, ..with(Persist::Everysec) });
    assert!(world.violations().iter().any(|violation| violation.contains("one writer")));
}

/// Cuts the power of all machines while the disk of a primary has been standing still.
fn lose_power_with_slow_disk(persist: Persist) -> usize {
    let mut world = start(3, with(persist));
    world.stall_store_disk(0, seconds(10));
    world.run(seconds(2));
    (0..6).for_each(|machine| world.stop_machine(machine, POWER_LOSS));
    world.heal_cache();
    finish(world).lost
}

#[test]
fn power_loss_costs_at_most_what_the_policy_allows() {
    assert_eq!(lose_power_with_slow_disk(Persist::Always), 0);
    assert!(lose_power_with_slow_disk(Persist::Everysec) > 0, "the law allows one second");
}

#[test]
fn kills_lose_nothing_with_everysec() {
    let mut world = start(3, with(Persist::Everysec));
    for _ in 0..3 {
        world.run(seconds(2));
        (0..6).for_each(|machine| world.stop_machine(machine, Fault::Kill));
        world.heal_cache();
    }
    assert_eq!(finish(world).lost, 0);
}

/// A replica misses writes, copies all keys, and restarts from its files.
#[test]
fn replica_restarts_with_the_keys_of_its_full_sync() {
    let mut world = start(4, CacheLayout::default());
    // Only some full syncs overlap a write.
    for _ in 0..6 {
        world.stop_machine(3, Fault::Kill);
        world.run(seconds(2));
        world.power_on(3);
        world.run(seconds(4));
    }
    assert_eq!(finish(world).lost, 0);
}

/// The primary fails during the full sync of its restarted replica, so the replica has only a part
/// of the keys.
#[test]
fn replica_with_partial_keys_is_not_promoted() {
    let mut world = start(5, CacheLayout::default());
    world.stop_machine(3, Fault::Kill);
    world.run(seconds(3));
    world.power_on(3);
    world.await_cache("a full sync", |world| {
        world.probe_store(3).is_some_and(|it| it.replaces_files)
    });
    world.stop_machine(0, Fault::Kill);
    world.run(seconds(10));
    world.heal_cache();
    assert_eq!(finish(world).lost, 0);
}

#[test]
fn planned_failover_loses_nothing() {
    let mut world = start(6, CacheLayout::default());
    world.command_store(3, "CLUSTER FAILOVER");
    await_promotion(&mut world, 3);
    world.heal_cache();
    assert_eq!(finish(world).lost, 0);
}

/// `FORCE` and `TAKEOVER` promote a replica while its primary still runs, so both may acknowledge
/// writes for a while.
#[test]
fn forced_failover_ends_with_equal_stores() {
    for command in ["CLUSTER FAILOVER FORCE", "CLUSTER FAILOVER TAKEOVER"] {
        let mut world = start(7, CacheLayout::default());
        world.command_store(3, command);
        await_promotion(&mut world, 3);
        world.heal_cache();
        finish(world);
    }
}

#[test]
fn same_seed_gives_same_trace() {
    let trace = || {
        let mut world = start(4, CacheLayout::default());
        world.stop_machine(1, POWER_LOSS);
        world.run(seconds(6));
        world.trace().hash()
    };
    assert_eq!(trace(), trace());
}

/// Stores 3 and 4 replicate store 0. Store 4 misses the latest writes, because it is cut off from
/// store 0 when that restarts.
#[test]
fn newest_replica_wins_after_restart_of_primary() {
    let mut world = start(8, CacheLayout::default());
    world.command_store(4, "CLUSTER REPLICATE 0000000000000000000000000000000000000001");
    world.run(seconds(10));
    world.split(&[&[0], &[4]]);
    world.stop_machine(0, Fault::Kill);
    world.power_on(0);
    world.run(seconds(6));
    world.stop_machine(0, Fault::Kill);
    world.heal_network();
    world.run(seconds(10));
    assert_eq!(world.promoted_since(Instant::START), [3].into());
    world.heal_cache();
    assert_eq!(finish(world).lost, 0);
}

/// Separates some machines and half of the clients from the others for a while. Returns the stores
/// that were promoted during the cut, and those that acknowledge writes after all timeouts have
/// passed.
///
/// Only primaries vote. So the side with a majority of the primaries keeps working, however many
/// stores the other side has.
fn cut_off(world: &mut World, side: &[usize]) -> (BTreeSet<usize>, BTreeSet<usize>) {
    let begin = world.now();
    world.split_cache(|endpoint| match endpoint {
        Endpoint::Machine(machine) => side.contains(&machine),
        Endpoint::Client(client) | Endpoint::CacheClient(client) => client % 2 == 0,
    });
    world.run(NODE_TIMEOUT * 4);
    let decided = world.now();
    world.run(NODE_TIMEOUT * 6);
    let outcome = (world.promoted_since(begin), world.writers_since(decided));
    world.heal_cache();
    outcome
}

/// Each side has three stores, so only the primaries decide which side keeps working. The same cut
/// is made twice. Between the cuts, planned failovers move all primaries to the other side.
#[test]
fn slots_3_plus_3() {
    let mut world = start(9, CacheLayout::default());
    assert_eq!(cut_off(&mut world, &[0, 1, 2]), ([].into(), [0, 1, 2].into()));
    for replica in 3..6 {
        world.run(NODE_TIMEOUT * 2);
        world.command_store(replica, "CLUSTER FAILOVER");
        await_promotion(&mut world, replica);
    }
    world.heal_cache();
    assert_eq!(cut_off(&mut world, &[0, 1, 2]), ([].into(), [3, 4, 5].into()));
    assert_eq!(finish(world).lost, 0);
}

/// Stores 0 and 1 stand for one node with two primaries, which is cut off. The other side has a
/// majority of the stores, but not of the primaries, so it must not replace the two primaries. Both
/// sides stop, because neither has all slots.
#[test]
fn cut_off_node_with_two_primaries_is_not_replaced() {
    let mut world = start(10, CacheLayout::default());
    assert_eq!(cut_off(&mut world, &[0, 1]), ([].into(), [].into()));
    assert_eq!(finish(world).lost, 0);
}

/// The cut-off node runs two primaries, and also the replica of the third primary. The write lease
/// of the third primary must end before its replica takes over.
#[test]
fn cut_off_node_with_two_primaries_replaces_third() {
    let mut world = start(11, CacheLayout::default());
    assert_eq!(cut_off(&mut world, &[0, 1, 5]), ([5].into(), [0, 1, 5].into()));
    finish(world);
}

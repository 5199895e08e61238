//! Simulates a Redis Cluster of complete stores, with clients, in virtual time. A *store* is Trine's equivalent of one
//! Redis server.
//!
//! Invariants, checked in every run:
//! * At any time, at most one store confirms writes of a slot.
//! * A confirmed write is lost only if the promoted replica had not received it.
//! * The number of epochs stays bounded: there are no needless elections.
//! * After the last fault, each slot is served, and replicas equal their primaries.
#![allow(missing_docs)]

mod bus_task;
mod client;
mod faults;
mod laws;
mod links;
mod machine;
mod network;
mod partitions;
mod planted;
mod process;
mod traffic;
mod turn;
mod world;

use base::Duration;
use planted::PlantedBug;
use std::{
    hash::Hasher,
    panic::{AssertUnwindSafe, catch_unwind},
};
use world::World;

const CLIENTS: usize = 5;
/// Number of seeds after which a planted bug must have been found.
const SEEDS_PER_BUG: u64 = 20;

#[test]
fn cluster_without_faults_loses_nothing() {
    let mut world = World::new(1, 3, CLIENTS, None);
    world.pass(Duration::from_secs(20));
    assert_eq!(world.check_all(), 0);
    let confirmed = world.laws.confirmed();
    assert!(confirmed > 1000, "{confirmed}");
}

fn run_with_faults(seed: u64, bug: Option<PlantedBug>) {
    let primaries = if seed % 3 == 2 { 5 } else { 3 };
    let mut world = World::new(seed, primaries, CLIENTS, bug);
    world.pass(Duration::from_secs(5));
    if seed % 4 == 3 {
        world.survive_pauses(8);
    } else {
        world.survive_faults(20);
    }
    world.check_and_print(&format!("seed {seed}"));
}

#[test]
fn cluster_keeps_its_promises_under_faults() {
    testkit::seeds(0..5).for_each(|seed| run_with_faults(seed, None));
}

/// Runs seeds until the bug violates an invariant. To save time, `first_seed` is a seed that has found the bug before.
fn find(bug: PlantedBug, first_seed: u64) {
    let breaks_law =
        |seed: &u64| catch_unwind(AssertUnwindSafe(|| run_with_faults(*seed, Some(bug)))).is_err();
    let seed = testkit::seeds(first_seed..first_seed + SEEDS_PER_BUG).find(breaks_law);
    println!("{bug:?}: found with seed {seed:?}");
    assert!(seed.is_some(), "{bug:?} breaks no law");
}

#[test]
fn planted_vote_not_durable_is_found() {
    find(PlantedBug::VoteNotDurable, 0);
}

#[test]
fn planted_lease_unchecked_after_pause_is_found() {
    find(PlantedBug::LeaseUncheckedAfterPause, 3);
}

#[test]
fn planted_clock_stops_in_pause_is_found() {
    find(PlantedBug::ClockStopsInPause, 3);
}

#[test]
fn planted_slot_map_late_is_found() {
    find(PlantedBug::SlotMapLate, 0);
}

#[test]
fn planted_claim_with_old_epoch_is_found() {
    find(PlantedBug::ClaimWithOldEpoch, 0);
}

#[test]
fn planted_stream_part_lost_is_found() {
    find(PlantedBug::StreamPartLost, 0);
}

#[test]
fn planted_promotion_lost_is_found() {
    find(PlantedBug::PromotionLost, 0);
}

#[test]
fn planted_demotion_lost_is_found() {
    find(PlantedBug::DemotionLost, 0);
}

#[test]
fn planted_full_sync_repeats_writes_is_found() {
    find(PlantedBug::FullSyncRepeatsWrites, 0);
}

#[test]
fn planted_full_sync_misses_writes_is_found() {
    find(PlantedBug::FullSyncMissesWrites, 0);
}

#[test]
fn planted_log_written_late_is_found() {
    find(PlantedBug::LogWrittenLate, 4);
}

#[test]
#[ignore = "full run"]
fn planted_files_not_replaced_is_found() {
    find(PlantedBug::FilesNotReplaced, 12);
}

/// The primary fails during the full sync of its restarted replica, so the replica has only a part of the keys.
#[test]
fn replica_with_partial_keys_is_not_promoted() {
    let mut world = World::new(5, 3, CLIENTS, None);
    world.pass(Duration::from_secs(10));
    world.kill(3, false);
    world.pass(Duration::from_secs(3));
    world.start(3);
    let is_receiving = |world: &mut World| world.process(3).clients.replaces_files();
    world.pass_until(Duration::from_secs(5), is_receiving);
    world.kill(0, false);
    world.pass(Duration::from_secs(10));
    world.start(0);
    world.pass_until(Duration::from_secs(10), World::is_settled);
    assert_eq!(world.check_all(), 0);
}

#[test]
fn planned_failover_loses_nothing() {
    let mut world = World::new(6, 3, CLIENTS, None);
    world.pass(Duration::from_secs(10));
    world.process(3).order = Some("CLUSTER FAILOVER\r\n");
    world.wake_store(3);
    world.pass_until(Duration::from_secs(5), |world| world.laws.promotions.contains_key(&3));
    world.pass(Duration::from_secs(5));
    assert_eq!(world.check_all(), 0);
}

/// `FORCE` and `TAKEOVER` promote a replica while its primary still runs, so both may acknowledge writes for a while.
#[test]
fn forced_failover_ends_with_equal_stores() {
    for order in ["CLUSTER FAILOVER FORCE\r\n", "CLUSTER FAILOVER TAKEOVER\r\n"] {
        let mut world = World::new(7, 3, CLIENTS, None);
        world.pass(Duration::from_secs(5));
        world.laws.forced_failovers += 1;
        world.process(3).order = Some(order);
        world.wake_store(3);
        world.pass_until(Duration::from_secs(5), |world| world.laws.promotions.contains_key(&3));
        world.survive_faults(0);
        world.check_and_print(order.trim_end());
    }
}

#[test]
fn same_seed_gives_same_trace() {
    let trace = || {
        let mut world = World::new(4, 3, CLIENTS, None);
        world.pass(Duration::from_secs(5));
        world.kill(1, true);
        world.pass(Duration::from_secs(8));
        world.trace.finish()
    };
    assert_eq!(trace(), trace());
}

/// Machines 3 and 4 replicate machine 0. Machine 4 misses the latest writes, because it is cut off from machine 0 when
/// machine 0 restarts.
#[test]
fn newest_replica_wins_after_restart_of_primary() {
    let mut world = World::new(8, 3, CLIENTS, None);
    world.pass(Duration::from_secs(5));
    world.process(4).order = Some("CLUSTER REPLICATE 0000000000000000000000000000000000000001\r\n");
    world.wake_store(4);
    world.pass(Duration::from_secs(15));
    world.cuts.cut(0, [4]);
    world.kill(0, false);
    world.start(0);
    world.pass(Duration::from_secs(6));
    world.kill(0, false);
    world.cuts.heal();
    world.pass(Duration::from_secs(10));
    assert!(world.laws.promotions.contains_key(&3), "{:?}", world.laws.promotions);
    world.start(0);
    world.pass_until(Duration::from_secs(20), World::is_settled);
    assert_eq!(world.check_all(), 0);
}

//! The linearizable cache. Every run checks the history of its clients
//! (`sim::cache::linearizability`).
//!
//! Unless a test says otherwise, three machines run one shard, and store `n` is on machine `n`.

use crate::{
    auto::{POWER_LOSS, finish, layout, seconds, start},
    last_copy::roles,
};
use base::Duration;
use shards::{Acks, Loss, LossState, Policy, Request, Shard};
use sim::{CacheLayout, Disk, Endpoint, Gate, Operator, ProcedureResult, World};
use std::sync::Arc;
use store::Persist;

fn policy(replicas: u8) -> Policy {
    Policy { acks: Acks::Durable, replicas, ..Policy::default() }
}

fn one_shard(policy: Policy) -> CacheLayout {
    let auto = Some(policy);
    CacheLayout { stores_per_machine: 1, auto, persist: Persist::Always, ..layout(policy.acks) }
}

fn two_shards() -> CacheLayout {
    CacheLayout { stores_per_machine: 2, clients: 2, ..one_shard(policy(2)) }
}

fn shard(world: &World) -> Arc<Shard> {
    world.shards().expect("a node runs").map.shards[&0].clone()
}

fn anomaly(world: &World) -> Option<&String> {
    world.violations().iter().find(|it| it.contains("not linearizable"))
}

/// Ends a run that has neither lost a write nor reported a loss.
#[track_caller]
fn finish_intact(world: World) {
    assert_eq!(finish_with_all_writes(world), []);
}

/// Returns the reported losses, each of which must be about unacknowledged writes.
/// The history goes first, although the laws of the stores notice most bugs sooner.
#[track_caller]
fn finish_with_all_writes(mut world: World) -> Vec<Loss> {
    world.heal_cache();
    if !world.violations().is_empty() {
        world.run(seconds(20));
    }
    assert_eq!(anomaly(&world), None);
    let losses = world.shards().expect("a node runs").map.losses.clone();
    let verdicts: Vec<_> = losses.iter().map(|loss| world.check_loss_alarm(loss)).collect();
    assert_eq!(finish(world).lost, 0);
    assert!(verdicts.iter().all(Result::is_ok), "false alarm: {verdicts:?} for {losses:?}");
    losses
}

fn cut_all_power(world: &mut World) {
    for machine in 0..3 {
        world.stop_machine(machine, POWER_LOSS);
    }
}

fn lose_disk(world: &mut World, store: usize) {
    world.stop_machine(store, POWER_LOSS);
    world.wipe_store(store);
}

/// Not every partition has a read that follows an unconfirmed write, so the test and its control
/// use several.
const PARTITION_SEEDS: std::ops::Range<u64> = 1..5;

/// Partitions the primary together with all clients, until it is replaced.
fn partition_primary(world: &mut World) {
    let [primary, ..] = roles(world);
    let since = world.now();
    world.split_cache(|it| {
        it == Endpoint::Machine(primary) || matches!(it, Endpoint::CacheClient(_))
    });
    world.await_cache("a promotion", |world| !world.promoted_since(since).is_empty());
    world.heal_network();
}

#[test]
fn partitioned_primary_shows_no_uncommitted_write() {
    for seed in PARTITION_SEEDS {
        let mut world = start(seed, one_shard(Policy { is_single: seed % 2 == 0, ..policy(2) }));
        partition_primary(&mut world);
        finish_intact(world);
    }
}

/// The control: `acks = replica` loses no acknowledged write in the same partition, but has dirty
/// reads.
#[test]
fn eventual_cache_fails_the_check() {
    let has_anomaly = |seed| {
        let mut world = start(seed, one_shard(Policy { acks: Acks::Replica, ..policy(2) }));
        world.check_cache_history(true);
        partition_primary(&mut world);
        world.heal_cache();
        anomaly(&world).is_some()
    };
    assert!(PARTITION_SEEDS.into_iter().any(has_anomaly));
}

#[test]
fn power_loss_with_a_lost_disk_loses_nothing() {
    let mut world = start(2, one_shard(policy(2)));
    let [primary, second, third] = roles(&world);
    world.stall_store_disk(second, seconds(2));
    world.stall_store_disk(third, seconds(2));
    world.run(seconds(1));
    cut_all_power(&mut world);
    world.wipe_store(primary);
    world.power_on(second);
    world.power_on(third);
    let since = world.now();
    world.await_cache("two nodes serve", |world| !world.writers_since(since).is_empty());
    finish_intact(world);
}

/// Restarts all machines, the primary's only after it is replaced. Returns the alarm that its
/// further writes would raise.
fn restart_with_late_primary(world: &mut World) -> Loss {
    let [_, replica, spare] = roles(world);
    let late = shard(world).primary.expect("it leads").store;
    cut_all_power(world);
    world.power_on(replica);
    world.power_on(spare);
    world.await_cache("a promotion", |world| world.shard_primary(replica) == Some(replica));
    let unverified = world.shards().expect("a node runs").map.losses[0].clone();
    world.heal_cache();
    Loss { state: LossState::Confirmed(late), ..unverified }
}

#[test]
fn late_primary_with_unacknowledged_writes_raises_an_alarm() {
    let mut world = start(10, one_shard(policy(1)));
    let [_, replica, _] = roles(&world);
    world.hang_store(replica, seconds(2));
    world.run(seconds(1));
    let alarm = restart_with_late_primary(&mut world);
    assert_eq!(finish_with_all_writes(world), [alarm]);
}

/// The control: the same alarm is not tolerated without such writes.
#[test]
fn alarm_without_discarded_writes_fails_the_check() {
    let mut world = start(10, one_shard(policy(1)));
    let [primary, ..] = roles(&world);
    world.command_store(primary, "CLIENT PAUSE 60000 WRITE");
    world.run(seconds(1));
    let alarm = restart_with_late_primary(&mut world);
    assert_eq!(world.check_loss_alarm(&alarm), Err("the cache has kept all writes of the store"));
    finish_intact(world);
}

#[test]
fn last_replica_replaces_a_lost_disk() {
    let mut world = start(3, one_shard(policy(1)));
    let [primary, replica, _] = roles(&world);
    world.stop_machine(replica, POWER_LOSS);
    world.run(seconds(8));
    lose_disk(&mut world, primary);
    finish_intact(world);
}

#[test]
fn last_replica_is_outdated_once_commits_resume() {
    let mut world = start(4, one_shard(policy(2)));
    let [primary, outdated, current] = roles(&world);
    world.hang_store(current, seconds(7));
    world.run(Duration::from_millis(20));
    world.stop_machine(outdated, POWER_LOSS);
    world.await_cache("the shard is frozen", |world| shard(world).is_frozen);
    world.run(seconds(7));
    world.hang_store(current, seconds(14));
    world.stop_machine(primary, POWER_LOSS);
    world.power_on(outdated);
    world.run(seconds(13));
    finish_intact(world);
}

#[test]
fn interrupted_full_sync_falls_back_to_the_old_files() {
    let mut world = start(5, CacheLayout { copy_time: seconds(1), ..one_shard(policy(1)) });
    let [former, successor, _] = roles(&world);
    partition_primary(&mut world);
    world.await_cache("a full sync", |world| world.probe_store(former).unwrap().replaces_files);
    lose_disk(&mut world, successor);
    finish_intact(world);
}

#[test]
fn replica_is_listed_only_with_a_durable_copy() {
    let mut world = start(6, one_shard(policy(2)));
    let [_, late, other] = roles(&world);
    world.stop_machine(late, POWER_LOSS);
    world.run(seconds(7));
    world.power_on(late);
    world.run_until(seconds(5), |world| world.probe_store(late).is_some());
    world.stall_store_disk(late, seconds(9));
    world.run(seconds(6));
    cut_all_power(&mut world);
    world.wipe_store(other);
    world.power_on(late);
    world.power_on(other);
    world.run(seconds(14));
    finish_intact(world);
}

#[test]
fn empty_stores_wait_for_an_operator() {
    let mut world = start(7, one_shard(policy(2)));
    for store in 0..3 {
        lose_disk(&mut world, store);
        world.power_on(store);
    }
    world.run(seconds(16));
    assert_eq!(anomaly(&world), None);
    let warnings = world.request(0, http::Method::GET, "/v1/warnings", seconds(5)).unwrap();
    assert!(warnings.text.contains("trine cache promote 0 --accept-loss"), "{}", warnings.text);
    // The history begins anew.
    world.check_cache_history(true);
    world.request_shards(0, Request::AcceptLoss(0));
    assert!(finish(world).lost > 0);
}

#[test]
fn handovers_and_moves_cause_no_error() {
    let mut world = start(8, two_shards());
    let errors = world.cache_errors();
    for round in 0..4 {
        let slot = sim::key_slot(round);
        let from = world.shards().unwrap().map.owner("default", slot).unwrap().0;
        world.request_shards(0, Request::Move { slots: (slot, slot), to: 1 - from });
        world.run(seconds(1));
        assert!(!world.shards().unwrap().map.shards[&from].slot_set().contains(slot));
        let since = world.now();
        world.request_shards(0, Request::HandOver { shard: from, to: None });
        world.run(seconds(1));
        assert_eq!(world.promoted_since(since).len(), 1);
    }
    assert_eq!(world.cache_errors(), errors);
    finish_intact(world);
}

#[test]
fn rolling_restart_switches_in_both_directions() -> ProcedureResult {
    let eventual = Policy { acks: Acks::Primary, ..policy(2) };
    let layout = CacheLayout { persist: Persist::Everysec, clients: 2, ..one_shard(eventual) };
    let mut operator = Operator::install(9, layout, 3)?;
    operator.world.set_cache_policy(policy(2));
    operator.world.set_cache_persist(Persist::Always);
    operator.restart_all(Disk::Kept, Gate::Ready)?;
    operator.world.await_cache("it is in force", |world| shard(world).is_linearizable);
    operator.world.check_cache_history(true);

    // The guarantee holds until the last node has dropped the setting.
    operator.world.set_cache_policy(eventual);
    operator.world.set_cache_persist(Persist::Everysec);
    for machine in 0..2 {
        operator.world.stop_in_order(machine);
        operator.world.heal_cache();
    }
    assert!(shard(&operator.world).is_linearizable);
    operator.world.stop_in_order(2);
    operator.pause(seconds(2))?;
    operator.lose(0);
    operator.lose(1);
    operator.start(0, Disk::Kept);
    operator.start(1, Disk::Kept);
    operator.pause(seconds(12))?;
    operator.start(2, Disk::Kept);
    operator.world.await_cache("it has ended", |world| !shard(world).is_linearizable);
    operator.audit()
}

#[test]
fn history_is_linearizable_under_random_faults() {
    for seed in testkit::seeds(0..8) {
        let layout = match seed % 4 {
            0 => CacheLayout { clients: 4, ..two_shards() },
            1 => one_shard(Policy { is_single: true, ..policy(2) }),
            2 => CacheLayout { stores_per_machine: 2, ..one_shard(policy(1)) },
            _ => CacheLayout { machines: 5, ..one_shard(policy(1)) },
        };
        let mut world = start(seed, layout);
        world.shake_cache(12);
        // A power loss meets a move at any of its steps, and destroys one disk.
        world.move_any_key(0);
        world.run(Duration::from_millis(seed * 7 % 100));
        for machine in 0..layout.machines {
            world.stop_machine(machine, POWER_LOSS);
        }
        for store in (seed as usize % 3..layout.stores()).step_by(layout.machines) {
            world.wipe_store(store);
        }
        println!("seed {seed}: {} alarms", finish_with_all_writes(world).len());
    }
}

#[test]
fn history_is_linearizable_during_procedures() {
    for seed in testkit::seeds(0..10) {
        run_procedure(seed).unwrap();
    }
}

fn run_procedure(seed: u64) -> ProcedureResult {
    let layout = CacheLayout { machines: 5, copy_time: seconds(2), ..two_shards() };
    let mut operator = Operator::install(seed, layout, 3)?;
    if seed % 10 >= 5 {
        operator.allow_trouble();
    }
    match seed % 5 {
        0 => operator.restart_all(Disk::Kept, Gate::Ready)?,
        1 => operator.restart_all(Disk::Empty, Gate::OkToStop)?,
        2 => {
            operator.scale_out(3)?;
            operator.scale_out(4)?;
            operator.pause(seconds(15))?;
            operator.scale_in(0)?;
        }
        3 => {
            operator.lose(1);
            operator.pause(seconds(5))?;
            operator.scale_out(1)?;
        }
        _ => {
            operator.lose(1);
            operator.lose(2);
            operator.recover(0)?;
            operator.start(1, Disk::OnlyCache);
            operator.start(2, Disk::Empty);
            operator.pause(seconds(30))?;
            operator.accept_losses()?;
        }
    }
    operator.audit()
}

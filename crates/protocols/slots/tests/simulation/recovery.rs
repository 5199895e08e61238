//! A shard takes writes again wherever Redis would, without an operator.

use super::faults::Milestone;
use super::host::LONG_NODE_TIMEOUT;
use super::steps::{cluster, cluster_with_spare_replica, seconds};
use super::world::World;
use base::Duration;
use slots::{Command, SLOTS, SlotChange, SlotSet};

/// No other store can know whether the candidate has won.
#[test]
fn primary_resumes_if_its_candidate_dies_after_the_votes() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.kill(3, true);
    world.pass_until(Duration::from_millis(5200), |world| world.can_write(0));
    world.pass_writable(LONG_NODE_TIMEOUT * 3, 0);
}

/// The writes that have waited must not be rejected while the primary gets its new lease.
#[test]
fn pause_of_a_failed_attempt_lasts_until_the_new_lease() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.kill(3, true);
    world.pass_until(seconds(6), |world| world.hosts[0].pause_request.is_none());
    assert!(world.can_write(0));
}

#[test]
fn primary_resumes_if_its_candidate_leaves_the_shard() {
    let mut world = cluster_with_spare_replica();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.run(3, Command::Replicate(world.id(1))).unwrap();
    world.pass_until(seconds(6), |world| world.can_write(0));
}

#[test]
fn primary_resumes_after_a_restart_in_its_pause() {
    let mut world = cluster();
    world.plan_failover(3);
    world.pass(Duration::from_millis(10));
    world.kill(0, false);
    world.start(0);
    world.pass_until(seconds(1), |world| world.can_write(0));
}

#[test]
fn planned_failover_needs_no_vote_of_its_primary() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.kill(0, true);
    world.pass_until(seconds(1), |world| world.can_write(3));
}

#[test]
fn other_replica_takes_over_after_a_lost_candidate() {
    let mut world = cluster_with_spare_replica();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.kill(3, true);
    world.pass(LONG_NODE_TIMEOUT * 3);
    world.plan_failover(6);
    world.pass_until(seconds(5), |world| world.can_write(6));
}

/// The majority shrinks from three of four to two of two, and then to one of one.
#[test]
fn emptied_primaries_interrupt_no_writes() {
    let mut world = World::with_node_timeout(1, 8, LONG_NODE_TIMEOUT);
    world.form_cluster_with(&[SLOTS - 3, 1, 1, 1]);
    for host in 1..4 {
        let slot = world.bus(host).shard_slots().iter().next().unwrap();
        world.move_slot(slot, host, 0).unwrap();
        world.pass_writable(seconds(1), 0);
    }
    world.pass_writable(LONG_NODE_TIMEOUT * 3, 0);
    assert_eq!(world.bus(0).info().size, 1);
}

/// Host 2 has the highest epoch, so it takes the slot without a new one. The source misses the end
/// of the move, and only the others can tell it.
#[test]
fn source_that_misses_a_move_keeps_its_other_slots() {
    for loses_power in [false, true] {
        let mut world = cluster();
        let (source, target) = (world.id(0), world.id(2));
        world.run(2, Command::SetSlot(0, SlotChange::Importing(source))).unwrap();
        world.run(0, Command::SetSlot(0, SlotChange::Migrating(target))).unwrap();
        world.cuts.cut(0, [2, 5]);
        world.run(2, Command::SetSlot(0, SlotChange::Node(target))).unwrap();
        if loses_power {
            world.kill(0, true);
            world.pass(seconds(10));
            world.start(0);
            world.pass_until(seconds(3), |world| world.can_write(0));
        }
        world.pass_writable(LONG_NODE_TIMEOUT * 3, 0);
        assert!(world.lists_owner(0, 0, 2));
        world.heal_and_settle();
    }
}

/// Host 1 still lists host 2 as the owner, and says so to host 0, whose epoch is lower.
#[test]
fn outdated_update_takes_no_reassigned_slot() {
    let mut world = cluster();
    let slots = SlotSet::from_iter([16383]);
    world.cuts.hold(2, 1);
    world.run(2, Command::DelSlots(slots.clone())).unwrap();
    world.run(0, Command::DelSlots(slots.clone())).unwrap();
    world.run(0, Command::AddSlots(slots)).unwrap();
    world.pass(seconds(3));
    assert!(world.lists_owner(0, 16383, 0));
    world.heal_and_settle();
}

#[test]
fn failover_succeeds_with_long_round_trips() {
    for one_way in [125, 350].map(Duration::from_millis) {
        let mut world = World::with_node_timeout(1, 6, seconds(1));
        world.form_cluster(3);
        let pairs = (0..6).flat_map(|from| (0..6).map(move |to| (from, to)));
        world.delays.extend(pairs.map(|pair| (pair, one_way)));
        world.pass_writable(seconds(5), 0);
        world.kill(0, true);
        world.pass_until(seconds(5), |world| world.can_write(3));
    }
}

/// Each vote takes longer than the node timeout, as with two slow writes to disk.
#[test]
fn slow_votes_count_with_a_short_node_timeout() {
    let mut world = World::with_node_timeout(1, 6, Duration::from_millis(500));
    world.form_cluster(3);
    world.traps.insert((Milestone::Vote, 3), Duration::from_millis(600));
    world.kill(0, true);
    world.pass_until(seconds(5), |world| world.can_write(3));
}

/// One machine dies with a primary and the replica of another shard. Before that primary is
/// replaced, the third shard has a planned failover.
#[test]
fn dead_replica_does_not_block_a_bare_majority() {
    let mut world = cluster();
    world.kill(2, true);
    world.kill(4, true);
    world.pass(seconds(13));
    world.plan_failover(3);
    world.await_promotion(3);
    world.pass_until(seconds(1), |world| world.can_write(1) && world.can_write(3));
    world.pass_until(seconds(10), |world| world.can_write(5));
}

/// The candidates collide, and one of them requests votes again.
#[test]
fn two_planned_failovers_at_once_succeed() {
    for seed in 0..30 {
        let mut world = World::with_node_timeout(seed, 6, LONG_NODE_TIMEOUT);
        world.form_cluster(3);
        world.plan_failover(3);
        world.plan_failover(4);
        world.pass_until(seconds(5), |world| world.can_write(3) && world.can_write(4));
    }
}

#[test]
fn primary_that_drops_its_slots_can_become_a_replica() {
    let mut world = cluster();
    world.kill(3, true);
    world.run(2, Command::DelSlots(world.bus(2).shard_slots().clone())).unwrap();
    world.run(2, Command::Replicate(world.id(1))).unwrap();
    world.pass_until(seconds(5), |world| (0..3).all(|host| world.bus(host).info().size == 2));
}

/// The newcomer's epoch is lower than that of the former owner.
#[test]
fn newcomer_gets_dropped_slots() {
    let mut world = World::with_node_timeout(1, 8, LONG_NODE_TIMEOUT);
    world.form_cluster(7);
    let former = world.id(7);
    world.run(7, Command::Reset { hard: true }).unwrap();
    for host in 0..7 {
        world.run(host, Command::Forget(former)).unwrap();
    }
    let slots: SlotSet = (16000..16384).collect();
    world.run(6, Command::DelSlots(slots.clone())).unwrap();
    world.pass(LONG_NODE_TIMEOUT);
    world.run(7, Command::AddSlots(slots)).unwrap();
    world.meet(7, 0);
    world.pass_until(LONG_NODE_TIMEOUT, |world| world.is_settled() && world.can_write(7));
}

//! The four rules of the fence, in their order. `Laws::check_leases` runs after every event.

use super::host::LONG_NODE_TIMEOUT;
use super::steps::{cluster, seconds};
use super::world::World;
use base::Duration;
use slots::{Command, NodeFlags};

fn suspects(world: &World, host: usize, suspect: usize) -> bool {
    let nodes = world.bus(host).nodes();
    let id = world.hosts[suspect].id;
    nodes.iter().any(|it| Some(it.id) == id && it.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL))
}

/// The last answers reach host 0 long after the voters have last heard it.
#[test]
fn late_answer_counts_from_its_ping() {
    let mut world = cluster();
    world.delays.extend([((1, 0), seconds(6)), ((2, 0), seconds(6))]);
    world.pass(seconds(2));
    (1..6).for_each(|host| world.cuts.hold(0, host));
    world.pass_until(seconds(20), |world| world.can_write(3));
    world.heal_and_settle();
}

#[test]
fn frozen_primary_has_no_lease_when_it_wakes() {
    let mut world = cluster();
    world.hosts[0].stopped_until = Some(world.now.after(seconds(19)));
    world.pass_until(seconds(19), |world| world.can_write(3));
    world.pass_until(seconds(10), |world| world.hosts[0].following.is_some());
}

/// The voters answer host 0 again, but their `UPDATE` uses the other connection.
#[test]
fn answer_that_knows_a_successor_does_not_count() {
    let mut world = cluster();
    world.cuts.cut(0, 1..6);
    world.await_promotion(3);
    world.pass(seconds(1));
    world.heal();
    world.cuts.cut(0, 3..6);
    world.held_requests.extend([(1, 0), (2, 0)]);
    world.pass(seconds(5));
    assert!(world.hosts[0].following.is_none() && !suspects(&world, 0, 1));
    assert!(!world.can_write(0));
    world.heal_and_settle();
}

/// The voters' own pings have long been unanswered, so only the silence of host 0 delays them.
#[test]
fn voters_suspect_a_primary_only_after_its_lease() {
    let mut world = cluster();
    world.held_answers.extend([(0, 1), (0, 2)]);
    world.pass(seconds(3));
    world.cuts.cut(0, 1..6);
    world.pass_until(seconds(17), |world| suspects(world, 1, 0) && suspects(world, 2, 0));
    assert!(!world.can_write(0), "suspected with a lease");
}

/// A restarted voter does not know when it has last answered.
#[test]
fn restarted_voter_suspects_only_after_a_lease_time() {
    let mut world = cluster();
    world.kill(0, false);
    world.kill(1, true);
    world.start(1);
    let time = world.pass_until(seconds(17), |world| suspects(world, 1, 0));
    assert!(time > slots::lease_time(LONG_NODE_TIMEOUT));
}

/// Host 2 keeps extending the lease of host 0. Host 3 is a primary without slots.
#[test]
fn primary_without_slots_completes_no_majority() {
    let mut world = World::with_node_timeout(1, 4, LONG_NODE_TIMEOUT);
    world.form_cluster(3);
    world.run(3, Command::Reset { hard: false }).unwrap();
    world.meet(3, 0);
    world.pass(LONG_NODE_TIMEOUT);
    world.cuts.cut(0, [1, 3]);
    world.pass_writable(LONG_NODE_TIMEOUT * 3, 0);
    assert!(suspects(&world, 1, 0) && suspects(&world, 3, 0) && !suspects(&world, 2, 0));
}

/// The limit of the fence: host 0 never reaches two of the four other voters at once. But the last
/// answer of host 4 still counts when host 1, which has reported the failure, answers again.
#[test]
fn return_to_one_voter_of_five_can_renew_a_lease() {
    let mut world = World::with_node_timeout(1, 10, LONG_NODE_TIMEOUT);
    world.form_cluster(5);
    world.cuts.cut(0, (1..10).filter(|host| *host != 4));
    world.pass(seconds(14));
    world.cuts.cut(0, [4]);
    world.pass_until(seconds(5), |world| (1..4).all(|voter| suspects(world, voter, 0)));
    world.hosts[5].stopped_until = Some(world.now.after(seconds(3)));
    world.pass(seconds(1));
    world.heal();
    world.cuts.cut(0, 2..10);
    world.pass_until(seconds(2), |world| world.can_write(0));
    world.cuts.cut(0, [1]);
    world.pass_until(seconds(8), |world| world.can_write(5) && world.bus(0).info().cluster_ok);
    assert!(world.can_write(0));
    world.heal_and_settle();
}

/// A new connection takes up to a second here.
#[test]
fn interruption_below_the_node_timeout_costs_no_write() {
    let mut world = cluster();
    for _ in 0..10 {
        world.cuts.cut(0, 1..6);
        world.pass_writable(LONG_NODE_TIMEOUT - Duration::from_millis(1200), 0);
        world.heal();
        world.pass_writable(Duration::from_millis(4300), 0);
    }
}

/// Host 3 wins with the votes of hosts 1 and 2. Host 0 hears nothing after it has paused.
#[test]
fn answers_from_before_the_end_of_a_pause_do_not_count() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.cuts.cut(0, 1..6);
    world.pass(LONG_NODE_TIMEOUT);
    assert!(world.can_write(3) && !world.can_write(0));
    world.heal_and_settle();
}

/// The store's pause ends by itself. Its bus is suspended, so it cannot end the lease in time.
#[test]
fn lease_of_suspended_primary_ends_with_its_pause() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.hosts[0].stopped_until = Some(world.now.after(seconds(14)));
    world.pass(Duration::from_millis(10_500));
    assert!(world.can_write(3) && !world.can_write(0));
    world.heal_and_settle();
}

/// The voters have answered host 3 while it was a replica. It is cut off as it wins.
#[test]
fn answers_from_before_a_promotion_do_not_count() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_promotion(3);
    world.cuts.cut(3, 0..6);
    world.pass(seconds(2));
    assert!(!world.can_write(3), "lease without a new answer");
}

//! Failovers whose messages arrive late. The laws of `laws.rs` are checked after every event.
//!
//! Hosts 0, 1 and 2 begin as primaries, and hosts 3, 4 and 5 as their replicas.

use super::host::LONG_NODE_TIMEOUT;
use super::steps::{cluster, cluster_with_spare_replica, seconds};
use super::world::World;
use base::Duration;
use slots::Command;

impl World {
    /// Host 3 has replaced host 0. Host 2 now receives one old answer of host 3, and from then on
    /// reaches only host 0, which knows nothing of the election.
    fn assert_old_answer_revives_no_lease(&mut self) {
        self.pass(Duration::from_millis(100));
        self.cuts.split(6, |host| host == 0 || host == 2);
        self.release(3, 2, 1);
        self.pass(LONG_NODE_TIMEOUT);
        assert!(!self.can_write(0));
        self.heal_and_settle();
    }
}

/// The candidate is suspended beyond the end of its attempt. It then finds the votes in its sockets
/// before its next tick.
#[test]
fn suspended_candidate_does_not_win_after_its_deadline() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.hosts[3].stopped_until = Some(world.now.after(seconds(6)));
    world.pass(seconds(7));
    assert!(world.hosts[3].following.is_some());
}

/// The offset of the first pause arrives during the second attempt. The primary has acknowledged
/// more writes in between.
#[test]
fn repeated_failover_ignores_offset_of_first_attempt() {
    let mut world = cluster();
    world.delays.insert((0, 3), seconds(7));
    world.plan_failover(3);
    world.pass(seconds(6));
    world.plan_failover(3);
    world.pass(seconds(10));
    world.heal();
    world.pass(seconds(10));
    world.plan_failover(3);
    world.await_promotion(3);
}

/// A restarted primary counts its offset from 0 until a replica connects. The old offset of its
/// replica is higher, but the replica lacks the new writes.
#[test]
fn offset_of_earlier_stream_starts_no_election() {
    let mut world = cluster();
    world.hosts[3].is_stream_down = true;
    world.kill(0, false);
    world.hosts[0].offset = 0;
    world.start(0);
    world.pass(seconds(3));
    world.plan_failover(3);
    world.pass(seconds(6));
    assert!(world.hosts[3].following.is_some());
}

/// Host 0 has paused for host 3, and does not know yet that host 4 replicates it too. Host 4 must
/// get a pause of its own, because the first one ends during its attempt.
#[test]
fn request_of_new_replica_extends_the_pause() {
    let mut world = cluster();
    world.plan_failover(3);
    world.cuts.cut(3, [1, 2]);
    world.pass(seconds(4));
    world.run(4, Command::Replicate(world.id(0))).unwrap();
    world.plan_failover(4);
    world.pass(Duration::from_millis(10));
    let pause = format!("writes paused for manual failover replica={}", world.id(4));
    assert!(world.hosts[0].log.contains(&pause));
    world.pass(seconds(10));
}

/// The old answer describes host 3 as a replica. Its current epoch is higher than that of the
/// election, so it looks new.
#[test]
fn answer_from_before_the_promotion_frees_no_slots() {
    let mut world = cluster();
    world.cuts.cut(0, 1..6);
    world.await_candidacy(3);
    world.cuts.hold(1, 3);
    world.pass(Duration::from_millis(100));
    world.run(2, Command::BumpEpoch).unwrap();
    world.held_answers.insert((3, 2));
    world.pass(LONG_NODE_TIMEOUT * 2 / 3);
    world.cuts.mend(1, 3);
    world.await_promotion(3);
    world.assert_old_answer_revives_no_lease();
}

/// The old answer describes host 3 as the primary without slots that it was when it joined.
#[test]
fn answer_of_a_still_empty_primary_frees_no_slots() {
    let mut world = cluster();
    world.run(3, Command::Reset { hard: false }).unwrap();
    world.meet(3, 0);
    world.pass(LONG_NODE_TIMEOUT);
    world.cuts.cut(0, [1, 2]);
    world.pass(seconds(6));
    world.held_answers.insert((3, 2));
    world.pass(seconds(8));
    world.run(3, Command::Replicate(world.id(0))).unwrap();
    world.pass(seconds(1));
    world.cuts.cut(0, 3..6);
    world.await_promotion(3);
    world.assert_old_answer_revives_no_lease();
}

/// A header with an old epoch can also be new. It counts once it answers a ping.
#[test]
fn winner_can_become_a_replica_of_an_older_primary() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_promotion(3);
    world.heal_and_settle();
    let slots = world.bus(3).shard_slots().clone();
    world.run(3, Command::DelSlots(slots)).unwrap();
    world.run(3, Command::Replicate(world.id(1))).unwrap();
    world.pass_until(LONG_NODE_TIMEOUT, |world| world.bus(2).slot_map().owner(0).is_none());
}

/// While host 4 is down, host 6 becomes a shard of its own, with a slot of host 1 and a lower
/// epoch. Host 4 must accept that claim, or its failover would take the slot without the keys.
#[test]
fn claim_with_a_lower_epoch_is_accepted() {
    let mut world = cluster_with_spare_replica();
    world.kill(4, false);
    world.run(6, Command::Reset { hard: false }).unwrap();
    world.meet(6, 1);
    world.pass(LONG_NODE_TIMEOUT * 2);
    world.move_slot(6000, 1, 6).unwrap();
    world.pass(seconds(2));
    world.move_slot(12000, 2, 1).unwrap();
    world.pass(seconds(2));
    world.plan_failover(3);
    world.await_promotion(3);
    world.pass(LONG_NODE_TIMEOUT);
    world.cuts.cut(4, [6]);
    world.start(4);
    world.pass(seconds(1));
    world.heal_and_settle();
    world.plan_failover(4);
    world.await_promotion(4);
    world.heal_and_settle();
    assert!(world.lists_owner(4, 6000, 6));
}

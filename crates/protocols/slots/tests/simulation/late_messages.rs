//! Failovers whose messages arrive late. The laws of `laws.rs` are checked after every event.
//!
//! Hosts 0, 1 and 2 begin as primaries, and hosts 3, 4 and 5 as their replicas.

use super::faults::Milestone;
use super::host::LONG_NODE_TIMEOUT;
use super::world::World;
use base::Duration;
use slots::{Command, FailoverMode, SlotChange, SlotSet};

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn cluster() -> World {
    let mut world = World::with_node_timeout(1, 6, LONG_NODE_TIMEOUT);
    world.form_cluster(3);
    world
}

impl World {
    fn plan_failover(&mut self, replica: usize) {
        self.run(replica, Command::Failover(FailoverMode::Coordinated)).unwrap();
    }

    fn await_candidacy(&mut self, replica: usize) {
        self.pass_until(seconds(60), |world| world.bus(replica).candidacy().is_some());
    }

    fn await_promotion(&mut self, replica: usize) {
        self.pass_until(seconds(60), |world| world.hosts[replica].following.is_none());
    }

    /// The former primary ends as a replica of host 1. It first waits until broken connections are
    /// closed, so that they do not carry the news later.
    fn hand_over_and_leave(&mut self, primary: usize, replica: usize) {
        self.pass(LONG_NODE_TIMEOUT);
        self.plan_failover(replica);
        self.await_promotion(replica);
        self.pass(seconds(1));
        self.run(primary, Command::Replicate(self.id(1))).unwrap();
    }

    /// Host 3 replaces `primary`, which is cut off. `spare` is the other replica.
    fn elect_unnoticed(&mut self, primary: usize, spare: usize) {
        self.kill(spare, false);
        self.cuts.cut(primary, 0..7);
        self.await_candidacy(3);
        self.win_unnoticed();
        self.start(spare);
        self.pass(LONG_NODE_TIMEOUT * 2);
    }

    /// Host 3 has just requested votes. Host 2 grants one, and is cut off before the result.
    fn win_unnoticed(&mut self) {
        self.cuts.hold(1, 3);
        self.pass(Duration::from_millis(100));
        self.cuts.cut(2, 0..7);
        self.cuts.mend(1, 3);
        self.await_promotion(3);
    }

    /// Restarts a host, which drops the messages that are still on their way to it. It then reaches
    /// `others`.
    fn restart_and_reach(&mut self, host: usize, others: &[usize]) {
        self.kill(host, true);
        self.start(host);
        for other in others {
            self.cuts.mend(host, *other);
            self.cuts.mend(*other, host);
        }
        self.pass(LONG_NODE_TIMEOUT * 4);
    }

    fn move_slot(&mut self, slot: u16, from: usize, to: usize) {
        let (source, target) = (self.id(from), self.id(to));
        self.run(to, Command::SetSlot(slot, SlotChange::Importing(source))).unwrap();
        self.run(from, Command::SetSlot(slot, SlotChange::Migrating(target))).unwrap();
        for host in [to, from] {
            self.run(host, Command::SetSlot(slot, SlotChange::Node(target))).unwrap();
            self.pass(seconds(1));
        }
    }

    fn lists_owner(&self, host: usize, slot: u16, owner: usize) -> bool {
        self.bus(host).nodes().iter().any(|it| it.id == self.id(owner) && it.slots.contains(slot))
    }

    fn can_write(&self, host: usize) -> bool {
        self.hosts[host].writable_slots(self.now).is_some()
    }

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

    fn heal_and_settle(&mut self) {
        self.heal();
        self.pass_until(seconds(60), World::is_settled);
    }
}

/// Host 3 wins with the votes of hosts 0 and 1, and is cut off together with host 1 before host 0
/// learns the result. Neither host 2, which has not voted, nor a successor of host 1 may give
/// host 0 a lease.
#[test]
fn primary_that_voted_for_its_successor_has_no_lease() {
    let mut world = cluster();
    world.cuts.hold(3, 2);
    world.plan_failover(3);
    world.await_promotion(3);
    world.cuts.split(6, |host| host == 1 || host == 3);
    world.pass(LONG_NODE_TIMEOUT * 5);
    assert!(!world.can_write(0) && world.can_write(3));
    world.heal_and_settle();
}

/// The candidate dies after it has requested votes. No other store can know whether it has won.
#[test]
fn primary_waits_for_lost_candidate_until_it_is_forgotten() {
    let mut world = cluster();
    let candidate = world.id(3);
    world.plan_failover(3);
    world.await_candidacy(3);
    world.kill(3, true);
    world.pass(LONG_NODE_TIMEOUT * 4);
    assert!(!world.can_write(0));
    let warning = format!("was promoted primary={} candidate={candidate}", world.id(0));
    assert!(world.hosts[0].log.iter().any(|line| line.ends_with(&warning)));
    for host in [0, 1, 2, 4, 5] {
        world.run(host, Command::Forget(candidate)).unwrap();
    }
    world.pass_until(seconds(5), |world| world.can_write(0));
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

/// The votes are granted after the candidate has given up.
#[test]
fn votes_of_failed_attempt_stop_writes_only_briefly() {
    let mut world = cluster();
    world.plan_failover(3);
    world.pass_until(seconds(1), |world| !world.can_write(0));
    world.delays.extend([((3, 1), seconds(5)), ((3, 2), seconds(5))]);
    world.await_candidacy(3);
    world.delays.clear();
    world.pass_until(seconds(11), |world| world.can_write(0));
    world.pass(LONG_NODE_TIMEOUT * 2);
    assert!(world.can_write(0));
}

/// The store's pause ends by itself. Its bus is suspended, so it cannot end the lease in time. A
/// replica that runs Redis would win without the primary's vote.
#[test]
fn lease_of_suspended_primary_ends_with_its_pause() {
    let mut world = cluster();
    world.pass_until(seconds(5), |world| {
        world.hosts[0].lease.as_ref().is_some_and(|(_, end)| end.since(world.now) > seconds(11))
    });
    world.plan_failover(3);
    world.await_candidacy(3);
    world.hosts[0].stopped_until = Some(world.now.after(seconds(14)));
    world.pass(Duration::from_millis(10_500));
    assert!(!world.can_write(0));
    world.heal_and_settle();
}

/// The primary restarts while the requests for votes are on their way.
#[test]
fn restarted_primary_remembers_its_pause() {
    let mut world = cluster();
    world.plan_failover(3);
    world.delays.extend([((3, 1), seconds(4)), ((3, 2), seconds(4))]);
    world.await_candidacy(3);
    world.kill(0, true);
    world.start(0);
    world.pass_unless(seconds(5), |world| world.can_write(0));
    assert!(!world.can_write(0));
    world.heal_and_settle();
}

/// Host 4 has replaced host 1, but hosts 1 and 3 do not know this. Host 3 must not replace host 0
/// with the votes of hosts 1 and 2, because host 4 still extends the lease of host 0.
#[test]
fn replaced_voter_elects_nobody() {
    let mut world = cluster();
    world.cuts.split(6, |host| host == 1 || host == 3);
    world.await_promotion(4);
    world.pass(LONG_NODE_TIMEOUT * 3);
    world.cuts.split(6, |host| host == 0 || host == 4);
    world.cuts.cut(1, [2, 5]);
    world.pass(LONG_NODE_TIMEOUT * 10);
    assert!(world.can_write(0));
    world.heal_and_settle();
}

/// Host 3 replaces host 0 with the votes of hosts 1 and 2. Host 4 misses that, and then replaces
/// host 1. It must not give host 0 a lease.
#[test]
fn new_voter_respects_votes_of_its_predecessor() {
    let mut world = cluster();
    world.cuts.cut(0, 1..6);
    world.cuts.cut(3, [4]);
    world.await_promotion(3);
    world.plan_failover(4);
    world.await_promotion(4);
    world.cuts.split(6, |host| host == 0 || host == 4);
    world.pass(LONG_NODE_TIMEOUT * 4);
    assert!(!world.can_write(0) && world.can_write(3));
    world.heal_and_settle();
}

/// Host 1 needs host 2 for its lease, and its dead replica can never say that it has not won.
#[test]
fn dead_replica_does_not_block_the_only_other_primary() {
    let mut world = World::with_node_timeout(1, 4, LONG_NODE_TIMEOUT);
    world.form_cluster(2);
    world.kill(3, true);
    world.pass(LONG_NODE_TIMEOUT * 2);
    world.plan_failover(2);
    world.await_promotion(2);
    world.pass_until(seconds(1), |world| world.can_write(1) && world.can_write(2));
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
    world.pass_until(seconds(60), |world| world.can_write(5));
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

/// Hosts 3 and 6 replicate host 0, and replace it one after the other. Host 2 has voted in the
/// first election, and then hears only that its candidate is a replica.
#[test]
fn vote_stays_open_if_its_winner_was_replaced_since() {
    let mut world = cluster_with_spare_replica();
    world.cuts.cut(0, 1..7);
    world.pass_until(seconds(60), |world| {
        [3, 6].iter().any(|it| world.hosts[*it].following.is_none())
    });
    let [first, second] = if world.hosts[3].following.is_none() { [3, 6] } else { [6, 3] };
    world.cuts.cut(2, [3, 6]);
    world.pass(seconds(10));
    world.plan_failover(second);
    world.await_promotion(second);
    world.pass(seconds(2));
    // The old connections would still deliver the first claim.
    world.kill(2, false);
    world.start(2);
    world.heal();
    world.cuts.cut(0, [1, 3, 4, 5, 6]);
    world.cuts.cut(2, [second]);
    world.pass(LONG_NODE_TIMEOUT * 4);
    assert!(!world.can_write(0) && world.hosts[first].following.is_some());
    world.heal_and_settle();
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

/// Host 0 votes for host 4, and is then replaced by host 3, which extends the lease of host 1.
/// Host 4 must not win when its request at last reaches host 2.
#[test]
fn vote_of_replaced_voter_does_not_add_to_a_late_one() {
    let mut world = cluster();
    world.cuts.cut(1, [0, 2, 3, 4, 5]);
    world.pass_until(seconds(60), |world| {
        world.hosts[4].log.iter().any(|line| line.contains("election scheduled"))
    });
    // Host 2 hears host 1 for a while, and so refuses the first request.
    world.cuts.mend(1, 2);
    world.cuts.mend(2, 1);
    world.await_candidacy(4);
    let first = world.bus(4).candidacy().unwrap().epoch;
    world.pass(seconds(10));
    world.cuts.cut(1, [2]);
    world.pass(Duration::from_millis(4900));
    world.delays.insert((4, 2), Duration::from_millis(10_500));
    world.pass_until(seconds(1), |world| {
        world.bus(4).candidacy().is_some_and(|it| it.epoch > first && it.votes == 1)
    });
    world.delays.clear();
    world.pass(seconds(2));
    world.cuts.split(6, |host| [0, 1, 3].contains(&host));
    world.pass(Duration::from_millis(500));
    world.plan_failover(3);
    world.await_promotion(3);
    world.pass(LONG_NODE_TIMEOUT * 2);
    assert!(world.can_write(1) && world.hosts[4].following.is_some());
    world.heal_and_settle();
}

/// Only host 1 hears host 0, and gives it a lease. Its successor must not vote for host 3 before
/// that lease has ended.
#[test]
fn new_voter_respects_leases_of_its_predecessor() {
    let mut world = cluster();
    world.cuts.cut(0, 2..6);
    world.pass(LONG_NODE_TIMEOUT * 2);
    world.cuts.cut(0, [1]);
    world.plan_failover(4);
    world.pass_until(LONG_NODE_TIMEOUT * 2, |world| world.can_write(3));
    world.heal_and_settle();
}

/// Hosts 3 and 4 each collect the votes of the two other shards, and neither primary receives the
/// request of its own replica. Host 3 would give host 1 a lease beside host 4.
#[test]
fn planned_failover_needs_the_vote_of_its_primary() {
    let mut world = cluster();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.cuts.cut(3, [0, 4]);
    world.delays.extend([((1, 3), seconds(1)), ((2, 3), seconds(1))]);
    world.pass(Duration::from_millis(100));
    world.delays.clear();
    world.plan_failover(4);
    world.await_candidacy(4);
    world.cuts.cut(1, [0, 2, 4, 5]);
    world.pass(LONG_NODE_TIMEOUT * 2);
    assert!(world.hosts[3].following.is_some());
    world.heal_and_settle();
}

/// Host 1 has handed over to host 4, and never learns the result. It must not confirm host 0, which
/// would otherwise vote for host 5 long after host 3 has replaced it.
#[test]
fn primary_that_voted_for_its_successor_confirms_nobody() {
    let mut world = cluster();
    world.cuts.hold(4, 0);
    world.plan_failover(4);
    world.await_promotion(4);
    world.cuts.split(6, |host| host < 2);
    world.cuts.cut(5, [3]);
    world.await_promotion(3);
    world.pass(LONG_NODE_TIMEOUT);
    world.cuts.cut(2, [4, 5]);
    world.cuts.mend(0, 5);
    world.cuts.mend(5, 0);
    world.pass(LONG_NODE_TIMEOUT * 10);
    assert!(world.can_write(2) && world.hosts[5].following.is_some());
    world.heal_and_settle();
}

/// The votes take longer than they are valid, as with slow disks. The answers to pings renew them.
#[test]
fn slow_votes_count_once_their_voters_are_confirmed() {
    let mut world = cluster();
    world.kill(0, true);
    world.await_candidacy(3);
    let epoch = world.bus(3).candidacy().unwrap().epoch;
    for voter in [1, 2] {
        world.hosts[voter].stopped_until = Some(world.now.after(seconds(4)));
    }
    world.pass_until(seconds(5), |world| world.can_write(3));
    assert_eq!(world.bus(3).info().my_epoch, epoch);
}

/// The candidates collide, and each needs its primary's vote again in the next epoch.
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

/// Five shards: hosts 5 to 9 replicate hosts 0 to 4. Host 2 votes for the successor of host 1, and
/// is then alone with hosts 0 and 1, while host 0 is replaced too. The three must not pass for a
/// majority. Host 0 would vote for host 8, although its successor extends the lease of host 3.
#[test]
fn replaced_voters_do_not_confirm_each_other() {
    for knows_result in [false, true] {
        let mut world = World::with_node_timeout(1, 10, LONG_NODE_TIMEOUT);
        world.form_cluster(5);
        world.cuts.cut(1, (0..10).filter(|host| *host != 1));
        world.cuts.cut(6, [0, 7]);
        world.await_promotion(6);
        if knows_result {
            world.pass(seconds(1));
        }
        world.cuts.split(10, |host| host < 3 || host == 7);
        world.cuts.cut(8, [5]);
        if knows_result {
            world.cuts.cut(1, [2]);
        }
        world.await_promotion(5);
        world.pass(LONG_NODE_TIMEOUT);
        world.cuts.cut(3, [4, 6, 8, 9]);
        world.cuts.mend(0, 8);
        world.cuts.mend(8, 0);
        world.pass(LONG_NODE_TIMEOUT * 10);
        world.cuts.split(10, |host| [2, 3, 5, 7].contains(&host));
        world.pass(LONG_NODE_TIMEOUT * 2);
        assert!(world.hosts[8].following.is_some(), "knows_result: {knows_result}");
        world.heal_and_settle();
    }
}

/// Host 6 replaces host 0, and only host 2 learns that. Host 1 still confirms host 0, whose vote
/// must not complete a majority for its other replica.
#[test]
fn primary_does_not_hand_over_twice() {
    let mut world = cluster_with_spare_replica();
    world.cuts.cut(6, [1, 3, 4, 5]);
    world.cuts.cut(2, [0, 3]);
    world.plan_failover(6);
    world.await_promotion(6);
    world.cuts.cut(6, [0]);
    world.pass(LONG_NODE_TIMEOUT * 2 + seconds(1));
    world.plan_failover(3);
    world.pass(seconds(6));
    assert!(world.can_write(6) && world.hosts[3].following.is_some());
    world.heal_and_settle();
}

/// The votes of the first attempt are still open, so no majority confirms host 0.
#[test]
fn repeated_failover_succeeds_while_votes_are_open() {
    let mut world = World::new(1, 6);
    world.form_cluster(3);
    world.plan_failover(3);
    world.await_candidacy(3);
    world.cuts.cut(3, [0]);
    world.pass(Duration::from_millis(5100));
    world.heal();
    world.pass(Duration::from_millis(900));
    world.plan_failover(3);
    world.pass_until(seconds(5), |world| world.can_write(3));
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

/// Each vote takes longer than the node timeout, as with two slow writes to disk.
#[test]
fn slow_votes_count_with_a_short_node_timeout() {
    let mut world = World::with_node_timeout(1, 6, Duration::from_millis(500));
    world.form_cluster(3);
    world.traps.insert((Milestone::Vote, 3), Duration::from_millis(600));
    world.kill(0, true);
    world.pass_until(seconds(30), |world| world.can_write(3));
}

/// Host 2 alone has voted against hosts 0 and 1, and both candidates are dead. After a restart, no
/// primary is confirmed, so the contested ones cannot confirm each other.
#[test]
fn contested_voters_recover_when_their_candidates_are_forgotten() {
    let mut world = cluster();
    let candidates = [3, 4].map(|host| world.id(host));
    for replica in [3, 4] {
        world.cuts.cut(replica, [0, 1]);
        world.run(replica, Command::Failover(FailoverMode::Force)).unwrap();
        world.pass(Duration::from_millis(50));
        world.kill(replica, true);
        world.pass(seconds(1));
    }
    (0..3).for_each(|host| world.kill(host, false));
    (0..3).for_each(|host| world.start(host));
    world.pass(LONG_NODE_TIMEOUT * 4);
    assert!(world.hosts[2].log.iter().any(|line| line.contains("lease withheld")));
    for host in [0, 1, 2, 5] {
        for candidate in candidates {
            world.run(host, Command::Forget(candidate)).unwrap();
        }
    }
    world.pass_until(seconds(5), |world| (0..3).all(|host| world.can_write(host)));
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

/// Hosts 3 and 6 replicate host 0. The replica of host 2 has no data, so host 2 stays a voter.
fn cluster_with_spare_replica() -> World {
    let mut world = World::with_node_timeout(1, 7, LONG_NODE_TIMEOUT);
    world.form_cluster(3);
    world.hosts[5].is_stream_down = true;
    world.hosts[5].primary_contact = None;
    world
}

/// Host 3 has replaced host 0, which is cut off. Host 6 is its replica, and host 2 knows all this.
fn cluster_with_unaware_primary() -> World {
    let mut world = cluster_with_spare_replica();
    world.kill(6, false);
    world.cuts.cut(0, 1..7);
    world.await_promotion(3);
    world.start(6);
    world.pass(LONG_NODE_TIMEOUT);
    world
}

/// Host 2 hears only from host 3, and then only from host 0.
fn assert_word_of_winner_revives_no_lease(mut world: World) {
    world.cuts.mend(2, 3);
    world.cuts.mend(3, 2);
    world.pass(LONG_NODE_TIMEOUT * 3);
    world.cuts.split(7, |host| host == 0 || host == 2);
    world.pass(LONG_NODE_TIMEOUT);
    assert!(!world.can_write(0));
}

/// Host 3 hands over to host 6, and joins another shard. Host 2 learns only the latter.
#[test]
fn winner_that_leaves_its_shard_revives_no_older_claim() {
    for restarts in [false, true] {
        let mut world = cluster_with_unaware_primary();
        world.cuts.cut(2, 0..7);
        world.hand_over_and_leave(3, 6);
        if restarts {
            world.kill(2, true);
            world.start(2);
        }
        assert_word_of_winner_revives_no_lease(world);
    }
}

/// Host 2 cannot know whether the slots have moved to a store that it does not reach.
#[test]
fn winner_that_gives_up_its_slots_revives_no_older_claim() {
    let mut world = cluster_with_unaware_primary();
    world.cuts.cut(2, 0..7);
    world.run(3, Command::DelSlots(world.bus(3).shard_slots().clone())).unwrap();
    assert_word_of_winner_revives_no_lease(world);
}

/// Host 2 votes for host 3, and hears of it again only as a replica of another shard. That shard
/// may even have received one of the contested slots.
#[test]
fn vote_stays_open_if_its_candidate_has_left_the_shard() {
    for moves_slot in [false, true] {
        let mut world = cluster_with_spare_replica();
        world.elect_unnoticed(0, 6);
        if moves_slot {
            world.move_slot(0, 3, 1);
        }
        world.hand_over_and_leave(3, 6);
        world.restart_and_reach(2, &[]);
        assert_word_of_winner_revives_no_lease(world);
    }
}

/// The primary cannot tell this from the case above, so it waits, as the runbook says.
#[test]
fn primary_waits_until_a_lost_candidate_is_moved_back() {
    let mut world = cluster_with_spare_replica();
    world.plan_failover(3);
    world.await_candidacy(3);
    world.run(3, Command::Replicate(world.id(1))).unwrap();
    world.pass(LONG_NODE_TIMEOUT * 3);
    assert!(!world.can_write(0));
    world.run(3, Command::Replicate(world.id(0))).unwrap();
    world.pass_until(LONG_NODE_TIMEOUT * 2, |world| world.can_write(0));
}

#[test]
fn vote_stays_open_if_its_candidate_runs_in_another_shard() {
    let mut world = cluster_with_spare_replica();
    world.elect_unnoticed(0, 6);
    world.hand_over_and_leave(3, 6);
    world.restart_and_reach(2, &[1, 3]);
    world.plan_failover(3);
    world.await_promotion(3);
    assert_word_of_winner_revives_no_lease(world);
}

/// A majority confirms host 1, which has received one of the contested slots from the winner.
#[test]
fn vote_stays_open_if_its_winner_has_moved_a_slot() {
    let mut world = cluster_with_spare_replica();
    world.elect_unnoticed(0, 6);
    world.move_slot(0, 3, 1);
    world.restart_and_reach(2, &[1]);
    world.cuts.split(7, |host| host == 0 || host == 2);
    world.pass(LONG_NODE_TIMEOUT * 2);
    assert!(!world.can_write(0));
}

/// The winner hands over to host 0, which host 2 still lists as a primary without slots.
#[test]
fn vote_stays_open_if_its_winner_follows_a_former_primary() {
    let mut world = cluster_with_spare_replica();
    world.cuts.cut(2, [0]);
    world.plan_failover(6);
    world.await_promotion(6);
    world.pass(LONG_NODE_TIMEOUT * 3);
    world.elect_unnoticed(6, 0);
    world.pass(LONG_NODE_TIMEOUT);
    world.plan_failover(0);
    world.await_promotion(0);
    world.pass(seconds(1));
    world.restart_and_reach(2, &[3]);
    world.cuts.split(7, |host| host == 6 || host == 2);
    world.pass(LONG_NODE_TIMEOUT);
    assert!(!world.can_write(6));
}

/// Five shards. Host 5 replaces host 0, and moves a slot to host 1. Hosts 4 and 7 miss both. Host 7
/// then replaces host 2, so the vote that it inherits has a higher epoch than host 1.
#[test]
fn inherited_vote_stays_open_if_its_winner_moved_a_slot() {
    let mut world = World::with_node_timeout(1, 10, LONG_NODE_TIMEOUT);
    world.form_cluster(5);
    world.cuts.cut(0, 0..10);
    for host in [4, 7] {
        world.cuts.cut(host, [1, 5]);
    }
    world.await_promotion(5);
    world.pass(LONG_NODE_TIMEOUT);
    world.move_slot(0, 5, 1);
    world.plan_failover(7);
    world.await_promotion(7);
    world.cuts.mend(7, 1);
    world.cuts.mend(1, 7);
    world.pass(LONG_NODE_TIMEOUT * 2);
    world.cuts.split(10, |host| [0, 4, 7].contains(&host));
    world.pass(LONG_NODE_TIMEOUT * 2);
    assert!(!world.can_write(0));
}

/// Hosts 6 and 3 both win against host 0, one after the other. Host 2 learns only of the first.
fn cluster_with_two_winners() -> World {
    let mut world = cluster_with_spare_replica();
    world.cuts.cut(0, 0..7);
    world.cuts.cut(3, 0..7);
    world.await_candidacy(6);
    world.heal();
    world.cuts.cut(0, 0..7);
    world.cuts.cut(6, [3, 4, 5]);
    for voter in [1, 2] {
        world.cuts.hold(6, voter);
        world.release(6, voter, 1);
    }
    world.await_promotion(6);
    world.pass(LONG_NODE_TIMEOUT * 3);
    world.await_candidacy(3);
    world.win_unnoticed();
    world.pass(LONG_NODE_TIMEOUT);
    world.restart_and_reach(2, &[6]);
    assert!(world.lists_owner(2, 0, 6));
    world
}

/// The nodes file does not have the slots of a vote.
#[test]
fn restored_vote_contests_an_earlier_winner() {
    let mut world = cluster_with_two_winners();
    world.restart_and_reach(2, &[6]);
    assert!(!world.can_write(6));
}

#[test]
fn vote_stays_open_if_its_opponent_is_forgotten() {
    for restarts in [false, true] {
        let mut world = cluster_with_two_winners();
        let dead = world.id(6);
        world.kill(6, true);
        for host in 0..6 {
            world.run(host, Command::Forget(dead)).unwrap();
        }
        if restarts {
            world.run(2, Command::SaveConfig).unwrap();
            world.restart_and_reach(2, &[]);
        }
        world.cuts.split(7, |host| host == 0 || host == 2);
        world.pass(LONG_NODE_TIMEOUT * 3);
        assert!(!world.can_write(0));
    }
}

/// The operator follows the runbook, but the candidate had won.
#[test]
fn vote_stays_open_if_its_winner_is_moved_back() {
    let mut world = cluster_with_spare_replica();
    world.elect_unnoticed(0, 6);
    world.hand_over_and_leave(3, 6);
    world.restart_and_reach(2, &[]);
    world.run(3, Command::Replicate(world.id(0))).unwrap();
    assert_word_of_winner_revives_no_lease(world);
}

/// The primary and its candidate are lost, and another primary takes their slots.
#[test]
fn slots_of_a_forgotten_primary_can_be_assigned() {
    for forgotten in [&[0, 3][..], &[0]] {
        let mut world = cluster();
        let lost: Vec<_> = forgotten.iter().map(|host| world.id(*host)).collect();
        let slots = world.bus(0).shard_slots().clone();
        world.kill(0, true);
        world.await_candidacy(3);
        world.kill(3, true);
        world.pass(LONG_NODE_TIMEOUT * 4);
        for host in [1, 2, 4, 5] {
            for id in &lost {
                world.run(host, Command::Forget(*id)).unwrap();
            }
        }
        world.run(1, Command::AddSlots(slots)).unwrap();
        world.pass(LONG_NODE_TIMEOUT * 3);
        assert!(world.lists_owner(2, 0, 1) && world.can_write(1) && world.can_write(2));
    }
}

/// Host 2 votes for host 3 although host 6 has won before. It learns of that, and restarts.
#[test]
fn restored_vote_against_a_replaced_primary_closes() {
    let mut world = cluster_with_spare_replica();
    let has_logged = |world: &World, text| world.hosts[2].log.iter().any(|it| it.contains(text));
    world.cuts.cut(3, [0, 1, 4, 5, 6]);
    world.cuts.cut(2, [0, 6]);
    world.plan_failover(6);
    world.await_promotion(6);
    world.pass(seconds(10));
    world.run(3, Command::Failover(FailoverMode::Force)).unwrap();
    world.pass_until(seconds(1), |world| has_logged(world, "vote granted"));
    world.heal();
    world.pass_until(seconds(3), |world| world.lists_owner(2, 0, 6));
    world.restart_and_reach(2, &[]);
    assert!(!has_logged(&world, "lease withheld"));
}

/// Host 0 replaces host 6, and is replaced by host 3. Host 2 learns only of the second election, so
/// it still lists host 0 as a replica, or as a primary without slots.
#[test]
fn claim_of_an_unnoticed_winner_is_not_revived() {
    for sees_demotion in [true, false] {
        let mut world = cluster_with_spare_replica();
        if !sees_demotion {
            world.cuts.cut(2, [0]);
        }
        world.plan_failover(6);
        world.await_promotion(6);
        world.pass(LONG_NODE_TIMEOUT * 2);
        world.kill(2, true);
        world.plan_failover(0);
        world.await_promotion(0);
        world.pass(seconds(1));
        world.cuts.cut(0, 1..7);
        world.pass(LONG_NODE_TIMEOUT);
        world.run(3, Command::Failover(FailoverMode::Takeover)).unwrap();
        world.pass(seconds(1));
        world.start(2);
        world.pass(LONG_NODE_TIMEOUT * 2);
        world.cuts.cut(2, 0..7);
        world.hand_over_and_leave(3, 6);
        assert_word_of_winner_revives_no_lease(world);
    }
}

/// While host 4 is down, host 6 becomes a shard of its own, with a slot of host 1 and a lower
/// epoch. Host 4 must accept that claim, or its failover would take the slot without the keys.
#[test]
fn confirmed_claim_with_a_lower_epoch_is_accepted() {
    let mut world = cluster_with_spare_replica();
    world.kill(4, false);
    world.run(6, Command::Reset { hard: false }).unwrap();
    world.meet(6, 1);
    world.pass(LONG_NODE_TIMEOUT * 2);
    world.move_slot(6000, 1, 6);
    world.move_slot(12000, 2, 1);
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

/// Most stores cannot tell the newcomer from a replaced primary, until it has a higher epoch.
#[test]
fn newcomer_gets_dropped_slots_with_a_new_epoch() {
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
    world.pass(LONG_NODE_TIMEOUT);
    world.run(7, Command::BumpEpoch).unwrap();
    world.pass_until(LONG_NODE_TIMEOUT, |world| world.is_settled() && world.can_write(7));
}

/// Kills the only replica of host 1, and waits until one of the `spares` of host 0 replaces it.
fn assert_spare_replica_migrates(mut world: World, spares: [usize; 2], lost: usize) {
    spares.into_iter().for_each(|host| world.meet(host, 1));
    world.pass(LONG_NODE_TIMEOUT * 2);
    world.kill(lost, false);
    let orphan = Some(world.id(1));
    let has_moved = |world: &World| spares.iter().any(|it| world.hosts[*it].following == orphan);
    world.pass_until(LONG_NODE_TIMEOUT * 4, has_moved);
}

/// A replica pings few of the primaries itself, because it adopts the times of pongs from gossip.
#[test]
fn spare_replica_migrates_in_a_large_cluster() {
    let mut world = World::with_node_timeout(1, 23, LONG_NODE_TIMEOUT);
    world.form_cluster(20);
    world.run(22, Command::Replicate(world.id(0))).unwrap();
    assert_spare_replica_migrates(world, [20, 22], 21);
}

#[test]
fn spare_replica_migrates_while_another_shard_waits() {
    let mut world = World::with_node_timeout(1, 7, LONG_NODE_TIMEOUT);
    world.form_cluster(3);
    world.plan_failover(5);
    world.await_candidacy(5);
    world.kill(5, true);
    world.pass(LONG_NODE_TIMEOUT * 3);
    assert!(!world.can_write(2));
    assert_spare_replica_migrates(world, [3, 6], 4);
}

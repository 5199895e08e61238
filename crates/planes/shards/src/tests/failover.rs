//! The choice of a new primary, the list of replicas, and handovers. The primary is on node 1.

use super::{N1, N2, N3, ms, secs, store::Write, store_of, world::World};
use crate::{
    Acks, Cause, Command, DiskState, Finding, Input, KeyState, LossState, Report, Request,
    ShardChange, StoreName,
};
use base::{NodeId, Now};
use std::collections::BTreeSet;
use testkit::Faults;

impl World {
    /// The node and the cause of the primary of the only shard, which must have its lease.
    #[track_caller]
    fn primary(&self) -> (NodeId, Cause) {
        let primary = self.shard(0).primary.unwrap();
        assert_eq!(self.lease_holder(0), Some(primary.store));
        (primary.store.node, primary.cause)
    }

    fn last_acknowledged(&self) -> Write {
        self.laws.epochs.values().flatten().copied().next_back().unwrap()
    }

    fn awaited_by(&self, node: NodeId) -> Vec<StoreName> {
        let view = &self.nodes[&node].plane.as_ref().unwrap().view;
        view.waiting.get(&0).cloned().unwrap_or_default()
    }
}

#[test]
fn replica_leads_four_seconds_after_a_crash() {
    let mut world = World::with_one_shard(3, 2, Acks::Replica);
    world.crash(N1, 0);
    world.run(secs(4));
    assert_eq!(world.primary(), (N2, Cause::Failover));
}

#[test]
fn primary_that_receives_no_answers_is_replaced() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.cuts.extend([(N2, N1), (N3, N1)]);
    world.run(secs(12));
    assert_eq!(world.primary(), (N2, Cause::Failover));
}

#[test]
fn pause_of_all_nodes_causes_no_failover() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    let until = world.now.after(secs(20));
    world.nodes.values_mut().for_each(|node| node.paused_until = until);
    world.run(secs(30));
    assert_eq!(world.primary(), (N1, Cause::First));
}

#[test]
fn empty_primary_waits_for_its_silent_replica() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.crash(N2, 0);
    world.crash(N1, usize::MAX);
    world.start(N1);
    world.run(secs(20));
    assert_eq!((world.lease_holder(0), world.awaited_by(N1)), (None, vec![store_of(N2)]));
    world.start(N2);
    world.settle();
    // Nobody can tell how many writes the primary had acknowledged beyond the replica's files.
    assert_eq!(world.primary(), (N2, Cause::Loss));
}

/// The primary is down, and its replica has missed writes. So the shard waits.
fn cluster_with_outdated_replica() -> World {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.crash(N2, 0);
    world.run(secs(6));
    world.crash(N1, 0);
    world.start(N2);
    world.run(secs(20));
    assert_eq!((world.lease_holder(0), world.awaited_by(N2)), (None, vec![store_of(N1)]));
    world
}

#[test]
fn accepted_loss_survives_a_change_of_the_in_sync_list() {
    let mut world = cluster_with_outdated_replica();
    world.request(N3, Request::AcceptLoss(0));
    let expected = world.shard(0).version;
    let change = ShardChange::SetInSync(BTreeSet::new());
    world.commit(Command::Change { shard: 0, expected, change });
    world.run(ms(100));
    assert!(world.shard(0).version > expected);
    world.run(secs(2));
    assert_eq!(world.primary(), (N2, Cause::Loss));
}

#[test]
fn outdated_replica_leads_only_after_accept_loss() {
    let mut world = cluster_with_outdated_replica();
    world.request(N3, Request::AcceptLoss(0));
    world.run(secs(2));
    assert_eq!(world.primary(), (N2, Cause::Loss));
    // The old primary has more keys, but must not undo the writes since.
    let write = world.last_acknowledged();
    world.start(N1);
    world.settle();
    assert!(world.store(store_of(N1)).has(write));
}

#[test]
fn shard_whose_stores_are_all_empty_records_a_loss() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    [N1, N2].into_iter().for_each(|id| world.crash(id, usize::MAX));
    [N1, N2].into_iter().for_each(|id| world.start(id));
    world.run(secs(10));
    assert_eq!(world.primary(), (N1, Cause::Loss));
}

#[test]
fn running_replica_off_the_list_does_not_lead() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.store(store_of(N2)).lag = secs(60);
    world.run(secs(6));
    world.crash(N1, 0);
    world.run(secs(12));
    assert_eq!((world.lease_holder(0), world.awaited_by(N2)), (None, vec![store_of(N1)]));
}

/// One store restarts without its last writes, while the other hangs for a minute.
fn cluster_with_short_files(acks: Acks, restarted: NodeId, silent: NodeId) -> (World, Write) {
    let mut world = World::with_one_shard(3, 2, acks);
    world.run(secs(1));
    let write = world.last_acknowledged();
    world.run(ms(200));
    world.store(store_of(silent)).hangs_until = world.now.after(secs(60));
    let later = world.store(store_of(restarted)).position().unwrap().offset - write.offset;
    world.crash(restarted, later as usize + 1);
    world.start(restarted);
    world.run(secs(20));
    assert_eq!(world.lease_holder(0), None, "a store leads without its last writes");
    assert_eq!(world.awaited_by(restarted), [store_of(silent)]);
    (world, write)
}

#[test]
fn restarted_store_waits_for_a_silent_one_that_is_in_sync() {
    for acks in [Acks::Replica, Acks::Primary] {
        for (restarted, silent) in [(N1, N2), (N2, N1)] {
            let (mut world, write) = cluster_with_short_files(acks, restarted, silent);
            world.run(secs(45));
            if acks == Acks::Replica {
                assert_eq!(world.primary(), (silent, Cause::Failover));
                assert!(world.store(store_of(restarted)).has(write));
            } else {
                // It has waited only for 30 s.
                assert_eq!(world.primary(), (restarted, Cause::Failover));
                assert_eq!(world.laws.map.losses[0].state, LossState::Confirmed(store_of(silent)));
            }
        }
    }
}

#[test]
fn old_files_confirm_a_loss_in_any_state_of_the_disk() {
    let (mut world, _) = cluster_with_short_files(Acks::Primary, N1, N2);
    world.run(secs(30));
    let map = &world.laws.map;
    let store = store_of(N2);
    for disk in [DiskState::Working, DiskState::Replacing, DiskState::Hung, DiskState::Failed] {
        for (has_old_files, finding) in [(true, Finding::FurtherWrites), (false, Finding::NoFiles)]
        {
            let report =
                Report { key_state: KeyState::Empty, disk, has_old_files, ..Report::default() };
            let expected = Command::VerifyLoss { epoch: map.losses[0].epoch, store, finding };
            assert_eq!(map.next_finding(store, &report), Some(expected));
        }
    }
}

#[test]
fn restarted_store_that_stops_waiting_records_a_loss() {
    let (mut world, _) = cluster_with_short_files(Acks::Replica, N1, N2);
    world.request(N3, Request::AcceptLoss(0));
    world.run(secs(2));
    assert_eq!(world.primary(), (N1, Cause::Loss));
}

#[test]
fn restarted_primary_leads_without_an_unlisted_replica() {
    let mut world = World::with_one_shard(3, 2, Acks::Replica);
    world.crash(N2, 0);
    world.run(secs(6));
    world.crash(N1, 0);
    world.start(N1);
    world.run(secs(8));
    assert_eq!(world.primary(), (N1, Cause::Failover));
}

#[test]
fn empty_replica_leaves_the_list_without_a_primary() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.crash(N1, 0);
    world.crash(N2, usize::MAX);
    world.start(N2);
    world.run(secs(12));
    assert_eq!((world.shard(0).in_sync.len(), world.awaited_by(N2)), (0, vec![store_of(N1)]));
    world.start(N1);
    world.settle();
    assert_eq!(world.primary(), (N1, Cause::Failover));
}

/// The restarted primary lacks only its last writes, so it is ahead of the replica's last periodic
/// report.
#[test]
fn election_asks_for_fresh_positions() {
    for phase in 0..10 {
        let mut world = World::with_one_shard(3, 2, Acks::Replica);
        world.run(ms(1000 + 50 * phase));
        let (write, clock) = (world.last_acknowledged(), world.nodes[&N1].clock);
        let store = world.store(store_of(N1));
        let unacknowledged = store.position().unwrap().offset - write.offset;
        store.crash(unacknowledged as usize + 1);
        store.start(1, clock);
        world.run(secs(5));
        let (node, _) = world.primary();
        assert!(world.store(store_of(node)).has(write), "the election has lost {write:?}");
    }
}

/// The primary answers in time, and only the replica has lost writes.
#[test]
fn paused_primary_beats_a_replica_that_has_lost_writes() {
    let mut world = World::with_one_shard(3, 2, Acks::Replica);
    world.run(secs(1));
    let write = world.last_acknowledged();
    world.store(store_of(N1)).hangs_until = world.now.after(secs(6));
    world.crash(N2, 5);
    world.start(N2);
    world.run(secs(8));
    assert_eq!(world.primary(), (N1, Cause::Failover));
    assert!(world.store(store_of(N1)).has(write));
}

/// On a busy node, another input often comes between a deadline and its `Wake`.
#[test]
fn input_after_a_deadline_does_not_cancel_it() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.crash(N1, 0);
    let mut plane = world.node(N3).plane.take().unwrap();
    let end = plane.now.instant.after(secs(4));
    while let Some(instant) = plane.deadline().filter(|deadline| *deadline < end) {
        let now = Now { instant, unix_ms: 0 };
        for input in [Input::Applied, Input::PeerUp(N2), Input::Publish(1, [].into())] {
            plane.step(now, input);
            assert_eq!(plane.deadline(), Some(instant));
        }
        plane.step(now, Input::Wake);
    }
}

/// Node 3 is off the list. It returns, and is always a few writes behind.
fn cluster_with_returning_replica() -> World {
    let mut world = World::with_one_shard(4, 3, Acks::Replica);
    world.cut(N1, N3);
    world.run(secs(6));
    assert_eq!(world.shard(0).in_sync, [store_of(N2)].into());
    world.cuts.clear();
    world
}

#[test]
fn writes_wait_for_a_replica_before_it_is_listed() {
    for lag in [300, 500, 700, 900] {
        let mut world = cluster_with_returning_replica();
        world.store(store_of(N3)).lag = ms(lag);
        world.settle();
    }
}

/// The replica falls behind again while the entry that lists it is on its way.
#[test]
fn writes_wait_for_a_replica_in_a_late_proposal() {
    let mut world = cluster_with_returning_replica();
    world.proposal_faults = Faults::none(secs(10));
    world.run(secs(3));
    world.cut(N1, N3);
    world.run(secs(10));
    assert!(world.shard(0).in_sync.contains(&store_of(N3)));
    world.proposal_faults = Faults::none(ms(5));
    let stalled = world.last_acknowledged();
    world.run(secs(3));
    assert!(world.last_acknowledged() > stalled);
}

#[test]
fn handover_holds_writes_until_its_late_entry() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.proposal_faults = Faults::none(secs(3));
    world.request(N3, Request::HandOver { shard: 0, to: None });
    world.run(ms(500));
    world.store(store_of(N2)).lag = secs(60);
    world.run(secs(4));
    assert_eq!(world.primary(), (N2, Cause::Handover));
}

#[test]
fn handover_to_a_slow_replica_is_given_up() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.store(store_of(N2)).lag = secs(60);
    world.run(ms(200));
    world.request(N3, Request::HandOver { shard: 0, to: None });
    world.run(ms(500));
    let held = world.last_acknowledged();
    world.run(secs(1));
    assert_eq!(world.primary(), (N1, Cause::First));
    assert!(world.last_acknowledged() > held);
}

/// The release of the old epoch spares the voters their wait.
#[test]
fn stopping_node_hands_over_within_a_second() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.step(N1, Input::Leave);
    world.run(secs(1));
    assert!(!world.is_running(N1));
    assert_eq!(world.primary(), (N2, Cause::Handover));
}

#[test]
fn stopping_node_hands_over_to_its_largest_replica() {
    let mut world = World::with_one_shard(3, 3, Acks::Primary);
    world.crash(N2, 0);
    world.node(N2).settings.stores.as_mut().unwrap().memory_mib = 512;
    world.start(N2);
    world.run(secs(10));
    world.settle();
    world.step(N1, Input::Leave);
    world.run(secs(1));
    assert_eq!(world.primary(), (N3, Cause::Handover));
}

#[test]
fn planner_undoes_a_requested_handover_only_later() {
    let mut world = World::new(0, &[2, 2, 2], crate::Policy::default(), 0);
    world.run(secs(40));
    let nodes_with_primary = |world: &World| {
        let holders = (0..3).filter_map(|shard| world.lease_holder(shard));
        holders.map(|store| store.node).collect::<BTreeSet<_>>().len()
    };
    world.request(N1, Request::HandOver { shard: 0, to: None });
    world.run(secs(25));
    assert_eq!((world.laws.primaries.len(), nodes_with_primary(&world)), (4, 2));
    world.run(secs(10));
    assert_eq!(nodes_with_primary(&world), 3);
}

/// An hour is longer than `replace_after`.
#[test]
#[ignore = "slow without optimisation"]
fn replica_that_was_away_for_an_hour_does_not_lead() {
    let mut world = World::with_one_shard(3, 2, Acks::Primary);
    world.crash(N2, 0);
    world.run(secs(3600));
    let last = world.laws.epochs[&world.shard(0).epoch].expect("the primary has gone on");
    world.crash(N1, 0);
    world.start(N2);
    world.run(secs(60));
    assert_eq!(world.lease_holder(0), None);
    world.start(N1);
    world.settle();
    assert!(world.stores[&world.lease_holder(0).unwrap()].has(last));
}

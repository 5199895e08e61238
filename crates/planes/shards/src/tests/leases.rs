//! One schedule for each rule of the leases. Without the rule, the schedule ends with two leases,
//! unless the laws catch the voter's wrong answer first.

use super::{N1, N2, N3, ms, secs, store_of, world::World};
use crate::{Acks, Cause};
use base::NodeId;

/// The primary is on node 1, its replica on node 2.
fn cluster(nodes: usize) -> World {
    World::with_one_shard(nodes, 2, Acks::Primary)
}

/// Three nodes, of which only one votes.
fn cluster_with_voter(voter: NodeId) -> World {
    let mut world = cluster(3);
    world.voters = [voter].into();
    world.settle();
    world.run(secs(4));
    world
}

#[track_caller]
fn promote_replica(world: &mut World, expected_holder: NodeId) {
    world.promote(store_of(N2), Cause::Failover);
    assert!(world.shard(0).is_primary(store_of(N2)));
    world.run(secs(12));
    assert_eq!(world.lease_holder(0), Some(store_of(expected_holder)));
}

#[test]
fn vote_waits_for_the_end_of_the_old_lease() {
    let mut world = cluster(3);
    world.isolate(N1);
    promote_replica(&mut world, N2);
}

#[test]
fn half_of_the_voters_keep_a_lease_but_begin_none() {
    let mut world = cluster(2);
    world.isolate(N1);
    promote_replica(&mut world, N1);
}

#[test]
fn lease_counts_from_the_request() {
    let mut world = cluster(3);
    world.delays.extend([((N2, N1), secs(2)), ((N3, N1), secs(2))]);
    world.run(secs(3));
    assert_eq!(world.lease_holder(0), Some(store_of(N1)));
    world.isolate(N1);
    promote_replica(&mut world, N2);
}

/// Only node 3 has confirmed the old lease, and forgets that.
#[test]
fn restarted_voter_waits_before_it_votes() {
    let mut world = cluster(3);
    world.delays.insert((N1, N2), secs(60));
    world.run(secs(4));
    world.isolate(N1);
    world.crash(N3, 0);
    world.start(N3);
    promote_replica(&mut world, N2);
}

/// Node 3 has voted for an epoch that it knew only by gossip. After its restart, it meets the old
/// primary.
#[test]
fn restarted_voter_confirms_nothing_with_its_old_map() {
    let mut world = cluster(3);
    world.leader = Some(N2);
    world.node(N3).is_log_blocked = true;
    world.isolate(N1);
    promote_replica(&mut world, N2);
    world.crash(N3, 0);
    world.cuts.clear();
    world.isolate(N2);
    world.start(N3);
    world.run(secs(5));
    assert_eq!(world.lease_holder(0), None);
}

/// The only former voter is cut off with the primary, and goes on confirming its lease.
#[test]
fn former_voters_count_until_they_know_the_change() {
    let mut world = cluster_with_voter(N1);
    world.isolate(N1);
    world.voters = [N2].into();
    promote_replica(&mut world, N1);
    assert_eq!(world.laws.map.voters.former, Some([N1].into()));
    world.cuts.clear();
    world.settle();
}

/// The former voter knows the change at once. The new one has never confirmed the old lease, so it
/// votes at once.
#[test]
fn former_voters_count_until_their_leases_have_ended() {
    let mut world = cluster_with_voter(N3);
    world.isolate(N1);
    world.voters = [N2].into();
    promote_replica(&mut world, N2);
    assert_eq!(world.laws.map.voters.former, None);
}

/// The primary still reaches the former voter, but never learns the new list.
#[test]
fn answer_for_a_newer_list_does_not_count() {
    let mut world = cluster_with_voter(N3);
    world.node(N1).is_log_blocked = true;
    world.drops_maps = true;
    world.voters = [N2].into();
    while world.laws.map.voters.all() != world.voters {
        world.run(ms(10));
    }
    promote_replica(&mut world, N2);
}

/// After `trine cluster recover`, the former majority never answers.
#[test]
fn last_survivor_leads_once_the_others_are_removed() {
    let mut world = cluster(3);
    [N1, N3].into_iter().for_each(|id| world.crash(id, 0));
    world.leader = Some(N2);
    world.voters = [N2].into();
    world.run(secs(20));
    assert_eq!(world.lease_holder(0), None);
    world.removed = [N1, N3].into();
    world.settle();
    assert_eq!(world.shard(0).stores, [store_of(N2)]);
}

/// `trine cluster remove --force`: the node runs on, and never learns the new list of voters.
#[test]
fn removed_voter_of_two_confirms_nothing() {
    let mut world = cluster(2);
    world.isolate(N1);
    world.leader = Some(N2);
    world.voters = [N2].into();
    world.removed = [N1].into();
    world.run(secs(30));
    assert_eq!(world.lease_holder(0), Some(store_of(N2)));
}

#[test]
fn hung_store_alone_loses_its_lease() {
    let mut world = World::new(0, &[2], crate::Policy::default(), 0);
    world.settle();
    world.store(store_of(N1)).hangs_until = world.now.after(secs(10));
    world.run(secs(6));
    let holders = [0, 1].map(|shard| world.lease_holder(shard).map(|store| store.number));
    assert_eq!(holders, [None, Some(2)]);
    world.settle();
}

//! The entries of a move, in any order that the log may give them. `sim` tests moves with real
//! stores.

use super::layout::Cluster;
use crate::{Cause, Command, Move, MoveReport, Position, Purpose, ShardChange};
use base::LogIndex;
use std::collections::BTreeSet;

/// A cache with an open move of slot 0 to shard 1, and the entry that commits it.
fn moving() -> (Cluster, Command) {
    let mut cluster = Cluster::placed(&vec![(0, 2); 3], 1);
    let moved = Move { from: 0, to: 1, slots: vec![(0, 0)], purpose: Purpose::Operator };
    cluster.apply(Command::BeginMove { expected: cluster.map.shards[&0].version, moved });
    let position = Position { offset: 100, ..cluster.map.shards[&1].floor.unwrap() };
    let report = MoveReport { id: cluster.map.version, result: Ok(position) };
    (cluster, Command::EndMove { report, unix_ms: 0 })
}

fn is_applied(cluster: &mut Cluster, command: Command) -> bool {
    cluster.map.apply(LogIndex(cluster.map.version.0 + 1), command)
}

#[test]
fn repeated_commit_does_nothing() {
    let (mut cluster, commit) = moving();
    assert!(is_applied(&mut cluster, commit.clone()) && !is_applied(&mut cluster, commit));
    assert_eq!(cluster.map.shards[&1].slots, [(0, 0), (5461, 10_921)]);
}

#[test]
fn late_commit_gives_no_slots_to_a_successor() {
    let (mut cluster, commit) = moving();
    let replica = cluster.map.shards[&1].replicas().next().unwrap();
    cluster.promote(1, replica, Cause::Failover);
    is_applied(&mut cluster, commit);
    let target = &cluster.map.shards[&1];
    assert!(
        target.is_eligible(replica, target.primary.unwrap().position),
        "a primary lacks imported keys"
    );
}

#[test]
fn keys_do_not_leave_their_replica_for_none() {
    let (mut cluster, commit) = moving();
    cluster.change(1, ShardChange::SetInSync(BTreeSet::new()));
    assert!(!is_applied(&mut cluster, commit));
}

#[test]
fn commit_rules_out_a_replica_that_lacks_the_import() {
    let (mut cluster, commit) = moving();
    let target = cluster.map.shards[&1].clone();
    let replica = target.replicas().next().unwrap();
    cluster.apply(commit);
    let is_eligible = |offset| {
        cluster.map.shards[&1]
            .is_eligible(replica, target.floor.map(|it| Position { offset, ..it }))
    };
    assert!(is_eligible(100));
    assert!(!is_eligible(99), "a candidate lacks imported keys");
}

//! Tests of the recovery from one remaining log out of three.

use super::*;
use std::collections::BTreeSet;

fn ids(ids: &[u64]) -> BTreeSet<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// The writes that a recovery of this node applies to its tables.
fn surviving_texts(world: &World, survivor: u64) -> Vec<String> {
    let entries = surviving_entries(world.nodes[&survivor].disk.recovered.clone()).unwrap();
    entries.iter().map(|(_, data)| String::from_utf8(data.to_vec()).unwrap()).collect()
}

fn surviving_follower_keeps_writes_of_lost_leader(engine: Engine) {
    for checkpoints in [false, true] {
        let mut world = World::new(engine, 4, &[1, 2, 3]);
        world.run(3000);
        let leader = world.leader().unwrap();
        let follower = 1 + leader % 3;
        world.propose(leader, 1, "agreed");
        world.run(500);
        if checkpoints {
            world.checkpoint(follower);
        }
        // The client receives the acknowledgement, but the other nodes never receive the commit
        // index.
        world.propose(leader, 2, "told");
        while !world.applied_proposals().contains(&2) {
            world.run(1);
        }
        world.crash(leader);
        world.crash(follower);
        let found = log_summary(world.nodes[&follower].disk.recovered.clone()).unwrap().unwrap();
        assert_eq!((found.last, found.voters), (LogIndex(4), ids(&[1, 2, 3])));
        assert_eq!((found.named, found.sole_voter), (ids(&[1, 2, 3]), None));
        assert!(
            found.commit < found.last,
            "the commit index on disk is a lower bound: {}",
            found.commit
        );
        let expected: &[&str] = if checkpoints { &["told"] } else { &["agreed", "told"] };
        assert_eq!(surviving_texts(&world, follower), expected);
    }
}

fn surviving_leader_keeps_unreplicated_entries(engine: Engine) {
    let mut world = World::new(engine, 5, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    let others: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    world.cut(&[&[leader], &others]);
    world.propose(leader, 1, "unknown");
    world.run(100);
    world.crash(leader);
    assert_eq!(surviving_texts(&world, leader), ["unknown"]);
}

/// The survivor misses the write `lost`, and receives the next one.
fn survivor_keeps_no_write_after_missed_one(engine: Engine) {
    let mut world = World::new(engine, 8, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    let (follower, third) = (1 + leader % 3, 1 + (leader + 1) % 3);
    world.cut(&[&[leader, third], &[follower]]);
    world.propose(leader, 1, "lost");
    world.run(30);
    world.heal();
    world.propose(leader, 2, "next");
    world.cut(&[&[leader, follower], &[third]]);
    let length = |world: &World| world.nodes[&follower].disk.recovered.entries.len();
    let before = length(&world);
    for _ in 0..1000 {
        if length(&world) == before {
            world.run(1);
        }
    }
    world.crash(follower);
    let kept = surviving_texts(&world, follower);
    assert_eq!(kept, &["lost", "next"][..kept.len()]);
}

/// Member changes in the log, even an unfinished joint change, do not prevent recovery.
fn survivor_ignores_member_changes_in_log(engine: Engine) {
    let mut world = World::new(engine, 6, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    for id in [4, 5] {
        world.add(id, &[]);
        let changes = vec![MemberChange::AddLearner(NodeId(id))];
        world.step(leader, Input::ChangeMembers { id: ProposalId(id), changes });
        world.run(500);
    }
    world.propose(leader, 1, "agreed");
    world.run(500);
    let mates: Vec<u64> = (1..=3).filter(|id| *id != leader).collect();
    // Only the leader and node 5 receive the entry that starts the joint change. It is never
    // committed, so their logs have no entry that ends the change.
    world.cut(&[&[leader, 5], &[4], &mates[..1], &mates[1..]]);
    let changes = vec![
        MemberChange::AddVoter(NodeId(4)),
        MemberChange::AddVoter(NodeId(5)),
        MemberChange::Remove(NodeId(mates[0])),
    ];
    world.step(leader, Input::ChangeMembers { id: ProposalId(9), changes });
    world.run(200);
    world.crash(leader);
    world.crash(5);
    let found = log_summary(world.nodes[&5].disk.recovered.clone()).unwrap().unwrap();
    assert_eq!(found.voters, ids(&[leader, mates[1], 4, 5]));
    assert_eq!((found.named, found.sole_voter), (ids(&[1, 2, 3, 4, 5]), None));
    assert_eq!(surviving_texts(&world, 5), ["agreed"]);

    // A new log continues with the members at the end of the old one.
    for (node, voters, learners) in
        [(5, found.voters, ids(&[])), (4, ids(&[1, 2, 3]), ids(&[4, 5]))]
    {
        let old = log_summary(world.nodes[&node].disk.recovered.clone()).unwrap().unwrap();
        let write = old.continuation();
        let (hard_state, snapshot) = (write.hard_state, write.compact.map(|(_, it)| it));
        let log = RecoveredLog { hard_state, snapshot, entries: Vec::new(), applied: old.last };
        let new = log_summary(log).unwrap().unwrap();
        assert_eq!((new.last, new.voters, new.learners), (old.last, voters, learners));
    }
}

fn uncommitted_removal_does_not_make_sole_voter(engine: Engine) {
    let mut world = World::new(engine, 7, &[1, 2]);
    world.run(3000);
    let leader = world.leader().unwrap();
    let other = 3 - leader;
    world.crash(other);
    let changes = vec![MemberChange::Remove(NodeId(other))];
    world.step(leader, Input::ChangeMembers { id: ProposalId(9), changes });
    world.run(100);
    world.crash(leader);
    let found = log_summary(world.nodes[&leader].disk.recovered.clone()).unwrap().unwrap();
    assert_eq!(
        (found.voters, found.sole_voter),
        (ids(&[leader]), None),
        "the removal is not committed"
    );
}

#[test]
fn recovery_from_empty_log_is_refused() {
    assert_eq!(log_summary(RecoveredLog::default()), Ok(None));
    assert!(surviving_entries(RecoveredLog::default()).is_err());
    let torn = RecoveredLog { hard_state: Some(vec![99]), ..RecoveredLog::default() };
    assert!(log_summary(torn.clone()).is_err() && surviving_entries(torn).is_err());
}

for_each_engine! {
    surviving_follower_keeps_writes_of_lost_leader
    surviving_leader_keeps_unreplicated_entries
    survivor_keeps_no_write_after_missed_one
    survivor_ignores_member_changes_in_log
    uncommitted_removal_does_not_make_sole_voter
}

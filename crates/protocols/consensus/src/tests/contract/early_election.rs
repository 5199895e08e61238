//! Hints that the leader's process has ended. ZAB ignores them, because it acts on the closed
//! connection.

use super::{connectivity::group, *};

fn for_each_group(size: u64, check: impl Fn(&mut World, &[u64])) {
    for seed in testkit::seeds(0..5) {
        for engine in [Engine::Raft, Engine::Paxos] {
            let (mut world, ids) = group(engine, seed, size);
            check(&mut world, &ids);
        }
    }
}

fn hint(world: &mut World, ended: u64, receivers: &[u64]) {
    for id in receivers {
        world.step(*id, Input::PeerEnded { peer: NodeId(ended) });
    }
}

#[test]
fn ended_leader_is_replaced_before_the_timeout() {
    for size in [3, 5] {
        for_each_group(size, |world, ids| {
            world.crash(ids[0]);
            world.run(30);
            hint(world, ids[0], &ids[1..]);
            world.run(200);
            assert_eq!(world.leader(), Some(ids[1]));
        });
    }
}

#[test]
fn old_log_and_late_hint_only_cost_turns() {
    for (behind, late) in [(1, 1), (1, 2), (2, 1), (2, 2)] {
        for_each_group(3, |world, ids| {
            world.cut(&[&[ids[0], ids[3 - behind]]]);
            world.propose(ids[0], 2, "missed");
            world.run(100);
            world.crash(ids[0]);
            world.run(30);
            world.heal();
            hint(world, ids[0], &[ids[3 - late]]);
            world.run(190);
            assert_eq!(world.leader(), None, "one follower still trusts the leader");
            hint(world, ids[0], &[ids[late]]);
            world.run(400);
            assert_eq!(world.texts(world.leader().unwrap()), ["before", "missed"]);
        });
    }
}

#[test]
fn wrong_hints_at_a_minority_depose_no_leader() {
    for_each_group(5, |world, ids| {
        let others = [ids[0], ids[3], ids[4]];
        world.outputs.clear();
        world.cut(&[&others, &ids[1..]]);
        world.run(30);
        hint(world, ids[0], &ids[..3]);
        hint(world, ids[1], &others);
        world.run(3_000);
        world.heal();
        world.run(500);
        let is_change = |(id, output): &(u64, Output)| {
            others.contains(id) && matches!(output, Output::Leader { .. })
        };
        assert!(!world.outputs.iter().any(is_change));
    });
}

/// A leader that relied on the election timeout as a lease would fail this.
#[test]
fn leader_deposed_by_wrong_hints_confirms_no_read() {
    for_each_group(3, |world, ids| {
        world.cut(&[&ids[1..]]);
        world.run(30);
        hint(world, ids[0], &ids[1..]);
        world.run(200);
        assert!(world.leads(ids[0]) && world.leads(ids[1]));
        world.read(ids[0], 7);
        world.run(2_500);
        assert!(world.outputs.contains(&(ids[0], Output::ReadFailed { id: RequestId(7) })));
    });
}

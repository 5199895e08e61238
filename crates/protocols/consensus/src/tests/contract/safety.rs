//! Crashes at every write, and random crashes, partitions and message loss. The simulated world
//! asserts one leader per term, one content per index, the order of applied terms, and the
//! freshness of reads.

use super::*;
use std::collections::BTreeSet;

/// Asserts that every acknowledged write is in the state of every node exactly once.
#[track_caller]
fn assert_kept(world: &World, acknowledged: &BTreeSet<u64>) {
    let wanted = world.texts(1);
    for id in 2..=3 {
        assert_eq!(world.texts(id), wanted, "n{id} differs");
    }
    for id in acknowledged {
        let text = format!("w{id}");
        assert_eq!(wanted.iter().filter(|t| **t == text).count(), 1, "{text} in {wanted:?}");
    }
}

fn sole_voter_crash_at_any_write_keeps_acknowledged_writes(engine: Engine) {
    for crash_at in 2..12 {
        for checkpoint_at in [0, 3] {
            let mut world = World::new(engine, 1, &[1]);
            world.crash_at = Some((1, crash_at));
            for n in 1..=10 {
                world.propose(1, n, &format!("w{n}"));
                world.run(if n % 3 == 0 { 20 } else { 1 });
                if n == checkpoint_at && world.nodes[&1].running.is_some() {
                    world.checkpoint(1);
                }
            }
            world.run(50);
            let acknowledged = world.applied_proposals();
            assert_eq!(world.nodes[&1].running.is_none(), world.crash_at.take().is_none());
            world.crash(1);
            world.start(1);
            world.run(50);
            let texts = world.texts(1);
            for n in acknowledged {
                assert!(texts.contains(&format!("w{n}")), "crash at {crash_at}: {texts:?}");
            }
        }
    }
}

fn voter_crash_at_any_write_keeps_acknowledged_writes(engine: Engine) {
    for victim in 1..=3 {
        for crash_at in testkit::thinned(1..14) {
            let mut world = World::new(engine, crash_at, &[1, 2, 3]);
            world.crash_at = Some((victim, crash_at));
            world.run(1500);
            let mut next = 0;
            for _ in 0..50 {
                if let Some(leader) = world.leader() {
                    next += 1;
                    world.propose(leader, next, &format!("w{next}"));
                }
                world.run(100);
            }
            world.crash_at = None;
            world.start_dead();
            world.run(5000);
            let acknowledged = world.applied_proposals();
            assert!(acknowledged.len() > 10, "the group went on without n{victim}");
            assert_kept(&world, &acknowledged);
        }
    }
}

/// Runs 30 s of random faults, then lets the group recover.
fn chaos(engine: Engine, seed: u64) -> World {
    let mut world = World::new(engine, seed, &[]);
    world.log_bytes_max = 6000;
    for id in 1..=3 {
        world.add(id, &[1, 2, 3]);
    }
    world.network.faults.lost_per_mille = 50;
    let mut rng = base::Rng::from_seed(testkit::seed_bytes(seed.wrapping_add(100)));
    let mut next = 0;
    for _ in 0..300 {
        world.run(100);
        let id = 1 + rng.below(3);
        match rng.below(20) {
            0 => world.crash(id),
            1 => world.cut(&[&[id], &[1 + id % 3, 1 + (id + 1) % 3]]),
            2 | 3 => world.heal(),
            4 => world.checkpoint_if_alive(id),
            5 => world.step(id, Input::TransferLeader { to: NodeId(1 + id % 3) }),
            6 => world.start_dead(),
            7 => world.read(id, rng.next_u64()),
            8 => (1..=3).for_each(|to| world.step(to, Input::PeerEnded { peer: NodeId(id) })),
            _ => {
                next += 1;
                world.propose(id, next, &format!("w{next}"));
                let pad = "x".repeat(rng.below(400) as usize);
                world.propose(id, 10_000 + next, &format!("pad{next}{pad}"));
            }
        }
    }
    world.heal();
    world.network.faults.lost_per_mille = 0;
    world.start_dead();
    world.run(8000);
    world
}

fn random_faults_keep_acknowledged_writes(engine: Engine) {
    let mut acknowledged = 0;
    let mut restores = 0;
    for seed in testkit::seeds(0..testkit::cases(2, 12)) {
        let world = chaos(engine, seed);
        assert!(world.leader().is_some(), "seed {seed}: no leader after the faults ended");
        let told: BTreeSet<_> =
            world.applied_proposals().into_iter().filter(|id| *id < 10_000).collect();
        assert_kept(&world, &told);
        let lost = world.outputs.iter().filter_map(|(_, output)| match output {
            Output::Lost { id } => Some(id.0),
            _ => None,
        });
        for id in lost {
            let text = format!("w{id}");
            assert!(
                !world.texts(1).contains(&text),
                "{text} was reported as lost but is in the state"
            );
        }
        acknowledged += told.len();
        restores +=
            world.outputs.iter().filter(|(_, o)| matches!(o, Output::Restore { .. })).count();
        for node in world.nodes.values() {
            assert_eq!(node.halted, None);
        }
    }
    if testkit::seeds_are_overridden() || !testkit::runs_all_cases() {
        return;
    }
    assert!(acknowledged > 300, "{acknowledged}");
    assert!(restores > 3, "too few snapshots: {restores}");
}

fn same_seed_produces_same_trace(engine: Engine) {
    let (first, second, other) = (chaos(engine, 3), chaos(engine, 3), chaos(engine, 4));
    assert!(first.trace.len() > 1000);
    for (a, b) in first.trace.iter().zip(&second.trace) {
        assert_eq!(a, b);
    }
    assert_eq!(first.trace.len(), second.trace.len());
    assert_ne!(first.trace, other.trace);
}

for_each_engine! {
    sole_voter_crash_at_any_write_keeps_acknowledged_writes
    voter_crash_at_any_write_keeps_acknowledged_writes
    random_faults_keep_acknowledged_writes
    same_seed_produces_same_trace
}

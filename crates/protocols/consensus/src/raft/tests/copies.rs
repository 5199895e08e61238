//! A node and its copy vote under one id, so two leaders can commit different entries, and some
//! acknowledged writes must be lost. The tests require that all nodes end in the same state, and
//! that a node reports the loss of acknowledged writes. A node may stop instead.

use super::*;
use crate::HaltReason;
use std::collections::BTreeSet;

const COPY: u64 = 13;

/// The processes that run at the end of the test. With an even seed the copy is stopped, with an
/// odd seed the original.
fn remaining(seed: u64) -> [u64; 3] {
    [1, 2, if seed.is_multiple_of(2) { 3 } else { COPY }]
}

/// Cuts and heals links at random, with the original and the copy on different sides of each cut.
/// Then stops one of the two and lets the other nodes converge.
fn with_a_copy(seed: u64) -> World {
    let mut world = World::new(Engine::Raft, seed, &[1, 2, 3]);
    world.run(2500);
    let mut rng = base::Rng::from_seed(testkit::seed_bytes(seed.wrapping_add(50)));
    world.copy(3, COPY);
    let mut next = 0;
    for round in 0..60 {
        match rng.below(8) {
            0 | 1 => world.cut(&[&[1, 3], &[2, COPY]]),
            2 => world.cut(&[&[1, COPY], &[2, 3]]),
            3 => world.heal(),
            4 if round % 3 == 0 => world.checkpoint_if_alive(1 + rng.below(3)),
            _ => {}
        }
        world.run(200);
        for id in [1, 2, 3, COPY] {
            if world.leads(id) {
                next += 1;
                world.propose(id, next, &format!("w{next}"));
            }
        }
    }
    world.run(100);
    world.crash(3 + COPY - remaining(seed)[2]);
    world.heal();
    for _ in 0..30 {
        world.run(300);
        if let Some(leader) = world.leader() {
            next += 1;
            world.propose(leader, next, &format!("w{next}"));
        }
    }
    world.run(3000);
    world
}

#[test]
fn copied_node_reports_lost_acknowledged_writes() {
    let (mut lost, mut replaced) = (0, 0);
    for seed in testkit::seeds(0..testkit::cases(2, 40)) {
        let world = with_a_copy(seed);
        let alive = remaining(seed).into_iter().filter(|id| world.nodes[id].halted.is_none());
        let alive: Vec<u64> = alive.collect();
        if alive.len() < 2 {
            // Rarely, both other nodes find that the leader has counted entries that they lack.
            let has_noticed =
                |id| matches!(world.nodes[&id].halted, Some(HaltReason::LogLost { .. }));
            assert!(has_noticed(1) && has_noticed(2), "seed {seed}");
            continue;
        }
        let leader = world.leader().expect("there is a leader");
        let texts = world.texts(leader);
        for id in &alive {
            assert_eq!(world.texts(*id), texts, "seed {seed}: n{id} and its leader n{leader}");
        }
        let kept: BTreeSet<&String> = texts.iter().collect();
        let missing = world.applied_proposals().into_iter().map(|id| format!("w{id}"));
        let missing: Vec<String> = missing.filter(|text| !kept.contains(text)).collect();
        let told = |output: &Output| matches!(output, Output::LogReplaced { index, applied, .. } if index <= applied);
        let told = world.outputs.iter().filter(|(_, output)| told(output)).count();
        let stopped = 3 - alive.len();
        assert!(
            missing.is_empty() || told + stopped > 0,
            "seed {seed}: {missing:?} lost without a report"
        );
        lost += missing.len();
        replaced += told;
    }
    if testkit::seeds_are_overridden() || !testkit::runs_all_cases() {
        return;
    }
    assert!(
        lost > 0 && replaced > 0,
        "the schedules must produce two leaders: {lost} lost, {replaced} reported"
    );
}

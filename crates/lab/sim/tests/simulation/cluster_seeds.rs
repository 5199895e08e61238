//! Runs of clusters: faults, a calm phase, then everything must recover. A few seeds are fixed.
//! `SEEDS=1000..1020 cargo test -p sim three_nodes` runs other seeds.

use crate::common::assert_sweep_passes;
use base::Engine;
use sim::{Drill, RunSettings};

fn pass(settings: RunSettings) {
    let report = settings.run(false);
    assert!(report.passed(), "{report}\n{}", report.timeline.join("\n"));
}

#[test]
fn seeds_of_three_nodes_pass() {
    assert_sweep_passes(3, testkit::sweep(1..=6));
}

#[test]
fn seed_of_five_nodes_passes() {
    for seed in testkit::seeds([1]) {
        pass(RunSettings::new(seed, 5));
    }
}

#[test]
fn drill_with_gray_failures_passes() {
    for seed in testkit::seeds([1]) {
        pass(RunSettings { drill: Some(Drill::GRAY), ..RunSettings::new(seed, 3) });
    }
}

fn pass_drills(engine: Engine) {
    let drills = [(3, Drill::CRASHES), (3, Drill::LOCKS), (5, Drill::PARTITIONS)];
    let count = if testkit::sweeps_are_full() { drills.len() } else { 1 };
    for seed in testkit::seeds([1]) {
        for (nodes, drill) in drills.into_iter().take(count) {
            pass(RunSettings { engine, drill: Some(drill), ..RunSettings::new(seed, nodes) });
        }
    }
}

#[test]
fn drills_with_paxos_pass() {
    pass_drills(Engine::Paxos);
}

#[test]
fn drills_with_zab_pass() {
    pass_drills(Engine::Zab);
}

//! Runs of clusters: faults, a calm phase, then everything must recover.
//! `SEEDS=1000..1020 cargo xtask sim three_nodes` runs other seeds.

use crate::common::{assert_sweep_passes, drill};
use base::Engine;
use sim::{Drill, RunSettings};

#[test]
fn seeds_of_three_nodes_pass() {
    assert_sweep_passes(RunSettings::new(0, 3), testkit::seeds(1..=6));
}

#[test]
fn seed_of_five_nodes_passes() {
    assert_sweep_passes(RunSettings::new(0, 5), testkit::seeds([1]));
}

#[test]
fn late_messages_break_no_guarantee() {
    assert_sweep_passes(drill(Drill::LATE), testkit::seeds(2..=7));
}

fn pass_drills(engine: Engine) {
    let five_nodes = RunSettings { machines: 5, ..drill(Drill::PARTITIONS) };
    for settings in Drill::ALL.map(drill).into_iter().chain([five_nodes]) {
        assert_sweep_passes(RunSettings { engine, ..settings }, testkit::seeds([1]));
    }
}

#[test]
fn drills_with_raft_pass() {
    pass_drills(Engine::Raft);
}

#[test]
fn drills_with_paxos_pass() {
    pass_drills(Engine::Paxos);
}

#[test]
fn drills_with_zab_pass() {
    pass_drills(Engine::Zab);
}

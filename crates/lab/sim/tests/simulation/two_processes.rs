//! A seed gives the same run in another process. The real machine has no influence.

use crate::common::drill;
use sim::{Drill, PlantedBug, Report, RunSettings, run};
use std::process::Command;

fn outcome(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_sim"))
        .args(arguments)
        .output()
        .expect("built for this test");
    let text = String::from_utf8(output.stdout).expect("UTF-8");
    assert!(text.contains("hash "), "it printed {text:?}, {:?}", output.stderr);
    text
}

#[test]
fn same_seed_in_two_processes_gives_same_run() {
    let mut hashes = Vec::new();
    for seed in [1, 2, 3] {
        let seed = seed.to_string();
        let first = outcome(&["--seed", &seed]);
        assert_eq!(first, outcome(&[&seed]), "seed {seed}");
        hashes.push(first);
    }
    assert!(hashes[0] != hashes[1] && hashes[1] != hashes[2], "different seeds gave the same run");
}

/// Runs the replay command of a failed report in a separate process, and checks that it prints the
/// same report.
fn assert_replays(report: &Report) {
    let text = report.to_string();
    let command = text.lines().find_map(|line| line.trim().strip_prefix("replay: cargo sim "));
    let arguments: Vec<&str> = command.expect("the report has failed").split(' ').collect();
    let again = outcome(&arguments);
    assert!(again.trim_end().ends_with(&text), "{text}\nand then\n{again}");
}

#[test]
fn failed_run_prints_command_that_repeats_it() {
    assert_replays(&run(1, Some(PlantedBug::OldListsPublished), false));
    let bug = Some(PlantedBug::PushesEmpty);
    assert_replays(&RunSettings { seed: 1, bug, ..drill(Drill::NO_FAULTS) }.run(false));
}

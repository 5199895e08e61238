//! `cargo xtask search MINUTES` looks for new failures with fresh seeds.
//!
//! A *sweep* is a test that loops over `testkit::seeds`. The first round runs all tests of the
//! deterministic tiers, and the sweeps among them identify themselves. Further rounds run only the
//! sweeps. A failure does not end the search.
#![expect(
    clippy::disallowed_methods,
    reason = "a search takes real time, and must differ from the last one"
)]

use crate::tiers::Tier;
use std::{
    collections::BTreeSet,
    path::Path,
    time::{Instant, SystemTime, UNIX_EPOCH},
};

/// Distance between the first seeds of two rounds. No sweep has as many seeds.
const SEEDS_PER_ROUND: u64 = 1_000;

/// Runs rounds until the time is up, and completes the last one.
///
/// # Errors
/// If a test has failed, or the tests cannot run.
pub fn run(root: &Path, minutes: &str) -> Result<(), String> {
    let minutes: u64 =
        minutes.parse().map_err(|_| format!("`{minutes}` is not a number of minutes"))?;
    let began = Instant::now();
    let mut findings = Findings::default();
    loop {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let first_seed = now.as_secs() * SEEDS_PER_ROUND;
        let sweeps = findings.sweeps.clone();
        for tier in [Tier::Quick, Tier::Sim] {
            findings.add(&run_tier(root, tier, first_seed, &sweeps)?);
        }
        let Findings { sweeps, seeds, failures } = &findings;
        println!("search: {} sweeps, {seeds} seeds, {} failures", sweeps.len(), failures.len());
        if began.elapsed().as_secs() / 60 >= minutes {
            break;
        }
    }
    if findings.failures.is_empty() {
        return Ok(());
    }
    Err(format!("these have failed:\n{}", findings.failures.join("\n")))
}

/// Runs these tests, or all if the set is empty. Returns their output.
fn run_tier(
    root: &Path,
    tier: Tier,
    first_seed: u64,
    tests: &BTreeSet<String>,
) -> Result<String, String> {
    let mut cargo = tier.command(root);
    cargo.env("SEEDS", format!("{first_seed}..")).env("PROPTEST_RNG_SEED", first_seed.to_string());
    let run = cargo.args(["--show-output", "--exact"]).args(tests).output();
    let run = run.map_err(|error| format!("cargo did not start: {error}"))?;
    let mut report = String::from_utf8_lossy(&run.stdout).into_owned();
    let errors = String::from_utf8_lossy(&run.stderr);
    if !report.contains("\nsweep: ") {
        return Err(format!("no sweep has run:\n{errors}"));
    }
    if !run.status.success() && failures(&report).next().is_none() {
        report += &format!(
            "\nfailures:\n\n---- a program has crashed with SEEDS={first_seed}..\n{errors}"
        );
    }
    Ok(report)
}

/// The output of each failed test. Its first line has the name of the test.
fn failures(report: &str) -> impl Iterator<Item = &str> {
    let sections = report.split("\nfailures:\n").filter(|section| section.starts_with("\n---- "));
    sections.flat_map(|section| section.split("\n---- ").skip(1))
}

#[derive(Default)]
struct Findings {
    sweeps: BTreeSet<String>,
    /// Number of seeds that the sweeps were given.
    seeds: u64,
    /// For each failure, the command that replays it, or else the name of its test.
    failures: Vec<String>,
}

impl Findings {
    /// Reads the output of a tier, and prints the beginning of each panic.
    fn add(&mut self, report: &str) {
        for line in report.lines() {
            if let Some((test, count)) =
                line.strip_prefix("sweep: ").and_then(|it| it.split_once(' '))
            {
                self.sweeps.insert(test.to_owned());
                self.seeds += count.parse().unwrap_or(0);
            }
        }
        for output in failures(report) {
            for line in output.lines().skip_while(|line| !line.contains("panicked at")).take(12) {
                println!("  {line:.300}");
            }
            let replay = output.lines().rev().find_map(|line| line.trim().strip_prefix("replay: "));
            let failure = replay.or(output.lines().next()).unwrap_or_default();
            let failure = failure.trim_end_matches(" stdout ----");
            println!("FAILED {failure}");
            self.failures.push(failure.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_names_sweeps_and_failures() {
        let mut findings = Findings::default();
        findings.add(
            "\nsuccesses:\n\n---- a stdout ----\nsweep: a 3\n\nsuccesses:\n    a\n\
             \nfailures:\n\n---- b stdout ----\nsweep: b 4\nreplay: SEEDS=7 b\n\n---- c stdout ----\nwrong\n\
             \nfailures:\n    b\n    c\n\nsuccesses:\n\n---- d stdout ----\n",
        );
        assert_eq!(Vec::from_iter(findings.sweeps), ["a", "b"]);
        assert_eq!(findings.seeds, 7);
        assert_eq!(findings.failures, ["SEEDS=7 b", "c"]);
    }
}

//! `cargo xtask search MINUTES` looks for new failures with fresh seeds.
//!
//! A *sweep* is a test that loops over `testkit::seeds`. The first round runs all tests of the
//! deterministic tiers, and the sweeps among them identify themselves. Further rounds run only the
//! sweeps and the property tests. A failure does not end the search.
#![expect(
    clippy::disallowed_methods,
    reason = "a search takes real time, and must differ from the last one"
)]

use crate::{tidy::files, tiers::Tier};
use std::{
    collections::BTreeSet,
    path::Path,
    time::{Instant, SystemTime, UNIX_EPOCH},
};

/// Distance between the first seeds of two rounds. No sweep has as many seeds.
const SEEDS_PER_ROUND: u64 = 1_000;

/// The tests that a search repeats.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    All,
    /// Only the property tests. A round then takes about a minute.
    Properties,
}

/// Runs rounds until the time is up, and completes the last one.
///
/// # Errors
/// If a test has failed, or the tests cannot run.
pub fn run(root: &Path, minutes: &str, scope: Scope) -> Result<(), String> {
    let minutes: u64 =
        minutes.parse().map_err(|_| format!("`{minutes}` is not a number of minutes"))?;
    let began = Instant::now();
    let mut findings = Findings::default();
    let files = files::read(root);
    let sources = files.iter().filter(|(path, _)| path.ends_with(".rs"));
    let properties: Vec<&str> = sources.flat_map(|(_, text)| property_tests(text)).collect();
    for round in 1.. {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let first_seed = now.as_secs() * SEEDS_PER_ROUND;
        let mut filters = findings.sweeps.clone();
        if round > 1 || scope == Scope::Properties {
            filters.extend(properties.iter().map(ToString::to_string));
        }
        let mut report = String::new();
        for tier in [Tier::Quick, Tier::Sweeps, Tier::Sim] {
            report += &run_tier(root, tier, first_seed, &filters)?;
        }
        findings.add(&report, first_seed);
        let Findings { sweeps, seeds, failures } = &findings;
        if scope == Scope::All && sweeps.is_empty() {
            return Err("no sweep has run".to_owned());
        }
        println!(
            "search: round {round}, {} property tests, {} sweeps with {seeds} seeds, {} failures",
            properties.len(),
            sweeps.len(),
            failures.len()
        );
        if began.elapsed().as_secs() / 60 >= minutes {
            break;
        }
    }
    if findings.failures.is_empty() {
        return Ok(());
    }
    Err(format!("these have failed:\n{}", findings.failures.join("\n")))
}

/// The names of the functions in the `proptest!` blocks of a formatted source file.
fn property_tests(source: &str) -> Vec<&str> {
    let mut names = Vec::new();
    let mut lines = source.lines();
    while let Some(start) = lines.find(|line| line.ends_with("proptest! {")) {
        let end = start.replace(start.trim_start(), "}");
        let block = lines.by_ref().take_while(|line| *line != end);
        let functions = block.filter_map(|line| line.trim_start().strip_prefix("fn "));
        names.extend(functions.filter_map(|rest| rest.split('(').next()));
    }
    names
}

/// Runs the tests that match a filter, or all if there is none. Returns their output.
fn run_tier(
    root: &Path,
    tier: Tier,
    first_seed: u64,
    filters: &BTreeSet<String>,
) -> Result<String, String> {
    let mut cargo = tier.command(root);
    cargo.env("SEEDS", format!("{first_seed}..")).env("PROPTEST_RNG_SEED", first_seed.to_string());
    let run = cargo.arg("--show-output").args(filters).output();
    let run = run.map_err(|error| format!("cargo did not start: {error}"))?;
    let mut report = String::from_utf8_lossy(&run.stdout).into_owned();
    let errors = String::from_utf8_lossy(&run.stderr);
    if !report.contains("\ntest result: ") {
        return Err(format!("no test has run:\n{errors}"));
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
    /// For each failure, the command that replays it, or the report of a crash.
    failures: Vec<String>,
}

impl Findings {
    /// Reads the output of a round, and prints the beginning of each panic.
    fn add(&mut self, report: &str, seed: u64) {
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
            let title = output.lines().next().unwrap_or_default();
            let failure = match (replay, title.strip_suffix(" stdout ----")) {
                (Some(command), _) => command.to_owned(),
                (None, Some(test)) => format!(
                    "ALL_CASES=1 PROPTEST_RNG_SEED={seed} cargo test --workspace -- --include-ignored {test}"
                ),
                (None, None) => title.to_owned(),
            };
            println!("FAILED {failure}");
            self.failures.push(failure);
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
5,
        );
        assert_eq!(Vec::from_iter(findings.sweeps), ["a", "b"]);
        assert_eq!(findings.seeds, 7);
        let property =
            "ALL_CASES=1 PROPTEST_RNG_SEED=5 cargo test --workspace -- --include-ignored c";
        assert_eq!(findings.failures, ["SEEDS=7 b", property]);
    }

    #[test]
    fn only_functions_inside_the_macro_are_property_tests() {
        let source =
            "fn a() {}\n  proptest! {\n    fn b(x: u8) {\n    }\n    fn c(\n  }\n  fn d() {}";
        assert_eq!(property_tests(source), ["b", "c"]);
    }
}

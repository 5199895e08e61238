//! The seeds of a random test, and the command that replays a failed one.

use std::{ops::Range, panic::Location, path::Path, thread};

/// Environment variable that replaces the seeds of a test: `46`, `100..200`, or `100..` for as many
/// as the test has.
const VARIABLE: &str = "SEEDS";

/// Iterates over the seeds of a test: `default`, or the seeds in the environment variable `SEEDS`.
///
/// The test must pass with any seed, because `cargo xtask search` gives it fresh ones. If the test
/// panics during the iteration, this prints the command that replays the current seed.
///
/// ```
/// for seed in testkit::seeds(0..20) {
///     let mut rng = base::Rng::from_seed(testkit::seed_bytes(seed));
///     assert!(rng.below(6) < 6);
/// }
/// ```
#[track_caller]
pub fn seeds(default: impl IntoIterator<Item = u64>) -> impl Iterator<Item = u64> {
    let mut seeds: Vec<u64> = default.into_iter().collect();
    if let Some(text) = std::env::var_os(VARIABLE) {
        let range = text.to_str().and_then(|text| parse(text, seeds.len() as u64));
        seeds = range.expect("SEEDS must look like 46, 100..200 or 100..").collect();
        // `cargo xtask search` finds the sweeps by this line.
        println!("sweep: {} {}", test_name(), seeds.len());
    }
    Seeds { remaining: seeds.into_iter(), current: None, file: Location::caller().file() }
}

/// Expands a seed for a random generator. Different seeds give different bytes.
#[must_use]
pub fn seed_bytes(seed: u64) -> [u8; 32] {
    let [low, high @ ..] = seed.to_le_bytes();
    let mut bytes = [low; 32];
    for (byte, high) in bytes.iter_mut().zip(high) {
        *byte ^= high;
    }
    bytes
}

/// Whether `SEEDS` is set. A test then skips assertions on counts over all seeds, such as "more
/// than 60 locks were granted", because they hold only for its default seeds.
#[must_use]
pub fn seeds_are_overridden() -> bool {
    std::env::var_os(VARIABLE).is_some()
}

struct Seeds {
    remaining: std::vec::IntoIter<u64>,
    current: Option<u64>,
    /// Source file of the test.
    file: &'static str,
}

impl Iterator for Seeds {
    type Item = u64;

    fn next(&mut self) -> Option<u64> {
        self.current = self.remaining.next();
        self.current
    }
}

impl Drop for Seeds {
    fn drop(&mut self) {
        if let Some(seed) = self.current.filter(|_| thread::panicking()) {
            let (command, test) = (command(self.file), test_name());
            eprintln!("replay: {VARIABLE}={seed} {command} --include-ignored --exact {test}");
        }
    }
}

/// The test runner names each thread after its test.
fn test_name() -> String {
    thread::current().name().unwrap_or_default().to_owned()
}

/// Parses one seed or a range. Returns `None` for an empty range, because a test without seeds
/// would always pass.
fn parse(text: &str, default_count: u64) -> Option<Range<u64>> {
    let starting_at = |first: &str, count: u64| {
        let first: u64 = first.parse().ok()?;
        Some(first..first.checked_add(count)?)
    };
    let range = match text.split_once("..") {
        None => starting_at(text, 1)?,
        Some((first, "")) => starting_at(first, default_count)?,
        Some((first, end)) => first.parse().ok()?..end.parse().ok()?,
    };
    (!range.is_empty()).then_some(range)
}

/// The command that runs the tests in a source file. Options of the test runner may follow it.
fn command(file: &str) -> String {
    let path = Path::new(file).with_extension("");
    let parts: Vec<&str> = path.iter().filter_map(|part| part.to_str()).collect();
    match parts[..] {
        ["crates", _, _, "tests", "simulation", ..] => "cargo xtask sim".to_owned(),
        ["crates", _, package, "tests", name, ..] => {
            format!("cargo test -p {package} --test {name} --")
        }
        ["crates", _, package, "src", ..] => format!("cargo test -p {package} --lib --"),
        _ => "cargo test --workspace --".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variable_is_one_seed_or_a_range() {
        assert_eq!(parse("46", 3), Some(46..47));
        assert_eq!(parse("100..200", 3), Some(100..200));
        assert_eq!(parse("100..", 3), Some(100..103));
        assert_eq!(["", "5..5", "1..=2"].map(|text| parse(text, 3)), [None, None, None]);
    }

    #[test]
    fn every_bit_of_a_seed_counts() {
        assert!((0..64).all(|bit| seed_bytes(7 ^ (1 << bit)) != seed_bytes(7)));
    }

    #[test]
    fn source_file_selects_the_command() {
        assert_eq!(command(file!()), "cargo test -p testkit --lib --");
        assert_eq!(command("crates/lab/sim/tests/simulation/time.rs"), "cargo xtask sim");
        assert_eq!(
            command("crates/protocols/slots/tests/integration/votes.rs"),
            "cargo test -p slots --test integration --"
        );
    }
}

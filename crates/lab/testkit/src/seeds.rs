//! The seeds of a random test, and the command that replays a failed one.

use std::{fmt::Display, ops::Range, panic::Location, path::Path, thread};

/// Environment variable that replaces the seeds of a test: `SEEDS=46` or `SEEDS=100..200`.
const VARIABLE: &str = "SEEDS";

/// Environment variable that makes each [`sweep`] use all its seeds. `.ci/run full` sets it.
const FULL_SWEEPS: &str = "FULL_SWEEPS";

/// Like [`seeds()`], but uses only the first quarter of `all` unless the environment variable `FULL_SWEEPS` is set.
#[track_caller]
pub fn sweep<T>(all: impl IntoIterator<Item = T>) -> impl Iterator<Item = T>
where
    T: Copy + Display + TryFrom<u64>,
{
    let mut chosen: Vec<T> = all.into_iter().collect();
    if !sweeps_are_full() {
        chosen.truncate(chosen.len().div_ceil(4));
    }
    seeds(chosen)
}

/// Whether each [`sweep`] uses all its own seeds, so that counts over them have their full values.
#[must_use]
pub fn sweeps_are_full() -> bool {
    std::env::var_os(FULL_SWEEPS).is_some() && !seeds_are_overridden()
}

/// Iterates over the seeds of a test: `default`, or the seeds in the environment variable `SEEDS`.
///
/// If the test panics during the iteration, prints the command that replays the current seed.
///
/// ```
/// for seed in testkit::seeds(0..20_u8) {
///     let mut rng = base::Rng::from_seed([seed; 32]);
///     assert!(rng.below(6) < 6);
/// }
/// ```
#[track_caller]
pub fn seeds<T>(default: impl IntoIterator<Item = T>) -> impl Iterator<Item = T>
where
    T: Copy + Display + TryFrom<u64>,
{
    let seeds: Vec<T> = match std::env::var_os(VARIABLE) {
        None => default.into_iter().collect(),
        Some(text) => {
            let range = text.to_str().and_then(parse);
            range.expect("SEEDS must look like 46 or 100..200").map(narrow).collect()
        }
    };
    Seeds { remaining: seeds.into_iter(), current: None, file: Location::caller().file() }
}

/// Whether `SEEDS` is set. A test then skips assertions on counts over all seeds, such as "more
/// than 60 locks were granted", because they hold only for its default seeds.
#[must_use]
pub fn seeds_are_overridden() -> bool {
    std::env::var_os(VARIABLE).is_some()
}

struct Seeds<T: Display> {
    remaining: std::vec::IntoIter<T>,
    current: Option<T>,
    /// Source file of the test.
    file: &'static str,
}

impl<T: Copy + Display> Iterator for Seeds<T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        self.current = self.remaining.next();
        self.current
    }
}

impl<T: Display> Drop for Seeds<T> {
    fn drop(&mut self) {
        if let Some(seed) = self.current.as_ref().filter(|_| thread::panicking()) {
            // The test runner names each thread after its test.
            let thread = thread::current();
            let (target, test) = (target(self.file), thread.name().unwrap_or_default());
            eprintln!("replay: {VARIABLE}={seed} cargo test {target} -- --exact {test}");
        }
    }
}

/// Parses one seed or a range. Returns `None` for an empty range, because a test without seeds would always pass.
fn parse(text: &str) -> Option<Range<u64>> {
    let range = match text.split_once("..") {
        Some((first, end)) => first.parse().ok()?..end.parse().ok()?,
        None => {
            let seed: u64 = text.parse().ok()?;
            seed..seed.checked_add(1)?
        }
    };
    (!range.is_empty()).then_some(range)
}

fn narrow<T: TryFrom<u64>>(seed: u64) -> T {
    let kind = std::any::type_name::<T>();
    T::try_from(seed).unwrap_or_else(|_| panic!("seed {seed} is too large: this test takes {kind}"))
}

/// Arguments of `cargo test` that select the tests in a source file.
fn target(file: &str) -> String {
    let path = Path::new(file).with_extension("");
    let parts: Vec<&str> = path.iter().filter_map(|part| part.to_str()).collect();
    match parts[..] {
        ["crates", _, package, "tests", name, ..] => format!("-p {package} --test {name}"),
        ["crates", _, package, "src", ..] => format!("-p {package} --lib"),
        _ => "--workspace".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variable_is_one_seed_or_a_range() {
        assert_eq!(parse("46"), Some(46..47));
        assert_eq!(parse("100..200"), Some(100..200));
        assert_eq!([parse(""), parse("5..5"), parse("1..=2")], [None, None, None]);
    }

    #[test]
    fn source_file_selects_the_test_target() {
        assert_eq!(target(file!()), "-p testkit --lib");
        assert_eq!(target("crates/runtime/node/src/tests/cluster/locks.rs"), "-p node --lib");
        assert_eq!(
            target("crates/protocols/slots/tests/integration/simulation/meet.rs"),
            "-p slots --test integration"
        );
    }
}

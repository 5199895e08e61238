//! Parser and runner of scripts.

use crate::golden;
use base::Duration;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// System under test. Implementations turn steps into inputs, and print the outputs.
pub trait Subject {
    /// Runs a step and returns its output. Calls [`unknown`] if no step has these words.
    fn run_step(&mut self, words: &[&str]) -> String;

    /// Lets time pass, and returns the output of that time.
    fn run_for(&mut self, time: Duration) -> String;
}

/// Creates a test for each listed script in `tests/scripts`, and another test that finds scripts
/// that are not listed.
///
/// ```text
/// testkit::scripts! {
///     OneNode::new() => { node_starts node_restarts }
///     Cluster::new() => { leader_dies }
/// }
/// ```
#[macro_export]
macro_rules! scripts {
    ($($subject:expr => { $($name:ident)+ })+) => {
        $($(
            #[test]
            fn $name() {
                $crate::check(env!("CARGO_MANIFEST_DIR"), stringify!($name), &mut $subject);
            }
        )+)+

        #[test]
        fn every_script_has_a_test() {
            $crate::check_names(env!("CARGO_MANIFEST_DIR"), &[$($(stringify!($name)),+),+]);
        }
    };
}

/// Prints the position in a script if a step panics.
struct Position<'a> {
    line: usize,
    step: &'a str,
}

impl Drop for Position<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("in line {}: > {}", self.line, self.step);
        }
    }
}

fn folder(crate_folder: &str) -> PathBuf {
    Path::new(crate_folder).join("tests/scripts")
}

/// Runs the named script, and compares the transcript with the script's file.
///
/// # Panics
/// If the script does not exist, has no step, has an unknown step, or has another output.
#[track_caller]
pub fn check(crate_folder: &str, name: &str, subject: &mut impl Subject) {
    let path = folder(crate_folder).join(name).with_extension("txt");
    let Ok(script) = fs::read_to_string(&path) else { panic!("{} is missing", path.display()) };
    golden(&path, &transcript(subject, &script));
}

/// Checks that these are the names of all scripts of a crate.
///
/// # Panics
/// If a script is missing from `names`, and so never runs.
#[track_caller]
pub fn check_names(crate_folder: &str, names: &[&str]) {
    let files = fs::read_dir(folder(crate_folder)).expect("the folder of scripts");
    let files = files.map(|file| file.expect("a script").file_name().into_string().expect("UTF-8"));
    let named: BTreeSet<String> = names.iter().map(|name| format!("{name}.txt")).collect();
    let forgotten: Vec<String> = files.filter(|file| !named.contains(file)).collect();
    assert!(forgotten.is_empty(), "not in `scripts!`: {forgotten:?}");
}

/// Runs all steps of a script. The transcript contains comments, steps and the output of each step.
///
/// # Panics
/// If the script has no step, or an output could be taken for a comment or a step.
pub fn transcript(subject: &mut impl Subject, script: &str) -> String {
    assert!(script.lines().any(|line| line.starts_with("> ")), "the script has no step");
    let mut transcript = String::new();
    for (index, line) in script.lines().enumerate() {
        let step = line.strip_prefix("> ");
        if step.is_some() || is_comment(line) {
            transcript += &format!("{line}\n");
        }
        let Some(step) = step else { continue };
        let _position = Position { line: index + 1, step };
        for line in run(subject, step).lines() {
            assert!(!is_comment(line) && !line.starts_with("> "), "ambiguous output: {line:?}");
            transcript += &format!("{line}\n");
        }
    }
    transcript
}

fn is_comment(line: &str) -> bool {
    line.is_empty() || line.starts_with('#')
}

/// Runs one step, without its `> `, and returns the output.
pub fn run(subject: &mut impl Subject, step: &str) -> String {
    match step.strip_prefix('+') {
        Some(time) => subject.run_for(duration(time)),
        None => subject.run_step(&step.split(' ').collect::<Vec<_>>()),
    }
}

/// Parses `5s`, `2.5s` or `300ms`.
///
/// # Panics
/// If the text is no duration.
#[must_use]
pub fn duration(text: &str) -> Duration {
    let parse = |number: &str| number.parse().unwrap_or_else(|_| panic!("not a duration: {text}"));
    match text.strip_suffix("ms") {
        Some(ms) => Duration::from_secs_f64(parse(ms) / 1000.0),
        None => Duration::from_secs_f64(parse(text.strip_suffix('s').unwrap_or(""))),
    }
}

/// Fails the test, because no step has these words.
///
/// # Panics
/// Always.
pub fn unknown(words: &[&str]) -> ! {
    panic!("unknown step: {}", words.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds numbers, and counts seconds.
    struct Sum(u64);

    impl Subject for Sum {
        fn run_step(&mut self, words: &[&str]) -> String {
            match words {
                ["add", number] => self.0 += number.parse::<u64>().expect("a number"),
                ["print", text @ ..] => return text.join(" "),
                _ => unknown(words),
            }
            format!("{}\n", self.0)
        }

        fn run_for(&mut self, time: Duration) -> String {
            self.0 += time.as_secs();
            String::new()
        }
    }

    #[test]
    fn transcript_replaces_only_outputs() {
        let script = "# Sums.\n> add 1\nold\n\n> +2s\n> add 3\n";
        assert_eq!(transcript(&mut Sum(0), script), "# Sums.\n> add 1\n1\n\n> +2s\n> add 3\n6\n");
    }

    #[test]
    #[should_panic(expected = "unknown step: sub 1")]
    fn unknown_step_fails() {
        transcript(&mut Sum(0), "> sub 1\n");
    }

    #[test]
    #[should_panic(expected = "ambiguous output")]
    fn output_that_looks_like_a_comment_fails() {
        transcript(&mut Sum(0), "> print # no\n");
    }

    #[test]
    #[should_panic(expected = "the script has no step")]
    fn script_without_steps_fails() {
        transcript(&mut Sum(0), "# Nothing.\nadd 1\n");
    }

    #[test]
    #[should_panic(expected = "not in `scripts!`: [\"sums.txt\"]")]
    fn script_without_a_test_is_found() {
        check_names(env!("CARGO_MANIFEST_DIR"), &["others"]);
    }

    crate::scripts! {
        Sum(0) => { sums }
    }

    #[test]
    fn durations_have_units() {
        assert_eq!(duration("300ms"), Duration::from_millis(300));
        assert_eq!(duration("2.5s"), Duration::from_millis(2500));
        assert!(std::panic::catch_unwind(|| duration("5")).is_err());
    }
}

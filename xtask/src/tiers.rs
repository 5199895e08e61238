//! The tiers of tests. A test belongs to the tier of its cargo target; CONTRIBUTING.md says what
//! goes where.

use crate::command::{cargo_in, output, run_command};
use std::{path::Path, process::Command, thread};

/// Both optimised tiers select the same packages and features, so that they share one build.
const OPTIMISED: [&str; 2] =
    ["--profile=long", "--features=trine/system-tests,server/system-tests"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tier {
    /// `cargo test --workspace`, without the documentation tests.
    Quick,
    /// `cargo xtask sim`: simulated clusters and the lab's stories.
    Sim,
    /// `cargo xtask system`: real processes and sockets.
    System,
}

impl Tier {
    /// The command that runs the tier. Further arguments go to the test runner.
    pub fn command(self, root: &Path) -> Command {
        let mut cargo = cargo_in(root);
        cargo.args(["test", "--workspace", "--no-fail-fast"]);
        match self {
            Self::Quick => cargo.arg("--tests"),
            Self::Sim => cargo.args(OPTIMISED).arg("--test=simulation"),
            Self::System => cargo.args(OPTIMISED).args(["--test=process", "--test=sockets"]),
        };
        if self == Self::System && std::env::var_os("RUST_TEST_THREADS").is_none() {
            // These tests mostly wait for timers.
            let cores = thread::available_parallelism().map_or(1, usize::from);
            cargo.env("RUST_TEST_THREADS", (2 * cores).to_string());
        }
        cargo.arg("--");
        cargo
    }

    /// Runs the tests. `arguments` are filters and options of the test runner, such as `kill::` or
    /// `--ignored`.
    ///
    /// # Errors
    /// If a test fails, or if the arguments select none.
    pub fn run(self, root: &Path, arguments: &[&str]) -> Result<(), String> {
        let selection = arguments.iter().filter(|argument| **argument != "--list");
        let list = output(self.command(root).arg("--list").args(selection))?;
        if !list.lines().any(|line| line.ends_with(": test")) {
            return Err(format!("no test matches `{}`: `--list` shows all", arguments.join(" ")));
        }
        run_command(self.command(root).args(arguments))
    }
}

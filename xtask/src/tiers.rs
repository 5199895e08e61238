//! The tiers of tests. A test belongs to the tier of its cargo target; CONTRIBUTING.md says what
//! goes where.

use crate::command::{cargo_in, output, run_command};
use std::{path::Path, process::Command, thread};

/// The optimised tiers select the same features, so that they share one build.
const OPTIMISED: [&str; 2] =
    ["--profile=long", "--features=trine/system-tests,server/system-tests"];

/// The crates whose long tests run only in part, or not at all, in `cargo test`. Each costs an
/// optimised build of its tests.
pub const SWEPT_PACKAGES: [&str; 9] =
    ["consensus", "gossip", "host", "keyspace", "naming", "node", "shards", "storage", "store"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tier {
    /// `cargo test --workspace`, without the documentation tests.
    Quick,
    /// `cargo xtask sweeps`: the tests of [`SWEPT_PACKAGES`], with all their cases.
    Sweeps,
    /// `cargo xtask sim`: simulated clusters and the lab's stories.
    Sim,
    /// `cargo xtask system`: real processes and sockets.
    System,
}

impl Tier {
    /// The command that runs the tier. Further arguments go to the test runner.
    pub fn command(self, root: &Path) -> Command {
        let mut cargo = cargo_in(root);
        cargo.args(["test", "--no-fail-fast"]);
        match self {
            Self::Quick => cargo.args(["--workspace", "--tests"]),
            // `trine` has none of these targets. It only selects the features of the dependencies.
            Self::Sweeps => cargo
                .args(SWEPT_PACKAGES.map(|name| format!("--package={name}")))
                .args(["--package=trine", "--lib", "--test=integration", "--test=gossip"]),
            Self::Sim => cargo.args(["--workspace", "--test=simulation"]),
            Self::System => cargo.args(["--workspace", "--test=process", "--test=sockets"]),
        };
        if self != Self::Quick {
            cargo.args(OPTIMISED).env("ALL_CASES", "1");
        }
        if self == Self::System && std::env::var_os("RUST_TEST_THREADS").is_none() {
            // These tests mostly wait for timers.
            let cores = thread::available_parallelism().map_or(1, usize::from);
            cargo.env("RUST_TEST_THREADS", (2 * cores).to_string());
        }
        cargo.arg("--");
        if self == Self::Sweeps {
            cargo.arg("--include-ignored");
        }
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

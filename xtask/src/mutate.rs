//! Tests the checkers: `cargo xtask mutate [NAME…]` plants each bug of [`mutations`] in a scratch
//! checkout of the shipped code, and runs the test that must find it.
//!
//! A mutation counts as found only if its test passes without it, the changed code compiles, and
//! the test then fails with the expected text. So a typing error or an unrelated failure is never
//! taken for a proof.

mod budgets;
mod bus;
mod consensus;
mod late;
mod lifetimes;
mod linearizable;
mod list;
mod moves;
mod shards;
mod tolerances;

use crate::command::{cargo_in, output, target_directory};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

const ADVERSARY: &str = "adversary_breaks_no_rule";

/// A bug that can be planted.
pub struct Mutation {
    pub name: &'static str,
    /// The first edit plants the bug. Further ones remove checks that would stop it, which the
    /// faulty system did not have.
    pub edits: &'static [Edit],
    pub test: Test,
    /// Part of the output of the failed test.
    pub finding: &'static str,
}

pub struct Edit {
    /// Path from the workspace root.
    pub file: &'static str,
    /// Occurs exactly once in the file. `cargo tidy` checks that.
    pub text: &'static str,
    pub replacement: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Test {
    /// A test of `sim`: its file in `tests/simulation/`, and its name.
    Sim(&'static str, &'static str),
    /// A test of the simulation of `slots`: its file in `tests/simulation/`, and its name.
    Bus(&'static str, &'static str),
    /// An exhaustive search of `consensus`: its engine, and its name.
    Search(&'static str, &'static str),
    /// The random schedules of `consensus` for this engine.
    Adversary(&'static str),
    /// A test of `naming`: its file in `src/tests/`, and its name.
    Naming(&'static str, &'static str),
    /// A test of `shards`: its file in `src/tests/`, and its name.
    Shards(&'static str, &'static str),
}

impl Test {
    /// The file that defines the test, and the name of its function.
    pub fn source(self) -> (String, &'static str) {
        match self {
            Self::Sim(file, name) => (format!("crates/lab/sim/tests/simulation/{file}.rs"), name),
            Self::Bus(file, name) => {
                (format!("crates/protocols/slots/tests/simulation/{file}.rs"), name)
            }
            Self::Search(engine, name) => {
                (format!("crates/protocols/consensus/src/tests/search/{engine}.rs"), name)
            }
            Self::Adversary(_) => {
                ("crates/protocols/consensus/src/tests/contract/adversary.rs".to_owned(), ADVERSARY)
            }
            Self::Naming(file, name) => (format!("crates/planes/naming/src/tests/{file}.rs"), name),
            Self::Shards(file, name) => (format!("crates/planes/shards/src/tests/{file}.rs"), name),
        }
    }

    /// The name by which cargo knows the test.
    fn name(self) -> String {
        match self {
            Self::Bus("main", name) => name.to_owned(),
            Self::Sim(file, name) | Self::Bus(file, name) => format!("{file}::{name}"),
            Self::Search(engine, name) => format!("tests::search::{engine}::{name}"),
            Self::Adversary(engine) => format!("tests::contract::adversary::{engine}::{ADVERSARY}"),
            Self::Naming(file, name) | Self::Shards(file, name) => format!("tests::{file}::{name}"),
        }
    }

    fn cargo_target(self) -> Vec<&'static str> {
        match self {
            Self::Sim(..) => vec!["-p", "sim", "--test", "simulation"],
            Self::Bus(..) => vec!["-p", "slots", "--test", "simulation"],
            Self::Search(..) | Self::Adversary(_) => vec!["-p", "consensus", "--lib"],
            Self::Naming(..) => vec!["-p", "naming", "--lib"],
            Self::Shards(..) => vec!["-p", "shards", "--lib"],
        }
    }
}

/// All bugs that can be planted.
pub fn mutations() -> impl Iterator<Item = &'static Mutation> {
    [
        list::MUTATIONS,
        bus::MUTATIONS,
        consensus::PAXOS,
        consensus::ZAB,
        shards::MUTATIONS,
        lifetimes::MUTATIONS,
        moves::MUTATIONS,
        linearizable::MUTATIONS,
        tolerances::MUTATIONS,
        budgets::MUTATIONS,
        late::MUTATIONS,
    ]
    .into_iter()
    .flatten()
}

/// Plants the bugs with these names, or all.
///
/// # Errors
/// If a name is unknown, or a bug was not found.
pub fn run(root: &Path, names: &[&str]) -> Result<(), String> {
    if let Some(name) = names.iter().find(|name| mutations().all(|it| it.name != **name)) {
        return Err(format!("there is no mutation `{name}`: see xtask/src/mutate/"));
    }
    let is_chosen = |mutation: &&Mutation| names.is_empty() || names.contains(&mutation.name);
    let chosen: Vec<&Mutation> = mutations().filter(is_chosen).collect();
    let checkout = Checkout::of(root)?;
    for test in chosen.iter().map(|mutation| mutation.test).collect::<BTreeSet<_>>() {
        if let Some(failure) = checkout.failure_of(test)? {
            return Err(format!("{} fails without a mutation:\n{failure}", test.name()));
        }
    }
    let mut missed = 0;
    for mutation in &chosen {
        let Mutation { name, edits, test, finding } = mutation;
        let file = edits[0].file;
        let failure = match checkout.failure_with(mutation) {
            Ok(failure) => failure,
            // One that no longer compiles must not hide the results of the others.
            Err(error) => {
                missed += 1;
                println!("BROKEN {name} in {file}: {error}");
                continue;
            }
        };
        let lines = || failure.iter().flat_map(|text| text.lines());
        match lines().find(|line| line.contains(finding)) {
            Some(line) => println!("found  {name} in {file}\n       {}: {line:.160}", test.name()),
            None => {
                missed += 1;
                println!("MISSED {name} in {file}: {} did not report `{finding}`", test.name());
                lines().take(20).for_each(|line| println!("       {line:.160}"));
            }
        }
    }
    println!("{} found, {missed} missed", chosen.len() - missed);
    if missed == 0 { Ok(()) } else { Err("a planted bug was not found".to_owned()) }
}

/// Disables `check_invariants` in a source file. It would stop many bugs before they reach the
/// checker under test.
fn without_invariants(content: Vec<u8>) -> Vec<u8> {
    const HEAD: &str = "fn check_invariants(&self) {";
    match String::from_utf8(content) {
        Ok(text) => text.replace(HEAD, &format!("{HEAD} return;")).into_bytes(),
        Err(binary) => binary.into_bytes(),
    }
}

/// A copy of the working tree, with a build directory of its own.
struct Checkout(PathBuf);

impl Checkout {
    /// Copies only the files that differ, so that an earlier build is used again.
    fn of(root: &Path) -> Result<Self, String> {
        let checkout = Self(target_directory(root).join("mutate"));
        let list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
        for file in output(Command::new("git").args(list).current_dir(root))?.split('\0') {
            // The index also lists deleted files and links to folders.
            let Ok(content) = fs::read(root.join(file)) else { continue };
            let content = without_invariants(content);
            if fs::read(checkout.0.join(file)).ok().as_ref() != Some(&content) {
                checkout.write(file, &content)?;
            }
        }
        Ok(checkout)
    }

    fn write(&self, file: &str, content: &[u8]) -> Result<(), String> {
        let path = self.0.join(file);
        let written = path.parent().map_or(Ok(()), fs::create_dir_all);
        written.and_then(|()| fs::write(&path, content)).map_err(|error| format!("{file}: {error}"))
    }

    fn failure_with(&self, mutation: &Mutation) -> Result<Option<String>, String> {
        let mut originals = Vec::new();
        for Edit { file, text, replacement } in mutation.edits {
            let original = fs::read_to_string(self.0.join(file));
            let original = original.map_err(|error| format!("{file}: {error}"))?;
            self.write(file, original.replacen(text, replacement, 1).as_bytes())?;
            originals.push((file, original));
        }
        let failure = self.failure_of(mutation.test);
        // Backwards, because several edits can change one file.
        for (file, original) in originals.iter().rev() {
            self.write(file, original.as_bytes())?;
        }
        failure
    }

    /// Runs a test. Returns its output if it fails.
    fn failure_of(&self, test: Test) -> Result<Option<String>, String> {
        let name = test.name();
        let mut cargo = cargo_in(&self.0);
        cargo.env("CARGO_TARGET_DIR", self.0.join("target"));
        cargo.env("CARGO_INCREMENTAL", "1").env("RUSTFLAGS", "--cap-lints=allow");
        cargo.args(["test", "--quiet"]).args(test.cargo_target());
        cargo.env("ALL_CASES", "1").args(["--", "--include-ignored", "--exact", &name]);
        let run = cargo.output().map_err(|error| format!("cargo did not start: {error}"))?;
        let text = String::from_utf8_lossy(&run.stdout).into_owned();
        if !text.contains("running 1 test") {
            return Err(format!("{name} did not run:\n{}", String::from_utf8_lossy(&run.stderr)));
        }
        Ok((!run.status.success()).then_some(text))
    }
}

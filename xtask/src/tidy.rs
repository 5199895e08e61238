//! Rules that the compiler does not check. Each one has its own module, with tests that contain
//! violations.
//!
//! A check is a function from the workspace to findings. It gets the file contents in memory and
//! never reads the disk, so a test can pass it a tiny made-up workspace.

mod architecture;
mod code;
mod comments;
mod crate_roots;
mod dead_files;
mod documents;
mod engines;
pub mod files;
mod guarantees;
mod layers;
mod limits;
mod lints;
mod locks;
mod machine;
mod manifest;
mod module_tree;
mod mutations;
mod select;
mod size;
mod sleep;
mod source;
mod sweeps;
mod syntax;
mod workspace;

use std::fmt;
use std::path::Path;
use workspace::Workspace;

/// One violation of a rule.
#[derive(Debug)]
pub struct Finding {
    /// Path from the workspace root, with `/`.
    path: String,
    /// Line number, starting at 1.
    line: usize,
    what: String,
    why: &'static str,
    what_to_do: &'static str,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { path, line, what, why, what_to_do } = self;
        write!(f, "{path}:{line}: {what}, {why}, {what_to_do}")
    }
}

type Check = fn(&Workspace) -> Vec<Finding>;

const CHECKS: &[Check] = &[
    syntax::check,
    layers::check,
    engines::check,
    crate_roots::check,
    lints::check,
    locks::check,
    limits::check,
    size::check,
    comments::check,
    architecture::check,
    select::check,
    sleep::check,
    sweeps::check,
    machine::check,
    mutations::check,
    documents::check,
    guarantees::check,
    dead_files::check,
];

/// Runs all checks on the workspace at `root`. Returns the violations by path and line.
pub fn run(root: &Path) -> Vec<Finding> {
    let workspace = Workspace::new(files::read(root));
    let mut findings: Vec<Finding> = CHECKS.iter().flat_map(|check| check(&workspace)).collect();
    findings.sort_by(|a, b| (&a.path, a.line).cmp(&(&b.path, b.line)));
    findings
}

/// Runs `check` on a workspace of these files. Returns the findings as text.
#[cfg(test)]
fn found(check: Check, files: &[(&str, &str)]) -> Vec<String> {
    let files = files.iter().map(|(path, text)| (path.to_string(), text.to_string())).collect();
    check(&Workspace::new(files)).iter().map(ToString::to_string).collect()
}

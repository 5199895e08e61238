//! Regenerates the checked-in files that follow from the source:
//! `cargo xtask codegen [rust] [manual] [web]`.
//!
//! Recorded test output is left alone. It states what is expected, so each change of it needs a
//! decision.

use crate::command::{cargo_in, output, run_command, target_directory};
use crate::tiers::Tier;
use std::{fs, path::Path, process::Command};

type Generator = fn(&Path) -> Result<(), String>;

/// In the order of their dependencies: the console's types follow from the OpenAPI document.
const PARTS: [(&str, Generator); 3] = [("rust", rust), ("manual", manual), ("web", web)];

/// Tests that compare a generated file with its source, and write it on request.
const WRITING_TESTS: [&str; 9] = [
    // openapi.json
    "recorded_document_is_current",
    // Tables in the manual
    "manual_lists_all_commands",
    "manual_lists_all_warnings",
    "compatibility_page_shows_counts_of_api_list",
    "limits_document_matches_table",
    "manual_lists_settings_that_reload_applies",
    "manual_shows_every_name_of_nacos",
    // First inputs of the fuzz targets
    "fuzz_seeds_are_current",
    "fuzz_seeds_cover_every_message_kind",
];

/// Regenerates the parts with these names, or all.
///
/// # Errors
/// If a name is unknown, or a generator fails.
pub fn run(root: &Path, names: &[&str]) -> Result<(), String> {
    let known = PARTS.map(|(name, _)| name);
    if let Some(name) = names.iter().find(|name| !known.contains(name)) {
        return Err(format!("there is no part `{name}`: choose from {}", known.join(", ")));
    }
    for (name, generate) in PARTS {
        if names.is_empty() || names.contains(&name) {
            println!("codegen: {name}");
            generate(root)?;
        }
    }
    Ok(())
}

fn rust(root: &Path) -> Result<(), String> {
    let mut cargo = Tier::Quick.command(root);
    // One thread, because two tests can write the same page.
    cargo.arg("--test-threads=1").args(WRITING_TESTS);
    let report = output(cargo.env("UPDATE_GOLDENFILES", "1").env("UPDATE_SEEDS", "1"))?;
    match WRITING_TESTS.iter().find(|test| !report.contains(*test)) {
        Some(test) => Err(format!("the test `{test}` did not run: update xtask/src/codegen.rs")),
        None => Ok(()),
    }
}

/// The reference of settings, metrics and errors, which is read from the binary.
fn manual(root: &Path) -> Result<(), String> {
    run_command(cargo_in(root).arg("build"))?;
    let binary = target_directory(root).join("debug/trine");
    let mut script = Command::new(root.join("docs/site/reference.py"));
    run_command(script.arg("--write").env("TRINE_BIN", binary))
}

/// The API types of the console, and its build.
fn web(root: &Path) -> Result<(), String> {
    let web = root.join("web");
    let npm =
        |arguments: &[&str]| run_command(Command::new("npm").args(arguments).current_dir(&web));
    // `web/check` keeps the same record of what is installed.
    let installed = web.join("node_modules/.installed");
    let lock = web.join("package-lock.json");
    if fs::read(&installed).ok() != fs::read(&lock).ok() {
        npm(&["ci"])?;
        fs::copy(lock, &installed).map_err(|error| format!("{}: {error}", installed.display()))?;
    }
    npm(&["run", "types"])?;
    npm(&["run", "build"])
}

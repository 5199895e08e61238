//! Checks that the cases which `cargo test` leaves out run in `cargo xtask sweeps`.

use super::{Finding, workspace::Workspace};
use crate::tiers::SWEPT_PACKAGES;

/// The ways in which a test leaves its work to that tier.
const MARKS: [&str; 4] =
    ["testkit::cases", "testkit::thinned", "testkit::runs_all_cases", "#[ignore = \"slow"];

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let crates = workspace.manifests.iter().filter(|it| it.folder.starts_with("crates/"));
    let mut findings = Vec::new();
    for manifest in crates.filter(|it| !SWEPT_PACKAGES.contains(&it.name.as_str())) {
        for (path, text) in workspace.files.iter().filter(|(path, _)| manifest.owns(path)) {
            if let Some(offset) = MARKS.iter().find_map(|mark| text.find(mark)) {
                findings.push(Finding {
                    path: path.clone(),
                    line: 1 + text[..offset].matches('\n').count(),
                    what: format!("a long test in `{}`", manifest.name),
                    why: "no tier runs all of it",
                    what_to_do: "add the crate to `SWEPT_PACKAGES` in xtask/src/tiers.rs",
                });
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    #[test]
    fn long_test_outside_the_tier_is_found() {
        let count = |name: &str| {
            let manifest = format!("[package]\nname = \"{name}\"");
            let source = ("crates/a/src/lib.rs", "fn a() { testkit::cases(1, 9); }");
            found(check, &[("crates/a/Cargo.toml", &manifest), source]).len()
        };
        assert_eq!(count("host"), 0);
        assert_eq!(count("dns"), 1);
    }
}

//! Checks that every Rust file can be parsed, because the other checks skip a file that cannot.

use super::Finding;
use super::workspace::Workspace;

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (path, line, error) in &workspace.unparsed {
        findings.push(Finding {
            path: path.clone(),
            line: *line,
            what: format!("the file cannot be parsed ({error})"),
            why: "no rule can be checked in this file",
            what_to_do: "correct the file, or update `syn` in the root's Cargo.toml",
        });
    }
    if workspace.sources.is_empty() && workspace.unparsed.is_empty() {
        findings.push(Finding {
            path: "Cargo.toml".to_owned(),
            line: 1,
            what: "no Rust file belongs to any package".to_owned(),
            why: "without files, every check passes",
            what_to_do: "keep packages in crates/<group>/<name>, or teach xtask where they are",
        });
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    #[test]
    fn broken_or_missing_sources_are_found() {
        let manifest = ("crates/a/Cargo.toml", "[package]\nname = \"a\"");
        let findings = found(check, &[manifest, ("crates/a/src/lib.rs", "fn a() {}\nfn {")]);
        assert!(findings[0].starts_with("crates/a/src/lib.rs:"), "{findings:?}");
        assert_eq!(found(check, &[manifest]).len(), 1);
        assert!(found(check, &[manifest, ("crates/a/src/lib.rs", "fn a() {}")]).is_empty());
    }
}

//! Checks that each guarantee of the manual has a number of its own, and a row with its tests.

use super::{Finding, workspace::Workspace};
use crate::tiers::SWEPT_PACKAGES;
use std::collections::BTreeSet;

const GUARANTEES: &str = "docs/reference/guarantees.md";
const PROOFS: &str = "tests/proofs.md";

/// A line number, and a title such as `D1. Durability`.
type Title<'a> = (usize, &'a str);

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let page = |path: &str| workspace.files.get(path).map_or("", String::as_str);
    let guarantees = titles(page(GUARANTEES), guarantee);
    let proofs = titles(page(PROOFS), proof);
    let mut findings = Vec::new();
    if guarantees.is_empty() {
        findings.push(finding(GUARANTEES, 1, "no guarantee was found".to_owned()));
    }
    for (path, own, other_path, other) in
        [(GUARANTEES, &guarantees, PROOFS, &proofs), (PROOFS, &proofs, GUARANTEES, &guarantees)]
    {
        let mut numbers = BTreeSet::new();
        for &(line, title) in own {
            if !number(title).is_some_and(|number| numbers.insert(number)) {
                findings.push(finding(path, line, format!("\"{title}\" has no number of its own")));
            } else if !other.iter().any(|(_, it)| *it == title) {
                findings.push(finding(path, line, format!("{other_path} lacks \"{title}\"")));
            }
        }
    }
    findings.extend(filters_without_tests(workspace, page(PROOFS)));
    findings
}

/// A filter that selects nothing passes in silence, for example after a test has been renamed.
fn filters_without_tests(workspace: &Workspace, page: &str) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (line, text) in (1..).zip(page.lines()) {
        for command in text.split('`').skip(1).step_by(2) {
            let words = Vec::from_iter(command.split(' '));
            let (folders, filters) = match &words[..] {
                ["cargo", "test", "-p", package, rest @ ..] => (vec![format!("/{package}/")], rest),
                ["cargo", "xtask", tier, rest @ ..] => (folders_of(tier), rest),
                _ => continue,
            };
            let tests = tests_in(workspace, &folders);
            for filter in filters.iter().filter(|word| !word.starts_with("--")) {
                if !tests.iter().any(|test| test.contains(filter)) {
                    findings.push(Finding {
                        what_to_do: "name a module or a function that the command runs",
                        ..finding(PROOFS, line, format!("`{filter}` selects no test"))
                    });
                }
            }
        }
    }
    findings
}

fn folders_of(tier: &str) -> Vec<String> {
    match tier {
        "sim" => vec!["/tests/simulation/".to_owned()],
        "system" => vec!["/tests/process/".to_owned(), "/tests/sockets/".to_owned()],
        _ => SWEPT_PACKAGES.map(|package| format!("/{package}/")).into(),
    }
}

/// The names of the tests below these folders. A file in a folder `tests` counts too, because it
/// can be a conversation, or generate its tests with a macro.
fn tests_in(workspace: &Workspace, folders: &[String]) -> Vec<String> {
    let mut tests = Vec::new();
    for (path, text) in &workspace.files {
        let below = folders.iter().find_map(|folder| path.split_once(folder.as_str()));
        let Some((_, file)) = below else { continue };
        let module = file.trim_end_matches(".rs").replace('/', "::");
        let marked = ["#[test]", "#[tokio::test"].into_iter().flat_map(|it| text.split(it).skip(1));
        let functions = marked.filter_map(|rest| rest.split_once("fn ")?.1.split('(').next());
        tests.extend(
            functions
                .chain(path.contains("/tests/").then_some(""))
                .map(|function| format!("{module}::{function}")),
        );
    }
    tests
}

fn titles(page: &str, title: fn(&str) -> Option<&str>) -> Vec<Title<'_>> {
    (1..).zip(page.lines()).filter_map(|(line, text)| Some((line, title(text)?))).collect()
}

/// Every list item is a guarantee, unless it is indented, as exceptions are.
fn guarantee(line: &str) -> Option<&str> {
    line.strip_prefix("- ")?.trim_start_matches('*').split(".**").next()
}

/// A row counts if it has a number and a command.
fn proof(line: &str) -> Option<&str> {
    let (title, tests) = line.strip_prefix("| ")?.split_once(" | ")?;
    (number(title).is_some() && tests.contains('`')).then_some(title)
}

fn number(title: &str) -> Option<&str> {
    let (number, _) = title.split_once(". ")?;
    let digits = number.strip_prefix(|section: char| section.is_ascii_uppercase())?;
    digits.parse::<u8>().is_ok().then_some(number)
}

fn finding(path: &str, line: usize, what: String) -> Finding {
    Finding {
        path: path.to_owned(),
        line,
        what,
        why: "readers must be able to cite a guarantee and to run its tests",
        what_to_do: "pair each `- **D1. Name.**` with one row `| D1. Name | commands |`",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::found;

    const ITEM: &str = "- **D1. Durability.** Text.\n  - Exception: text.\n";
    const ROW: &str = "| guarantee | tests |\n| D1. Durability | `cargo test` |\n";

    fn count(guarantees: &str, proofs: &str) -> usize {
        found(check, &[(GUARANTEES, guarantees), (PROOFS, proofs)]).len()
    }

    #[test]
    fn guarantee_or_row_without_its_partner_is_found() {
        assert_eq!(count(ITEM, ROW), 0);
        assert_eq!(count(ITEM, "| D1. Durability | none yet |"), 1);
        assert_eq!(count(ITEM, "| D1. Audit | `cargo test` |"), 2);
        assert_eq!(count("", ""), 1);
    }

    #[test]
    fn filter_without_test_is_found() {
        let count = |command: &str| {
            let row = format!("| D1. Durability | `{command}` |");
            let source = ("crates/a/tests/simulation/disk.rs", "fn help() {} #[test] fn torn() {}");
            let untested = ("crates/a/src/backup.rs", "");
            found(check, &[(GUARANTEES, ITEM), (PROOFS, &row), source, untested]).len()
        };
        assert_eq!(count("cargo xtask sim disk:: torn --ignored"), 0);
        assert_eq!(count("cargo test -p a disk::torn"), 0);
        assert_eq!(count("cargo xtask sim disk:: help"), 1);
        assert_eq!(count("cargo xtask system torn"), 1);
        assert_eq!(count("cargo test -p b torn"), 1);
        assert_eq!(count("cargo test -p a backup"), 1);
    }

    #[test]
    fn missing_or_repeated_number_is_found() {
        assert_eq!(count(&format!("{ITEM}- **Audit.** Text."), ROW), 1);
        assert_eq!(count(&ITEM.repeat(2), ROW), 1);
    }
}

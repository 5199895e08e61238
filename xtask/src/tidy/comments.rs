//! Limits comments to the width of the code. rustfmt can do that only on nightly.

use super::{Finding, workspace::Workspace};

/// `max_width` in `rustfmt.toml`.
const COLUMNS_MAX: usize = 100;
/// The macro of this file takes the help of a setting from a single doc comment line.
const SETTINGS: &str = "crates/runtime/settings/src/table.rs";

pub fn check(workspace: &Workspace) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in workspace.sources.iter().filter(|source| source.path != SETTINGS) {
        findings.extend(long_lines(&workspace.files[&source.path]).into_iter().map(|line| {
            Finding {
                path: source.path.clone(),
                line,
                what: format!("a comment is wider than {COLUMNS_MAX} columns"),
                why: "it does not fit where the code does",
                what_to_do: "wrap it",
            }
        }));
    }
    findings
}

/// Numbers of the comment lines that are too long, outside of code blocks.
fn long_lines(text: &str) -> Vec<usize> {
    let mut found = Vec::new();
    let mut is_fenced = false;
    for (number, line) in (1..).zip(text.lines()) {
        let Some(comment) = line.trim_start().strip_prefix("//") else { continue };
        let comment = comment.trim_start_matches(['/', '!']).trim();
        if comment.starts_with("```") {
            is_fenced = !is_fenced;
        } else if !is_fenced && line.chars().count() > COLUMNS_MAX && can_wrap(comment) {
            found.push(number);
        }
    }
    found
}

/// Table rows, URLs and code spans stay on one line.
fn can_wrap(comment: &str) -> bool {
    let mut prose = comment.split('`').step_by(2);
    !comment.starts_with('|') && !comment.contains("://") && prose.any(|part| part.contains(' '))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_prose_beyond_the_width_is_found() {
        let words = "é ".repeat(48);
        assert_eq!(long_lines(&format!("// {words}a\n/// {words}a")), [2]);
        assert_eq!(long_lines(&format!("//! ```\n//! {words}a\n//! ```\n//! {words}a")), [4]);
        assert!(long_lines(&format!("/// | {words} |\n/// `{words}`")).is_empty());
    }
}

//! Differences between contents as text, for plans, comparisons, promotions and reviews.

use api_types::{ChangeEffect, ComparedBy, ContentDiff, InvalidSyntax, KeyChange, LineEnds};
use similar::{Algorithm, capture_diff_slices, group_diff_ops};

/// Number of unchanged lines around a change.
const CONTEXT: usize = 3;

/// Spells out the characters that a terminal would hide or obey.
pub(crate) fn visible(text: &str) -> String {
    let mut shown = String::new();
    for c in text.chars() {
        match c {
            '\t' => shown.push_str("<TAB>"),
            '\n' => shown.push_str("<LF>"),
            '\r' => shown.push_str("<CR>"),
            c if c.is_control() || syntax::is_invisible(c) => {
                shown.push_str(&format!("<U+{:04X}>", u32::from(c)))
            }
            c => shown.push(c),
        }
    }
    shown
}

pub(crate) fn key_name(diff: &ContentDiff, change: &KeyChange) -> String {
    match diff.compared_by {
        ComparedBy::Lines => format!("line {}", change.key),
        ComparedBy::Keys | ComparedBy::Nothing => change.key.clone(),
    }
}

/// A key with its old and new value.
pub(crate) fn key_line(change: &KeyChange) -> String {
    let [before, after] =
        [&change.before, &change.after].map(|it| it.as_deref().unwrap_or("(missing)"));
    format!("{}: {before} -> {after}", change.key)
}

/// What the list of differences does not show.
pub(crate) fn remarks(diff: &ContentDiff) -> Vec<String> {
    let mut remarks = Vec::new();
    if diff.compared_by == ComparedBy::Nothing {
        remarks.push("the contents are too large to be compared".to_owned());
    }
    if diff.more_keys > 0 {
        remarks.push(format!("{} more differences", diff.more_keys));
    }
    if let Some(change) = diff.line_ends {
        let [before, after] = [change.before, change.after].map(|ends| match ends {
            LineEnds::Lf => "LF",
            LineEnds::Crlf => "CRLF",
            LineEnds::Cr => "CR",
            LineEnds::Mixed => "mixed",
        });
        remarks.push(format!("line ends: {before} -> {after}"));
    }
    remarks
}

/// Who receives a change, and who does not.
pub(crate) fn audience(effect: &ChangeEffect) -> String {
    let rollout = if effect.ends_rollout { "; this ends the running rollout" } else { "" };
    if effect.before_md5 == effect.after_md5 {
        return format!("the content stays the same{rollout}");
    }
    format!("{} clients receive it{}{rollout}", effect.listeners, gray_clauses(effect))
}

pub(crate) fn gray_clauses(effect: &ChangeEffect) -> String {
    let clauses =
        effect.gray.iter().map(|it| format!("; {} keep the version {}", it.listeners, it.name));
    clauses.collect()
}

pub(crate) fn syntax_warning(
    InvalidSyntax { format, line, column, reason, .. }: &InvalidSyntax,
) -> String {
    format!(
        "warning: the new content is not valid {format}: line {line}, column {column}: {reason}"
    )
}

/// Appends the changed lines, with some lines around them.
pub(crate) fn add_differences(lines: &mut Vec<String>, part: &str, before: &str, after: &str) {
    let old = split(before);
    let new = split(after);
    for hunk in group_diff_ops(capture_diff_slices(Algorithm::Myers, &old, &new), CONTEXT) {
        lines.push(format!("@@ {part}, line {}", hunk[0].new_range().start + 1));
        for change in hunk.iter().flat_map(|it| it.iter_changes(&old, &new)) {
            lines.push(format!("{}{}", change.tag(), change.value()));
        }
    }
}

/// The lines without their ends. A stray carriage return stays, so that it is shown.
fn split(text: &str) -> Vec<&str> {
    let usual = syntax::line_end(text);
    let lines = syntax::lines(None, text).map(|line| {
        let is_stray = line.end == "\r" && line.end != usual;
        if is_stray { &text[line.start..=line.start + line.text.len()] } else { line.text }
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(before: &str, after: &str) -> Vec<String> {
        let mut lines = Vec::new();
        add_differences(&mut lines, "content", before, after);
        lines.iter().map(|line| visible(line)).collect()
    }

    #[test]
    fn other_line_ends_change_no_line() {
        assert!(shown("a\r\nb\r\n", "a\nb\n").is_empty());
    }

    #[test]
    fn invisible_characters_are_spelt_out() {
        assert_eq!(
            shown("a\n", "a\n# b\rc\u{200b}\u{1b}\t值\n"),
            ["@@ content, line 1", " a", "+# b<CR>", "+c<U+200B><U+001B><TAB>值"]
        );
    }
}

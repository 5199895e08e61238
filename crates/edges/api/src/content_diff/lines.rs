//! Differences in lines and line ends.

use super::Budget;
use api_types::{LineEndChange, LineEnds};
use similar::{Algorithm, DiffTag};
use std::{collections::BTreeMap, ops::Range};

/// Lines of the old text, and the lines of the new text that replace them. One of the ranges may be
/// empty.
#[derive(Clone, Debug)]
struct Hunk {
    old: Range<usize>,
    new: Range<usize>,
}

/// The differences between the lines of two texts, whatever their line ends.
pub(super) struct Diff<'a> {
    old: Vec<&'a str>,
    new: Vec<&'a str>,
    hunks: Vec<Hunk>,
}

/// A removed line is numbered as in the old text, an added line as in the new text.
pub(super) struct ChangedLine<'a> {
    pub(super) number: usize,
    pub(super) before: Option<&'a str>,
    pub(super) after: Option<&'a str>,
}

impl<'a> Diff<'a> {
    /// Returns `None` if there are too many lines.
    pub(super) fn new(before: &'a str, after: &'a str, budget: &mut Budget) -> Option<Self> {
        let old = split(before, budget)?;
        let new = split(after, budget)?;
        let hunks = hunks(&old, &new, budget);
        Some(Self { old, new, hunks })
    }

    pub(super) fn changes(&self) -> impl Iterator<Item = ChangedLine<'a>> {
        let removed = move |at: usize| ChangedLine {
            number: at + 1,
            before: Some(self.old[at]),
            after: None,
        };
        let added = move |at: usize| ChangedLine {
            number: at + 1,
            before: None,
            after: Some(self.new[at]),
        };
        self.hunks
            .iter()
            .flat_map(move |it| it.old.clone().map(removed).chain(it.new.clone().map(added)))
    }
}

pub(super) fn changed_ends(before: &str, after: &str) -> Option<LineEndChange> {
    let change = LineEndChange { before: ends(before)?, after: ends(after)? };
    (change.before != change.after).then_some(change)
}

/// Returns `text` with the line ends of `model`, if that has any.
pub(crate) fn with_line_ends_of(model: &str, text: &str) -> String {
    if changed_ends(model, text).is_none() {
        return text.to_owned();
    }
    let end = syntax::line_end(model);
    let lines = syntax::lines(None, text);
    lines.flat_map(|line| [line.text, if line.end.is_empty() { "" } else { end }]).collect()
}

/// Returns `None` if the text has no line end.
fn ends(text: &str) -> Option<LineEnds> {
    if !text.contains('\r') {
        return text.contains('\n').then_some(LineEnds::Lf);
    }
    let mut ends = syntax::lines(None, text).filter_map(|line| match line.end {
        "\n" => Some(LineEnds::Lf),
        "\r\n" => Some(LineEnds::Crlf),
        "\r" => Some(LineEnds::Cr),
        _ => None,
    });
    let first = ends.next()?;
    Some(if ends.all(|end| end == first) { first } else { LineEnds::Mixed })
}

fn split<'a>(text: &'a str, budget: &mut Budget) -> Option<Vec<&'a str>> {
    budget.take_lines(syntax::lines(None, text).count())?;
    Some(syntax::lines(None, text).map(|line| line.text).collect())
}

/// The differences, in order. Once the budget is spent, one hunk covers them all.
fn hunks(old: &[&str], new: &[&str], budget: &mut Budget) -> Vec<Hunk> {
    let start = old.iter().zip(new).take_while(|(a, b)| a == b).count();
    let ends = old[start..].iter().rev().zip(new[start..].iter().rev());
    let end = ends.take_while(|(a, b)| a == b).count();
    let all = Hunk { old: start..old.len() - end, new: start..new.len() - end };
    let is_one_sided = all.old.is_empty() != all.new.is_empty();
    if is_one_sided || budget.take_aligned_lines(all.old.len() + all.new.len()).is_none() {
        return vec![all];
    }
    // Equal lines get the same number. Comparing numbers is fast, even if long lines differ only at
    // their end.
    let mut numbers = BTreeMap::new();
    let [old, new] = [&old[all.old], &new[all.new]].map(|lines| {
        let numbered = lines.iter().map(|line| {
            let next = numbers.len();
            *numbers.entry(line).or_insert(next)
        });
        numbered.collect::<Vec<usize>>()
    });
    let mut hunks = Vec::new();
    let mut part = Hunk { old: start..start, new: start..start };
    for step in similar::capture_diff_slices(Algorithm::Myers, &old, &new) {
        part = part.followed_by(step.old_range().len(), step.new_range().len());
        if step.tag() != DiffTag::Equal {
            hunks.push(part.clone());
        }
    }
    hunks
}

impl Hunk {
    /// The hunk with these numbers of lines that begins where this one ends.
    fn followed_by(&self, old: usize, new: usize) -> Self {
        Self { old: self.old.end..self.old.end + old, new: self.new.end..self.new.end + new }
    }
}

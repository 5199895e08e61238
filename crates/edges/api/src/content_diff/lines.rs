//! Line diff.

use super::{Budget, Changes};
use similar::{Algorithm, DiffTag};
use std::{collections::BTreeMap, ops::Range};

/// Lines of the old text, and the lines of the new text that replace them. One of the ranges may be
/// empty.
#[derive(Clone, Debug)]
pub(super) struct Hunk {
    pub(super) old: Range<usize>,
    pub(super) new: Range<usize>,
}

/// Returns the removed and added lines. A removed line is numbered as in the old text, an added
/// line as in the new text. `None` if there are too many lines.
pub(super) fn changed(before: &str, after: &str, budget: &mut Budget) -> Option<Changes> {
    let old = split(before, budget)?;
    let new = split(after, budget)?;
    let mut changes = Changes::default();
    for hunk in hunks(&old, &new, budget) {
        for at in hunk.old {
            changes.add(&(at + 1).to_string(), Some(old[at]), None);
        }
        for at in hunk.new {
            changes.add(&(at + 1).to_string(), None, Some(new[at]));
        }
    }
    Some(changes)
}

/// The lines of a text. `None` if there are too many.
pub(super) fn split<'a>(text: &'a str, budget: &mut Budget) -> Option<Vec<&'a str>> {
    budget.take_lines(text.lines().count())?;
    Some(text.lines().collect())
}

/// The differences, in order. Once the budget is spent, one hunk covers them all.
pub(super) fn hunks<T: Ord>(old: &[T], new: &[T], budget: &mut Budget) -> Vec<Hunk> {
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
    pub(super) fn followed_by(&self, old: usize, new: usize) -> Self {
        Self { old: self.old.end..self.old.end + old, new: self.new.end..self.new.end + new }
    }
}

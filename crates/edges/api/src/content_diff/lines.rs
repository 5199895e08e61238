//! Line diff, based on the longest common subsequence.

use super::{Budget, Changes};
use std::collections::BTreeMap;

/// Returns the removed and added lines. A removed line is numbered as in the old text, an added
/// line as in the new text. `None` if there are too many lines.
pub(super) fn changed(before: &str, after: &str, budget: &mut Budget) -> Option<Changes> {
    budget.take_lines(before.lines().count() + after.lines().count())?;
    let (old, new): (Vec<&str>, Vec<&str>) = (before.lines().collect(), after.lines().collect());
    let start = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let ends = old[start..].iter().rev().zip(new[start..].iter().rev());
    let end = ends.take_while(|(a, b)| a == b).count();
    let (old, new) = (&old[start..old.len() - end], &new[start..new.len() - end]);
    let common = CommonLengths::new(old, new, budget);
    let (mut i, mut j, mut changes) = (0, 0, Changes::default());
    while i < old.len() || j < new.len() {
        if i < old.len() && j < new.len() && common.is_known() && old[i] == new[j] {
            (i, j) = (i + 1, j + 1);
        } else if i < old.len() && (j == new.len() || common.at(i + 1, j) >= common.at(i, j + 1)) {
            i += 1;
            changes.add(&(start + i).to_string(), Some(old[i - 1]), None);
        } else {
            j += 1;
            changes.add(&(start + j).to_string(), None, Some(new[j - 1]));
        }
    }
    Some(changes)
}

/// Dynamic programming table: cell `(i, j)` is the length of the longest common subsequence of
/// `old[i..]` and `new[j..]`.
struct CommonLengths {
    /// The cells, row by row, with `width` cells per row. Empty if one text has no lines, or if the
    /// table would exceed the budget.
    lengths: Vec<u32>,
    width: usize,
}

impl CommonLengths {
    fn new(old: &[&str], new: &[&str], budget: &mut Budget) -> Self {
        let width = new.len() + 1;
        let pairs = old.len().saturating_mul(new.len());
        if pairs == 0 || budget.take_line_pairs(pairs).is_none() {
            return Self { lengths: Vec::new(), width };
        }
        // Equal lines get the same number. Comparing numbers is fast, even if long lines differ only at their end.
        let mut numbers = BTreeMap::new();
        let mut number = |line: &&str| {
            let next = numbers.len();
            *numbers.entry((*line).to_owned()).or_insert(next)
        };
        let old: Vec<usize> = old.iter().map(&mut number).collect();
        let new: Vec<usize> = new.iter().map(&mut number).collect();
        let mut common = Self { lengths: vec![0; (old.len() + 1) * width], width };
        for i in (0..old.len()).rev() {
            for j in (0..new.len()).rev() {
                common.lengths[i * width + j] = if old[i] == new[j] {
                    common.at(i + 1, j + 1) + 1
                } else {
                    common.at(i + 1, j).max(common.at(i, j + 1))
                };
            }
        }
        common
    }

    fn is_known(&self) -> bool {
        !self.lengths.is_empty()
    }

    fn at(&self, i: usize, j: usize) -> u32 {
        self.lengths.get(i * self.width + j).copied().unwrap_or_default()
    }
}

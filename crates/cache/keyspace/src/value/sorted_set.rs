//! Sorted sets: strings that are ordered by their scores.

mod columns;
#[cfg(test)]
mod tests;
mod tree;

use crate::{compact::Item, location::KeyHasher, object::shared_size, sequence::Sequence};
use columns::Columns;
use either::Either;
use std::ops::Range;
use tree::Tree;
use triomphe::Arc;

/// Members with their scores, ordered by score and then by member. Clones share memory.
#[derive(Clone, Debug)]
pub(crate) enum SortedSet {
    /// A few short members.
    Compact(Columns),
    Tree(Arc<Tree>),
}

impl Default for SortedSet {
    fn default() -> Self {
        Self::Compact(Columns::default())
    }
}

impl SortedSet {
    /// Creates a set from different members in the order of their ranks.
    pub fn from_sorted(hasher: KeyHasher, members: &[(Item<'_>, f64)]) -> Self {
        match Columns::from_sorted(members) {
            Some(columns) => Self::Compact(columns),
            None => Self::Tree(Arc::new(Tree::from_sorted(hasher, members.iter().copied()))),
        }
    }

    pub fn len(&self) -> usize {
        match self {
            Self::Compact(columns) => columns.len(),
            Self::Tree(tree) => tree.len(),
        }
    }

    pub fn heap_size(&self) -> usize {
        match self {
            Self::Compact(columns) => columns.heap_size(),
            Self::Tree(tree) => shared_size::<Tree>() + tree.heap_size(),
        }
    }

    /// Returns the sequences that no snapshot shares, so that they can be freed step by step.
    pub fn into_sequences(self) -> impl Iterator<Item = Sequence> {
        let tree = if let Self::Tree(tree) = self { Arc::try_unwrap(tree).ok() } else { None };
        tree.into_iter().flat_map(Tree::into_sequences)
    }

    pub fn score(&self, hasher: KeyHasher, member: &[u8]) -> Option<f64> {
        match self {
            Self::Compact(columns) => columns.find(member).map(|(_, score)| score),
            Self::Tree(tree) => tree.score(hasher, member),
        }
    }

    /// Adds a member or changes its score. Returns the former score.
    pub fn set(&mut self, hasher: KeyHasher, member: &[u8], score: f64) -> Option<f64> {
        self.update(hasher, member, |_| Some(score))
    }

    /// Like `set`, for a score that depends on the former one. If `choose` returns `None`, nothing
    /// changes.
    pub fn update(
        &mut self,
        hasher: KeyHasher,
        member: &[u8],
        choose: impl FnOnce(Option<f64>) -> Option<f64>,
    ) -> Option<f64> {
        let columns = match self {
            Self::Compact(columns) => columns,
            Self::Tree(tree) => return Arc::make_mut(tree).update(hasher, member, choose),
        };
        if let Some((rank, former)) = columns.find(member) {
            if let Some(score) = choose(Some(former)).filter(|score| *score != former) {
                columns.remove(rank..rank + 1);
                columns.insert(member, score);
            }
            return Some(former);
        }
        let score = choose(None)?;
        if columns.has_room_for(member) {
            columns.insert(member, score);
        } else {
            let mut tree = Tree::from_sorted(hasher, self.iter());
            tree.update(hasher, member, |_| Some(score));
            *self = Self::Tree(Arc::new(tree));
        }
        None
    }

    /// Removes a member. Returns its score.
    pub fn remove(&mut self, hasher: KeyHasher, member: &[u8]) -> Option<f64> {
        match self {
            Self::Compact(columns) => {
                let (rank, score) = columns.find(member)?;
                columns.remove(rank..rank + 1);
                Some(score)
            }
            Self::Tree(tree) => Arc::make_mut(tree).remove(hasher, member),
        }
    }

    /// Removes the members with these ranks.
    pub fn remove_range(&mut self, hasher: KeyHasher, range: Range<usize>) {
        match self {
            _ if range.is_empty() => {}
            Self::Compact(columns) => columns.remove(range),
            Self::Tree(tree) => Arc::make_mut(tree).remove_range(hasher, range),
        }
    }

    /// Rank of a member with this score: the number of members that sort before it.
    pub fn rank(&self, member: &[u8], score: f64) -> usize {
        match self {
            Self::Compact(columns) => columns.rank(member, score),
            Self::Tree(tree) => tree.rank(member, score),
        }
    }

    /// Number of members with a lesser score.
    pub fn count_below(&self, score: f64) -> usize {
        match self {
            Self::Compact(columns) => columns.count_while(|other| other < score),
            Self::Tree(tree) => tree.count_below(score),
        }
    }

    /// Number of members with a lesser or equal score.
    pub fn count_up_to(&self, score: f64) -> usize {
        match self {
            Self::Compact(columns) => columns.count_while(|other| other <= score),
            Self::Tree(tree) => tree.count_up_to(score),
        }
    }

    /// Returns the members with these ranks, and their scores.
    pub fn range(
        &self,
        range: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = (Item<'_>, f64)> + ExactSizeIterator {
        match self {
            Self::Compact(columns) => Either::Left(columns.range(range)),
            Self::Tree(tree) => Either::Right(
                tree.range(range).map(|(member, score)| (Item::Borrowed(member), score)),
            ),
        }
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (Item<'_>, f64)> + ExactSizeIterator {
        self.range(0..self.len())
    }

    /// Passes about `count` members to `accept`, see [`Tree::scan`]. A small set is passed in one
    /// call.
    pub fn scan<'a>(
        &'a self,
        cursor: u64,
        count: usize,
        mut accept: impl FnMut(Item<'a>, f64),
    ) -> u64 {
        if let Self::Tree(tree) = self {
            return tree.scan(cursor, count, |member, score| accept(Item::Borrowed(member), score));
        }
        self.iter().for_each(|(member, score)| accept(member, score));
        0
    }
}

//! Lists of strings.

#[cfg(test)]
mod tests;

use crate::{
    compact::{Block, Item, Strings},
    error::CommandError,
    object::shared_size,
    sequence::Sequence,
};
use either::Either;
use std::ops::Range;
use triomphe::Arc;

/// Maximum number of elements of a compact list. It bounds the work of a conversion.
const COMPACT_ELEMENTS_MAX: usize = 512;
/// A compact list of this size takes no more elements.
const COMPACT_BYTES_MAX: usize = 4096;

/// The elements of a list. Clones share memory.
#[derive(Clone, Debug)]
pub(crate) enum List {
    /// A few short elements, as a column of [`Strings`].
    Compact(Block),
    Tree(Arc<Sequence>),
}

impl Default for List {
    fn default() -> Self {
        Self::Compact(Block::new(&[&Strings::EMPTY]))
    }
}

/// An end of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Left,
    Right,
}

impl Side {
    pub fn parse(word: &[u8]) -> Result<Self, CommandError> {
        match word {
            _ if word.eq_ignore_ascii_case(b"left") => Ok(Self::Left),
            _ if word.eq_ignore_ascii_case(b"right") => Ok(Self::Right),
            _ => Err(CommandError::Syntax),
        }
    }

    pub fn push_event(self) -> &'static str {
        if self == Self::Left { "lpush" } else { "rpush" }
    }

    pub fn pop_event(self) -> &'static str {
        if self == Self::Left { "lpop" } else { "rpop" }
    }

    pub fn pop_command(self) -> &'static [u8] {
        if self == Self::Left { b"LPOP" } else { b"RPOP" }
    }
}

impl List {
    pub fn len(&self) -> usize {
        match self {
            Self::Compact(block) => Strings::new(block).len(),
            Self::Tree(sequence) => sequence.len(),
        }
    }

    pub fn heap_size(&self) -> usize {
        match self {
            Self::Compact(block) => block.heap_size(),
            Self::Tree(sequence) => shared_size::<Sequence>() + sequence.heap_size(),
        }
    }

    /// Returns the sequence, unless the list is compact or a snapshot shares it.
    pub fn into_sequence(self) -> Option<Sequence> {
        if let Self::Tree(sequence) = self { Arc::try_unwrap(sequence).ok() } else { None }
    }

    pub fn get(&self, index: usize) -> Option<Item<'_>> {
        match self {
            Self::Compact(block) => (index < self.len()).then(|| Strings::new(block).get(index)),
            Self::Tree(sequence) => sequence.get(index).map(Item::Borrowed),
        }
    }

    /// Returns the elements in a range, which must not reach beyond the end.
    pub fn range(
        &self,
        range: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = Item<'_>> + ExactSizeIterator {
        match self {
            Self::Compact(block) => Either::Left(Strings::new(block).range(range)),
            Self::Tree(sequence) => Either::Right(sequence.range(range).map(Item::Borrowed)),
        }
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Item<'_>> + ExactSizeIterator {
        self.range(0..self.len())
    }

    /// Inserts an element at `index`, which can be the end.
    pub fn insert(&mut self, index: usize, element: &[u8]) {
        let fits = |block: &Block| {
            element.len() <= Strings::LENGTH_MAX
                && block.len() < COMPACT_BYTES_MAX
                && Strings::new(block).len() < COMPACT_ELEMENTS_MAX
        };
        match self {
            Self::Compact(block) if fits(block) => Strings::insert(block, 0, index, element),
            Self::Compact(_) => {
                let mut sequence = Sequence::default();
                self.iter().for_each(|element| sequence.insert(sequence.len(), &element));
                sequence.insert(index, element);
                *self = Self::Tree(Arc::new(sequence));
            }
            Self::Tree(sequence) => Arc::make_mut(sequence).insert(index, element),
        }
    }

    /// Replaces an element.
    pub fn set(&mut self, index: usize, element: &[u8]) {
        if let Self::Tree(sequence) = self {
            Arc::make_mut(sequence).set(index, element);
        } else {
            self.remove(index..index + 1);
            self.insert(index, element);
        }
    }

    /// Removes the elements in a range, which must not reach beyond the end.
    pub fn remove(&mut self, range: Range<usize>) {
        match self {
            _ if range.is_empty() => {}
            Self::Compact(block) => Strings::remove(block, 0, range),
            Self::Tree(sequence) => Arc::make_mut(sequence).remove(range),
        }
    }

    /// Returns the element at one end.
    pub fn end(&self, side: Side) -> Option<Item<'_>> {
        self.get(match side {
            Side::Left => 0,
            Side::Right => self.len().checked_sub(1)?,
        })
    }

    pub fn push(&mut self, side: Side, element: &[u8]) {
        let index = if side == Side::Left { 0 } else { self.len() };
        self.insert(index, element);
    }

    /// Removes up to `count` elements from one end.
    pub fn pop(&mut self, side: Side, count: usize) {
        let count = count.min(self.len());
        self.remove(match side {
            Side::Left => 0..count,
            Side::Right => self.len() - count..self.len(),
        });
    }
}

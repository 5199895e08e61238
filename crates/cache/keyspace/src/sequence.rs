//! An ordered sequence of strings, stored in parts of limited size. Lists and sorted sets use it.
//!
//! Small elements are packed into parts of at most 128 elements and 4 KiB. The parts are the leaves
//! of a tree. Each branch counts its elements, so an access by index visits only one path of the
//! tree. Snapshots share the parts with the sequence. A shared part is copied before it is changed.

mod part;
mod parts;
#[cfg(test)]
mod tests;
mod tree;

use part::Part;
use std::ops::Range;
use tree::{Node, Subtree};

/// Converts an index to a position in a sequence of `len` elements. Negative indexes count from the
/// end.
pub(crate) fn resolve_index(index: i64, len: usize) -> Option<usize> {
    let index = if index < 0 { index.checked_add_unsigned(len as u64)? } else { index };
    usize::try_from(index).ok().filter(|index| *index < len)
}

/// Returns the range from the first to the last index, both included. Negative indexes count from
/// the end.
pub(crate) fn resolve_range(first: i64, last: i64, len: usize) -> Range<usize> {
    let resolve = |index: i64| if index < 0 { index + len as i64 } else { index };
    let first = resolve(first).max(0) as usize;
    let end = (resolve(last).max(-1) as usize).wrapping_add(1).min(len);
    first.min(end)..end
}

#[derive(Clone, Debug)]
pub(crate) struct Sequence {
    root: Subtree,
    heap_size: usize,
}

impl Default for Sequence {
    fn default() -> Self {
        let mut heap_size = 0;
        let root = Subtree::part(Part::default(), &mut heap_size);
        Self { root, heap_size }
    }
}

impl Sequence {
    pub fn len(&self) -> usize {
        self.root.len
    }

    /// Memory in bytes.
    pub fn heap_size(&self) -> usize {
        self.heap_size
    }

    /// Whether all elements are in one part.
    pub fn is_small(&self) -> bool {
        matches!(self.root.node, Node::Part(_))
    }

    pub fn get(&self, index: usize) -> Option<&[u8]> {
        if index >= self.len() {
            return None;
        }
        let (part, number) = self.root.locate(index);
        Some(part.get(number))
    }

    /// Returns the elements in `range`. The range must not reach beyond the end of the sequence.
    pub fn range(&self, range: Range<usize>) -> Iter<'_> {
        debug_assert!(range.is_empty() || range.end <= self.len());
        Iter { sequence: self, range, front: None, back: None }
    }

    #[cfg(test)]
    pub fn iter(&self) -> Iter<'_> {
        self.range(0..self.len())
    }

    /// Number of elements that are less than `element`, if the sequence is sorted.
    pub fn lower_bound(&self, element: &[u8]) -> usize {
        self.seek(element).0
    }

    /// Returns [`Self::lower_bound`], and the elements from there on.
    pub fn seek(&self, element: &[u8]) -> (usize, Iter<'_>) {
        let (part, first) = self.root.search(element);
        let index = first + part.lower_bound(element);
        (index, Iter { front: Some((part, first)), ..self.range(index..self.len()) })
    }

    /// Inserts an element at `index`, which can be the end.
    pub fn insert(&mut self, index: usize, element: &[u8]) {
        let mut new = self.root.insert(index, element, &mut self.heap_size);
        if !new.is_empty() {
            let left = std::mem::replace(&mut self.root, Self::default().root);
            new.insert(0, left);
            self.root = Subtree::branch(new);
        }
    }

    /// Replaces an element.
    pub fn set(&mut self, index: usize, element: &[u8]) {
        if self.get(index).is_some_and(|old| old.len() == element.len()) {
            self.root.overwrite(index, element, &mut self.heap_size);
        } else {
            self.remove(index..index + 1);
            self.insert(index, element);
        }
    }

    /// Removes the elements in `range`. The range must not reach beyond the end of the sequence.
    pub fn remove(&mut self, range: Range<usize>) {
        let mut left = range.len();
        while left > 0 {
            left -= self.root.remove(range.start, left, &mut self.heap_size);
        }
    }
}

/// The part that the iterator has read last, and the index of that part's first element in the
/// sequence.
type Cursor<'a> = Option<(&'a Part, usize)>;

/// Iterates over the elements in a range, forwards or backwards.
#[derive(Clone, Debug)]
pub(crate) struct Iter<'a> {
    sequence: &'a Sequence,
    range: Range<usize>,
    front: Cursor<'a>,
    back: Cursor<'a>,
}

fn read<'a>(sequence: &'a Sequence, cursor: &mut Cursor<'a>, index: usize) -> &'a [u8] {
    if let Some((part, first)) = cursor
        && let Some(number) = index.checked_sub(*first)
        && number < part.len()
    {
        return part.get(number);
    }
    let (part, number) = sequence.root.locate(index);
    *cursor = Some((part, index - number));
    part.get(number)
}

impl<'a> Iterator for Iter<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        let index = self.range.next()?;
        Some(read(self.sequence, &mut self.front, index))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.range.size_hint()
    }
}

impl DoubleEndedIterator for Iter<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let index = self.range.next_back()?;
        Some(read(self.sequence, &mut self.back, index))
    }
}

impl ExactSizeIterator for Iter<'_> {}

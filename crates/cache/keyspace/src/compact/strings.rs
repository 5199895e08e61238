//! A column of short strings, which is the last column of its block. It has one of two forms:
//!
//! ```text
//!  INTEGERS · column of integers                  while all strings are integers in canonical notation
//!  TEXTS · count (2 bytes) · length* · string*    from the first other string on
//! ```

use super::{Block, Integers, Item};
use crate::call::parse_integer;
use either::Either;
use std::ops::Range;

const INTEGERS: u8 = 0;
const TEXTS: u8 = 1;
/// Length of the mark that tells the form.
const MARK: usize = 1;
const LENGTHS_AT: usize = MARK + size_of::<u16>();

/// A view of a column of strings.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Strings<'a> {
    Integers(Integers<'a>),
    Texts { lengths: &'a [u8], bytes: &'a [u8] },
}

/// Offset of a string among the `size` bytes of all strings. Counts from the nearer end.
fn offset(lengths: &[u8], size: usize, index: usize) -> usize {
    let sum = |lengths: &[u8]| usize::from(lengths.iter().copied().map(u16::from).sum::<u16>());
    let (before, after) = lengths.split_at(index);
    if before.len() <= after.len() { sum(before) } else { size - sum(after) }
}

/// Returns the bytes of a column in the form `TEXTS`.
fn encode_texts<'a>(texts: impl Iterator<Item = Item<'a>>) -> Vec<u8> {
    let (mut lengths, mut bytes) = (Vec::new(), Vec::new());
    for text in texts {
        lengths.push(u8::try_from(text.len()).expect("the caller has checked the length"));
        bytes.extend_from_slice(&text);
    }
    [&[TEXTS][..], &(lengths.len() as u16).to_le_bytes(), &lengths, &bytes].concat()
}

impl<'a> Strings<'a> {
    /// Maximum length of a string, in bytes.
    pub const LENGTH_MAX: usize = u8::MAX as usize;
    /// The bytes of a column without strings.
    pub const EMPTY: [u8; LENGTHS_AT] = [TEXTS, 0, 0];

    /// Returns the bytes of a new column. No string may exceed [`Self::LENGTH_MAX`].
    pub fn encode(texts: impl Iterator<Item = &'a [u8]> + Clone) -> Vec<u8> {
        match texts.clone().map(parse_integer).collect::<Option<Vec<_>>>() {
            Some(integers) => [&[INTEGERS][..], &Integers::encode(&integers)].concat(),
            None => encode_texts(texts.map(Item::Borrowed)),
        }
    }

    pub fn new(column: &'a [u8]) -> Self {
        if column[0] == INTEGERS {
            return Self::Integers(Integers::new(&column[MARK..]));
        }
        let len = u16::from_le_bytes([column[MARK], column[MARK + 1]]);
        let (lengths, bytes) = column[LENGTHS_AT..].split_at(len.into());
        Self::Texts { lengths, bytes }
    }

    pub fn len(self) -> usize {
        match self {
            Self::Integers(integers) => integers.len(),
            Self::Texts { lengths, .. } => lengths.len(),
        }
    }

    /// See [`Integers::expansion`].
    pub fn expansion(self) -> usize {
        if let Self::Integers(integers) = self { integers.expansion() } else { 0 }
    }

    pub fn get(self, index: usize) -> Item<'a> {
        match self {
            Self::Integers(integers) => integers.get(index).into(),
            Self::Texts { lengths, bytes } => {
                let start = offset(lengths, bytes.len(), index);
                Item::Borrowed(&bytes[start..][..lengths[index].into()])
            }
        }
    }

    /// Returns the strings in a range, which must be empty or within the column.
    pub fn range(
        self,
        range: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = Item<'a>> + ExactSizeIterator {
        let range = if range.is_empty() { 0..0 } else { range };
        match self {
            Self::Integers(integers) => {
                Either::Left(range.map(move |index| integers.get(index).into()))
            }
            Self::Texts { lengths, bytes } => {
                let offset = |index| offset(lengths, bytes.len(), index);
                let bytes = &bytes[offset(range.start)..offset(range.end)];
                Either::Right(Texts { lengths: &lengths[range], bytes }.map(Item::Borrowed))
            }
        }
    }

    /// Index of the first string that equals `wanted`.
    pub fn position(self, wanted: &[u8]) -> Option<usize> {
        match self {
            Self::Integers(integers) => integers.position(parse_integer(wanted)?),
            // Names tend to differ at their ends, so the last byte saves most comparisons.
            Self::Texts { lengths, bytes } => Texts { lengths, bytes }
                .position(|text| text.last() == wanted.last() && text == wanted),
        }
    }

    /// Inserts a string of at most [`Self::LENGTH_MAX`] bytes into the column at offset `at`.
    pub fn insert<H: Clone>(block: &mut Block<H>, at: usize, index: usize, text: &[u8]) {
        let end = block.len();
        match (Strings::new(&block[at..]), parse_integer(text)) {
            (Strings::Integers(_), Some(integer)) => {
                Integers::insert(block, at + MARK, index, integer)
            }
            (column @ Strings::Integers(_), None) => {
                let texts = encode_texts(column.range(0..column.len()));
                block.splice(at..end, &texts);
                Self::insert(block, at, index, text);
            }
            (Strings::Texts { lengths: [], .. }, Some(integer)) => {
                let parts = [&block[..at], &[INTEGERS], &Integers::encode(&[integer])];
                *block = Block::with_header(block.header().clone(), &parts);
            }
            (Strings::Texts { lengths, bytes }, _) => {
                let length = u8::try_from(text.len()).expect("the caller has checked the length");
                let start = end - bytes.len() + offset(lengths, bytes.len(), index);
                let count = lengths.len() as u16 + 1;
                block.insert(start, text);
                block.insert(at + LENGTHS_AT + index, &[length]);
                block.overwrite(at + MARK, &count.to_le_bytes());
            }
        }
    }

    /// Removes from the column at offset `at`.
    pub fn remove<H: Clone>(block: &mut Block<H>, at: usize, range: Range<usize>) {
        let Strings::Texts { lengths, bytes } = Strings::new(&block[at..]) else {
            return Integers::remove(block, at + MARK, range);
        };
        let start = |index| block.len() - bytes.len() + offset(lengths, bytes.len(), index);
        let texts = start(range.start)..start(range.end);
        let count = (lengths.len() - range.len()) as u16;
        block.remove(texts);
        block.remove(at + LENGTHS_AT + range.start..at + LENGTHS_AT + range.end);
        block.overwrite(at + MARK, &count.to_le_bytes());
    }
}

/// Iterates over strings that lie side by side.
struct Texts<'a> {
    lengths: &'a [u8],
    bytes: &'a [u8],
}

impl<'a> Iterator for Texts<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        let length = usize::from(*self.lengths.split_off_first()?);
        self.bytes.split_off(..length)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.lengths.iter().size_hint()
    }
}

impl DoubleEndedIterator for Texts<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let length = usize::from(*self.lengths.split_off_last()?);
        self.bytes.split_off(self.bytes.len() - length..)
    }
}

impl ExactSizeIterator for Texts<'_> {}

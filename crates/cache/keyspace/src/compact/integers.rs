//! A column of integers in frame-of-reference encoding: each is stored as its distance from a
//! common base.
//!
//! ```text
//!  count (2 bytes) · width (1) · base (8) · distance (`width` bytes)*
//! ```
//!
//! So the width depends on how far the integers are apart, not on how large they are. That suits
//! IDs and timestamps.

use super::Block;
use std::ops::Range;

const WIDTH_AT: usize = size_of::<u16>();
const WORD: usize = size_of::<u64>();
const HEAD: usize = WIDTH_AT + 1 + WORD;

/// A view of a column of integers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Integers<'a> {
    bytes: &'a [u8],
    len: usize,
    frame: Frame,
}

/// The range of integers that a column can hold. It may wrap around from `i64::MAX` to `i64::MIN`.
#[derive(Clone, Copy, Debug)]
struct Frame {
    base: i64,
    /// Bytes per distance, from 1 to 8.
    width: usize,
}

impl Frame {
    /// The narrowest frame for some integers, with equal room for lesser and greater ones.
    fn around(integers: &[i64]) -> Self {
        let least = integers.iter().copied().min().unwrap_or(0);
        let span = integers.iter().max().map_or(0, |greatest| greatest.abs_diff(least));
        let width = span.max(1).ilog2() as usize / 8 + 1;
        let room = Self { base: least, width }.distance_max() - span;
        Self { base: least.wrapping_sub_unsigned(room / 2), width }
    }

    fn unused_bits(self) -> usize {
        8 * (WORD - self.width)
    }

    fn distance_max(self) -> u64 {
        u64::MAX >> self.unused_bits()
    }

    fn distance(self, integer: i64) -> u64 {
        integer.wrapping_sub(self.base).cast_unsigned()
    }

    /// Maximum length of an integer in decimal notation, with its sign.
    fn text_len_max(self) -> usize {
        let greatest = self.base.saturating_add_unsigned(self.distance_max());
        let magnitude = self.base.unsigned_abs().max(greatest.unsigned_abs());
        magnitude.ilog10() as usize + 2
    }

    /// Offset of an integer in its column.
    fn offset(self, index: usize) -> usize {
        HEAD + index * self.width
    }
}

/// Reads the eight bytes that end at an offset.
fn word_before(bytes: &[u8], end: usize) -> u64 {
    u64::from_le_bytes(*bytes[..end].last_chunk().expect("the head is longer than a word"))
}

impl<'a> Integers<'a> {
    /// The bytes of a column without integers.
    pub const EMPTY: [u8; HEAD] = {
        let mut head = [0; HEAD];
        head[WIDTH_AT] = 1;
        head
    };

    /// Returns the bytes of a new column.
    pub fn encode(integers: &[i64]) -> Vec<u8> {
        let frame = Frame::around(integers);
        let mut bytes = Vec::with_capacity(frame.offset(integers.len()));
        bytes.extend((integers.len() as u16).to_le_bytes());
        bytes.push(frame.width as u8);
        bytes.extend(frame.base.to_le_bytes());
        for integer in integers {
            bytes.extend(&frame.distance(*integer).to_le_bytes()[..frame.width]);
        }
        bytes
    }

    /// Views the column with which `bytes` begin.
    pub fn new(bytes: &'a [u8]) -> Self {
        let base = word_before(bytes, HEAD).cast_signed();
        let len = u16::from_le_bytes([bytes[0], bytes[1]]).into();
        Self { bytes, len, frame: Frame { base, width: bytes[WIDTH_AT].into() } }
    }

    pub fn len(self) -> usize {
        self.len
    }

    /// Length of the column in bytes.
    pub fn size(self) -> usize {
        self.frame.offset(self.len)
    }

    /// Upper bound for the growth of the column if each integer is written as text, after a byte
    /// with its length.
    pub fn expansion(self) -> usize {
        self.len * (1 + self.frame.text_len_max() - self.frame.width)
    }

    pub fn get(self, index: usize) -> i64 {
        debug_assert!(index < self.len);
        // One load serves every width. The shift drops the bytes that precede the distance.
        let word = word_before(self.bytes, self.frame.offset(index + 1));
        self.frame.base.wrapping_add_unsigned(word >> self.frame.unused_bits())
    }

    pub fn iter(self) -> impl Iterator<Item = i64> {
        (0..self.len).map(move |index| self.get(index))
    }

    /// Index of the first integer that equals `wanted`.
    pub fn position(self, wanted: i64) -> Option<usize> {
        let distance = self.frame.distance(wanted);
        // The lowest byte of a distance rules out most integers without decoding them.
        let stored = self.bytes[HEAD..self.size()].chunks_exact(self.frame.width);
        stored
            .enumerate()
            .position(|(index, bytes)| bytes[0] == distance as u8 && self.get(index) == wanted)
    }

    /// Searches a sorted column, like [`slice::binary_search`].
    pub fn binary_search(self, integer: i64) -> Result<usize, usize> {
        let index = super::partition_point(self.len, |index| self.get(index) < integer);
        if index < self.len && self.get(index) == integer { Ok(index) } else { Err(index) }
    }

    /// Inserts into the column at offset `at`. An integer outside of the frame has the column
    /// encoded again.
    pub fn insert<H: Clone>(block: &mut Block<H>, at: usize, index: usize, integer: i64) {
        let column @ Integers { len, frame, .. } = Integers::new(&block[at..]);
        let distance = frame.distance(integer);
        if distance <= frame.distance_max() {
            block.insert(at + frame.offset(index), &distance.to_le_bytes()[..frame.width]);
            block.overwrite(at, &(len as u16 + 1).to_le_bytes());
        } else {
            let mut integers: Vec<_> = column.iter().collect();
            integers.insert(index, integer);
            block.splice(at..at + frame.offset(len), &Self::encode(&integers));
        }
    }

    /// Removes from the column at offset `at`.
    pub fn remove<H: Clone>(block: &mut Block<H>, at: usize, range: Range<usize>) {
        let Integers { len, frame, .. } = Integers::new(&block[at..]);
        block.remove(at + frame.offset(range.start)..at + frame.offset(range.end));
        block.overwrite(at, &((len - range.len()) as u16).to_le_bytes());
    }
}

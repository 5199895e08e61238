//! An element of a collection as text, however it is stored.

use std::{cmp::Ordering, ops::Deref};

/// Length of `i64::MIN` in decimal notation.
const DIGITS_MAX: usize = 20;

/// A string that is borrowed from a collection, or formatted from a stored integer. Items compare
/// by their bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Item<'a> {
    Borrowed(&'a [u8]),
    Formatted { digits: [u8; DIGITS_MAX], len: u8 },
}

impl From<i64> for Item<'_> {
    fn from(integer: i64) -> Self {
        let (mut buffer, mut digits) = (itoa::Buffer::new(), [0; DIGITS_MAX]);
        let text = buffer.format(integer).as_bytes();
        digits[..text.len()].copy_from_slice(text);
        Self::Formatted { digits, len: text.len() as u8 }
    }
}

impl Deref for Item<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::Borrowed(bytes) => bytes,
            Self::Formatted { digits, len } => &digits[..usize::from(*len)],
        }
    }
}

impl PartialEq for Item<'_> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Item<'_> {}

impl PartialOrd for Item<'_> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Item<'_> {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(other)
    }
}

//! The fields of an entry, encoded like the elements of a listpack, but without the length after
//! each element.

use crate::{input::Input, packed::listpack};

/// An element of a listpack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scalar<'a> {
    /// Any bytes.
    Text(&'a [u8]),
    /// Stands for its decimal text.
    Integer(i64),
}

impl<'a> Scalar<'a> {
    /// The element as clients see it.
    pub fn text(self, buffer: &'a mut itoa::Buffer) -> &'a [u8] {
        match self {
            Self::Text(text) => text,
            Self::Integer(number) => buffer.format(number).as_bytes(),
        }
    }

    /// The bytes before the text as a little-endian number, their count, and the text.
    #[inline]
    fn encode(self) -> (u128, usize, &'a [u8]) {
        let two = |bits: u16| u128::from(bits.swap_bytes());
        match self {
            Self::Text(text) => match text.len() {
                len @ 0..64 => (0x80 | len as u128, 1, text),
                len @ 64..4096 => (two(0xe000 | len as u16), 2, text),
                len => (0xf0 | (len as u128) << 8, 5, text),
            },
            Self::Integer(number @ 0..128) => (number as u128, 1, &[]),
            Self::Integer(number @ -4096..4096) => (two(0xc000 | number as u16 & 0x1fff), 2, &[]),
            Self::Integer(number) => {
                let (mark, width) = match number {
                    -0x8000..0x8000 => (0xf1, 2),
                    -0x80_0000..0x80_0000 => (0xf2, 3),
                    -0x8000_0000..0x8000_0000 => (0xf3, 4),
                    _ => (0xf4, 8),
                };
                (mark | (number as u128) << 8, 1 + width, &[])
            }
        }
    }

    /// Appends the element in the encoding of [`EntryFields`].
    pub fn write(self, output: &mut Vec<u8>) {
        let (head, len, text) = self.encode();
        output.extend_from_slice(&head.to_le_bytes()[..len]);
        output.extend_from_slice(text);
    }

    /// Number of bytes in a listpack.
    pub(super) fn listpack_size(self) -> usize {
        let (_, len, text) = self.encode();
        len + text.len() + listpack::size_of_length(len + text.len())
    }
}

/// Names and values of an entry. They are separate, so that entries can share their names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryFields<'a> {
    /// Number of fields.
    pub count: usize,
    /// The names, each written by [`Scalar::write`].
    pub names: &'a [u8],
    /// The values, likewise.
    pub values: &'a [u8],
}

impl<'a> EntryFields<'a> {
    /// Each name, followed by its value.
    pub fn scalars(self) -> impl Iterator<Item = Scalar<'a>> {
        scalars(self.names).zip(scalars(self.values)).flat_map(|(name, value)| [name, value])
    }
}

pub(super) fn scalars(bytes: &[u8]) -> impl Iterator<Item = Scalar<'_>> {
    let mut input = Input::new(bytes);
    std::iter::from_fn(move || listpack::read_bare(input.byte().ok()?, &mut input).ok())
}

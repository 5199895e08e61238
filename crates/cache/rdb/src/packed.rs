//! Small collections that Redis packs into a single string, one element after the other.

mod intset;
pub(crate) mod listpack;
mod ziplist;
mod zipmap;

use crate::{error::Error, input::Input};
use std::borrow::Cow;

/// Byte after the last element. Only `Intset` has none.
pub(crate) const END: u8 = 0xff;

/// Encoding of a packed collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Packing {
    /// Since Redis 7.0.
    Listpack,
    /// Until Redis 6.2.
    Ziplist,
    /// Until Redis 2.4, for hashes.
    Zipmap,
    /// Sorted integers, for sets.
    Intset,
}

/// Iterates over the elements of a packed collection. Each hash field is followed by its value, and
/// each member of a sorted set by its score.
pub(crate) struct Elements<'a> {
    packing: Packing,
    input: Input<'a>,
    /// Width of the integers in bytes, for `Packing::Intset`.
    width: usize,
    /// Whether the next element is the value of a field, for `Packing::Zipmap`.
    is_value: bool,
}

impl<'a> Elements<'a> {
    pub fn new(packing: Packing, bytes: &'a [u8]) -> Result<Self, Error> {
        let mut input = Input::new(bytes);
        let width = match packing {
            Packing::Listpack => listpack::read_head(&mut input).map(|()| 0),
            Packing::Ziplist => ziplist::read_head(&mut input).map(|()| 0),
            Packing::Zipmap => input.byte().map(|_| 0),
            Packing::Intset => intset::read_head(&mut input),
        };
        Ok(Self { packing, input, width: width.map_err(damaged)?, is_value: false })
    }

    /// Reads the next element. Returns `None` at the end of the collection, which must also be the
    /// end of the string.
    pub fn next(&mut self) -> Result<Option<Cow<'a, [u8]>>, Error> {
        let input = &mut self.input;
        if self.packing == Packing::Intset {
            return intset::read(input, self.width).map_err(damaged);
        }
        match input.byte().map_err(damaged)? {
            END if input.is_empty() => Ok(None),
            END => Err(damaged(Error::Truncated)),
            first => {
                let element = match self.packing {
                    Packing::Listpack => listpack::read(first, input),
                    Packing::Ziplist => ziplist::read(first, input),
                    Packing::Zipmap | Packing::Intset => zipmap::read(first, input, self.is_value),
                };
                self.is_value = !self.is_value;
                element.map(Some).map_err(damaged)
            }
        }
    }
}

/// Converts `Truncated` to `Corrupt`: the string is complete, so more input would not help.
fn damaged(error: Error) -> Error {
    match error {
        Error::Truncated => Error::Corrupt("a packed collection is damaged"),
        other => other,
    }
}

/// Reads a little-endian signed integer of up to eight bytes.
fn integer(bytes: &[u8]) -> i64 {
    let sign = if bytes.last().is_some_and(|high| *high >= 0x80) { 0xff } else { 0 };
    let mut wide = [sign; size_of::<i64>()];
    wide[..bytes.len()].copy_from_slice(bytes);
    i64::from_le_bytes(wide)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_keep_their_sign() {
        assert_eq!([integer(&[0xff, 0xff, 0x7f]), integer(&[0, 0, 0x80])], [8_388_607, -8_388_608]);
        assert_eq!(integer(&i64::MIN.to_le_bytes()), i64::MIN);
    }
}

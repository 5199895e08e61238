//! ```text
//!  total length (u32) · offset of the last element (u32) · number of elements (u16)
//!  · (length of the previous element · element)* · end
//! ```

use super::integer;
use crate::{
    error::Error,
    input::{Input, decimal},
};
use std::borrow::Cow;

const HEAD: usize = 10;
/// Marks a length that is stored in the four bytes after this one.
const LONG: u8 = 0xfe;

pub fn read_head(input: &mut Input<'_>) -> Result<(), Error> {
    let size = u32::from_le_bytes(input.array()?) as usize;
    let _last_and_count: [u8; 6] = input.array()?;
    if size == input.len() + HEAD { Ok(()) } else { Err(Error::Truncated) }
}

/// Reads an element. `previous` is the first byte of the field that contains the length of the
/// previous element.
pub fn read<'a>(previous: u8, input: &mut Input<'a>) -> Result<Cow<'a, [u8]>, Error> {
    if previous == LONG {
        let _length: [u8; 4] = input.array()?;
    }
    let first = input.byte()?;
    let width = match first {
        0..0x40 => return input.bytes(first.into()).map(Cow::from),
        0x40..0x80 => {
            let length = u16::from_be_bytes([first & 0x3f, input.byte()?]);
            return input.bytes(length.into()).map(Cow::from);
        }
        0x80 => {
            let length = u32::from_be_bytes(input.array()?);
            return input.bytes(length as usize).map(Cow::from);
        }
        0xf1..=0xfd => return Ok(decimal((first - 0xf1).into())),
        0xc0 => 2,
        0xd0 => 4,
        0xe0 => 8,
        0xf0 => 3,
        0xfe => 1,
        _ => return Err(Error::Truncated),
    };
    input.bytes(width).map(|bytes| decimal(integer(bytes)))
}

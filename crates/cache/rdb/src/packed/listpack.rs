//! ```text
//!  total length (u32) · number of elements (u16) · (element · length of the element)* · end
//! ```
//! The length after each element lets Redis traverse the listpack backwards.

use super::integer;
use crate::{
    error::Error,
    input::{Input, decimal},
};
use std::borrow::Cow;

const HEAD: usize = 6;

pub fn read_head(input: &mut Input<'_>) -> Result<(), Error> {
    let size = u32::from_le_bytes(input.array()?) as usize;
    let _count: [u8; 2] = input.array()?;
    if size == input.len() + HEAD { Ok(()) } else { Err(Error::Truncated) }
}

pub fn read<'a>(first: u8, input: &mut Input<'a>) -> Result<Cow<'a, [u8]>, Error> {
    let before = input.len() + 1;
    let element = match first {
        0..0x80 => decimal(first.into()),
        0x80..0xc0 => input.bytes((first & 0x3f).into())?.into(),
        0xc0..0xe0 => {
            // A signed integer of 13 bits.
            let number = i16::from_be_bytes([first << 3, 0]) | i16::from(input.byte()?) << 3;
            decimal((number >> 3).into())
        }
        0xe0..0xf0 => {
            let length = u16::from_be_bytes([first & 0x0f, input.byte()?]);
            input.bytes(length.into())?.into()
        }
        0xf0 => {
            let length = u32::from_le_bytes(input.array()?);
            input.bytes(length as usize)?.into()
        }
        0xf1..=0xf4 => {
            let width = [2, 3, 4, 8][usize::from(first - 0xf1)];
            decimal(integer(input.bytes(width)?))
        }
        _ => return Err(Error::Truncated),
    };
    let size = before - input.len();
    input.bytes(size_of_length(size))?;
    Ok(element)
}

/// Size in bytes of the length field that follows an element of `size` bytes. The limits match
/// Redis, which uses one byte more than necessary for 16 383, 2 097 151 and 268 435 455.
fn size_of_length(size: usize) -> usize {
    match size {
        0..=127 => 1,
        128..16_383 => 2,
        16_383..2_097_151 => 3,
        2_097_151..268_435_455 => 4,
        _ => 5,
    }
}

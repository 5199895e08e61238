//! ```text
//!  total length (u32) · number of elements (u16) · (element · length of the element)* · end
//! ```
//! The length after each element lets Redis traverse the listpack backwards.

use super::integer;
use crate::{
    error::Error,
    input::{Input, decimal},
    stream::Scalar,
};
use std::borrow::Cow;

pub const HEAD: usize = 6;

pub fn read_head(input: &mut Input<'_>) -> Result<(), Error> {
    let size = u32::from_le_bytes(input.array()?) as usize;
    let _count: [u8; 2] = input.array()?;
    if size == input.len() + HEAD { Ok(()) } else { Err(Error::Truncated) }
}

pub fn read<'a>(first: u8, input: &mut Input<'a>) -> Result<Cow<'a, [u8]>, Error> {
    Ok(match read_scalar(first, input)? {
        Scalar::Text(text) => text.into(),
        Scalar::Integer(number) => decimal(number),
    })
}

pub fn read_scalar<'a>(first: u8, input: &mut Input<'a>) -> Result<Scalar<'a>, Error> {
    let before = input.len() + 1;
    let element = read_bare(first, input)?;
    input.bytes(size_of_length(before - input.len()))?;
    Ok(element)
}

/// Reads an element without the length after it.
#[inline]
pub fn read_bare<'a>(first: u8, input: &mut Input<'a>) -> Result<Scalar<'a>, Error> {
    Ok(match first {
        0..0x80 => Scalar::Integer(first.into()),
        0x80..0xc0 => Scalar::Text(input.bytes((first & 0x3f).into())?),
        0xc0..0xe0 => {
            // A signed integer of 13 bits.
            let number = i16::from_be_bytes([first << 3, 0]) | i16::from(input.byte()?) << 3;
            Scalar::Integer((number >> 3).into())
        }
        0xe0..0xf0 => {
            let length = u16::from_be_bytes([first & 0x0f, input.byte()?]);
            Scalar::Text(input.bytes(length.into())?)
        }
        0xf0 => {
            let length = u32::from_le_bytes(input.array()?);
            Scalar::Text(input.bytes(length as usize)?)
        }
        0xf1..=0xf4 => {
            let width = [2, 3, 4, 8][usize::from(first - 0xf1)];
            Scalar::Integer(integer(input.bytes(width)?))
        }
        _ => return Err(Error::Truncated),
    })
}

/// Appends an element and its length. The length has seven bits per byte, and all bytes but the
/// first have the high bit.
pub fn write(output: &mut Vec<u8>, element: Scalar<'_>) {
    let start = output.len();
    element.write(output);
    let size = output.len() - start;
    let width = size_of_length(size);
    for index in 0..width {
        let bits = (size >> (7 * (width - 1 - index))) as u8;
        output.push(if index == 0 { bits } else { bits | 0x80 });
    }
}

/// Size in bytes of the length field that follows an element of `size` bytes. The limits match
/// Redis, which uses one byte more than necessary for 16 383, 2 097 151 and 268 435 455.
pub fn size_of_length(size: usize) -> usize {
    match size {
        0..=127 => 1,
        128..16_383 => 2,
        16_383..2_097_151 => 3,
        2_097_151..268_435_455 => 4,
        _ => 5,
    }
}

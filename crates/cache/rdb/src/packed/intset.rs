//! ```text
//!  bytes per integer (u32) · number of integers (u32) · integer*
//! ```

use super::integer;
use crate::{
    error::Error,
    input::{Input, decimal},
};
use std::borrow::Cow;

/// Returns the width of the integers in bytes.
pub fn read_head(input: &mut Input<'_>) -> Result<usize, Error> {
    let width = u32::from_le_bytes(input.array()?) as usize;
    let count = u32::from_le_bytes(input.array()?) as usize;
    let is_valid = matches!(width, 2 | 4 | 8)
        && input.len() / width == count
        && input.len().is_multiple_of(width);
    if is_valid { Ok(width) } else { Err(Error::Truncated) }
}

pub fn read<'a>(input: &mut Input<'a>, width: usize) -> Result<Option<Cow<'a, [u8]>>, Error> {
    if input.is_empty() {
        return Ok(None);
    }
    input.bytes(width).map(|bytes| Some(decimal(integer(bytes))))
}

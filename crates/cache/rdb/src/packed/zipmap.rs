//! ```text
//!  number of fields (u8) · (length · field · length · number of unused bytes (u8) · value · unused bytes)* · end
//! ```

use crate::{error::Error, input::Input};
use std::borrow::Cow;

/// Marks a length that is stored in the four bytes after this one.
const LONG: u8 = 0xfe;

pub fn read<'a>(first: u8, input: &mut Input<'a>, is_value: bool) -> Result<Cow<'a, [u8]>, Error> {
    let length = match first {
        LONG => u32::from_le_bytes(input.array()?) as usize,
        short => short.into(),
    };
    let unused = if is_value { input.byte()? } else { 0 };
    let element = input.bytes(length)?;
    input.bytes(unused.into())?;
    Ok(element.into())
}

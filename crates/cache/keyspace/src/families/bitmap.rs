//! Strings as sequences of bits. Bit 0 is the highest bit of the first byte.

mod bits;
mod count;
mod field;
mod operation;
mod single;

pub(crate) use field::bitfield_len;

use crate::{
    call::{Call, parse_integer},
    command::Handler,
    error::CommandError,
    strings::VALUE_BYTES_MAX,
};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("setbit", single::setbit),
    ("getbit", single::getbit),
    ("bitcount", count::bitcount),
    ("bitpos", count::bitpos),
    ("bitop", operation::bitop),
    ("bitfield", field::bitfield),
    ("bitfield_ro", field::bitfield_ro),
];

/// Reads a bit offset. The form `#N` means the offset `N * number_bits`.
fn parse_offset(text: &[u8], number_bits: Option<u32>) -> Result<usize, CommandError> {
    let offset = match (text.strip_prefix(b"#"), number_bits) {
        (Some(number), Some(bits)) => {
            parse_integer(number).and_then(|number| number.checked_mul(i64::from(bits)))
        }
        _ => parse_integer(text),
    };
    offset
        .and_then(|offset| usize::try_from(offset).ok())
        .filter(|offset| offset / 8 < VALUE_BYTES_MAX)
        .ok_or("ERR bit offset is not an integer or out of range".into())
}

/// Reads `BIT` or `BYTE`. Returns whether positions are counted in bits.
fn parse_unit(call: &Call<'_, '_>, number: usize) -> Result<bool, CommandError> {
    match () {
        () if call.is_word(number, "BIT") => Ok(true),
        () if number >= call.args.len() || call.is_word(number, "BYTE") => Ok(false),
        () => Err(CommandError::Syntax),
    }
}

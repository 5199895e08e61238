//! `BITCOUNT` and `BITPOS`.

use super::{bits, parse_unit};
use crate::{call::Call, error::CommandError};
use std::ops::Range;

/// Converts the inclusive range `start..=end` to a range of bits. The positions count bits if
/// `in_bits` is true, otherwise bytes. Negative positions count from the end of the string.
fn resolve(len: usize, start: i64, end: i64, in_bits: bool) -> Range<usize> {
    let (unit, total) = if in_bits { (1, len as i64 * 8) } else { (8, len as i64) };
    let from_start = |index: i64| if index < 0 { (total + index).max(0) } else { index };
    let (start, end) = (from_start(start).min(total), (from_start(end).min(total - 1) + 1));
    start as usize * unit..(end as usize * unit).max(start as usize * unit)
}

pub fn bitcount(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (start, end) = match call.args.len() {
        2 => (0, -1),
        4 | 5 => (call.integer(2)?, call.integer(3)?),
        _ => return Err(CommandError::Syntax),
    };
    let in_bits = parse_unit(call, 4)?;
    let bytes = call.keyspace.string(call.at, &call.args[1])?.unwrap_or_default();
    let is_reversed = start < 0 && end < 0 && start > end;
    let range = if is_reversed { 0..0 } else { resolve(bytes.len(), start, end, in_bits) };
    call.reply.integer(bits::count_ones(bytes, range) as i64);
    Ok(())
}

pub fn bitpos(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let one = match call.integer(2)? {
        0 => false,
        1 => true,
        _ => return Err("ERR The bit argument must be 1 or 0.".into()),
    };
    let count = call.args.len();
    if count > 6 {
        return Err(CommandError::Syntax);
    }
    let start = if count > 3 { call.integer(3)? } else { 0 };
    let in_bits = parse_unit(call, 5)?;
    let end = if count > 4 { call.integer(4)? } else { -1 };
    let Some(bytes) = call.keyspace.string(call.at, &call.args[1])? else {
        call.reply.integer(if one { -1 } else { 0 });
        return Ok(());
    };
    let range = resolve(bytes.len(), start, end, in_bits);
    // If the client searches for a 0 and gives no end, the bits after the string count as zeros, as
    // in Redis.
    let after = (!one && count <= 4 && !range.is_empty()).then_some(range.end);
    let found = bits::find(bytes, range, one).or(after);
    call.reply.integer(found.map_or(-1, |found| found as i64));
    Ok(())
}

//! `APPEND`, `SETRANGE` and `GETRANGE`.

use crate::{call::Call, error::CommandError, observers::Class, strings::extend};

pub fn append(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, tail) = (call.arg(1)?, call.arg(2)?);
    let len = call.keyspace.string(call.at, key)?.map_or(0, <[u8]>::len);
    call.ensure_string(key, len + tail.len())?;
    let start = call.keyspace.string(call.at, key)?.map_or(0, <[u8]>::len);
    let len = write_at(call, key, start, tail)?;
    call.keyspace.changed(key, Class::String, "append");
    call.reply.integer(len as i64);
    Ok(())
}

pub fn setrange(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, part) = (call.arg(1)?, call.arg(3)?);
    let start = usize::try_from(call.integer(2)?).map_err(|_| "ERR offset is out of range")?;
    let len = call.keyspace.string(call.at, key)?.map_or(0, <[u8]>::len);
    if part.is_empty() {
        call.reply.integer(len as i64);
        return Ok(());
    }
    call.ensure_string(key, start.saturating_add(part.len()))?;
    let len = write_at(call, key, start, part)?;
    call.keyspace.changed(key, Class::String, "setrange");
    call.reply.integer(len as i64);
    Ok(())
}

/// Overwrites a part of a string. A string that is too short is extended with zeros. Returns the
/// new length. An empty part releases the room for growth: it ends the copy of a long string.
fn write_at(
    call: &mut Call<'_, '_>,
    key: &[u8],
    start: usize,
    part: &[u8],
) -> Result<usize, CommandError> {
    let end = start + part.len();
    call.keyspace.edit_string(call.at, key, |bytes| {
        extend(bytes, end);
        bytes[start..end].copy_from_slice(part);
        if part.is_empty() {
            bytes.shrink_to_fit();
        }
        bytes.len()
    })
}

pub fn getrange(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (start, end) = (call.integer(2)?, call.integer(3)?);
    let value = call.keyspace.string(call.at, &call.args[1])?.unwrap_or_default();
    call.reply.bulk(slice(value, start, end));
    Ok(())
}

/// The bytes from `start` to `end`, both included. Negative numbers count from the end.
fn slice(value: &[u8], start: i64, end: i64) -> &[u8] {
    let len = value.len() as i64;
    let from_start = |index: i64| if index < 0 { (len + index).max(0) } else { index };
    if start < 0 && end < 0 && start > end {
        return &[];
    }
    let end = from_start(end).min(len - 1);
    value.get(from_start(start) as usize..(end + 1) as usize).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slice_accepts_all_bounds() {
        for (start, end, expected) in [
            (0, -1, "abc"),
            (1, 1, "b"),
            (-2, 100, "bc"),
            (-100, 0, "a"),
            (-1, -100, ""),
            (0, -100, "a"),
            (3, 3, ""),
            (2, 1, ""),
            (i64::MIN, i64::MAX, "abc"),
        ] {
            assert_eq!(slice(b"abc", start, end), expected.as_bytes(), "{start} {end}");
        }
        assert_eq!(slice(b"", 0, -1), b"");
    }
}

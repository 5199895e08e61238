//! `SETBIT` and `GETBIT`.

use super::{bits, parse_offset};
use crate::{
    call::{Call, parse_integer},
    error::CommandError,
    observers::Class,
    strings::extend,
};

pub fn setbit(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, offset) = (call.arg(1)?, parse_offset(&call.args[2], None)?);
    let bit = match parse_integer(&call.args[3]) {
        Some(0) => 0,
        Some(1) => 1,
        _ => return Err("ERR bit is not an integer or out of range".into()),
    };
    let len = offset / 8 + 1;
    call.ensure_string(key, len)?;
    let bytes = call.keyspace.string(call.at, key)?.unwrap_or_default();
    let old = bits::read(bytes, offset, 1);
    if old != bit || len > bytes.len() {
        call.keyspace.edit_string(call.at, key, |bytes| {
            extend(bytes, len);
            bits::write(bytes, offset, 1, bit);
        })?;
        call.keyspace.changed(key, Class::String, "setbit");
    }
    call.reply.integer(old as i64);
    Ok(())
}

pub fn getbit(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let offset = parse_offset(&call.args[2], None)?;
    let bytes = call.keyspace.string(call.at, &call.args[1])?.unwrap_or_default();
    call.reply.integer(bits::read(bytes, offset, 1) as i64);
    Ok(())
}

//! Commands that increment and decrement numbers.

use crate::{
    call::{Call, parse_integer},
    error::CommandError,
    long_double,
    observers::Class,
    segment::NEVER,
};

pub fn incr(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    add(call, 1)
}

pub fn decr(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    add(call, -1)
}

pub fn incrby(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let increment = call.integer(2)?;
    add(call, increment)
}

pub fn decrby(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let decrement = call.integer(2)?;
    add(call, decrement.checked_neg().ok_or("ERR decrement would overflow")?)
}

fn add(call: &mut Call<'_, '_>, increment: i64) -> Result<(), CommandError> {
    let key = &call.args[1];
    let (old, expires_at) = match call.keyspace.string_entry(call.at, key)? {
        Some((value, expires_at)) => {
            (parse_integer(value).ok_or(CommandError::NotInteger)?, expires_at)
        }
        None => (0, NEVER),
    };
    let new = old.checked_add(increment).ok_or(CommandError::Overflow)?;
    let mut text = itoa::Buffer::new();
    call.keyspace.set_string(call.at, key, text.format(new).as_bytes(), expires_at);
    call.keyspace.changed(key, Class::String, "incrby");
    call.reply.integer(new);
    Ok(())
}

pub fn incrbyfloat(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, increment) = (call.arg(1)?, call.arg(2)?);
    let (sum, expires_at) = match call.keyspace.string_entry(call.at, key)? {
        Some((value, expires_at)) => (long_double::add(value, increment)?, expires_at),
        None => (long_double::add(b"0", increment)?, NEVER),
    };
    call.keyspace.set_string(call.at, key, sum.as_bytes(), expires_at);
    call.keyspace.effects.name([&b"SET"[..], key, sum.as_bytes(), b"KEEPTTL"]);
    call.keyspace.changed(key, Class::String, "incrbyfloat");
    call.reply.bulk(sum.as_bytes());
    Ok(())
}

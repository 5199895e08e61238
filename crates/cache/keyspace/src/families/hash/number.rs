//! `HINCRBY` and `HINCRBYFLOAT`.

use crate::{
    call::{Call, parse_integer},
    error::CommandError,
    long_double::LongDouble,
    observers::Class,
    segment::NEVER,
    value::{Element, Hash},
};

pub(super) fn hincrby(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let args = call.args;
    let (key, name) = (&args[1], &args[2]);
    let increment = call.integer(3)?;
    call.keyspace.expire_named_fields(call.at, key, [name].into_iter())?;
    let field = call.keyspace.fields(call.at, key)?.get(name);
    let value = match field {
        Some(field) => parse_integer(&field.value).ok_or("ERR hash value is not an integer")?,
        None => 0,
    };
    let expires_at = field.map_or(NEVER, |field| field.expires_at);
    let value = value.checked_add(increment).ok_or(CommandError::Overflow)?;
    set(call, itoa::Buffer::new().format(value).as_bytes(), expires_at)?;
    call.keyspace.changed(key, Class::Hash, "hincrby");
    call.reply.integer(value);
    Ok(())
}

pub(super) fn hincrbyfloat(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let args = call.args;
    let (key, name) = (&args[1], &args[2]);
    let increment = LongDouble::parse(&call.args[3]).ok_or(CommandError::NotFloat)?;
    if !increment.is_finite() {
        return Err("ERR value is NaN or Infinity".into());
    }
    call.keyspace.expire_named_fields(call.at, key, [name].into_iter())?;
    let field = call.keyspace.fields(call.at, key)?.get(name);
    let value = match field {
        Some(field) => LongDouble::parse(&field.value).ok_or("ERR hash value is not a float")?,
        None => LongDouble::ZERO,
    };
    let expires_at = field.map_or(NEVER, |field| field.expires_at);
    let value = value.add(&increment);
    if !value.is_finite() {
        return Err("ERR increment would produce NaN or Infinity".into());
    }
    let value = value.to_string();
    set(call, value.as_bytes(), expires_at)?;
    // Replicas receive the result, because another server could round differently.
    if expires_at == NEVER {
        call.keyspace.effects.name([b"HSET", key, name, value.as_bytes()]);
    } else {
        let fields: [&[u8]; 7] =
            [b"HSETEX", key, b"KEEPTTL", b"FIELDS", b"1", name, value.as_bytes()];
        call.keyspace.effects.name(fields);
    }
    call.keyspace.changed(key, Class::Hash, "hincrbyfloat");
    call.reply.bulk(value.as_bytes());
    Ok(())
}

/// Stores the result in the field that the second argument names.
fn set(call: &mut Call<'_, '_>, value: &[u8], expires_at: u64) -> Result<(), CommandError> {
    let (hasher, name) = (call.keyspace.keys.hasher(), &call.args[2]);
    call.keyspace.update::<Hash, _>(call.at, &call.args[1], |hash| {
        hash.set(&hasher, Element::new(name, value, expires_at))
    })?;
    Ok(())
}

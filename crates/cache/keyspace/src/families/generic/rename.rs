//! `RENAME`, `RENAMENX` and `COPY`.

use crate::{
    call::Call,
    error::CommandError,
    object::Object,
    observers::Class,
    segment::{Content, INLINE_MAX, Stored},
};

pub fn rename(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    rename_if(call, true)?;
    call.reply.ok();
    Ok(())
}

pub fn renamenx(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let is_renamed = rename_if(call, false)?;
    call.reply.integer(i64::from(is_renamed));
    Ok(())
}

fn rename_if(call: &mut Call<'_, '_>, replaces: bool) -> Result<bool, CommandError> {
    let (from, to) = (call.arg(1)?, call.arg(2)?);
    let to_at = call.keyspace.locate(to);
    let keyspace = &mut *call.keyspace;
    let Some(entry) = keyspace.entry(call.at, from) else { return Err(CommandError::NoSuchKey) };
    let expires_at = entry.expires_at;
    // A short string is copied. A long string has its own allocation, which is moved to the new key.
    let short = match entry.value {
        Stored::Bytes(value) if value.len() <= INLINE_MAX => value.to_vec(),
        _ => Vec::new(),
    };
    if from == to || (!replaces && keyspace.peek(to_at, to).is_some()) {
        return Ok(false);
    }
    let content = match keyspace.keys.remove(call.at, from).flatten() {
        Some(object) => Content::Object(object),
        None => Content::Bytes(&short),
    };
    keyspace.set(to_at, to, content, expires_at);
    keyspace.changed(from, Class::Generic, "rename_from");
    keyspace.changed(to, Class::Generic, "rename_to");
    Ok(true)
}

pub fn copy(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (from, to) = (call.arg(1)?, call.arg(2)?);
    let mut replaces = false;
    let mut number = 3;
    while number < call.args.len() {
        if call.is_word(number, "REPLACE") {
            replaces = true;
        } else if call.is_word(number, "DB") && number + 1 < call.args.len() {
            number += 1;
            if call.integer(number)? != 0 {
                return Err("ERR DB index is out of range".into());
            }
        } else {
            return Err(CommandError::Syntax);
        }
        number += 1;
    }
    if from == to {
        return Err("ERR source and destination objects are the same".into());
    }
    let is_copied = copy_if(call, from, to, replaces)?;
    call.reply.integer(i64::from(is_copied));
    Ok(())
}

fn copy_if(
    call: &mut Call<'_, '_>,
    from: &[u8],
    to: &[u8],
    replaces: bool,
) -> Result<bool, CommandError> {
    let to_at = call.keyspace.locate(to);
    let keyspace = &mut *call.keyspace;
    let size = keyspace.entry(call.at, from).map_or(0, |entry| match entry.value {
        Stored::Bytes(value) => value.len(),
        Stored::Object(value) => value.heap_size(),
    });
    keyspace.ensure_memory(size)?;
    if !replaces && keyspace.peek(to_at, to).is_some() {
        return Ok(false);
    }
    let Some(entry) = keyspace.entry(call.at, from) else { return Ok(false) };
    let expires_at = entry.expires_at;
    let bytes;
    let content = match entry.value {
        Stored::Bytes(value) => {
            bytes = value.to_vec();
            Content::Bytes(&bytes)
        }
        Stored::Object(value) => Content::Object(value.clone()),
    };
    keyspace.set(to_at, to, content, expires_at);
    keyspace.changed(to, Class::Generic, "copy_to");
    Ok(true)
}

/// Refuses `MOVE` and `SWAPDB`, because a store has only one database.
pub fn other_database(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let name = call.name.to_uppercase();
    Err(CommandError::Other(format!("ERR {name} is not allowed in cluster mode").into()))
}

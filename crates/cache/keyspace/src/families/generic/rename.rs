//! `RENAME`, `RENAMENX`, `COPY`, `MOVE` and `SWAPDB`.

use crate::{
    call::Call,
    databases::Database,
    error::CommandError,
    object::Object,
    observers::Class,
    segment::{Content, INLINE_MAX, Stored},
};

const SAME_OBJECT: &str = "ERR source and destination objects are the same";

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
    let from = call.arg(1)?;
    let to = call.arg(2)?;
    call.check_transfer(from, to, to.len().saturating_sub(from.len()))?;
    let to = (call.caller.database, to);
    transfer(call, to, replaces, ["rename_from", "rename_to"]).ok_or(CommandError::NoSuchKey)
}

/// Gives the value of the first argument to another key. Returns whether it has moved, or `None` if
/// there is none.
fn transfer(
    call: &mut Call<'_, '_>,
    (database, to): (Database, &[u8]),
    replaces: bool,
    events: [&'static str; 2],
) -> Option<bool> {
    let from = call.args.get(1)?;
    let to_at = call.keyspace.locate(to);
    let keyspace = &mut *call.keyspace;
    let entry = keyspace.entry(call.at, from)?;
    let expires_at = entry.expires_at;
    // A short string is copied. A long string has its own allocation, which is moved to the new
    // key.
    let short = match entry.value {
        Stored::Bytes(value) if value.len() <= INLINE_MAX => value.to_vec(),
        _ => Vec::new(),
    };
    if (call.caller.database, from) == (database, to)
        || !replaces && keyspace.in_database(database, |it| it.contains(to))
    {
        return Some(false);
    }
    let content = match keyspace.keys.remove(call.at, from).flatten() {
        Some(object) => Content::Object(object),
        None => Content::Bytes(&short),
    };
    keyspace.in_database(database, |it| it.set(to_at, to, content, expires_at));
    keyspace.changed(from, Class::Generic, events[0]);
    keyspace.in_database(database, |it| it.changed(to, Class::Generic, events[1]));
    Some(true)
}

pub fn copy(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (from, to) = (call.arg(1)?, call.arg(2)?);
    let (mut replaces, mut target) = (false, call.caller.database);
    let mut number = 3;
    while number < call.args.len() {
        if call.is_word(number, "REPLACE") {
            replaces = true;
        } else if call.is_word(number, "DB") && number + 1 < call.args.len() {
            number += 1;
            target = database(call, number)?;
        } else {
            return Err(CommandError::Syntax);
        }
        number += 1;
    }
    if target != call.caller.database {
        check_databases(call, "ERR Copying to another database is not allowed in cluster mode")?;
    } else if from == to {
        return Err(SAME_OBJECT.into());
    }
    let is_copied = copy_if(call, from, (target, to), replaces)?;
    call.reply.integer(i64::from(is_copied));
    Ok(())
}

fn copy_if(
    call: &mut Call<'_, '_>,
    from: &[u8],
    (database, to): (Database, &[u8]),
    replaces: bool,
) -> Result<bool, CommandError> {
    let to_at = call.keyspace.locate(to);
    let size = call.keyspace.entry(call.at, from).map_or(0, |entry| match entry.value {
        Stored::Bytes(value) => value.len(),
        Stored::Object(value) => value.heap_size(),
    });
    call.ensure_result(size)?;
    let keyspace = &mut *call.keyspace;
    if !replaces && keyspace.in_database(database, |it| it.contains(to)) {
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
    keyspace.in_database(database, |keyspace| {
        keyspace.set(to_at, to, content, expires_at);
        keyspace.changed(to, Class::Generic, "copy_to");
    });
    Ok(true)
}

/// `MOVE KEY DATABASE`
pub fn move_key(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    check_databases(call, "ERR MOVE is not allowed in cluster mode")?;
    let database = database(call, 2)?;
    if database == call.caller.database {
        return Err(SAME_OBJECT.into());
    }
    let is_moved = transfer(call, (database, call.arg(1)?), false, ["move_from", "move_to"]);
    call.reply.integer(i64::from(is_moved == Some(true)));
    Ok(())
}

/// `SWAPDB DATABASE DATABASE`
pub fn swapdb(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    check_databases(call, "ERR SWAPDB is not allowed in cluster mode")?;
    let number = |number| call.integer(number).ok().filter(|it| i32::try_from(*it).is_ok());
    let one = number(1).ok_or("ERR invalid first DB index")?;
    let other = number(2).ok_or("ERR invalid second DB index")?;
    call.keyspace.swap_databases(Database::new(one)?, Database::new(other)?);
    call.reply.ok();
    Ok(())
}

fn database(call: &Call<'_, '_>, number: usize) -> Result<Database, CommandError> {
    Database::new(call.integer(number)?)
}

/// A sharded store still replays the log from the time when it was not sharded.
fn check_databases(call: &Call<'_, '_>, error: &'static str) -> Result<(), CommandError> {
    let keyspace = &call.keyspace;
    let is_replay = keyspace.is_loading || keyspace.is_replica;
    if keyspace.is_in_cluster && !is_replay {
        return Err(error.into());
    }
    keyspace.check_other_databases()
}

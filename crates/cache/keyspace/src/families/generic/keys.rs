//! `DEL`, `EXISTS`, `TYPE` and other commands for whole keys.

use crate::{call::Call, error::CommandError, observers::Class};

pub fn del(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let mut count = 0;
    for key in call.args.iter_from(1) {
        let at = call.keyspace.locate(key);
        if call.keyspace.peek(at, key).is_some() {
            call.keyspace.remove(at, key);
            call.keyspace.changed(key, Class::Generic, "del");
            count += 1;
        }
    }
    call.reply.integer(count);
    Ok(())
}

pub fn exists(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let keys = call.args.iter_from(1);
    let count = keys
        .filter(|key| call.keyspace.peek_counted(call.keyspace.locate(key), key).is_some())
        .count();
    call.reply.integer(count as i64);
    Ok(())
}

pub fn touch(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    call.keyspace.access.is_kept = false;
    let keys = call.args.iter_from(1);
    let count =
        keys.filter(|key| call.keyspace.entry(call.keyspace.locate(key), key).is_some()).count();
    call.reply.integer(count as i64);
    Ok(())
}

pub fn type_of(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let entry = call.keyspace.peek_counted(call.at, &call.args[1]);
    call.reply.status(entry.map_or("none", |entry| entry.value.type_name()));
    Ok(())
}

pub fn randomkey(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    /// After this many attempts, a replica returns a key even if it has expired, as Redis does. A
    /// replica cannot remove expired keys, so it might otherwise search forever. A primary needs no
    /// limit, because it removes each expired key that it finds.
    const TRIES_MAX: usize = 100;
    let (keyspace, mut tries) = (&mut *call.keyspace, 0);
    while let Some((_, segment)) = keyspace.keys.random_segment(&mut keyspace.rng) {
        let entry = segment.entry(keyspace.rng.below(segment.len() as u64) as usize);
        tries += 1;
        if entry.expires_at > keyspace.now.unix_ms || keyspace.keeps_expired() && tries == TRIES_MAX
        {
            call.reply.bulk(entry.key);
            return Ok(());
        }
        let key: Box<[u8]> = entry.key.into();
        keyspace.expire(keyspace.locate(&key), &key);
    }
    call.reply.null();
    Ok(())
}

pub fn dbsize(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    call.reply.integer(call.keyspace.keys.own_len() as i64);
    Ok(())
}

/// `FLUSHALL` and `FLUSHDB`. The keys are removed at once, but their memory is freed later, even
/// with `SYNC`.
pub fn flush(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let is_valid = match call.args.len() {
        1 => true,
        2 => call.is_word(1, "ASYNC") || call.is_word(1, "SYNC"),
        _ => false,
    };
    if !is_valid {
        return Err(CommandError::Syntax);
    }
    let before = call.keyspace.len();
    if call.name == "flushall" {
        call.keyspace.clear();
    } else {
        call.keyspace.remove_all();
        call.keyspace.count_flush();
    }
    call.keyspace.flushed_keys = before - call.keyspace.len();
    call.reply.ok();
    Ok(())
}

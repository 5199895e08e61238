//! `GET`, `GETDEL`, `MGET` and `STRLEN`.

use crate::{
    call::Call,
    error::CommandError,
    key_map::TOUCHED,
    observers::Class,
    segment::{Entry, Stored},
};

pub fn get(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let keyspace = &mut *call.keyspace;
    let key = &call.args[1];
    let Some(found) = keyspace.keys.find(call.at, key) else {
        keyspace.usage.lookups.misses += 1;
        call.reply.null();
        return Ok(());
    };
    let entry = found.entry();
    if entry.expires_at <= keyspace.now.unix_ms {
        keyspace.usage.lookups.misses += 1;
        keyspace.expire(call.at, key);
        call.reply.null();
        return Ok(());
    }
    keyspace.usage.lookups.hits += 1;
    found.set_access(keyspace.access);
    let Stored::Bytes(value) = entry.value else { return Err(CommandError::WrongType) };
    call.reply.bulk(value);
    Ok(())
}

pub fn getdel(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let key = &call.args[1];
    let Some(value) = call.keyspace.string(call.at, key)? else {
        call.reply.null();
        return Ok(());
    };
    call.reply.bulk(value);
    call.keyspace.remove(call.at, key);
    call.keyspace.effects.name([&b"DEL"[..], key]);
    call.keyspace.changed(key, Class::Generic, "del");
    Ok(())
}

pub fn mget(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    call.reply.array(call.args.len() - 1);
    for first in (1..call.args.len()).step_by(TOUCHED) {
        let keys = call.args.iter_from(first);
        let locations = call.keyspace.keys.touch_keys(keys.clone());
        for (at, key) in locations.into_iter().zip(keys) {
            match call.keyspace.entry(at, key) {
                Some(Entry { value: Stored::Bytes(value), .. }) => call.reply.bulk(value),
                _ => call.reply.null(),
            }
            call.reply.check_size()?;
        }
    }
    Ok(())
}

pub fn strlen(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let value = call.keyspace.string(call.at, &call.args[1])?;
    call.reply.integer(value.map_or(0, <[u8]>::len) as i64);
    Ok(())
}

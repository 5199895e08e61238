//! `GET`, `GETDEL`, `MGET` and `STRLEN`.

use crate::{
    call::Call,
    error::CommandError,
    observers::Class,
    segment::{Entry, Stored},
};

pub fn get(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let store = &mut *call.store;
    let key = &call.args[1];
    let Some(found) = store.keys.find(call.at, key) else {
        store.usage.lookups.misses += 1;
        call.reply.null();
        return Ok(());
    };
    let entry = found.entry();
    if entry.expires_at <= store.now.unix_ms {
        store.usage.lookups.misses += 1;
        store.expire(call.at, key);
        call.reply.null();
        return Ok(());
    }
    store.usage.lookups.hits += 1;
    found.set_access(store.access);
    let Stored::Bytes(value) = entry.value else { return Err(CommandError::WrongType) };
    call.reply.bulk(value);
    Ok(())
}

pub fn getdel(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let key = &call.args[1];
    let Some(value) = call.store.string(call.at, key)? else {
        call.reply.null();
        return Ok(());
    };
    call.reply.bulk(value);
    call.store.remove(call.at, key);
    call.store.effects.name([&b"DEL"[..], key]);
    call.store.changed(key, Class::Generic, "del");
    Ok(())
}

pub fn mget(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let keys = call.args.iter_from(1);
    call.reply.array(keys.len());
    for key in keys {
        match call.store.entry(call.store.locate(key), key) {
            Some(Entry { value: Stored::Bytes(value), .. }) => call.reply.bulk(value),
            _ => call.reply.null(),
        }
        call.reply.check_size()?;
    }
    Ok(())
}

pub fn strlen(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let value = call.store.string(call.at, &call.args[1])?;
    call.reply.integer(value.map_or(0, <[u8]>::len) as i64);
    Ok(())
}

//! Commands that set and remove fields.

use crate::{
    call::Call,
    error::CommandError,
    observers::Class,
    segment::NEVER,
    value::{Element, Hash},
};

pub(super) fn hset(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let added = set(call)?;
    call.reply.integer(added as i64);
    Ok(())
}

pub(super) fn hmset(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    set(call)?;
    call.reply.ok();
    Ok(())
}

/// Sets the fields in the arguments. Returns the number of new fields.
fn set(call: &mut Call<'_, '_>) -> Result<usize, CommandError> {
    let (key, args) = (&call.args[1], call.args);
    if !args.len().is_multiple_of(2) {
        return Err(CommandError::Arity(call.name));
    }
    let names = (2..args.len()).step_by(2);
    call.keyspace.expire_named_fields(call.at, key, names.clone().map(|name| &args[name]))?;
    let hasher = call.keyspace.keys.hasher();
    let added = call.keyspace.update::<Hash, _>(call.at, key, |hash| {
        names
            .filter(|name| {
                let (key, value) = (&args[*name], &args[name + 1]);
                hash.set(&hasher, Element::new(key, value, NEVER))
            })
            .count()
    })?;
    call.keyspace.changed(key, Class::Hash, "hset");
    Ok(added)
}

pub(super) fn hsetnx(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, name, value) = (&call.args[1], &call.args[2], &call.args[3]);
    call.keyspace.expire_named_fields(call.at, key, [name].into_iter())?;
    let is_new = call.keyspace.fields(call.at, key)?.get(name).is_none();
    if is_new {
        let hasher = call.keyspace.keys.hasher();
        call.keyspace.update::<Hash, _>(call.at, key, |hash| {
            hash.set(&hasher, Element::new(name, value, NEVER))
        })?;
        call.keyspace.changed(key, Class::Hash, "hset");
    }
    call.reply.integer(i64::from(is_new));
    Ok(())
}

pub(super) fn hdel(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, names) = (&call.args[1], call.args.iter_from(2));
    call.keyspace.expire_named_fields(call.at, key, names.clone())?;
    let hasher = call.keyspace.keys.hasher();
    let removed = call.keyspace.update::<Hash, _>(call.at, key, |hash| {
        names.filter(|name| hash.remove(&hasher, name)).count()
    })?;
    if removed > 0 {
        call.keyspace.removed_elements(call.at, key, Class::Hash, "hdel");
    }
    call.reply.integer(removed as i64);
    Ok(())
}

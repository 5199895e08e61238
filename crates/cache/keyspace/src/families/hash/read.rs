//! Commands that read fields.

use crate::{call::Call, compact::Item, error::CommandError, families::scan, value::Element};

pub(super) fn hget(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let field = call.keyspace.fields(call.at, &call.args[1])?.get(&call.args[2]);
    call.reply.optional(field.map(|field| field.value).as_deref());
    Ok(())
}

pub(super) fn hmget(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let fields = call.keyspace.fields(call.at, &call.args[1])?;
    call.reply.array(call.args.len() - 2);
    for name in call.args.iter_from(2) {
        call.reply.optional(fields.get(name).map(|field| field.value).as_deref());
        call.reply.check_size()?;
    }
    Ok(())
}

pub(super) fn hexists(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let field = call.keyspace.fields(call.at, &call.args[1])?.get(&call.args[2]);
    call.reply.integer(i64::from(field.is_some()));
    Ok(())
}

pub(super) fn hstrlen(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let field = call.keyspace.fields(call.at, &call.args[1])?.get(&call.args[2]);
    call.reply.integer(field.map_or(0, |field| field.value.len() as i64));
    Ok(())
}

/// `HLEN`. For a large hash, the count includes expired fields that have not been removed yet, as
/// in Redis and Valkey.
pub(super) fn hlen(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let fields = call.keyspace.fields(call.at, &call.args[1])?;
    call.reply.integer(fields.hash.map_or(0, |hash| hash.len() as i64));
    Ok(())
}

pub(super) fn hgetall(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let fields: Vec<_> = call.keyspace.fields(call.at, &call.args[1])?.iter().collect();
    call.reply.map(fields.len());
    for Element { key, value, .. } in &fields {
        call.reply.bulk(key);
        call.reply.bulk(value);
    }
    Ok(())
}

pub(super) fn hkeys(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    list(call, |field| field.key)
}

pub(super) fn hvals(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    list(call, |field| field.value)
}

fn list(call: &mut Call<'_, '_>, part: fn(Element<'_>) -> Item<'_>) -> Result<(), CommandError> {
    let fields: Vec<_> = call.keyspace.fields(call.at, &call.args[1])?.iter().collect();
    call.reply.array(fields.len());
    fields.into_iter().for_each(|field| call.reply.bulk(&part(field)));
    Ok(())
}

pub(super) fn hscan(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let cursor = scan::parse_cursor(&call.args[2])?;
    if call.keyspace.fields(call.at, &call.args[1])?.hash.is_none() {
        scan::reply(&mut call.reply, 0, &[]);
        return Ok(());
    }
    let options = scan::Options::parse(call, 3)?;
    let fields = call.keyspace.fields(call.at, &call.args[1])?;
    let mut found = Vec::new();
    let cursor = fields.scan(cursor, options.count, |field| {
        if options.matches(&field.key) {
            found.push(field.key);
            found.extend((!options.without_values).then_some(field.value));
        }
    });
    options.finish()?;
    let found: Vec<&[u8]> = found.iter().map(|text| &**text).collect();
    scan::reply(&mut call.reply, cursor, &found);
    Ok(())
}

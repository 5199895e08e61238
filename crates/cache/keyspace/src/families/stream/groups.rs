//! `XGROUP`.

use super::{check_name, ids, no_group, subcommand_syntax};
use crate::{call::Call, error::CommandError, value::stream::ConsumerGroup};
use rdb::StreamId;

const NO_KEY: &str = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.";

/// Returns whether `MKSTREAM` is given, and the value of `ENTRIESREAD`.
fn parse_options(
    call: &Call<'_, '_>,
    may_create: bool,
) -> Result<(bool, Option<i64>), CommandError> {
    let (mut creates, mut read, mut number) = (false, -1, 5);
    while number < call.args.len() {
        if may_create && call.is_word(number, "mkstream") {
            creates = true;
        } else if call.is_word(number, "entriesread") && number + 1 < call.args.len() {
            number += 1;
            read = call.integer(number)?;
            if read < -1 {
                return Err("ERR value for ENTRIESREAD must be positive or -1".into());
            }
        } else {
            return Err(subcommand_syntax(call));
        }
        number += 1;
    }
    Ok((creates, (read >= 0).then_some(read)))
}

/// Changes the group that the command names. `change` also receives the last id of the stream.
fn change_group<R>(
    call: &mut Call<'_, '_>,
    change: impl FnOnce(&mut ConsumerGroup, StreamId) -> R,
) -> Result<R, CommandError> {
    let (key, name) = (call.arg(2)?, call.arg(3)?);
    let last = call.keyspace.stream(call.at, key)?.ok_or(NO_KEY)?.entries.last_id;
    let result = call.keyspace.keys.change_stream(call.at, key, |stream| {
        stream.groups.update(name, |group| change(group, last))
    })?;
    result.ok_or_else(|| no_group(key, name))
}

pub(super) fn create(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, name, id) = (call.arg(2)?, check_name(call.arg(3)?)?, call.arg(4)?);
    let (creates, read) = parse_options(call, true)?;
    let stream = call.keyspace.stream(call.at, key)?;
    let is_taken = stream.is_some_and(|stream| stream.groups.get(name).is_some());
    let last = stream.map(|stream| stream.entries.last_id);
    if last.is_none() && !creates {
        return Err(NO_KEY.into());
    }
    if call.args.len() > 8 {
        return Err(subcommand_syntax(call));
    }
    let id = if id == b"$" { last.unwrap_or_default() } else { ids::exact(id)? };
    if is_taken {
        return Err("BUSYGROUP Consumer Group name already exists".into());
    }
    if last.is_none() {
        call.keyspace.create_stream(call.at, key);
        call.keyspace.changed_quietly(key);
    }
    let group = ConsumerGroup::new(name, id, read);
    call.keyspace.keys.change_stream(call.at, key, |stream| stream.groups.insert(group))?;
    call.keyspace.changed_metadata(call.at, key, "xgroup-create");
    call.reply.ok();
    Ok(())
}

pub(super) fn set_id(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (_, read) = parse_options(call, false)?;
    let id = match call.arg(4)? {
        _ if call.args.len() > 7 => Err(subcommand_syntax(call)),
        b"$" => Ok(None),
        id => ids::bound(id, 0).map(Some),
    };
    change_group(call, |group, last| {
        id.map(|id| (group.last_id, group.entries_read) = (id.unwrap_or(last), read))
    })??;
    call.keyspace.changed_metadata(call.at, &call.args[2], "xgroup-setid");
    call.reply.ok();
    Ok(())
}

pub(super) fn destroy(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, name, keyspace) = (call.arg(2)?, call.arg(3)?, &mut *call.keyspace);
    keyspace.stream(call.at, key)?.ok_or(NO_KEY)?;
    let group = keyspace.keys.change_stream(call.at, key, |stream| stream.groups.remove(name))?;
    call.reply.integer(group.is_some().into());
    if let Some(group) = group {
        group.free(&mut keyspace.trash);
        keyspace.changed_metadata(call.at, key, "xgroup-destroy");
        keyspace.waiting.signal(key);
    }
    Ok(())
}

pub(super) fn create_consumer(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (name, now) = (check_name(call.arg(4)?)?, call.clock_ms());
    let is_new = change_group(call, |group, _| group.add_consumer(name, now))?;
    if is_new {
        call.keyspace.changed_metadata(call.at, &call.args[2], "xgroup-createconsumer");
    }
    call.reply.integer(is_new.into());
    Ok(())
}

pub(super) fn delete_consumer(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let name = call.arg(4)?;
    let pending = change_group(call, |group, _| group.remove_consumer(name))?;
    if pending.is_some() {
        call.keyspace.changed_metadata(call.at, &call.args[2], "xgroup-delconsumer");
    }
    call.reply.integer(pending.unwrap_or(0) as i64);
    Ok(())
}

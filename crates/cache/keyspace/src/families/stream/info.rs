//! `XINFO`.

use super::{
    no_group,
    range::{write_array, write_entry},
    subcommand_syntax,
};
use crate::{
    call::Call,
    error::CommandError,
    reply::ReplyWriter,
    value::stream::{Consumer, ConsumerGroup, Stream, StreamEntries},
};
use rdb::StreamId;

/// Length of the lists of `XINFO STREAM FULL` without `COUNT`.
const COUNT_DEFAULT: usize = 10;

fn text(reply: &mut ReplyWriter<'_>, name: &str, value: &[u8]) {
    reply.bulk(name.as_bytes());
    reply.bulk(value);
}

fn number(reply: &mut ReplyWriter<'_>, name: &str, value: impl Into<Option<i64>>) {
    reply.bulk(name.as_bytes());
    match value.into() {
        Some(value) => reply.integer(value),
        None => reply.null(),
    }
}

fn write_position(reply: &mut ReplyWriter<'_>, entries: &StreamEntries, group: &ConsumerGroup) {
    text(reply, "last-delivered-id", &group.last_id.text());
    number(reply, "entries-read", group.entries_read);
    number(reply, "lag", entries.lag(group));
}

pub(super) fn consumers(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, name, now) = (call.arg(2)?, call.arg(3)?, call.clock_ms());
    let stream = call.keyspace.stream(call.at, key)?.ok_or(CommandError::NoSuchKey)?;
    let group = stream.groups.get(name).ok_or_else(|| no_group(key, name))?;
    write_array(&mut call.reply, group.consumers.iter(), |reply, consumer| {
        reply.map(4);
        text(reply, "name", &consumer.name);
        number(reply, "pending", consumer.pending.len() as i64);
        number(reply, "idle", (now - consumer.seen_at).max(0));
        number(reply, "inactive", consumer.active_at.map_or(-1, |at| (now - at).max(0)));
    });
    Ok(())
}

pub(super) fn groups(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let stream = call.keyspace.stream(call.at, &call.args[2])?.ok_or(CommandError::NoSuchKey)?;
    write_array(&mut call.reply, stream.groups.iter(), |reply, group| {
        reply.map(6);
        text(reply, "name", &group.name);
        number(reply, "consumers", group.consumers.len() as i64);
        number(reply, "pending", group.pending.len() as i64);
        write_position(reply, &stream.entries, group);
    });
    Ok(())
}

/// Parses `[FULL [COUNT n]]`, and returns the length of the lists.
fn parse_full(call: &Call<'_, '_>) -> Result<Option<usize>, CommandError> {
    match call.args.len() {
        3 => Ok(None),
        4 if call.is_word(3, "full") => Ok(Some(COUNT_DEFAULT)),
        6 if call.is_word(3, "full") && call.is_word(4, "count") => match call.integer(5)? {
            0 => Ok(Some(usize::MAX)),
            count => Ok(Some(count.try_into().unwrap_or(COUNT_DEFAULT))),
        },
        _ => Err(subcommand_syntax(call)),
    }
}

pub(super) fn stream(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let full = parse_full(call);
    let stream = call.keyspace.stream(call.at, &call.args[2])?.ok_or(CommandError::NoSuchKey)?;
    let (Stream { entries, groups }, full, reply) = (stream, full?, &mut call.reply);
    reply.map(if full.is_some() { 9 } else { 10 });
    number(reply, "length", entries.len() as i64);
    number(reply, "radix-tree-keys", entries.nodes.len() as i64);
    // There is no radix tree. This is the size of the smallest one with these keys.
    number(reply, "radix-tree-nodes", entries.nodes.len() as i64 + 1);
    text(reply, "last-generated-id", &entries.last_id.text());
    text(reply, "max-deleted-entry-id", &entries.max_deleted.text());
    number(reply, "entries-added", entries.added);
    text(reply, "recorded-first-entry-id", &entries.first_id().text());
    if let Some(count) = full {
        reply.bulk(b"entries");
        write_array(reply, entries.since(StreamId::MIN).take(count), write_entry);
        reply.bulk(b"groups");
        write_array(reply, groups.iter(), |reply, group| write_group(reply, entries, group, count));
        return Ok(());
    }
    number(reply, "groups", groups.len() as i64);
    for (name, entry) in [("first-entry", entries.first()), ("last-entry", entries.last())] {
        reply.bulk(name.as_bytes());
        match entry {
            Some(entry) => write_entry(reply, entry),
            None => reply.null(),
        }
    }
    Ok(())
}

fn write_group(
    reply: &mut ReplyWriter<'_>,
    entries: &StreamEntries,
    group: &ConsumerGroup,
    count: usize,
) {
    reply.map(7);
    text(reply, "name", &group.name);
    write_position(reply, entries, group);
    number(reply, "pel-count", group.pending.len() as i64);
    reply.bulk(b"pending");
    write_array(reply, group.pending.iter().take(count), |reply, pending| {
        reply.array(4);
        reply.bulk(&pending.id.text());
        reply.bulk(pending.consumer());
        reply.integer(pending.delivery.at);
        reply.integer(pending.delivery.count);
    });
    reply.bulk(b"consumers");
    write_array(reply, group.consumers.iter(), |reply, it| write_consumer(reply, group, it, count));
}

fn write_consumer(
    reply: &mut ReplyWriter<'_>,
    group: &ConsumerGroup,
    consumer: &Consumer,
    count: usize,
) {
    reply.map(5);
    text(reply, "name", &consumer.name);
    number(reply, "seen-time", consumer.seen_at);
    number(reply, "active-time", consumer.active_at.unwrap_or(-1));
    number(reply, "pel-count", consumer.pending.len() as i64);
    reply.bulk(b"pending");
    write_array(reply, group.pending_of(consumer, StreamId::MIN).take(count), |reply, pending| {
        reply.array(3);
        reply.bulk(&pending.id.text());
        reply.integer(pending.delivery.at);
        reply.integer(pending.delivery.count);
    });
}

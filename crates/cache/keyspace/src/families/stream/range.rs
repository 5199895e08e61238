//! `XLEN`, `XRANGE` and `XREVRANGE`, and entries in replies.

use super::ids;
use crate::{
    call::Call,
    error::CommandError,
    reply::ReplyWriter,
    value::stream::{Stream, StreamEntry},
};

pub(super) fn write_entry(reply: &mut ReplyWriter<'_>, (id, fields): StreamEntry<'_>) {
    if reply.is_exceeded() {
        return;
    }
    reply.array(2);
    reply.bulk(&id.text());
    reply.array(fields.count * 2);
    fields.scalars().for_each(|scalar| reply.bulk(scalar.text(&mut itoa::Buffer::new())));
}

/// Inserts a header at the position `start` of the output, once the number of its elements is
/// known.
pub(super) fn insert_head(
    reply: &mut ReplyWriter<'_>,
    start: usize,
    write: impl FnOnce(&mut ReplyWriter<'_>),
) {
    let end = reply.output().len();
    write(reply);
    reply.output()[start..].rotate_left(end - start);
}

/// Writes an array of unknown length. Stops early if the reply exceeds its budget.
pub(super) fn write_array<T>(
    reply: &mut ReplyWriter<'_>,
    mut items: impl Iterator<Item = T>,
    mut write: impl FnMut(&mut ReplyWriter<'_>, T),
) {
    let (start, mut len) = (reply.output().len(), 0);
    while !reply.is_exceeded()
        && let Some(item) = items.next()
    {
        write(reply, item);
        len += 1;
    }
    insert_head(reply, start, |reply| reply.array(len));
}

pub(super) fn xlen(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let len = call.keyspace.stream(call.at, &call.args[1])?.map_or(0, Stream::len);
    call.reply.integer(len as i64);
    Ok(())
}

pub(super) fn xrange(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, false)
}

pub(super) fn xrevrange(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    range(call, true)
}

fn range(call: &mut Call<'_, '_>, is_reversed: bool) -> Result<(), CommandError> {
    let (start, end) = if is_reversed { (3, 2) } else { (2, 3) };
    let (start, end) = (ids::start(call.arg(start)?)?, ids::end(call.arg(end)?)?);
    let mut count = usize::MAX;
    for number in (4..call.args.len()).step_by(2) {
        if !call.is_word(number, "count") {
            return Err(CommandError::Syntax);
        }
        count = call.integer(number + 1)?.max(0) as usize;
    }
    let reply = &mut call.reply;
    match call.keyspace.stream(call.at, &call.args[1])? {
        None => reply.array(0),
        Some(_) if count == 0 => reply.null_array(),
        Some(stream) if is_reversed => {
            let entries = stream.entries.back_from(end).take_while(|(id, _)| *id >= start);
            write_array(reply, entries.take(count), write_entry);
        }
        Some(stream) => {
            let entries = stream.entries.since(start).take_while(|(id, _)| *id <= end);
            write_array(reply, entries.take(count), write_entry);
        }
    }
    Ok(())
}

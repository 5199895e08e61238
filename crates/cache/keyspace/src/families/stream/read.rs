//! `XREAD` and `XREADGROUP`.

use super::{
    delivery::{self, Counting, Handout},
    error, ids, no_key_or_group,
    range::{insert_head, write_array, write_entry},
};
use crate::{
    arguments::Arguments,
    call::Call,
    error::CommandError,
    reply::{Protocol, ReplyWriter},
    value::stream::{ConsumerGroup, StreamEntries},
    waiting::Awaited,
};
use base::Duration;
use rdb::StreamId;
use std::{iter, ops::Range};

/// Maximum number of keys of a read that waits or has a group. A group writes its names to the log
/// for each.
const KEYS_MAX: usize = 1024;

const LAST_IN_GROUP: &str = "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.";
const NEW_WITHOUT_GROUP: &str = "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.";

/// Positions of the keys of `XREADGROUP`. Its key specification would mistake a group named
/// `streams` for the keyword.
pub(crate) fn group_read_keys(args: Arguments<'_>) -> Range<usize> {
    let mut number = 1;
    while let Some(word) = args.get(number) {
        number += if word.eq_ignore_ascii_case(b"group") { 3 } else { 1 };
        if word.eq_ignore_ascii_case(b"streams") {
            return number..number + (args.len() - number) / 2;
        }
    }
    0..0
}

#[derive(Default)]
struct Options<'a> {
    count: usize,
    block_ms: Option<u64>,
    /// Group and consumer.
    member: Option<(&'a [u8], &'a [u8])>,
    skips_pending: bool,
    keys: Range<usize>,
}

impl<'a> Options<'a> {
    fn parse(call: &Call<'_, 'a>, has_group: bool) -> Result<Self, CommandError> {
        let (mut options, mut number) = (Self { count: usize::MAX, ..Self::default() }, 1);
        let only_groups = |name| {
            error(format!(
                "ERR The {name} option is only supported by XREADGROUP. You called XREAD instead."
            ))
        };
        loop {
            let left = call.args.len().saturating_sub(number + 1);
            if call.is_word(number, "block") && left > 0 {
                options.block_ms = Some(parse_timeout(call, number + 1)?);
                number += 2;
            } else if call.is_word(number, "count") {
                let count = call.integer(number + 1)?;
                options.count = if count > 0 { count as usize } else { usize::MAX };
                number += 2;
            } else if call.is_word(number, "group") && left > 1 {
                has_group.then_some(()).ok_or_else(|| only_groups("GROUP"))?;
                options.member = Some((call.arg(number + 1)?, call.arg(number + 2)?));
                number += 3;
            } else if call.is_word(number, "noack") {
                has_group.then_some(()).ok_or_else(|| only_groups("NOACK"))?;
                options.skips_pending = true;
                number += 1;
            } else if !call.is_word(number, "streams") || left == 0 {
                return Err(CommandError::Syntax);
            } else if left % 2 == 1 {
                let (name, sign) = (call.name, if has_group { '>' } else { '$' });
                return Err(error(format!(
                    "ERR Unbalanced '{name}' list of streams: for each stream key an ID or '{sign}' must be specified."
                )));
            } else if left / 2 > KEYS_MAX && (has_group || options.block_ms.is_some()) {
                return Err("ERR a read with GROUP or BLOCK names more than 1024 streams: use several commands".into());
            } else {
                return Ok(Self { keys: number + 1..number + 1 + left / 2, ..options });
            }
        }
    }

    /// The keys, each with its id.
    fn streams(&self, args: Arguments<'a>) -> impl Iterator<Item = (&'a [u8], &'a [u8])> + use<'a> {
        args.iter_from(self.keys.start).zip(args.iter_from(self.keys.end))
    }

    /// Completes a reply that has the entries of `found` streams from the position `start` on, or
    /// makes the client wait.
    fn finish(
        &self,
        call: &mut Call<'_, 'a>,
        start: usize,
        found: usize,
        awaited: impl Iterator<Item = Awaited>,
    ) {
        if found > 0 {
            insert_head(&mut call.reply, start, |reply| match reply.protocol() {
                Protocol::V2 => reply.array(found),
                Protocol::V3 => reply.map(found),
            });
        } else if let Some(ms) = self.block_ms {
            let keys = self.streams(call.args).map(|(key, _)| key);
            call.wait_for(keys.zip(awaited), (ms > 0).then(|| Duration::from_millis(ms)));
        } else {
            call.reply.null_array();
        }
    }
}

fn parse_timeout(call: &Call<'_, '_>, number: usize) -> Result<u64, CommandError> {
    let ms = call.integer(number).map_err(|_| "ERR timeout is not an integer or out of range")?;
    ms.checked_add(call.clock_ms()).ok_or("ERR timeout is out of range")?;
    Ok(u64::try_from(ms).map_err(|_| "ERR timeout is negative")?)
}

fn write_key(reply: &mut ReplyWriter<'_>, key: &[u8]) {
    if reply.protocol() == Protocol::V2 {
        reply.array(2);
    }
    reply.bulk(key);
}

/// The ids after which the client waits for entries. Empty unless its command runs again.
fn waiting_positions(call: &Call<'_, '_>) -> Vec<StreamId> {
    let Some(waiter) = call.keyspace.waiting.waiter(call.caller.client) else { return Vec::new() };
    let positions = waiter.wait.keys.iter().filter_map(|(_, awaited)| match awaited {
        Awaited::EntryAfter(id) => Some(*id),
        Awaited::List | Awaited::SortedSet | Awaited::EntryFor(_) => None,
    });
    positions.collect()
}

pub(super) fn xread(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let options = Options::parse(call, false)?;
    let mut positions = waiting_positions(call);
    let (start, mut found, is_waiting) = (call.reply.output().len(), 0, !positions.is_empty());
    for (index, (key, id)) in options.streams(call.args).enumerate() {
        let stream = match call.keyspace.stream(call.keyspace.locate(key), key) {
            Err(_) if is_waiting => None,
            stream => stream?,
        };
        if index == positions.len() {
            positions.push(match id {
                b"$" => stream.map_or(StreamId::MIN, |stream| stream.entries.last_id),
                b"+" => stream
                    .and_then(|it| it.entries.last()?.0.predecessor())
                    .unwrap_or(StreamId::MIN),
                b">" => return Err(NEW_WITHOUT_GROUP.into()),
                _ => ids::exact(id)?,
            });
        }
        let Some(stream) = stream else { continue };
        let mut entries = stream.entries.after(positions[index]).take(options.count).peekable();
        if entries.peek().is_some() {
            // A client can name one stream many times.
            call.reply.check_size()?;
            write_key(&mut call.reply, key);
            write_array(&mut call.reply, entries, write_entry);
            found += 1;
        }
    }
    options.finish(call, start, found, positions.into_iter().map(Awaited::EntryAfter));
    Ok(())
}

pub(super) fn xreadgroup(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let options = Options::parse(call, true)?;
    let (name, consumer) = options.member.ok_or("ERR Missing GROUP option for XREADGROUP")?;
    delivery::ensure_room(call)?;
    let mut streams = Vec::with_capacity(options.keys.len());
    for (key, id) in options.streams(call.args) {
        let at = call.keyspace.locate(key);
        if call.keyspace.consumer_group(at, key, name)?.is_none() {
            return Err(no_key_or_group(key, name, " in XREADGROUP with GROUP option"));
        }
        let history = match id {
            b"$" => return Err(LAST_IN_GROUP.into()),
            b">" => None,
            // As in Redis, the largest id means `>`.
            _ => ids::exact(id)?.successor(),
        };
        streams.push((at, key, history));
    }
    let (start, mut found) = (call.reply.output().len(), 0);
    for (at, key, history) in streams {
        let room = delivery::room(call).max(1);
        let handout = Handout::new(key, name, consumer, call.clock_ms());
        handout.run(call, at, |handout, entries, group, reply| {
            let start = reply.output().len();
            let len = match history {
                Some(first) => read_history(handout, entries, group, reply, first, options.count),
                None => read_new(handout, entries, group, reply, &options, room),
            };
            if len > 0 || history.is_some() {
                insert_head(reply, start, |reply| {
                    write_key(reply, key);
                    reply.array(len);
                });
                found += 1;
            }
        })?;
    }
    options.finish(call, start, found, iter::repeat(Awaited::EntryFor(name.into())));
    Ok(())
}

/// Writes undelivered entries, and returns their number. A long reply ends early, because an error
/// would lose its entries.
fn read_new(
    handout: &mut Handout<'_>,
    entries: &StreamEntries,
    group: &mut ConsumerGroup,
    reply: &mut ReplyWriter<'_>,
    options: &Options<'_>,
    room: usize,
) -> usize {
    let (mut new, mut len) = (entries.after(group.last_id).take(options.count.min(room)), 0);
    handout.counting = Counting::Set(1);
    while reply.check_size().is_ok()
        && let Some(entry @ (id, _)) = new.next()
    {
        write_entry(reply, entry);
        entries.advance(group, id);
        if !options.skips_pending {
            handout.assign(group, id, 0);
        }
        len += 1;
    }
    len
}

/// Like `read_new`, for the consumer's pending entries from `first` on.
fn read_history(
    handout: &mut Handout<'_>,
    entries: &StreamEntries,
    group: &mut ConsumerGroup,
    reply: &mut ReplyWriter<'_>,
    first: StreamId,
    count: usize,
) -> usize {
    let (mut next, mut len) = (Some(first), 0);
    handout.is_history = true;
    while len < count && reply.check_size().is_ok() {
        let own = group.consumers.get(handout.consumer).zip(next);
        let Some(pending) = own.and_then(|(own, next)| group.pending_of(own, next).next()) else {
            break;
        };
        let (id, deliveries) = (pending.id, pending.delivery.count);
        if let Some(entry) = entries.get(id) {
            write_entry(reply, entry);
            handout.assign(group, id, deliveries);
        } else {
            reply.array(2);
            reply.bulk(&id.text());
            reply.null_array();
        }
        (next, len) = (id.successor(), len + 1);
    }
    len
}

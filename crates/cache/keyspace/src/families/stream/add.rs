//! `XADD`, `XTRIM`, `XDEL` and `XSETID`.
//!
//! Trimming is logged as the exact length that remains, because the nodes of a replica can have
//! other borders.

use super::ids::{self, NewId};
use crate::{
    call::{Call, parse_integer},
    error::CommandError,
    observers::Class,
    value::stream::{NODE_ENTRIES_MAX, NodeLimits, Threshold, Trim, is_within_limits},
};
use rdb::{EntryFields, Scalar, StreamId};

/// The default of `stream-node-max-bytes` in Redis.
const NODE_BYTES: usize = 4096;
/// Without `LIMIT`, approximate trimming removes at most the entries of this many full nodes.
const TRIMMED_NODES: usize = 100;
/// Length of the longest 64-bit integer.
const DIGITS_MAX: usize = 20;

#[derive(Default)]
struct Options {
    trim: Option<Trim>,
    needs_stream: bool,
    id: NewId,
    /// Position of the first field.
    fields: usize,
}

impl Options {
    fn parse(call: &Call<'_, '_>, has_id: bool) -> Result<Self, CommandError> {
        let (mut options, mut limit, mut number) = (Self::default(), None, 2);
        while number < call.args.len() {
            let takes = |word| call.is_word(number, word) && number + 1 < call.args.len();
            if takes("maxlen") || takes("minid") {
                if options.trim.is_some() {
                    return Err("ERR syntax error, MAXLEN and MINID options at the same time are not compatible".into());
                }
                options.trim = Some(parse_trim(call, &mut number)?);
            } else if takes("limit") {
                number += 1;
                let value = usize::try_from(call.integer(number)?);
                limit = Some(value.map_err(|_| "ERR The LIMIT argument must be >= 0.")?);
            } else if has_id && call.is_word(number, "nomkstream") {
                options.needs_stream = true;
            } else if call.is_word(number, "keepref") && call.is_replayed() {
                // Redis 8.2 has this name for the default.
            } else if has_id {
                options.id = NewId::parse(call.arg(number)?)?;
                break;
            } else {
                return Err(CommandError::Syntax);
            }
            number += 1;
        }
        options.fields = number + 1;
        match (&mut options.trim, limit) {
            (None, Some(1..)) => {
                return Err(
                    "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
                        .into(),
                );
            }
            (None, _) if !has_id => {
                return Err(
                    "ERR syntax error, XTRIM must be called with a trimming strategy".into()
                );
            }
            // Redis logs the exact threshold, but leaves `LIMIT` in the command.
            _ if call.is_replayed() => {}
            (Some(trim), _) if trim.is_approximate => {
                let nodes = match call.keyspace.stream_node_entries {
                    0 => 10_000,
                    entries => entries.saturating_mul(TRIMMED_NODES).min(1_000_000),
                };
                trim.limit = if limit == Some(0) { usize::MAX } else { limit.unwrap_or(nodes) };
            }
            (_, Some(_)) => {
                return Err(
                    "ERR syntax error, LIMIT cannot be used without the special ~ option".into()
                );
            }
            (_, None) => {}
        }
        Ok(options)
    }
}

/// Parses `MAXLEN|MINID [=|~] THRESHOLD`, and advances `number` to the threshold.
fn parse_trim(call: &Call<'_, '_>, number: &mut usize) -> Result<Trim, CommandError> {
    let is_length = call.is_word(*number, "maxlen");
    let has = |sign| call.is_word(*number + 1, sign) && *number + 2 < call.args.len();
    let is_approximate = has("~");
    *number += if is_approximate || has("=") { 2 } else { 1 };
    let threshold = if is_length {
        let len = usize::try_from(call.integer(*number)?);
        Threshold::MaxLen(len.map_err(|_| "ERR The MAXLEN argument must be >= 0.")?)
    } else {
        Threshold::MinId(ids::exact(call.arg(*number)?)?)
    };
    Ok(Trim { threshold, is_approximate, limit: usize::MAX })
}

/// Encodes every second text. Returns the new length of the buffer.
fn encode<'a>(texts: impl Iterator<Item = &'a [u8]>, buffer: &mut Vec<u8>) -> usize {
    for text in texts.step_by(2) {
        let number = if text.len() <= DIGITS_MAX { parse_integer(text) } else { None };
        number.map_or(Scalar::Text(text), Scalar::Integer).write(buffer);
    }
    buffer.len()
}

pub(super) fn xadd(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, options) = (call.arg(1)?, Options::parse(call, true)?);
    let texts = call.args.iter_from(options.fields);
    if texts.len() == 0 || texts.len() % 2 == 1 {
        return Err(CommandError::Arity(call.name));
    }
    if options.id == NewId::Exact(StreamId::MIN) {
        return Err("ERR The ID specified in XADD must be greater than 0-0".into());
    }
    let keyspace = &mut *call.keyspace;
    let last = keyspace.stream(call.at, key)?.map(|stream| stream.entries.last_id);
    if last.is_none() && options.needs_stream {
        call.reply.null();
        return Ok(());
    }
    let id = options.id.after(last.unwrap_or_default(), keyspace.clock_ms)?;
    let mut buffer = Vec::with_capacity(call.args.size());
    let names_len = encode(texts.clone(), &mut buffer);
    encode(texts.clone().skip(1), &mut buffer);
    let (names, values) = buffer.split_at(names_len);
    let fields = EntryFields { count: texts.len() / 2, names, values };
    if !is_within_limits(fields) {
        return Err("ERR Elements are too large to be stored: an entry has at most 128 MiB and 500000 fields".into());
    }
    if last.is_none() {
        keyspace.create_stream(call.at, key);
    }
    let entries = match keyspace.stream_node_entries {
        entries @ 1..NODE_ENTRIES_MAX => entries,
        _ => NODE_ENTRIES_MAX,
    };
    let bytes = NODE_BYTES.saturating_sub(texts.clone().map(<[u8]>::len).sum());
    let trimmed_to = keyspace.keys.change_stream(call.at, key, |stream| {
        stream.entries.push(id, fields, NodeLimits { entries, bytes });
        options.trim.is_some_and(|trim| stream.entries.trim(trim) > 0).then(|| stream.len())
    })?;
    let (id, mut digits) = (id.text(), itoa::Buffer::new());
    keyspace.changed(key, Class::Stream, "xadd");
    let head: &[&[u8]] = if let Some(len) = trimmed_to {
        keyspace.changed(key, Class::Stream, "xtrim");
        &[b"XADD", key, b"MAXLEN", b"=", digits.format(len).as_bytes(), &id]
    } else {
        &[b"XADD", key, &id]
    };
    keyspace.effects.name(head.iter().copied().chain(call.args.iter_from(options.fields)));
    call.reply.bulk(&id);
    Ok(())
}

pub(super) fn xtrim(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, trim) =
        (call.arg(1)?, Options::parse(call, false)?.trim.ok_or(CommandError::Syntax)?);
    let (keyspace, mut removed) = (&mut *call.keyspace, 0);
    if let Some(len) = keyspace.stream(call.at, key)?.map(|stream| stream.len()) {
        removed = keyspace.keys.change_stream(call.at, key, |stream| stream.entries.trim(trim))?;
        if removed > 0 {
            keyspace.effects.name([
                b"XTRIM",
                key,
                b"MAXLEN",
                b"=",
                (len - removed).to_string().as_bytes(),
            ]);
            keyspace.changed(key, Class::Stream, "xtrim");
        }
    }
    call.reply.integer(removed as i64);
    Ok(())
}

pub(super) fn xdel(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, mut ids) = (call.arg(1)?, Vec::new());
    if call.keyspace.stream(call.at, key)?.is_some() {
        ids = call.args.iter_from(2).map(ids::exact).collect::<Result<_, _>>()?;
        call.keyspace
            .keys
            .change_stream(call.at, key, |it| ids.retain(|id| it.entries.remove(*id)))?;
    }
    if !ids.is_empty() {
        call.keyspace.changed(key, Class::Stream, "xdel");
    }
    call.reply.integer(ids.len() as i64);
    Ok(())
}

pub(super) fn xsetid(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, id) = (call.arg(1)?, ids::exact(call.arg(2)?)?);
    let (mut added, mut max_deleted) = (None, None);
    for number in (3..call.args.len()).step_by(2) {
        if call.is_word(number, "entriesadded") {
            let value = Some(call.integer(number + 1)?).filter(|added| *added >= 0);
            added = Some(value.ok_or("ERR entries_added must be positive")?);
        } else if call.is_word(number, "maxdeletedid") {
            max_deleted = Some(ids::exact(call.arg(number + 1)?)?).filter(|id| *id > StreamId::MIN);
            if Some(id) < max_deleted {
                return Err("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id".into());
            }
        } else {
            return Err(CommandError::Syntax);
        }
    }
    // Redis 5 and 6 do not remember deleted ids.
    let is_replayed = call.is_replayed();
    let entries = &call.keyspace.stream(call.at, key)?.ok_or(CommandError::NoSuchKey)?.entries;
    if id < entries.max_deleted && !is_replayed {
        return Err(
            "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id".into()
        );
    }
    if entries.last().is_some_and(|(last, _)| id < last) {
        return Err(
            "ERR The ID specified in XSETID is smaller than the target stream top item".into()
        );
    }
    let (added, max_deleted) =
        (added.unwrap_or(entries.added), max_deleted.unwrap_or(entries.max_deleted));
    if added < entries.len() as i64 {
        return Err(
            "ERR The entries_added specified in XSETID is smaller than the target stream length"
                .into(),
        );
    }
    call.keyspace.keys.change_stream(call.at, key, |stream| {
        let entries = &mut stream.entries;
        (entries.last_id, entries.added, entries.max_deleted) = (id, added, max_deleted.min(id));
    })?;
    call.keyspace.changed_metadata(call.at, key, "xsetid");
    call.reply.ok();
    Ok(())
}

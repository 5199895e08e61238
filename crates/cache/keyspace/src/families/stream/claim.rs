//! `XCLAIM` and `XAUTOCLAIM`.

use super::{
    delivery::{self, Counting, Handout},
    error, ids, no_key_or_group,
    range::{write_array, write_entry},
    shown,
};
use crate::{
    call::Call,
    error::CommandError,
    reply::ReplyWriter,
    value::stream::{ConsumerGroup, StreamEntries},
};
use rdb::{Scalar, StreamId};
use std::collections::BTreeSet;

/// `XAUTOCLAIM` examines at most this many pending entries for each one that it may claim.
const ATTEMPTS: usize = 10;
const COUNT_DEFAULT: usize = 100;
const COUNT_MAX: i64 = i64::MAX / 16;

#[derive(Default)]
struct Options {
    /// Entries that were delivered after this time stay with their owner.
    delivered_until: i64,
    is_forced: bool,
    omits_fields: bool,
    last_id: StreamId,
}

impl Options {
    fn new(call: &Call<'_, '_>) -> Result<Self, CommandError> {
        let idle = integer(call, 4, "min-idle-time")?;
        let delivered_until = if idle > 0 { call.clock_ms() - idle } else { i64::MAX };
        Ok(Self { delivered_until, ..Self::default() })
    }

    /// Parses the options of `XCLAIM`, from the argument `number` on.
    fn parse(
        &mut self,
        call: &Call<'_, '_>,
        mut number: usize,
        handout: &mut Handout<'_>,
    ) -> Result<(), CommandError> {
        let (now, mut count) = (call.clock_ms(), -1);
        while let Some(word) = call.args.get(number) {
            number += 1;
            let is = |name: &str| word.eq_ignore_ascii_case(name.as_bytes());
            if is("force") || is("justid") {
                self.is_forced |= is("force");
                self.omits_fields |= is("justid");
                continue;
            }
            match call.args.get(number) {
                Some(_) if is("idle") => {
                    handout.time = now.saturating_sub(integer(call, number, "IDLE option")?)
                }
                Some(_) if is("time") => handout.time = integer(call, number, "TIME option")?,
                Some(_) if is("retrycount") => count = integer(call, number, "RETRYCOUNT option")?,
                Some(id) if is("lastid") => self.last_id = ids::exact(id)?,
                _ => {
                    return Err(error(format!("ERR Unrecognized XCLAIM option '{}'", shown(word))));
                }
            }
            number += 1;
        }
        if handout.time < 0 || handout.time > now && !call.is_replayed() {
            handout.time = now;
        }
        if count >= 0 {
            handout.counting = Counting::Set(count);
        } else if self.omits_fields {
            handout.counting = Counting::Keep;
        }
        Ok(())
    }

    fn claim(
        &self,
        handout: &mut Handout<'_>,
        entries: &StreamEntries,
        group: &mut ConsumerGroup,
        id: StreamId,
    ) {
        if entries.get(id).is_none() {
            return handout.dropped.extend(group.acknowledge(id).then_some(id));
        }
        match group.pending.get(&id).map(|pending| pending.delivery) {
            Some(last) if last.at <= self.delivered_until => handout.assign(group, id, last.count),
            None if self.is_forced => handout.assign(group, id, 1),
            _ => {}
        }
    }

    fn write(&self, reply: &mut ReplyWriter<'_>, entries: &StreamEntries, ids: &[StreamId]) {
        if self.omits_fields {
            write_ids(reply, ids);
        } else {
            write_array(reply, ids.iter().filter_map(|id| entries.get(*id)), write_entry);
        }
    }
}

fn write_ids(reply: &mut ReplyWriter<'_>, ids: &[StreamId]) {
    reply.array(ids.len());
    ids.iter().for_each(|id| reply.bulk(&id.text()));
}

fn integer(call: &Call<'_, '_>, number: usize, name: &str) -> Result<i64, CommandError> {
    let invalid =
        |_| error(format!("ERR Invalid {name} argument for {}", call.name.to_uppercase()));
    call.integer(number).map_err(invalid)
}

fn begin<'a>(call: &mut Call<'_, 'a>) -> Result<Handout<'a>, CommandError> {
    let (key, group) = (call.arg(1)?, call.arg(2)?);
    delivery::ensure_room(call)?;
    call.keyspace
        .consumer_group(call.at, key, group)?
        .ok_or_else(|| no_key_or_group(key, group, ""))?;
    Ok(Handout::new(key, group, call.arg(3)?, call.clock_ms()))
}

/// A client can name one entry many times. Checked first, because an error must not hide entries
/// that were claimed.
fn check_repeats(call: &mut Call<'_, '_>, ids: &[StreamId]) -> Result<(), CommandError> {
    let Some(stream) = call.keyspace.stream(call.at, &call.args[1])? else { return Ok(()) };
    let (mut seen, mut bytes) = (BTreeSet::new(), 0);
    for (_, fields) in
        ids.iter().filter(|id| !seen.insert(**id)).filter_map(|id| stream.entries.get(*id))
    {
        let text_len = |it| if let Scalar::Text(text) = it { text.len() } else { 0 };
        bytes += fields.scalars().map(|it| size_of::<Scalar<'_>>() + text_len(it)).sum::<usize>();
        call.reply.check_repeated(bytes)?;
    }
    Ok(())
}

pub(super) fn xclaim(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (mut handout, mut options) = (begin(call)?, Options::new(call)?);
    let ids: Vec<_> = call.args.iter_from(5).map_while(|id| ids::exact(id).ok()).collect();
    options.parse(call, 5 + ids.len(), &mut handout)?;
    let (at, is_replayed) = (call.at, call.is_replayed());
    options.omits_fields |= is_replayed;
    if !options.omits_fields {
        check_repeats(call, &ids)?;
    }
    handout.run(call, at, |handout, entries, group, reply| {
        // Until 7.2, Redis logs a read in this form only, without the number of entries read.
        if is_replayed && ids == [options.last_id] && options.last_id > group.last_id {
            entries.advance(group, options.last_id);
        }
        group.last_id = group.last_id.max(options.last_id);
        ids.iter().for_each(|id| options.claim(handout, entries, group, *id));
        options.write(reply, entries, &handout.assigned);
    })
}

pub(super) fn xautoclaim(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (mut options, start) = (Options::new(call)?, ids::start(call.arg(5)?)?);
    let (mut count, mut number) = (COUNT_DEFAULT, 6);
    while number < call.args.len() {
        if call.is_word(number, "count") && number + 1 < call.args.len() {
            number += 1;
            let value = call.integer(number).ok().filter(|count| (1..=COUNT_MAX).contains(count));
            count = value.ok_or("ERR COUNT must be > 0")? as usize;
        } else if call.is_word(number, "justid") {
            options.omits_fields = true;
        } else {
            return Err(CommandError::Syntax);
        }
        number += 1;
    }
    let (mut handout, at) = (begin(call)?, call.at);
    if options.omits_fields {
        handout.counting = Counting::Keep;
    }
    handout.run(call, at, |handout, entries, group, reply| {
        let find = |group: &ConsumerGroup, start| group.pending.since(start).next().map(|it| it.id);
        let mut next = find(group, start);
        for _ in 0..count * ATTEMPTS {
            let Some(id) = next.filter(|_| handout.assigned.len() + handout.dropped.len() < count)
            else {
                break;
            };
            options.claim(handout, entries, group, id);
            next = id.successor().and_then(|start| find(group, start));
        }
        reply.array(3);
        reply.bulk(&next.unwrap_or_default().text());
        options.write(reply, entries, &handout.assigned);
        write_ids(reply, &handout.dropped);
    })
}

//! `XACK` and `XPENDING`.

use super::{ids, no_key_or_group, range::write_array};
use crate::{
    call::Call,
    error::CommandError,
    reply::ReplyWriter,
    value::stream::{ConsumerGroup, PendingEntry},
};
use rdb::StreamId;

pub(super) fn xack(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let (key, name, mut ids) = (call.arg(1)?, call.arg(2)?, Vec::new());
    if call.keyspace.consumer_group(call.at, key, name)?.is_some() {
        ids = call.args.iter_from(3).map(ids::exact).collect::<Result<_, _>>()?;
        call.keyspace.keys.change_stream(call.at, key, |stream| {
            stream.groups.update(name, |group| ids.retain(|id| group.acknowledge(*id)))
        })?;
    }
    call.keyspace.changes += ids.len() as u64;
    call.reply.integer(ids.len() as i64);
    Ok(())
}

/// The arguments of `XPENDING` after the group.
struct Selection<'a> {
    idle_min: i64,
    count: usize,
    start: StreamId,
    end: StreamId,
    consumer: Option<&'a [u8]>,
}

impl<'a> Selection<'a> {
    fn parse(call: &Call<'_, 'a>) -> Result<Self, CommandError> {
        if !(6..=9).contains(&call.args.len()) {
            return Err(CommandError::Syntax);
        }
        let (idle_min, first) =
            if call.is_word(3, "idle") { (call.integer(4)?, 5) } else { (0, 3) };
        Ok(Self {
            idle_min,
            count: call.integer(first + 2)?.max(0) as usize,
            start: ids::start(call.arg(first)?)?,
            end: ids::end(call.arg(first + 1)?)?,
            consumer: call.args.get(first + 3),
        })
    }

    fn write<'p>(
        &self,
        reply: &mut ReplyWriter<'_>,
        pending: impl Iterator<Item = &'p PendingEntry>,
        now: i64,
    ) {
        let idle = |pending: &PendingEntry| (now - pending.delivery.at).max(0);
        let selected =
            pending.take_while(|it| it.id <= self.end).filter(|it| idle(it) >= self.idle_min);
        write_array(reply, selected.take(self.count), |reply, pending| {
            reply.array(4);
            reply.bulk(&pending.id.text());
            reply.bulk(pending.consumer());
            reply.integer(idle(pending));
            reply.integer(pending.delivery.count);
        });
    }
}

pub(super) fn xpending(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let selection = (call.args.len() > 3).then(|| Selection::parse(call)).transpose()?;
    let (key, name, now, reply) = (call.arg(1)?, call.arg(2)?, call.clock_ms(), &mut call.reply);
    let group = call.keyspace.consumer_group(call.at, key, name)?;
    let group = group.ok_or_else(|| no_key_or_group(key, name, ""))?;
    let Some(selection) = selection else {
        write_summary(reply, group);
        return Ok(());
    };
    match selection.consumer.map(|name| group.consumers.get(name)) {
        None => selection.write(reply, group.pending.since(selection.start), now),
        Some(Some(own)) => selection.write(reply, group.pending_of(own, selection.start), now),
        Some(None) => reply.array(0),
    }
    Ok(())
}

fn write_summary(reply: &mut ReplyWriter<'_>, group: &ConsumerGroup) {
    reply.array(4);
    reply.integer(group.pending.len() as i64);
    for end in [group.pending.at(0), group.pending.last()] {
        reply.optional(end.map(|pending| pending.id.text()).as_deref());
    }
    if group.pending.len() == 0 {
        return reply.null_array();
    }
    write_array(reply, group.consumers.iter().filter(|it| it.pending.len() > 0), |reply, owner| {
        reply.array(2);
        reply.bulk(&owner.name);
        reply.bulk(owner.pending.len().to_string().as_bytes());
    });
}

//! Delivers entries to a consumer, for `XREADGROUP`, `XCLAIM` and `XAUTOCLAIM`.
//!
//! These commands depend on the time, so the log gets their results: `XGROUP CREATECONSUMER`,
//! `XCLAIM` with `TIME`, `XACK` for pending entries that were found deleted, and `XGROUP SETID`.

use super::{check_name, no_group};
use crate::{
    call::Call,
    error::CommandError,
    key_map::KeyLocation,
    log::Effects,
    reply::ReplyWriter,
    value::stream::{ConsumerGroup, Delivery, Stream, StreamEntries},
};
use rdb::StreamId;

/// Consumers and pending entries may exceed the memory limit by this size, so that workers can
/// drain a full store.
const OVERDRAFT_BYTES: usize = 64 << 20;
/// Estimated memory of a pending entry.
const PENDING_BYTES: usize = 72;

/// Number of further pending entries that fit into the memory.
pub(super) fn room(call: &Call<'_, '_>) -> usize {
    if call.is_replayed() {
        return usize::MAX;
    }
    let limit = call.keyspace.max_memory.saturating_add(OVERDRAFT_BYTES);
    limit.saturating_sub(call.keyspace.heap_size()) / PENDING_BYTES
}

/// Can evict keys, so it must precede all lookups.
pub(super) fn ensure_room(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    if room(call) == 0 { call.ensure_growth(0) } else { Ok(()) }
}

/// Change of an entry's number of deliveries.
#[derive(Clone, Copy, Debug)]
pub(super) enum Counting {
    Keep,
    Increment,
    Set(i64),
}

/// One command of a consumer, on one stream.
pub(super) struct Handout<'a> {
    key: &'a [u8],
    group: &'a [u8],
    pub consumer: &'a [u8],
    pub time: i64,
    pub counting: Counting,
    /// Whether the consumer only reads its own pending entries again, which does not make it
    /// active.
    pub is_history: bool,
    pub assigned: Vec<StreamId>,
    pub dropped: Vec<StreamId>,
}

impl<'a> Handout<'a> {
    pub fn new(key: &'a [u8], group: &'a [u8], consumer: &'a [u8], time: i64) -> Self {
        let (is_history, assigned, dropped) = Default::default();
        Self {
            key,
            group,
            consumer,
            time,
            counting: Counting::Increment,
            is_history,
            assigned,
            dropped,
        }
    }

    /// Gives the consumer an entry that was delivered `count` times.
    pub fn assign(&mut self, group: &mut ConsumerGroup, id: StreamId, count: i64) {
        let count = match self.counting {
            Counting::Keep => count,
            Counting::Increment => count.saturating_add(1),
            Counting::Set(count) => count,
        };
        group.assign(id, self.consumer, Delivery { at: self.time, count });
        self.assigned.push(id);
    }

    /// Creates the consumer if it is new, calls `deliver`, and records the effects.
    pub fn run<R>(
        mut self,
        call: &mut Call<'_, '_>,
        at: KeyLocation,
        deliver: impl FnOnce(&mut Self, &StreamEntries, &mut ConsumerGroup, &mut ReplyWriter<'_>) -> R,
    ) -> Result<R, CommandError> {
        let (key, name, consumer) = (self.key, self.group, check_name(self.consumer)?);
        let (now, keyspace) = (call.clock_ms(), &mut *call.keyspace);
        let outcome = keyspace.keys.change_stream(at, key, |Stream { entries, groups }| {
            groups.update(name, |group| {
                let (is_new, last_id) = (group.add_consumer(consumer, now), group.last_id);
                let result = deliver(&mut self, entries, group, &mut call.reply);
                let active_at = (!self.is_history && !self.assigned.is_empty()).then_some(now);
                group.consumers.update(consumer, |it| {
                    (it.seen_at, it.active_at) = (now, active_at.or(it.active_at))
                });
                (
                    result,
                    is_new,
                    (group.last_id != last_id).then_some((group.last_id, group.entries_read)),
                )
            })
        })?;
        let (result, is_new, position) = outcome.ok_or_else(|| no_group(key, name))?;
        if is_new {
            keyspace.effects.name([&b"XGROUP"[..], b"CREATECONSUMER", key, name, consumer]);
            keyspace.changed_metadata(at, key, "xgroup-createconsumer");
        }
        keyspace.changes +=
            u64::from(position.is_some() || self.assigned.len() + self.dropped.len() > 0);
        if keyspace.effects.has_reader {
            self.log(&mut keyspace.effects, position);
        }
        Ok(result)
    }

    fn log(&self, effects: &mut Effects, position: Option<(StreamId, Option<i64>)>) {
        let Self { key, group, consumer, .. } = *self;
        let (mut time, mut digits) = (itoa::Buffer::new(), itoa::Buffer::new());
        let time = time.format(self.time).as_bytes();
        let options: &[&[u8]] = match self.counting {
            Counting::Keep => &[b"TIME", time, b"FORCE", b"JUSTID"],
            Counting::Increment => &[b"TIME", time, b"FORCE"],
            Counting::Set(count) => &[
                b"TIME",
                time,
                b"RETRYCOUNT",
                digits.format(count).as_bytes(),
                b"FORCE",
                b"JUSTID",
            ],
        };
        log_ids(effects, &[b"XCLAIM", key, group, consumer, b"0"], &self.assigned, options);
        log_ids(effects, &[b"XACK", key, group], &self.dropped, &[]);
        if let Some((id, read)) = position {
            let read = digits.format(read.unwrap_or(-1)).as_bytes();
            effects.name([&b"XGROUP"[..], b"SETID", key, group, &id.text(), b"ENTRIESREAD", read]);
        }
    }
}

fn log_ids(effects: &mut Effects, head: &[&[u8]], ids: &[StreamId], tail: &[&[u8]]) {
    effects.name_in_parts(head, ids.iter().map(|id| [id.text().to_vec()]), tail);
}

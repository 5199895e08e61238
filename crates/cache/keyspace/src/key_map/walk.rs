//! Reads the keyspace part by part, for `SCAN`, expiry, eviction and defragmentation.

use super::{GROUP, KeyMap, Tables};
use crate::{
    location::POSITION_BITS,
    segment::{Entry, NEVER, Segment},
    trash::{Part, Trash},
    value::Value,
};
use base::Rng;
use slots::SLOTS;
use triomphe::Arc;

/// Position of a `SCAN`: a slot, and a hash position within that slot. As a number, it is less than
/// 2^53.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Cursor(u64);

impl Cursor {
    pub const START: Self = Self(0);

    fn new(slot: usize, position: u64) -> Self {
        Self(((slot as u64) << POSITION_BITS) | position)
    }

    pub fn slot_start(slot: usize) -> Self {
        Self::new(slot, 0)
    }

    /// Creates a cursor from the number that a client has sent. A number beyond the last slot means
    /// the end of the keyspace.
    pub fn from_number(number: u64) -> Self {
        Self(number)
    }

    pub fn number(self) -> u64 {
        self.0
    }

    pub fn slot(self) -> usize {
        usize::try_from(self.0 >> POSITION_BITS).unwrap_or(usize::MAX)
    }

    fn position(self) -> u64 {
        self.0 & ((1 << POSITION_BITS) - 1)
    }
}

/// A search for a key with an expiry time gives up after this many segments. A slot needs about
/// 100 000 keys to have this many segments.
const SEGMENTS_MAX: usize = 1000;

/// If this many random slots are foreign, the next other one after a random slot is taken.
const DRAWS_MAX: usize = 16;

impl Part for Tables {
    fn free(self: Box<Self>, trash: &mut Trash) {
        Arc::try_unwrap(*self).into_iter().flatten().for_each(|table| trash.add(table));
    }
}

impl KeyMap {
    /// Finds the first segment at or after the cursor. Returns its slot, the segment, and the
    /// cursor at which to continue.
    pub fn segment_from(&self, from: Cursor) -> Option<(u16, &Segment<Value>, Cursor)> {
        let (mut slot, mut position) = (from.slot(), from.position());
        while slot < SLOTS {
            if self.groups[slot / GROUP].len == 0 {
                (slot, position) = ((slot / GROUP + 1) * GROUP, 0);
                continue;
            }
            if !self.foreign.contains(slot as u16)
                && let Some((segment, end)) = self.table(slot as u16).segment_at(position)
            {
                let next = end.map_or(Cursor::new(slot + 1, 0), |end| Cursor::new(slot, end));
                return Some((slot as u16, segment, next));
            }
            (slot, position) = (slot + 1, 0);
        }
        None
    }

    /// Returns the segment at a cursor, unless a snapshot shares it. The caller must not change its
    /// entries or its size.
    pub fn unshared_segment(&mut self, at: Cursor) -> Option<&mut Segment<Value>> {
        let tables = Arc::get_mut(&mut self.groups[at.slot() / GROUP].tables)?;
        tables[at.slot() % GROUP].unshared_segment(at.position())
    }

    /// Passes at least `count` entries to `accept`, unless the keys run out. Returns the next
    /// cursor, or `None` at the end.
    pub fn scan<'a>(
        &'a self,
        from: Cursor,
        count: usize,
        mut accept: impl FnMut(Entry<'a, Value>),
    ) -> Option<Cursor> {
        let (mut from, mut left) = (from, count);
        while left > 0 {
            let (slot, _, _) = self.segment_from(from)?;
            let slot = usize::from(slot);
            let position = if slot == from.slot() { from.position() } else { 0 };
            let table = self.table(slot as u16);
            let next = table.scan(position, left, &self.hasher, |entry| {
                left = left.saturating_sub(1);
                accept(entry);
            });
            from = next.map_or(Cursor::new(slot + 1, 0), |next| Cursor::new(slot, next));
        }
        self.segment_from(from).map(|_| from)
    }

    /// Returns the keys of a slot that have not expired.
    pub fn slot_keys(&self, slot: u16, now: u64) -> impl Iterator<Item = &[u8]> {
        let entries = self.table(slot).iter();
        entries.filter(move |entry| entry.expires_at > now).map(|entry| entry.key)
    }

    /// Returns a random slot with keys. Slots with more keys are more likely.
    fn random_slot(&self, rng: &mut Rng, skipped: &[u16]) -> Option<u16> {
        let skipped_len = |slot: &u16| self.slot_len(*slot);
        let len = self.len - skipped.iter().map(skipped_len).sum::<usize>();
        let mut number = if len == 0 { return None } else { rng.below(len as u64) };
        let mut below = |len: usize| {
            let is_here = number < len as u64;
            number -= if is_here { 0 } else { len as u64 };
            is_here
        };
        let group = (0..self.groups.len()).find(|group| {
            let inside = skipped.iter().filter(|slot| usize::from(**slot) / GROUP == *group);
            below(self.groups[*group].len - inside.map(skipped_len).sum::<usize>())
        })?;
        let mut tables = ((group * GROUP) as u16..).zip(self.groups[group].tables.iter());
        Some(tables.find(|(slot, table)| !skipped.contains(slot) && below(table.len()))?.0)
    }

    /// Like [`Self::random_slot`], but never a foreign slot. An import can have far more keys than
    /// all other slots, and a choice that always fell on the same other slot would evict its keys,
    /// however busy they are.
    fn random_own_slot(&self, rng: &mut Rng) -> Option<u16> {
        let mut skipped = [0; DRAWS_MAX];
        for draw in 0..DRAWS_MAX {
            let slot = self.random_slot(rng, &skipped[..draw])?;
            if !self.foreign.contains(slot) {
                return Some(slot);
            }
            skipped[draw] = slot;
        }
        let first = rng.below(SLOTS as u64) as u16;
        let mut slots = (first..SLOTS as u16).chain(0..first);
        slots.find(|slot| self.slot_len(*slot) > 0 && !self.foreign.contains(*slot))
    }

    /// Returns a random segment. Segments with more keys are more likely.
    pub fn random_segment(&self, rng: &mut Rng) -> Option<(u16, &Segment<Value>)> {
        let slot = self.random_own_slot(rng)?;
        let (table, position) = (self.table(slot), rng.below(1 << POSITION_BITS));
        // An empty segment can remain if its neighbours are too full to be merged with it.
        let mut segments = table.segments(position).chain(table.segments(0));
        let (segment, _) = segments.find(|(segment, _)| segment.len() > 0)?;
        Some((slot, segment))
    }

    /// Returns a segment with expiring keys. The search begins at a random position.
    pub fn random_expiring_segment(&self, rng: &mut Rng) -> Option<(u16, &Segment<Value>)> {
        let first = rng.below(SLOTS as u64) as usize;
        let slots = (first..SLOTS).chain(0..first);
        let slot = slots
            .filter(|slot| {
                self.earliest_expiry[*slot] != NEVER && !self.foreign.contains(*slot as u16)
            })
            .find(|slot| self.table(*slot as u16).expiring() > 0)?;
        let table = self.table(slot as u16);
        let mut position = rng.below(1 << POSITION_BITS);
        for _ in 0..SEGMENTS_MAX {
            let (segment, end) = table.segment_at(position)?;
            if segment.expiring() > 0 {
                return Some((slot as u16, segment));
            }
            position = end.unwrap_or(0);
        }
        None
    }

    /// Returns the next slot that may contain expired keys. The search begins at slot `first`.
    pub fn slot_to_sweep(&self, first: usize, now: u64) -> Option<usize> {
        let is_due = |slot: &usize| self.earliest_expiry[*slot] <= now;
        (first..SLOTS).filter(is_due).find(|slot| !self.foreign.contains(*slot as u16))
    }

    /// Returns a time before which no key expires.
    pub fn next_expiry(&self) -> u64 {
        self.next_expiry
    }

    /// Resets the earliest expiry of a slot. To recompute it, call [`Self::end_segment`] for each
    /// segment of the slot.
    pub fn begin_slot(&mut self, slot: usize) {
        self.earliest_expiry[slot] = NEVER;
    }

    /// Recomputes the earliest expiry of the segment at a cursor. Call it after removing the
    /// segment's expired keys.
    pub fn end_segment(&mut self, at: Cursor) {
        let slot = at.slot() as u16;
        let earliest = self.update(slot, |table, _| table.update_earliest_expiry(at.position()));
        self.will_expire(slot, earliest);
    }

    /// Recomputes the earliest expiry of the whole keyspace. Call it after a pass over all slots
    /// has removed expired keys.
    pub fn end_sweep(&mut self) {
        self.next_expiry = self.earliest_expiry.iter().copied().min().unwrap_or(NEVER);
    }
}

//! Neighbouring entries, packed into one buffer. Numbers take seven bits per byte.
//!
//! ```text
//!  node:  names of the first entry · entry*
//!  entry: 2 × length of the body + has own names · distance from the base id (two numbers) · body
//!  body:  [number of fields · length of the names · names] · values
//! ```

use super::tree::TreeItem;
use crate::object::block_size;
use rdb::{EntryFields, StreamId};
use std::ops::Range;
use triomphe::Arc;

pub(crate) type StreamEntry<'a> = (StreamId, EntryFields<'a>);

/// The numbers of an entry rarely take more bytes.
const HEAD_BYTES: usize = 32;

#[derive(Clone, Debug)]
pub(crate) struct StreamNode {
    /// Ids of the first and the last entry that were added. They can be deleted by now.
    pub base: StreamId,
    pub last: StreamId,
    buffer: Arc<Vec<u8>>,
    names_len: u32,
    names_count: u32,
    len: u16,
    /// Entries and bytes of the same node in Redis, which only marks deleted entries. They decide
    /// where the node ends.
    pub added: u16,
    pub listpack_bytes: u32,
}

impl TreeItem for StreamNode {
    type Key = StreamId;

    fn key(&self) -> &StreamId {
        &self.base
    }

    fn heap_size(&self) -> usize {
        /// The `Arc`, and the overhead of two allocations.
        const OVERHEAD: usize = 32 + 2 * 8;
        OVERHEAD + block_size(self.buffer.capacity())
    }
}

fn write_number(buffer: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        buffer.push(number as u8 | 0x80);
        number >>= 7;
    }
    buffer.push(number as u8);
}

fn number_len(number: usize) -> usize {
    (number | 1).ilog2() as usize / 7 + 1
}

#[inline]
fn read_number(buffer: &[u8], at: &mut usize) -> u64 {
    let (mut number, mut shift) = (0, 0);
    loop {
        let byte = buffer[*at];
        *at += 1;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return number;
        }
        shift += 7;
    }
}

impl StreamNode {
    pub fn new(id: StreamId, fields: EntryFields<'_>) -> Self {
        let mut node = Self {
            base: id,
            last: id,
            buffer: Arc::new(fields.names.to_vec()),
            names_len: fields.names.len() as u32,
            names_count: fields.count as u32,
            len: 0,
            added: 0,
            listpack_bytes: rdb::node_head_size(fields) as u32,
        };
        node.push(id, fields);
        node
    }

    pub fn len(&self) -> usize {
        self.len.into()
    }

    /// The shared names, without values.
    pub fn shared(&self) -> EntryFields<'_> {
        let names = &self.buffer[..self.names_len as usize];
        EntryFields { count: self.names_count as usize, names, values: &[] }
    }

    pub fn push(&mut self, id: StreamId, fields: EntryFields<'_>) {
        let EntryFields { count, names, values } = fields;
        let has_names = names != self.shared().names;
        let own =
            if has_names { number_len(count) + number_len(names.len()) + names.len() } else { 0 };
        let (body, buffer) = (own + values.len(), Arc::make_mut(&mut self.buffer));
        buffer.reserve(HEAD_BYTES + body);
        write_number(buffer, 2 * body as u64 + u64::from(has_names));
        write_number(buffer, id.ms - self.base.ms);
        write_number(
            buffer,
            id.sequence - if id.ms == self.base.ms { self.base.sequence } else { 0 },
        );
        if has_names {
            write_number(buffer, count as u64);
            write_number(buffer, names.len() as u64);
            buffer.extend_from_slice(names);
        }
        buffer.extend_from_slice(values);
        self.listpack_bytes += rdb::entry_size(self.base, id, fields, !has_names) as u32;
        (self.last, self.len, self.added) = (id, self.len + 1, self.added + 1);
    }

    /// Frees the room for further entries, unless that needs a copy.
    pub fn seal(&mut self) {
        Arc::get_mut(&mut self.buffer).into_iter().for_each(Vec::shrink_to_fit);
    }

    /// The entries, and their positions in the buffer.
    fn located(&self) -> impl Iterator<Item = (StreamEntry<'_>, Range<usize>)> {
        let (buffer, shared, mut end) = (&self.buffer[..], self.shared(), self.names_len as usize);
        std::iter::from_fn(move || {
            let start = Some(end).filter(|start| *start < buffer.len())?;
            let (at, mut fields) = (&mut { start }, shared);
            let (head, ms) = (read_number(buffer, at) as usize, read_number(buffer, at));
            let sequence = read_number(buffer, at) + if ms == 0 { self.base.sequence } else { 0 };
            end = *at + head / 2;
            if head % 2 == 1 {
                fields.count = read_number(buffer, at) as usize;
                let len = read_number(buffer, at) as usize;
                fields.names = &buffer[*at..*at + len];
                *at += len;
            }
            fields.values = &buffer[*at..end];
            Some(((StreamId { ms: self.base.ms + ms, sequence }, fields), start..end))
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = StreamEntry<'_>> {
        self.located().map(|(entry, _)| entry)
    }

    /// Removes `count` entries, beginning with the one at `index`.
    pub fn remove(&mut self, index: usize, count: usize) {
        let ranges = self.located().skip(index).take(count).map(|(_, range)| range);
        let Some(range) = ranges.reduce(|first, last| first.start..last.end) else { return };
        let buffer = Arc::make_mut(&mut self.buffer);
        buffer.drain(range);
        if buffer.len() * 4 < buffer.capacity() {
            buffer.shrink_to_fit();
        }
        self.len -= count as u16;
    }
}

//! Reads a table part by part, in the order of the keys' hash positions.

use super::{Node, Table};
use crate::{
    location::KeyHasher,
    object::Object,
    segment::{Entry, Segment},
    value::stream::StreamCursor,
};

/// Marks where the next read of a collection or table continues. A change to the collection or
/// table invalidates the cursor.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReadCursor {
    /// For a table, the hash position at which the current segment begins. For a sequence, the
    /// index of the next element. For a string, that of the next byte.
    pub position: u64,
    /// Number of entries of the current segment that were already read.
    number: usize,
    /// Position in a stream.
    pub stream: StreamCursor,
}

impl<V: Object> Table<V> {
    /// Returns the entry at a cursor, and advances the cursor to the next entry.
    pub fn next_entry(&self, cursor: &mut ReadCursor) -> Option<Entry<'_, V>> {
        loop {
            let (segment, end) = self.segment_at(cursor.position)?;
            if cursor.number < segment.len() {
                cursor.number += 1;
                return Some(segment.entry(cursor.number - 1));
            }
            *cursor = ReadCursor { position: end?, number: 0, ..*cursor };
        }
    }

    /// Returns the segment that contains `position`, and the position at which the next segment
    /// begins, if there is one.
    pub fn segment_at(&self, position: u64) -> Option<(&Segment<V>, Option<u64>)> {
        let (mut node, mut end) = (self.root.as_ref()?, None);
        loop {
            match node {
                Node::Leaf(segment) => return Some((segment, end)),
                Node::Branch(branch) => {
                    let child = branch.child(position);
                    end = branch.children.get(child + 1).map(|next| next.first).or(end);
                    node = &branch.children[child].node;
                }
            }
        }
    }

    /// Passes entries to `accept`, starting at `position`: at least `count`, unless the table ends
    /// first. Returns the position for the next call, or `None` at the end. A key that exists
    /// during the whole scan is never missed.
    pub fn scan<'a>(
        &'a self,
        mut position: u64,
        mut count: usize,
        hasher: &KeyHasher,
        mut accept: impl FnMut(Entry<'a, V>),
    ) -> Option<u64> {
        loop {
            let (segment, end) = self.segment_at(position)?;
            let locate = |number| (hasher.locate(segment.key(number)).position, number);
            let mut entries: Vec<(u64, usize)> =
                (0..segment.len()).map(locate).filter(|(at, _)| *at >= position).collect();
            entries.sort_unstable();
            let mut last = None;
            for (at, number) in entries {
                // Keys with the same hash position are passed in the same call, because a cursor
                // cannot point between them.
                if count == 0 && last != Some(at) {
                    return Some(at);
                }
                count = count.saturating_sub(1);
                last = Some(at);
                accept(segment.entry(number));
            }
            position = end?;
            if count == 0 {
                return Some(position);
            }
        }
    }
}

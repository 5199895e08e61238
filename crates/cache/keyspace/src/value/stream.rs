//! A stream: entries in the order of their ids, and consumer groups. Unlike a collection, it can be
//! empty.
//!
//! Nodes of entries, groups, consumers and pending entries are each kept in a [`SharedTree`]. So a
//! clone takes constant time, and a change copies only the parts on its path.

mod entries;
mod group;
mod node;
mod portable;
mod tree;

pub(crate) use entries::{NodeLimits, StreamEntries, Threshold, Trim};
pub(crate) use group::{Consumer, ConsumerGroup, Delivery, PendingEntry};
pub(crate) use node::StreamEntry;
pub(crate) use portable::StreamCursor;

use crate::trash::Trash;
use tree::SharedTree;

/// Maximum length of the name of a group or consumer.
pub(crate) const NAME_BYTES_MAX: usize = 4096;
/// Maximum size of an entry. Its node must fit into one string of an RDB file.
const ENTRY_BYTES_MAX: usize = 128 << 20;
/// Maximum number of fields of an entry, so that one command can add it.
const FIELDS_MAX: usize = 500_000;
/// Maximum number of entries of a node, whatever `stream-node-max-entries` is. A search reads a
/// node from its start.
pub(crate) const NODE_ENTRIES_MAX: usize = 1000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Stream {
    pub entries: StreamEntries,
    pub groups: SharedTree<ConsumerGroup>,
}

impl Stream {
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn heap_size(&self) -> usize {
        self.entries.nodes.heap_size() + self.groups.heap_size()
    }

    pub fn discard(self, trash: &mut Trash) {
        trash.add(self.entries.nodes);
        trash.add(self.groups);
    }
}

pub(crate) fn is_within_limits(fields: rdb::EntryFields<'_>) -> bool {
    fields.count <= FIELDS_MAX && fields.names.len() + fields.values.len() <= ENTRY_BYTES_MAX
}

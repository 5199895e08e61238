//! The entries of a stream, and the counters from which the lag of a group follows.

use super::{
    ConsumerGroup,
    node::{StreamEntry, StreamNode},
    tree::SharedTree,
};
use rdb::{EntryFields, StreamId};

/// A new entry begins a new node if the last one has this many entries, or its listpack would have
/// this many bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeLimits {
    pub entries: usize,
    pub bytes: usize,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Threshold {
    MaxLen(usize),
    MinId(StreamId),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Trim {
    pub threshold: Threshold,
    /// Whether only whole nodes are removed.
    pub is_approximate: bool,
    /// Maximum number of removed entries.
    pub limit: usize,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct StreamEntries {
    /// No node is empty.
    pub nodes: SharedTree<StreamNode>,
    len: usize,
    /// New entries need a larger id. It is at least `max_deleted`, and the id of every entry.
    pub last_id: StreamId,
    /// Largest id that `XDEL` has removed.
    pub max_deleted: StreamId,
    /// Number of entries that were ever added; at least `len`.
    pub added: i64,
}

impl StreamEntries {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn first(&self) -> Option<StreamEntry<'_>> {
        self.nodes.at(0)?.iter().next()
    }

    /// `0-0` for an empty stream.
    pub fn first_id(&self) -> StreamId {
        self.first().map_or(StreamId::MIN, |(id, _)| id)
    }

    pub fn last(&self) -> Option<StreamEntry<'_>> {
        self.nodes.last()?.iter().last()
    }

    /// Rank of the only node that can contain an id.
    fn node_rank(&self, id: StreamId) -> usize {
        self.nodes.rank(&id).unwrap_or_else(|rank| rank.saturating_sub(1))
    }

    /// The entries from `start` on.
    pub fn since(&self, start: StreamId) -> impl Iterator<Item = StreamEntry<'_>> {
        let nodes = self.nodes.iter_from(self.node_rank(start));
        let nodes = nodes.skip_while(move |node| node.last < start);
        nodes.flat_map(StreamNode::iter).skip_while(move |(id, _)| *id < start)
    }

    /// The entries with larger ids.
    pub fn after(&self, last: StreamId) -> impl Iterator<Item = StreamEntry<'_>> {
        self.since(last.successor().unwrap_or(last)).filter(move |(id, _)| *id > last)
    }

    /// Whether an entry has a higher id than `last`.
    pub fn has_after(&self, last: StreamId) -> bool {
        last < self.last_id && self.after(last).next().is_some()
    }

    /// The entries from `end` back to the first one.
    pub fn back_from(&self, end: StreamId) -> impl Iterator<Item = StreamEntry<'_>> {
        let nodes = (0..=self.node_rank(end)).rev().filter_map(|rank| self.nodes.at(rank));
        let entries = nodes.flat_map(|node| node.iter().collect::<Vec<_>>().into_iter().rev());
        entries.skip_while(move |(id, _)| *id > end)
    }

    pub fn get(&self, id: StreamId) -> Option<StreamEntry<'_>> {
        self.since(id).next().filter(|(found, _)| *found == id)
    }

    /// Appends an entry whose id is above `last_id`.
    pub fn push(&mut self, id: StreamId, fields: EntryFields<'_>, limits: NodeLimits) {
        let extend = |node: &mut StreamNode| {
            let fits = usize::from(node.added) < limits.entries
                && (node.listpack_bytes as usize) < limits.bytes;
            if fits {
                node.push(id, fields)
            } else {
                node.seal()
            }
            fits
        };
        let last = self.nodes.last().map(|node| node.base);
        if last.and_then(|base| self.nodes.update(&base, extend)) != Some(true) {
            self.nodes.insert(StreamNode::new(id, fields));
        }
        (self.len, self.last_id, self.added) = (self.len + 1, id, self.added.saturating_add(1));
    }

    /// Returns whether the entry existed.
    pub fn remove(&mut self, id: StreamId) -> bool {
        let Some(node) = self.nodes.at(self.node_rank(id)) else { return false };
        let Some(index) = node.iter().position(|(found, _)| found == id) else { return false };
        self.remove_from(node.base, index, 1);
        self.max_deleted = self.max_deleted.max(id);
        true
    }

    fn remove_from(&mut self, base: StreamId, index: usize, count: usize) {
        if self.nodes.get(&base).is_some_and(|node| node.len() == count) {
            self.nodes.remove(&base);
        } else {
            self.nodes.update(&base, |node| node.remove(index, count));
        }
        self.len -= count;
    }

    /// Removes the oldest entries, and returns their number.
    pub fn trim(&mut self, trim: Trim) -> usize {
        let before = self.len;
        while let Some(node) = self.nodes.at(0)
            && before - self.len + node.len() <= trim.limit
        {
            let count = match trim.threshold {
                Threshold::MaxLen(len) => self.len.saturating_sub(len).min(node.len()),
                Threshold::MinId(min) if node.last < min => node.len(),
                Threshold::MinId(_) if trim.is_approximate => 0,
                Threshold::MinId(min) => node.iter().take_while(|(id, _)| *id < min).count(),
            };
            if count == 0 || trim.is_approximate && count < node.len() {
                break;
            }
            self.remove_from(node.base, 0, count);
        }
        before - self.len
    }

    /// The counter of a group, unless entries after its position may have been removed.
    fn counted(&self, group: &ConsumerGroup) -> Option<i64> {
        group
            .entries_read
            .filter(|_| group.last_id > self.max_deleted && group.last_id >= self.first_id())
    }

    /// Number of entries that were added up to an id, if the counters determine it.
    pub fn added_until(&self, id: StreamId) -> Option<i64> {
        if self.added == 0 || id == self.last_id || self.len == 0 && id < self.last_id {
            return Some(self.added);
        }
        let first = self.first_id();
        (id <= first && self.max_deleted < first)
            .then(|| self.added - self.len as i64 + i64::from(id == first))
    }

    /// Moves a group on to its next entry.
    pub fn advance(&self, group: &mut ConsumerGroup, id: StreamId) {
        let counted = self.counted(group).map(|read| read.saturating_add(1));
        (group.last_id, group.entries_read) = (id, counted.or_else(|| self.added_until(id)));
    }

    /// Number of entries that a group has yet to read, if the counters determine it.
    pub fn lag(&self, group: &ConsumerGroup) -> Option<i64> {
        if self.len == 0 {
            return Some(0);
        }
        self.counted(group)
            .or_else(|| self.added_until(group.last_id))
            .map(|read| self.added - read)
    }
}

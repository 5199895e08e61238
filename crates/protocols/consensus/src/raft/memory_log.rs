//! In-memory copy of the log since the last compaction, because the engine reads entries
//! synchronously.

use super::wire::{HardState, SnapshotMeta, known_checksum};
use crate::content::ENTRY_OVERHEAD_BYTES;
use base::NodeId;
use raft::{
    Error, GetEntriesContext, RaftState, Result, Storage, StorageError,
    eraftpb::{self, Entry, Snapshot},
};
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet, VecDeque},
};

/// A log entry, with the checksum of the log up to and including it.
#[derive(Debug)]
struct StoredEntry {
    entry: Entry,
    checksum: Option<u32>,
}

/// Term and running checksum at a log index. Together they identify the log's content up to this
/// index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mark {
    pub(crate) term: u64,
    /// `None` if unknown. Then only the terms are compared, as in standard Raft.
    pub(crate) checksum: Option<u32>,
}

impl Mark {
    /// Whether two logs are equal up to this index.
    pub(crate) fn agrees(self, other: Self) -> bool {
        let same_content =
            self.checksum.zip(other.checksum).is_none_or(|(own, other)| own == other);
        self.term == other.term && same_content
    }
}

#[derive(Debug, Default)]
pub(crate) struct MemoryLog {
    /// Snapshot that precedes the first entry.
    start: SnapshotMeta,
    entries: VecDeque<StoredEntry>,
    bytes: usize,
    /// Hard state that the engine starts with.
    initial: HardState,
    /// Snapshots that are ready to be sent, by receiver.
    pub(crate) ready: BTreeMap<NodeId, SnapshotMeta>,
    /// Nodes that need a snapshot. In a `RefCell`, because the `raft` crate requests snapshots
    /// through `&self`.
    wanted: RefCell<BTreeSet<NodeId>>,
}

pub(crate) fn cost(entry: &Entry) -> usize {
    entry.data.len() + ENTRY_OVERHEAD_BYTES
}

/// Extends the running checksum by an entry. A different entry changes all later checksums.
pub(crate) fn chain(before: Option<u32>, entry: &Entry) -> Option<u32> {
    let mut hasher = crc32fast::Hasher::new_with_initial(before?);
    hasher.update(&entry.term.to_le_bytes());
    hasher.update(&entry.index.to_le_bytes());
    if let Some(checksum) = known_checksum(entry) {
        hasher.combine(&crc32fast::Hasher::new_with_initial_len(checksum, entry.data.len() as u64));
    } else {
        hasher.update(&entry.data);
        hasher.update(&entry.context);
    }
    Some(hasher.finalize())
}

impl MemoryLog {
    pub(crate) fn new(start: SnapshotMeta, entries: VecDeque<Entry>, initial: HardState) -> Self {
        let mut log = Self { start, initial, ..Self::default() };
        entries.into_iter().for_each(|entry| log.push(entry));
        log
    }

    fn push(&mut self, entry: Entry) {
        self.bytes += cost(&entry);
        let before = self.entries.back().map_or(self.start.checksum, |last| last.checksum);
        let checksum = chain(before, &entry);
        self.entries.push_back(StoredEntry { entry, checksum });
    }

    /// Size of all entries, including their overhead.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn start(&self) -> &SnapshotMeta {
        &self.start
    }

    pub(crate) fn last(&self) -> u64 {
        self.start.index + self.entries.len() as u64
    }

    /// Entries from this index on, except compacted ones.
    pub(crate) fn from(&self, index: u64) -> impl Iterator<Item = &Entry> {
        let skipped = index.saturating_sub(self.start.index + 1) as usize;
        self.entries.iter().skip(skipped).map(|stored| &stored.entry)
    }

    pub(crate) fn take_wanted(&self) -> BTreeSet<NodeId> {
        std::mem::take(&mut self.wanted.borrow_mut())
    }

    /// Appends entries. If they overwrite existing entries, returns the first overwritten index.
    pub(crate) fn append(&mut self, entries: &[Entry]) -> Option<u64> {
        let first = entries.first()?.index;
        assert!(first > self.start.index, "a compacted entry is committed and cannot change");
        assert!(first <= self.last() + 1, "the engine appends without gaps");
        let keep = (first - self.start.index - 1) as usize;
        let truncated = keep < self.entries.len();
        for old in self.entries.drain(keep..) {
            self.bytes -= cost(&old.entry);
        }
        entries.iter().for_each(|entry| self.push(entry.clone()));
        truncated.then_some(first)
    }

    /// Replaces the whole log by a snapshot.
    pub(crate) fn restart(&mut self, start: SnapshotMeta) {
        self.start = start;
        self.entries.clear();
        self.bytes = 0;
    }

    pub(crate) fn compact(&mut self, start: SnapshotMeta) {
        while self.entries.front().is_some_and(|stored| stored.entry.index <= start.index) {
            let stored = self.entries.pop_front().expect("the front was just seen");
            self.bytes -= cost(&stored.entry);
        }
        self.start = start;
    }

    pub(crate) fn term_at(&self, index: u64) -> Option<u64> {
        self.mark_at(index).map(|mark| mark.term)
    }

    /// `None` for an index that is compacted or beyond the end.
    pub(crate) fn mark_at(&self, index: u64) -> Option<Mark> {
        if index == self.start.index {
            return Some(Mark { term: self.start.term, checksum: self.start.checksum });
        }
        let at = index.checked_sub(self.start.index + 1)?;
        let stored = self.entries.get(at as usize)?;
        Some(Mark { term: stored.entry.term, checksum: stored.checksum })
    }
}

impl Storage for MemoryLog {
    fn initial_state(&self) -> Result<RaftState> {
        let HardState { term, vote, commit } = self.initial;
        let hard_state = eraftpb::HardState { term, vote, commit, ..Default::default() };
        Ok(RaftState::new(hard_state, self.start.members.state()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        if low <= self.start.index {
            return Err(Error::Store(StorageError::Compacted));
        }
        let max_size = max_size.into().unwrap_or(u64::MAX) as usize;
        let from = (low - self.start.index - 1) as usize;
        let until = (high - self.start.index - 1) as usize;
        let mut taken = Vec::new();
        let mut size = 0;
        for StoredEntry { entry, .. } in self.entries.range(from..until) {
            size += cost(entry);
            if !taken.is_empty() && size > max_size {
                break;
            }
            taken.push(entry.clone());
        }
        Ok(taken)
    }

    fn term(&self, index: u64) -> Result<u64> {
        if index < self.start.index {
            return Err(Error::Store(StorageError::Compacted));
        }
        self.term_at(index).ok_or(Error::Store(StorageError::Unavailable))
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.start.index + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.last())
    }

    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        let to = NodeId(to);
        match self.ready.get(&to) {
            // The log cannot continue from an older snapshot.
            Some(meta) if meta.index >= request_index.max(self.start.index) => {
                Ok(meta.clone().into_engine())
            }
            Some(_) | None => {
                self.wanted.borrow_mut().insert(to);
                Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{LARGE_BYTES_MIN, content::Content, raft::wire::entry_of};

    #[test]
    fn known_checksum_gives_the_same_chain() {
        let entry = entry_of(Content::Data(vec![7; LARGE_BYTES_MIN].into()));
        let plain = Entry { data: entry.data.clone(), ..Entry::default() };
        assert!(known_checksum(&entry).is_some());
        assert_eq!(chain(Some(5), &entry), chain(Some(5), &plain));
    }
}

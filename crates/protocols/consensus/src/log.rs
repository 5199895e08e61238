//! The log of Multi-Paxos and ZAB since the last compaction. It is held in memory, and every change
//! goes into the next disk write. The two engines differ only in the [`Stamp`] of an entry.

pub(crate) mod records;
mod snapshots;

use crate::{
    APPEND_BYTES_MAX, APPLY_BYTES_MAX, InspectedEntry, Members, MessageFault,
    codec::{ENTRY_BYTES, NUMBER_MAX, encode_onto},
    content::Content,
    replica::Replica,
};
use base::{Deferred, Engine, NodeId};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use snapshots::Transfer;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt::Debug,
};

/// Maximum number of entries that one check of the invariants visits, so that its cost does not
/// grow with the log.
const CHECKED_ENTRIES_MAX: usize = 16;

/// The numbers that a protocol stores with each entry. Stamps of later terms are greater.
pub(crate) trait Stamp:
    Copy + Debug + Default + Ord + Serialize + DeserializeOwned + Send + Sync + 'static
{
    const ENGINE: Engine;
    /// Whether the stamps of a log increase with the index.
    const INCREASES: bool;

    /// Stamp of the `number`th proposal of a term.
    fn new(term: u64, number: u64) -> Self;
    /// Term in which the entry was proposed.
    fn term(self) -> u64;
    /// Whether an uncommitted entry with this stamp is known to continue the entry `before` it,
    /// which is `None` for the first uncommitted entry. Only then may a last survivor keep it.
    fn continues(self, before: Option<Self>) -> bool;
    /// Whether a node whose newest term is `term` can have this stamp.
    fn is_possible(self, term: u64) -> bool;
    /// Adds the numbers besides the term.
    fn describe(self, entry: InspectedEntry) -> InspectedEntry;
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry<S> {
    pub(crate) stamp: S,
    pub(crate) content: Content,
}

impl<S: Stamp> Entry<S> {
    fn record(&self, index: u64) -> Vec<u8> {
        let bytes = Vec::with_capacity(ENTRY_BYTES + self.content.data_bytes());
        encode_onto(S::ENGINE, bytes, &(index, self))
    }

    pub(crate) fn inspect(&self, index: u64) -> InspectedEntry {
        self.stamp.describe(InspectedEntry::new(index, self.stamp.term(), &self.content))
    }
}

/// Stands for the log up to and including `index`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Snapshot<S> {
    pub(crate) index: u64,
    /// Greatest stamp up to `index`.
    pub(crate) stamp: S,
    pub(crate) members: Members,
}

impl<S: Stamp> Snapshot<S> {
    /// Validates the snapshot of a node whose newest term is `term`.
    pub(crate) fn check(&self, term: u64) -> Result<(), &'static str> {
        if !(1..=NUMBER_MAX).contains(&self.index) || !self.stamp.is_possible(term) {
            return Err("the index or term of the snapshot is out of range");
        }
        if self.members.is_joint() {
            return Err("the snapshot is inside a change of the members");
        }
        self.members.check()
    }
}

/// Invariant: `start.index` ≤ `applied` ≤ `commit` ≤ `last()`. Entries up to `commit` never change.
#[derive(Clone, Debug)]
pub(crate) struct Log<S> {
    start: Snapshot<S>,
    entries: VecDeque<Entry<S>>,
    bytes: usize,
    /// Indexes of the entries that change the members.
    changes: BTreeSet<u64>,
    commit: u64,
    applied: u64,
    /// Greatest term up to `applied`.
    applied_term: u64,
    /// Snapshots for other nodes, by receiver.
    transfers: BTreeMap<NodeId, Transfer>,
}

impl<S: Stamp> Log<S> {
    fn after(start: Snapshot<S>) -> Self {
        Self {
            entries: VecDeque::new(),
            bytes: 0,
            changes: BTreeSet::new(),
            commit: start.index,
            applied: start.index,
            applied_term: start.stamp.term(),
            transfers: BTreeMap::new(),
            start,
        }
    }

    /// The snapshot that precedes the first entry. Its index is 0 on a node that has not received
    /// the log yet.
    pub(crate) fn start(&self) -> &Snapshot<S> {
        &self.start
    }

    pub(crate) fn last(&self) -> u64 {
        self.start.index + self.entries.len() as u64
    }

    pub(crate) fn commit(&self) -> u64 {
        self.commit
    }

    pub(crate) fn applied(&self) -> u64 {
        self.applied
    }

    /// Estimated memory of all entries.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Last index up to which the disk has the same entries as the memory.
    pub(crate) fn durable(&self, replica: &Replica) -> u64 {
        let unpersisted = replica.writes.first_unpersisted();
        unpersisted.map_or(u64::MAX, |index| index.saturating_sub(1)).min(self.last())
    }

    /// `None` if the index is compacted or beyond the end.
    pub(crate) fn get(&self, index: u64) -> Option<&Entry<S>> {
        self.entries.get(usize::try_from(index.checked_sub(self.start.index + 1)?).ok()?)
    }

    /// Entries from this index on, except compacted ones.
    pub(crate) fn from(&self, index: u64) -> impl DoubleEndedIterator<Item = (u64, &Entry<S>)> {
        let first = index.max(self.start.index + 1);
        (first..self.last() + 1).map(|index| (index, self.get(index).expect("within the log")))
    }

    /// As many of the entries from `first` to `last` as fit into one message. At least one, if
    /// there is any.
    pub(crate) fn batch(&self, first: u64, last: u64) -> Vec<Entry<S>> {
        assert!(first > self.start.index, "entry {first} is compacted");
        let mut bytes = 0;
        let fits = |(index, entry): &(u64, &Entry<S>)| {
            bytes += entry.content.cost() as u64;
            *index <= last && (*index == first || bytes <= APPEND_BYTES_MAX)
        };
        self.from(first).take_while(fits).map(|(_, entry)| entry.clone()).collect()
    }

    /// The changes of the members that are not applied yet, with their indexes.
    pub(crate) fn pending_changes(&self) -> impl Iterator<Item = (u64, &[base::MemberChange])> {
        self.changes.range(self.applied + 1..).filter_map(|index| {
            match &self.get(*index)?.content {
                Content::Members(changes) => Some((*index, &changes[..])),
                Content::Data(_) => None,
            }
        })
    }

    /// Refuses further entries of a leader if the log has grown far beyond its limit.
    pub(crate) fn check_room(&self, replica: &Replica) -> Result<(), MessageFault> {
        let has_room = self.bytes <= 2 * replica.settings.log_bytes_max;
        if has_room { Ok(()) } else { Err(MessageFault::LogFull) }
    }

    /// Appends an entry, or replaces one that is not committed.
    pub(crate) fn put(&mut self, replica: &mut Replica, index: u64, entry: Entry<S>) {
        assert!(index > self.commit, "entry {index} is committed and cannot change");
        let stored = entry.clone();
        replica.writes.put_entry(index, Deferred::new(move || stored.record(index)));
        replica.writes.flush();
        self.put_in_memory(index, entry);
    }

    fn put_in_memory(&mut self, index: u64, entry: Entry<S>) {
        self.bytes += entry.content.cost();
        if entry.content.changes_members() {
            self.changes.insert(index);
        } else {
            self.changes.remove(&index);
        }
        if index == self.last() + 1 {
            return self.entries.push_back(entry);
        }
        let slot = &mut self.entries[(index - self.start.index - 1) as usize];
        self.bytes -= std::mem::replace(slot, entry).content.cost();
    }

    /// Removes the entries after `index`.
    pub(crate) fn truncate_after(&mut self, replica: &mut Replica, index: u64) {
        assert!(index >= self.commit, "entry {} is committed and cannot be removed", self.commit);
        for entry in self.entries.drain((index - self.start.index) as usize..) {
            self.bytes -= entry.content.cost();
        }
        self.changes.split_off(&(index + 1));
        replica.writes.put_truncation(index + 1);
        replica.writes.flush();
    }

    /// Raises the commit index. Returns whether it has changed.
    pub(crate) fn commit_through(&mut self, index: u64) -> bool {
        assert!(index <= self.last(), "entry {index} is committed, but missing");
        let is_new = index > self.commit;
        self.commit = self.commit.max(index);
        is_new
    }

    /// Applies a batch of entries that are committed and on this node's disk. `counts` receives the
    /// stamp of an entry and the greatest term before it; an entry that does not count is skipped.
    /// Returns whether there was any entry.
    pub(crate) fn apply(&mut self, replica: &mut Replica, counts: impl Fn(S, u64) -> bool) -> bool {
        let (before, end) = (self.applied, self.commit.min(self.durable(replica)));
        let mut bytes = 0;
        while self.applied < end && bytes < APPLY_BYTES_MAX {
            let index = self.applied + 1;
            let Entry { stamp, content } = self.get(index).expect("a committed entry is stored");
            match content {
                _ if !counts(*stamp, self.applied_term) => replica.skip(index),
                Content::Data(data) => replica.apply_data(index, stamp.term(), data.clone()),
                Content::Members(changes) => {
                    replica.apply_members(index, stamp.term(), replica.members().changed(changes));
                }
            }
            // Entries that the tables already contain cost nothing, so one batch restores the
            // members at start.
            if index >= replica.applied {
                bytes += content.cost() as u64;
            }
            (self.applied, self.applied_term) = (index, self.applied_term.max(stamp.term()));
        }
        if self.applied > before {
            replica.advance(self.applied, self.applied_term);
        }
        self.applied > before
    }

    /// The newest entries that are not applied yet. Applied entries never change.
    pub(crate) fn entries_to_check(&self) -> impl Iterator<Item = (u64, &Entry<S>)> {
        self.from(self.applied + 1).rev().take(CHECKED_ENTRIES_MAX)
    }

    pub(crate) fn check_invariants(&self) {
        assert!(self.start.index <= self.applied, "only applied entries are compacted");
        assert!(self.applied <= self.commit, "only committed entries are applied");
        assert!(self.commit <= self.last(), "committed entries are in the log");
        assert_eq!(self.bytes == 0, self.entries.is_empty(), "only entries take memory");
        for (index, entry) in self.entries_to_check() {
            let is_indexed = self.changes.contains(&index);
            assert_eq!(is_indexed, entry.content.changes_members(), "member changes are indexed");
        }
    }

    /// The entries from `index` on whose current content is on disk, and the index at which the
    /// disk's log ends.
    pub(crate) fn inspect(&self, replica: &Replica, index: u64) -> (Vec<InspectedEntry>, u64) {
        let durable = self.durable(replica);
        let entries = self.from(index).take_while(|(index, _)| *index <= durable);
        let entries = entries.filter(|(_, entry)| entry.stamp != S::default());
        (entries.map(|(index, entry)| entry.inspect(index)).collect(), durable)
    }
}

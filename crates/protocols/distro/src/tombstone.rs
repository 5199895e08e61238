//! Tombstones: deleted records, remembered for a while so that delayed messages cannot resurrect
//! them.

use crate::Version;
use alloc::collections::BTreeMap;
use base::{Duration, Instant};

/// Usual lifetime of a tombstone. A node that was disconnected for longer may bring the deleted
/// record back. If the record's owner is still running, the owner then deletes it again.
pub const TOMBSTONE_KEEP_TIME: Duration = Duration::from_secs(600);

/// Maximum number of tombstones. Above it, the oldest ones are dropped early.
pub const TOMBSTONES_MAX: usize = 200_000;

/// The deletions of the last `TOMBSTONE_KEEP_TIME`.
#[derive(Debug)]
pub(crate) struct Tombstones<K> {
    by_key: BTreeMap<K, (Version, Instant)>,
    /// Expiry times, oldest first. A key that was deleted repeatedly has several entries. This is a
    /// map by sequence number, because a `VecDeque` copies its entries when it grows.
    queue: BTreeMap<u64, (Instant, K)>,
    keep_time: Duration,
}

impl<K: Ord + Clone> Tombstones<K> {
    pub(crate) fn new() -> Self {
        Self { by_key: BTreeMap::new(), queue: BTreeMap::new(), keep_time: TOMBSTONE_KEEP_TIME }
    }

    /// Extends the lifetime of later tombstones.
    pub(crate) fn keep_at_least(&mut self, time: Duration) {
        self.keep_time = self.keep_time.max(time);
    }

    pub(crate) fn version(&self, key: &K) -> Option<Version> {
        self.by_key.get(key).map(|(version, _)| *version)
    }

    pub(crate) fn insert(&mut self, now: Instant, key: K, version: Version) {
        let until = now.after(self.keep_time);
        self.by_key.insert(key.clone(), (version, until));
        let number = self.queue.last_key_value().map_or(0, |(last, _)| last + 1);
        self.queue.insert(number, (until, key));
        if self.queue.len() > TOMBSTONES_MAX {
            self.collect_oldest();
        }
    }

    /// Removes the tombstone of a record that has a newer state. Returns its version.
    pub(crate) fn remove(&mut self, key: &K) -> Option<Version> {
        self.by_key.remove(key).map(|(version, _)| version)
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.queue.first_key_value().map(|(_, (until, _))| *until)
    }

    /// Drops expired tombstones, at most `count_max` of them.
    pub(crate) fn collect(&mut self, now: Instant, count_max: usize) {
        for _ in 0..count_max {
            match self.deadline() {
                Some(until) if until <= now => self.collect_oldest(),
                Some(_) | None => return,
            }
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.by_key.len()
    }

    fn collect_oldest(&mut self) {
        let Some((_, (until, key))) = self.queue.pop_first() else { return };
        if self.by_key.get(&key).is_some_and(|(_, at)| *at == until) {
            self.by_key.remove(&key);
        }
    }
}

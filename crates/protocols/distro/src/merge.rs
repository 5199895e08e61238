//! Merges states from other nodes and from the warm-start snapshot.

use crate::{Change, Deletion, Distro, Entry, Key, Reason, Record, RecordState, Version};
use base::{HybridTime, Instant, NodeId, Now};
use core::cmp::Ordering;

/// Highest hybrid time accepted in a record (about 2200 years after 1970). It leaves room to issue
/// greater ones.
pub const HYBRID_TIME_MAX: HybridTime = HybridTime(1 << 62);

impl<K: Key, V: Clone> Distro<K, V> {
    pub(crate) fn merge(&mut self, now: Now, from: NodeId, record: Record<K, V>) {
        if record.version.incarnation.at > HYBRID_TIME_MAX {
            return;
        }
        match self.known_version(&record.key).cmp(&Some(record.version)) {
            Ordering::Less if self.is_refused(&record) => {
                self.reassert(now, record.key, record.version);
            }
            Ordering::Less => self.accept(now, record),
            Ordering::Equal => {}
            // The sender has an outdated state, so it gets the newer one.
            Ordering::Greater => self.resend(from, record.key),
        }
    }

    pub(crate) fn restore(&mut self, now: Now, record: Record<K, V>) {
        let junk = record.version.incarnation.at > HYBRID_TIME_MAX;
        if junk || self.known_version(&record.key) >= Some(record.version) {
            return;
        }
        // A long restore goes on after `OwnerAlive`, whose scan does not come back for later
        // records.
        if record.version.incarnation.node != self.node
            && self.orphaned_since(now.instant, record.version.incarnation).is_none()
        {
            return self.accept(now, record);
        }
        self.clock.observe(now, record.version.incarnation.at);
        let Record { key, version, value } = record;
        match value {
            Some(value) => self.put_orphan(now.instant, key, version, value, now.instant),
            None => self.mark_deleted(now, key, version),
        }
    }

    fn accept(&mut self, now: Now, record: Record<K, V>) {
        let incarnation = record.version.incarnation;
        self.clock.observe(now, incarnation.at);
        let Record { key, version, value } = record;
        let Some(value) = value else { return self.mark_deleted(now, key, version) };
        if let Some(last_seen) = self.orphaned_since(now.instant, incarnation) {
            // After a partition, the states of an owner can arrive before the news that it is
            // alive. They must not hide a record that this node had reason to list.
            let known = self.last_sign_of_life(now.instant, &key);
            let last_seen = known.map_or(last_seen, |known| known.max(last_seen));
            return self.put_orphan(now.instant, key, version, value, last_seen);
        }
        let state = RecordState::Living;
        self.put(key.clone(), Entry { version, value, last_seen: now.instant, state });
        self.notify(key, Change::Written);
    }

    /// Last sign of life of the stored record: `now` if its owner is alive.
    fn last_sign_of_life(&self, now: Instant, key: &K) -> Option<Instant> {
        let entry = self.entries.get(key)?;
        let has_owner = self.orphaned_since(now, entry.version.incarnation).is_none();
        Some(if has_owner { now } else { entry.last_seen })
    }

    /// Whether to reject a state although its version is newer.
    fn is_refused(&self, record: &Record<K, V>) -> bool {
        let is_connected = record.key.connected_node() == Some(self.node);
        self.issued(record.version.incarnation)
            || self.is_foreign_expiry(record)
            || is_connected && self.entries.get(&record.key).is_some_and(|entry| self.owns(entry))
    }

    /// Rejects a remote state by writing the local one again with a greater version.
    ///
    /// The owner knows every state that it has created. So a newer or unknown state with one of its
    /// own incarnations is either corrupt, or a deleted record that another node kept after the
    /// owner's tombstone had expired. Accepting the state would resurrect a deleted record, and
    /// ignoring it would leave it on the other node.
    ///
    /// If the client is connected to this node, a remote deletion is wrong as well: the other node
    /// mistook the record for an orphan, because this node was unreachable.
    fn reassert(&mut self, now: Now, key: K, received: Version) {
        let version = match self.entries.get(&key) {
            Some(entry) if !self.owns(entry) => return,
            Some(_) | None => self.issue(now, Some(received)),
        };
        match self.entries.get(&key).cloned() {
            // `last_seen` stays, because this is no sign of life of the client.
            Some(entry) => {
                self.put(key.clone(), Entry { version, ..entry });
                self.broadcast(&key);
                self.notify(key, Change::Written);
            }
            // This node has forgotten the reason, so it gives the one that claims least.
            None => self.write_deletion(now, key, Deletion { version, reason: Reason::Lost }),
        }
    }
}

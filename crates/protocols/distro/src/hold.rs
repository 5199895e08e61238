//! Self-preservation: while a node is silent, orphans stay listed for longer. Their clients may
//! still be connected to that node, or may have moved there.

use crate::{Distro, Key, Reason, Record, RecordState, format, orphan::Sweep};
use alloc::collections::BTreeMap;
use base::{Duration, Instant, NodeId};

/// Time after the last silence in which deletions from the other side may still arrive.
const HEALING_TIME: Duration = Duration::from_secs(30);

/// The silent nodes, and for how long orphans are held because of them. The default holds nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holds {
    /// Longest time for which an orphan is held after its last sign of life.
    pub time: Duration,
    /// Each silent node, with the start of its silence plus `time`.
    pub ends: BTreeMap<NodeId, Instant>,
    /// After a silent node has returned, orphans of clients without a connection are held until
    /// this time. The other side may have served such a client under an older version, which loses
    /// against the orphan. Only the client's next request then gives the record an owner.
    pub adoption_until: Option<Instant>,
}

impl Holds {
    /// End of the hold for an orphan of `owner`; `None` if no node is silent.
    ///
    /// It is never later than the end for the newest silence. A restart or a relay renews
    /// `last_seen`, and could otherwise keep a dead record listed for ever.
    pub(crate) fn end_for(&self, owner: NodeId, last_seen: Instant) -> Option<Instant> {
        let latest = *self.ends.values().max()?;
        Some(self.ends.get(&owner).copied().unwrap_or(latest.min(last_seen.after(self.time))))
    }

    /// End of the hold for an orphan that waits for its adoption after a silence.
    pub(crate) fn end_of_adoption(&self, key: &impl Key, last_seen: Instant) -> Option<Instant> {
        let until = self.adoption_until.filter(|_| key.connected_node().is_none())?;
        Some(until.min(last_seen.after(self.time)))
    }
}

impl<K: Key, V: Clone> Distro<K, V> {
    /// Whether this deletion only says that the other side of a partition has not heard a client
    /// which this side serves.
    ///
    /// Both sides can own the record of a client without a connection. Its expiry on one side must
    /// not remove it on the other.
    pub(crate) fn is_foreign_expiry(&self, record: &Record<K, V>) -> bool {
        let is_healing = !self.holds.ends.is_empty() || self.stepped < self.healing_until;
        let is_expiry = record.value.is_none()
            && format::decode(&record.key, record.version).reason == Reason::Lost
            && record.key.connected_node().is_none();
        is_healing
            && is_expiry
            && self.entries.get(&record.key).is_some_and(|entry| {
                entry.state == RecordState::Living
                    && entry.version.incarnation.node != record.version.incarnation.node
            })
    }

    pub(crate) fn set_holds(&mut self, holds: Holds) {
        // A held copy must meet its tombstone when the partition heals.
        self.tombstones.keep_at_least(holds.time.saturating_mul(2));
        if !self.holds.ends.is_empty() {
            self.healing_until = self.stepped.after(HEALING_TIME);
        }
        self.holds = holds;
        if !self.orphans.is_empty() && self.sweeps.back() != Some(&Sweep::of_all()) {
            self.sweeps.push_back(Sweep::of_all());
        }
    }
}

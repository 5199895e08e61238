//! Self-preservation: while a node is silent, orphans stay listed for longer. Their clients may still be connected to that
//! node, or may have moved there.

use crate::{Distro, Key, orphan::Sweep};
use alloc::collections::BTreeMap;
use base::{Duration, Instant, NodeId};

/// The silent nodes, and for how long orphans are held because of them. The default holds nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holds {
    /// Longest time for which an orphan is held after its last sign of life.
    pub time: Duration,
    /// Each silent node, with the start of its silence plus `time`.
    pub ends: BTreeMap<NodeId, Instant>,
}

impl Holds {
    /// End of the hold for an orphan of `owner`; `None` if no node is silent.
    ///
    /// It is never later than the end for the newest silence. A restart or a relay renews `last_seen`, and could otherwise
    /// keep a dead record listed for ever.
    pub(crate) fn end_for(&self, owner: NodeId, last_seen: Instant) -> Option<Instant> {
        let latest = *self.ends.values().max()?;
        Some(self.ends.get(&owner).copied().unwrap_or(latest.min(last_seen.after(self.time))))
    }
}

impl<K: Key, V: Clone> Distro<K, V> {
    pub(crate) fn set_holds(&mut self, holds: Holds) {
        // A held copy must meet its tombstone when the partition heals.
        self.tombstones.keep_at_least(holds.time.saturating_mul(2));
        self.holds = holds;
        if !self.orphans.is_empty() && self.sweeps.back() != Some(&Sweep::of_all()) {
            self.sweeps.push_back(Sweep::of_all());
        }
    }
}

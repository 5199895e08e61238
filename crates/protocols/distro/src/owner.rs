//! Liveness of the owners, which decides whether their records are orphans.

use crate::{Distro, Incarnation, Key, ORPHAN_LISTED_TIME, Version, orphan::Sweep};
use base::{HybridTime, Instant, NodeId};

/// Liveness of one owner, as known to this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    /// The owner is alive. Its records with an incarnation up to `generation` are from earlier
    /// runs, so they are orphans.
    Alive {
        /// Start time of the current generation, by the owner's hybrid clock.
        generation: HybridTime,
        /// Time at which this node learned of the generation.
        since: Instant,
    },
    /// The owner is down.
    Gone {
        /// Last sign of life, seen by any node.
        last_seen: Instant,
    },
}

impl<K: Key, V: Clone> Distro<K, V> {
    pub(crate) fn owner_gone(&mut self, owner: NodeId, last_seen: Instant) {
        self.set_owner_state(owner, Owner::Gone { last_seen });
    }

    pub(crate) fn owner_alive(&mut self, since: Instant, owner: NodeId, generation: HybridTime) {
        match self.owners.get(&owner) {
            Some(Owner::Alive { generation: known, .. }) if *known >= generation => {}
            Some(_) | None => self.set_owner_state(owner, Owner::Alive { generation, since }),
        }
    }

    fn set_owner_state(&mut self, owner: NodeId, state: Owner) {
        if owner != self.node && self.owners.insert(owner, state) != Some(state) {
            self.sweeps.push_back(Sweep::new(owner));
        }
    }

    /// Time since which the records of this incarnation have been orphans. `None` if the generation
    /// that issued the incarnation is still running.
    ///
    /// An unknown owner counts as down. This happens when a third node has relayed the record. If
    /// the owner is alive, `OwnerAlive` follows soon.
    pub(crate) fn orphaned_since(&self, now: Instant, incarnation: Incarnation) -> Option<Instant> {
        if incarnation.node == self.node {
            // A peer may have held the record for minutes. Its client has had all that time to
            // return.
            let since = now.min(self.started.after(ORPHAN_LISTED_TIME));
            return (!self.issued(incarnation)).then_some(since);
        }
        match self.owners.get(&incarnation.node) {
            Some(Owner::Alive { generation, since }) => {
                (incarnation.at <= *generation).then_some(*since)
            }
            Some(Owner::Gone { last_seen }) => Some(*last_seen),
            None => Some(now),
        }
    }

    pub(crate) fn issued(&self, incarnation: Incarnation) -> bool {
        incarnation.node == self.node && incarnation.at > self.generation
    }

    /// Newest known version of the record, including tombstones.
    pub(crate) fn known_version(&self, key: &K) -> Option<Version> {
        self.entries.get(key).map(|entry| entry.version).or_else(|| self.tombstones.version(key))
    }
}

//! Assertions on the state of one node. The numbers refer to the invariants in `lib.rs`.

use crate::{Acks, AssignedRole, LEASE, Map, SLOTS, Shard, Shards, StoreName, stores::LocalStore};
use std::collections::BTreeSet;

impl Shards {
    /// Asserts the invariants that one node can check alone. Tests and the simulator call it after
    /// each step. A server never does, so bad input cannot trigger these assertions in production.
    ///
    /// # Panics
    /// If an invariant is broken.
    pub fn check_invariants(&self) {
        let checked = self.checked_version.replace(self.map.version);
        assert!(checked <= self.map.version, "the map never goes back (2)");
        if checked < self.map.version {
            self.map.check_invariants();
        }
        assert_eq!(self.view.map.version, self.map.version, "the newest map is published");
        assert_eq!(self.leading.is_some(), self.leader == Some(self.me), "only the leader plans");
        for (number, store) in &self.stores {
            self.check_store(StoreName { node: self.me, number: *number }, store);
        }
    }

    fn check_store(&self, name: StoreName, store: &LocalStore) {
        let order = store.order.as_ref().expect("a store that has reported has an order");
        if let Some(leadership) = &store.leadership {
            let shard = &self.map.shards[&leadership.shard];
            let primary = shard.primary.map(|primary| (primary.store, primary.run));
            assert_eq!(leadership.epoch, shard.epoch, "a leadership ends with its epoch (2)");
            assert_eq!(primary, Some((name, order.run)), "an epoch belongs to one run (1)");
        }
        assert!(
            self.is_caught_up || order.role == AssignedRole::Wait,
            "an old map assigns no role"
        );
        match &order.role {
            AssignedRole::Wait => {}
            AssignedRole::Follow(primary, _) => {
                assert_ne!(*primary, name, "no store follows itself")
            }
            AssignedRole::Lead(leading) => {
                let leadership = store.leadership.as_ref().expect("only a primary leads (1)");
                let shard = &self.map.shards[&leadership.shard];
                let are_awaited = shard.in_sync.iter().all(|it| leading.awaited.contains(it));
                assert_eq!(leading.epoch, leadership.epoch, "a store leads the current epoch (1)");
                assert_eq!(
                    Some(leading.lease_end),
                    leadership.lease.end(),
                    "voters grant leases (2)"
                );
                assert!(leading.lease_end <= self.now.instant.after(LEASE), "a lease is short (2)");
                assert!(are_awaited, "writes wait for every replica that is in sync (4)");
                assert!(
                    !shard.is_frozen || !leading.has_replica,
                    "a frozen shard takes no write (3)"
                );
            }
        }
    }
}

impl Map {
    fn check_invariants(&self) {
        assert!(self.is_valid(), "other nodes accept the map");
        let mut placed = BTreeSet::new();
        for shard in self.shards.values() {
            self.check_shard(shard);
            for store in &shard.stores {
                let is_first = placed.insert(store);
                assert!(is_first, "a store belongs to one shard");
            }
        }
        for cache in self.caches.keys() {
            self.check_slots(cache);
        }
        let mut moving = BTreeSet::new();
        for (id, open) in &self.moves.open {
            for shard in [open.from, open.to] {
                let is_first = moving.insert(shard);
                assert!(is_first, "a shard takes part in one move at a time");
                assert!(self.shards[&shard].epoch < *id, "a promotion cancels a move");
            }
        }
        if let Some(switch) = self.switches.open() {
            assert_eq!(switch.id, self.version, "any change of the map cancels a switch");
        }
    }

    fn check_shard(&self, shard: &Shard) {
        assert!(self.caches.contains_key(&shard.cache), "a shard belongs to a cache");
        assert!(shard.version <= self.version, "a changed shard changes the map's version (5)");
        assert!(shard.epoch <= shard.version, "a promotion changes the shard's version (5)");
        assert_eq!(shard.primary.is_some(), shard.epoch.0 > 0, "an epoch has a primary (1)");
        match shard.floor {
            Some(floor) => {
                assert_eq!(floor.lineage, shard.lineage, "the floor is in the shard's stream (3)");
                assert!(floor.epoch <= shard.epoch, "the primary can reach the floor (3)");
            }
            None => assert!(shard.primary.is_none(), "a shard with a primary has a floor (3)"),
        }
        if shard.is_frozen {
            assert!(shard.in_sync.is_empty(), "a frozen shard has no replica in sync (3)");
            assert!(self.policy(shard).acks.needs_replica(), "a frozen shard takes no write (3)");
        }
        if shard.is_linearizable {
            assert_eq!(self.policy(shard).acks, Acks::Durable, "writes wait for the disks (4)");
        }
    }

    fn check_slots(&self, cache: &str) {
        let mut ranges: Vec<_> = self.shards_of(cache).flat_map(|(_, it)| &it.slots).collect();
        ranges.sort_unstable();
        let mut next = 0;
        for (first, last) in ranges {
            assert_eq!(*first, next, "each slot has exactly one owner");
            next = last + 1;
        }
        assert_eq!(next, SLOTS, "the last slots have an owner");
    }
}

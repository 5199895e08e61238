//! The invariants of the crate. They are checked against the committed log and the stores, never
//! against a node's opinion.
//!
//! A lost write needs many coincidences, so the laws check the evidence too: a lease counts whether
//! or not a client writes, and a wrong answer of a voter whether or not it completes a majority.

use super::store::{Store, Write};
use crate::{
    Acks, Cause, Command, Epoch, LEASE, Lineage, Map, Message, Primary, Run, Shard, StoreName,
    message::{Body, Grant},
};
use base::{Instant, LogIndex, NodeId};
use std::collections::BTreeMap;

type Stores = BTreeMap<StoreName, Store>;

#[derive(Default)]
pub struct Laws {
    /// The map after all committed entries.
    pub map: Map,
    /// Every version of the map.
    maps: BTreeMap<LogIndex, Map>,
    /// The entries that have changed the map.
    effective: Vec<Command>,
    /// The primary of every epoch.
    pub primaries: BTreeMap<Epoch, Primary>,
    /// The epochs that have had a lease, with their last acknowledged write.
    pub epochs: BTreeMap<Epoch, Option<Write>>,
    /// For each shard, the last write that its replicas must have. A store with this write has all
    /// earlier ones.
    promised: BTreeMap<Lineage, Write>,
    /// For each shard, the last epoch that has begun with a recorded loss.
    losses: BTreeMap<Lineage, Epoch>,
    /// The shard of every epoch.
    lineages: BTreeMap<Epoch, Lineage>,
    /// For each shard, the last epoch that has had a lease.
    leased: BTreeMap<Lineage, Epoch>,
    /// For each voter and shard, the real time of its last confirmation of each epoch. Unlike the
    /// voter's own record, it survives a restart.
    confirmed: BTreeMap<(NodeId, Lineage), BTreeMap<Epoch, Instant>>,
}

impl Laws {
    /// Invariants 3 and 5.
    pub fn commit(&mut self, index: LogIndex, command: &Command, stores: &Stores) {
        let before = self.map.clone();
        if !self.map.apply(index, command.clone()) {
            return assert_eq!(self.map, before, "a refused entry has changed the map");
        }
        assert!(!self.effective.contains(command), "an entry took effect twice: {command:?}");
        self.effective.push(command.clone());
        self.maps.insert(index, self.map.clone());
        for (id, shard) in self.map.shards.iter().filter(|(_, shard)| shard.epoch == index) {
            let primary = shard.primary.expect("an epoch has a primary");
            self.primaries.insert(index, primary);
            self.lineages.insert(index, shard.lineage);
            if primary.cause == Cause::Loss {
                self.losses.insert(shard.lineage, index);
                self.promised.remove(&shard.lineage);
            } else {
                check_successor(&before.shards[id], primary);
            }
        }
        self.check_replicas(stores);
    }

    /// Whether it comes from the log, from rows or from gossip, a map equals the committed one of
    /// its version.
    pub fn check_map(&self, map: &Map) {
        assert_eq!(Some(map), self.maps.get(&map.version), "a map was never committed");
    }

    /// Invariant 1. Writes that a crash has taken from the new primary are beyond the promise.
    pub fn begin_epoch(&mut self, name: StoreName, store: &Store, lineage: Lineage, epoch: Epoch) {
        let owner: (StoreName, Run) = (self.primaries[&epoch].store, self.primaries[&epoch].run);
        assert_eq!((name, store.run), owner, "epoch {epoch} is led by another run");
        if self.promised.get(&lineage).is_some_and(|it| !store.has(*it) && store.has_lost(*it)) {
            self.promised.remove(&lineage);
        }
    }

    /// Checks a message when it is sent, because it may arrive at any later time.
    pub fn check_message(&mut self, now: Instant, from: NodeId, it: &Message, stores: &Stores) {
        if let Body::Confirm { grants, .. } = &it.body {
            for grant in grants {
                self.check_grant(now, from, *grant, stores);
            }
        }
    }

    /// A voter's part in invariant 2: it never supports two epochs of a shard at once.
    fn check_grant(&mut self, now: Instant, voter: NodeId, grant: Grant, stores: &Stores) {
        let Grant { epoch, is_vote } = grant;
        let confirmed = self.confirmed.entry((voter, self.lineages[&epoch])).or_default();
        confirmed.insert(epoch, now);
        for (other, at) in confirmed {
            assert!(*other <= epoch, "a voter went back: {voter} to {epoch} at {now}");
            let is_supported = *other < epoch
                && now.since(*at) < LEASE
                && stores[&self.primaries[other].store].leads(*other);
            assert!(!is_vote || !is_supported, "a voter voted early: {voter} at {now}");
        }
    }

    /// Invariant 2, after a store has obeyed an order. Only then can a lease begin or grow. A
    /// paused store counts, because it may resume at any moment.
    pub fn check_lease(&mut self, now: Instant, name: StoreName, stores: &Stores) {
        let store = &stores[&name];
        let Some(lease) = store.lease(now) else { return };
        let holds = |store: &Store| store.lease(now).is_some_and(|it| it.lineage == lease.lineage);
        let holders: Vec<_> = stores.iter().filter(|it| holds(it.1)).map(|it| it.0).collect();
        assert!(holders.len() == 1, "two leases at {now}: {holders:?}");
        let last = self.leased.insert(lease.lineage, lease.epoch);
        assert!(last <= Some(lease.epoch), "the replaced {name:?} has a lease again at {now}");
        if self.epochs.contains_key(&lease.epoch) {
            return;
        }
        self.epochs.insert(lease.epoch, None);
        let Primary { cause, position, .. } = self.primaries[&lease.epoch];
        let former = position.filter(|_| cause == Cause::Handover).map(|it| it.epoch);
        if let Some(write) = former.and_then(|epoch| *self.epochs.get(&epoch)?) {
            assert!(store.has(write), "a handover has lost {write:?} at {now}");
        }
        let is_excused = self.losses.get(&lease.lineage).is_some_and(|loss| *loss > lease.epoch);
        if let Some(write) = self.promised.get(&lease.lineage).filter(|_| !is_excused) {
            assert!(store.has(*write), "the new primary {name:?} lacks {write:?} at {now}");
        }
    }

    pub fn acknowledge(&mut self, lineage: Lineage, acks: Acks, write: Write, stores: &Stores) {
        self.epochs.insert(write.epoch, Some(write));
        let is_replaced = self.losses.get(&lineage).is_some_and(|loss| *loss > write.epoch);
        if acks == Acks::Replica && !is_replaced {
            self.promised.insert(lineage, write);
            self.check_replicas(stores);
        }
    }

    /// Invariant 4: each listed replica has received the last acknowledged write.
    pub fn check_replicas(&self, stores: &Stores) {
        if self.promised.is_empty() {
            return;
        }
        for shard in self.map.shards.values() {
            let Some(write) = self.promised.get(&shard.lineage) else { continue };
            if shard.is_frozen {
                let floor = shard.floor.map(|floor| (floor.epoch, floor.offset));
                assert!(
                    Some((write.epoch, write.offset)) <= floor,
                    "a frozen shard has acknowledged {write:?}"
                );
            }
            for name in &shard.in_sync {
                let has_received = stores[name].has(*write) || stores[name].has_lost(*write);
                assert!(has_received, "a listed replica lacks a write: {name:?}, {write:?}");
            }
        }
    }
}

/// Does not call [`Shard::is_eligible`], because that is under test.
fn check_successor(before: &Shard, new: Primary) {
    let (Some(old), Some(floor)) = (before.primary, before.floor) else { return };
    let is_listed = old.store == new.store || before.in_sync.contains(&new.store);
    assert!(is_listed || before.is_frozen, "promoted although not in sync: {new:?}");
    let reaches_floor = new.position.is_some_and(|it| {
        it.lineage == floor.lineage && (it.epoch, it.offset) >= (floor.epoch, floor.offset)
    });
    assert!(reaches_floor, "promoted below the floor {floor:?}: {new:?}");
}

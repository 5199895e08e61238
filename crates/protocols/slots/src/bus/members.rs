//! All known stores.

use super::member::Member;
use crate::{NodeFlags, SlotSet, StoreId};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::{Index, IndexMut};

/// Maximum number of known stores. Redis recommends at most 1000. Further stores are ignored.
pub const MEMBERS_LEN_MAX: usize = 2000;

/// Known stores by id. No slot has two owners.
#[derive(Clone, Debug)]
pub struct Members {
    me: StoreId,
    map: BTreeMap<StoreId, Member>,
}

impl Members {
    pub fn new(myself: Member) -> Self {
        Self { me: myself.id, map: BTreeMap::from([(myself.id, myself)]) }
    }

    pub fn me(&self) -> &Member {
        &self[self.me]
    }

    pub fn me_mut(&mut self) -> &mut Member {
        let me = self.me;
        &mut self[me]
    }

    pub fn len(&self) -> usize {
        self.map.len()
    }

    pub fn get(&self, id: StoreId) -> Option<&Member> {
        self.map.get(&id)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Member> {
        self.map.values()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Member> {
        self.map.values_mut()
    }

    /// Ids of all other stores.
    pub fn others(&self) -> Vec<StoreId> {
        self.map.keys().copied().filter(|id| *id != self.me).collect()
    }

    /// Adds a store, unless there are too many.
    pub fn insert(&mut self, member: Member) -> bool {
        let fits = self.map.len() < MEMBERS_LEN_MAX;
        if fits {
            self.map.insert(member.id, member);
        }
        fits
    }

    /// Removes a store and all references to it.
    pub fn remove(&mut self, id: StoreId) -> Option<Member> {
        let removed = self.map.remove(&id)?;
        for member in self.map.values_mut() {
            member.failure_reports.remove(&id);
            if member.primary == Some(id) {
                member.primary = None;
            }
        }
        if let Some(primary) = removed.primary {
            self.clear_migration_target(primary);
        }
        Some(removed)
    }

    /// Gives a store another id: the real one after a handshake, or a new one after a reset.
    pub fn rename(&mut self, old: StoreId, new: StoreId) {
        if let Some(mut member) = self.map.remove(&old) {
            member.id = new;
            self.map.insert(new, member);
        }
        if self.me == old {
            self.me = new;
        }
    }

    pub fn replicas(&self, primary: StoreId) -> impl Iterator<Item = &Member> {
        self.map.values().filter(move |member| member.primary == Some(primary))
    }

    /// Primary of the shard to which `member` belongs. It can be `member` itself.
    pub fn shard_primary<'a>(&'a self, member: &'a Member) -> &'a Member {
        member.primary.map_or(member, |primary| &self[primary])
    }

    pub fn voters(&self) -> impl Iterator<Item = &Member> {
        self.map.values().filter(|member| member.is_voter())
    }

    /// Number of voters that form a majority.
    pub fn quorum(&self) -> usize {
        self.voters().count() / 2 + 1
    }

    /// Whether a majority of the voters is neither suspected nor failed.
    pub fn has_majority(&self) -> bool {
        self.voters().filter(|voter| !voter.flags.any(NodeFlags::FAILING)).count() >= self.quorum()
    }

    /// Slots that have an owner.
    pub fn owned_slots(&self) -> SlotSet {
        self.map.values().fold(SlotSet::default(), |owned, member| &owned | &member.slots)
    }

    /// Changes the owner of `slots`.
    pub fn assign(&mut self, slots: &SlotSet, owner: Option<StoreId>) {
        let any_replica = self.map.values().any(|member| member.primary.is_some());
        for member in self.map.values_mut() {
            if Some(member.id) == owner {
                if member.slots.is_empty() && !slots.is_empty() && any_replica {
                    member.flags.set(NodeFlags::MIGRATE_TO, true);
                }
                member.slots = &member.slots | slots;
            } else if !member.slots.is_empty() {
                member.slots = &member.slots - slots;
            }
        }
    }

    /// Makes a store a primary. Returns `false` if it already was a primary.
    pub fn promote(&mut self, id: StoreId) -> bool {
        let is_me = id == self.me;
        let member = &mut self[id];
        if member.is_primary() {
            return false;
        }
        let primary = member.primary.take();
        member.flags.set(NodeFlags::REPLICA, false);
        member.flags.set(NodeFlags::PRIMARY, true);
        if let Some(primary) = primary {
            member.flags.set(NodeFlags::MIGRATE_TO, !is_me);
            self.clear_migration_target(primary);
        }
        true
    }

    /// Makes a store a replica, of `primary` if that is known. Returns whether this changes
    /// anything.
    pub fn demote(&mut self, id: StoreId, primary: Option<StoreId>) -> bool {
        let primary = primary.filter(|primary| self.map.contains_key(primary) && *primary != id);
        let member = &mut self[id];
        let previous = member.primary;
        let changed = member.is_primary() || (primary.is_some() && previous != primary);
        member.flags.set(NodeFlags::PRIMARY | NodeFlags::MIGRATE_TO, false);
        member.flags.set(NodeFlags::REPLICA, true);
        member.primary = primary.or(previous);
        if let Some(primary) = primary {
            self[primary].flags.set(NodeFlags::MIGRATE_TO, true);
            if let Some(previous) = previous {
                self.clear_migration_target(previous);
            }
        }
        changed
    }

    /// Clears `MIGRATE_TO` if the primary has no replicas left. The last replica has left on
    /// purpose, so no other replica should migrate to this primary.
    fn clear_migration_target(&mut self, primary: StoreId) {
        if self.replicas(primary).next().is_none()
            && let Some(member) = self.map.get_mut(&primary)
        {
            member.flags.set(NodeFlags::MIGRATE_TO, false);
        }
    }
}

impl Index<StoreId> for Members {
    type Output = Member;

    fn index(&self, id: StoreId) -> &Member {
        &self.map[&id]
    }
}

impl IndexMut<StoreId> for Members {
    fn index_mut(&mut self, id: StoreId) -> &mut Member {
        self.map.get_mut(&id).expect("members are referred to only while they are listed")
    }
}

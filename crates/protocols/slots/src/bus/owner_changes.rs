//! The latest change of the owner of each slot, for operators. It is not saved in the nodes file.

use super::Bus;
use crate::{SLOTS, SlotSet, StoreId};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use journal::OwnerCause;

/// A change of the owner of a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnerChange {
    /// Time at which this store has made or received the change, in Unix milliseconds.
    pub unix_ms: u64,
    /// Owner before the change.
    pub previous: Option<StoreId>,
    /// Reason of the change.
    pub cause: OwnerCause,
}

/// The latest change for each range of slots. The key is the first slot of a range, and each range
/// ends where the next one begins.
#[derive(Debug, Default)]
pub struct OwnerChanges(BTreeMap<u16, Option<OwnerChange>>);

impl OwnerChanges {
    fn get(&self, slot: u16) -> Option<OwnerChange> {
        *self.0.range(..=slot).next_back()?.1
    }

    fn set(&mut self, slots: &SlotSet, change: OwnerChange) {
        for (first, last) in slots.ranges() {
            if usize::from(last) + 1 < SLOTS {
                self.0.insert(last + 1, self.get(last + 1));
            }
            let covered: Vec<u16> = self.0.range(first..=last).map(|(slot, _)| *slot).collect();
            for slot in covered {
                self.0.remove(&slot);
            }
            self.0.insert(first, Some(change));
        }
    }
}

impl Bus {
    /// The change that gave a slot its present owner. `None` if the slot has no owner, or if its
    /// owner has not changed since this store started.
    #[must_use]
    pub fn owner_change(&self, slot: u16) -> Option<OwnerChange> {
        self.owner_changes.get(slot).filter(|_| self.members.owned_slots().contains(slot))
    }

    /// Gives slots to a store, and records the change for those that it did not own.
    pub(super) fn give_slots(&mut self, slots: &SlotSet, owner: StoreId, cause: OwnerCause) {
        let change = OwnerChange { unix_ms: self.now.unix_ms, previous: None, cause };
        self.owner_changes.set(&(slots - &self.members.owned_slots()), change);
        for previous in self.members.iter().filter(|member| member.id != owner) {
            let change = OwnerChange { previous: Some(previous.id), ..change };
            self.owner_changes.set(&(slots & &previous.slots), change);
        }
        self.members.assign(slots, Some(owner));
        self.members[owner].gained_slots = Some(self.now.instant);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_change_splits_range() {
        let change = |unix_ms| OwnerChange { unix_ms, previous: None, cause: OwnerCause::Claim };
        let mut changes = OwnerChanges::default();
        changes.set(&(10..20).collect(), change(1));
        changes.set(&(12..14).collect(), change(2));
        changes.set(&[11, 12, 16383].into_iter().collect(), change(3));
        let times = [9, 10, 11, 12, 13, 14, 19, 20, 16383]
            .map(|slot| changes.get(slot).map_or(0, |change| change.unix_ms));
        assert_eq!(times, [0, 1, 3, 3, 2, 1, 1, 0, 3]);
    }
}

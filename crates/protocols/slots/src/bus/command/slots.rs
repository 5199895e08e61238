//! Commands that change the owners of slots.

use super::{CommandError, Keys, SlotChange};
use crate::bus::{Bus, OwnerCause};
use crate::{SlotSet, StoreId};
use alloc::format;
use base::Now;

impl Bus {
    pub(super) fn add_slots(&mut self, slots: &SlotSet) -> Result<(), CommandError> {
        if self.members.me().is_replica() {
            return Err(CommandError::AddSlotsOnReplica);
        }
        if let Some(slot) = (slots & &self.members.owned_slots()).iter().next() {
            return Err(CommandError::SlotBusy(slot));
        }
        self.assign(slots, Some(self.id()));
        Ok(())
    }

    pub(super) fn delete_slots(&mut self, slots: &SlotSet) -> Result<(), CommandError> {
        if let Some(slot) = (slots - &self.members.owned_slots()).iter().next() {
            return Err(CommandError::SlotUnassigned(slot));
        }
        self.assign(slots, None);
        Ok(())
    }

    fn assign(&mut self, slots: &SlotSet, owner: Option<StoreId>) {
        self.importing.retain(|slot, _| !slots.contains(*slot));
        self.unclaimed = &self.unclaimed - slots;
        match owner {
            Some(owner) => self.give_slots(slots, owner, OwnerCause::Assignment),
            None => self.members.assign(slots, None),
        }
        self.changed_durably();
    }

    /// Reports which slots have keys after the store has loaded its data from disk. A primary
    /// takes those slots that have no owner. It marks those of other stores as importing, so that
    /// `redis-cli --cluster fix` finds the keys.
    pub fn adopt_keys(&mut self, now: Now, slots: &SlotSet) {
        self.begin(now);
        let me = self.members.me();
        let foreign = slots - &me.slots;
        if me.is_primary() && !foreign.is_empty() {
            let me = me.id;
            for owner in self.members.iter() {
                for slot in (&foreign & &owner.slots).iter() {
                    self.importing.entry(slot).or_insert(owner.id);
                }
            }
            let free = &foreign - &self.members.owned_slots();
            self.give_slots(&free, me, OwnerCause::Assignment);
            self.log(format!("keys found in slots that this node did not own slots={foreign}"));
            self.changed_durably();
        }
        self.finish();
    }

    pub(super) fn flush_slots(&mut self, keys: Keys) -> Result<(), CommandError> {
        if keys.total > 0 {
            return Err(CommandError::FlushWithKeys);
        }
        let slots = self.members.me().slots.clone();
        self.members.assign(&slots, None);
        self.changed_durably();
        Ok(())
    }

    pub(super) fn set_slot(
        &mut self,
        slot: u16,
        change: SlotChange,
        keys: Keys,
    ) -> Result<(), CommandError> {
        if self.members.me().is_replica() {
            return Err(CommandError::SetSlotOnReplica);
        }
        let is_mine = self.members.me().slots.contains(slot);
        match change {
            SlotChange::Migrating(_) if !is_mine => return Err(CommandError::NotOwner(slot)),
            SlotChange::Importing(_) if is_mine => return Err(CommandError::AlreadyOwner(slot)),
            SlotChange::Migrating(id) => {
                self.find_primary(id)?;
                self.migrating.insert(slot, id);
                self.trust(id);
            }
            SlotChange::Importing(id) => {
                self.find_primary(id)?;
                self.importing.insert(slot, id);
                self.stop_keeping(&SlotSet::from_iter([slot]));
            }
            SlotChange::Stable => {
                self.migrating.remove(&slot);
                self.importing.remove(&slot);
            }
            SlotChange::Node(id) => self.set_slot_owner(slot, id, is_mine, keys)?,
        }
        self.changed();
        Ok(())
    }

    fn set_slot_owner(
        &mut self,
        slot: u16,
        owner: StoreId,
        was_mine: bool,
        keys: Keys,
    ) -> Result<(), CommandError> {
        self.find_primary(owner)?;
        let is_mine = owner == self.id();
        if was_mine && !is_mine && keys.in_slot > 0 {
            return Err(CommandError::SlotWithKeys(slot));
        }
        if keys.in_slot == 0 {
            self.migrating.remove(&slot);
        }
        let slots = SlotSet::from_iter([slot]);
        self.unclaimed = &self.unclaimed - &slots;
        self.give_slots(&slots, owner, OwnerCause::Migration);
        if is_mine {
            // Only the new owner must sync the change to disk. Another store that loses the change
            // in a crash learns it again from the owner's messages.
            self.changed_durably();
        }
        let lost_all = was_mine && !is_mine && self.members.me().slots.is_empty();
        if lost_all && self.settings.allow_replica_migration {
            self.log(format!("last slot moved, following its owner primary={owner}"));
            self.follow(owner);
        }
        if is_mine && self.importing.remove(&slot).is_some() {
            // With the highest epoch, the claim of this store wins on all other stores.
            self.bump_epoch();
            self.changes.broadcast = true;
        }
        Ok(())
    }

    fn find_primary(&self, id: StoreId) -> Result<(), CommandError> {
        if self.find(id)?.is_replica() { Err(CommandError::TargetIsReplica) } else { Ok(()) }
    }
}

//! `CLUSTER` commands that change the cluster.

mod error;
mod role;
mod slots;

pub use error::CommandError;

use super::epoch::EPOCH_STEP_MAX;
use super::member::Member;
use super::{Bus, Output};
use crate::{NodeAddress, NodeFlags, SlotSet, StoreId};
use alloc::format;
use base::{Duration, Now};
use core::net::IpAddr;

/// After `CLUSTER FORGET`, gossip cannot add the removed store again for this long.
const FORGET_TIME: Duration = Duration::from_secs(60);

/// A `CLUSTER` command that changes the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Joins the cluster of another store. The new members appear in `CLUSTER NODES` later.
    Meet {
        /// Address of the other store.
        ip: IpAddr,
        /// Client port of the other store.
        port: u16,
        /// Bus port of the other store.
        bus_port: u16,
    },
    /// Removes a store from this store's list of members.
    Forget(StoreId),
    /// Assigns unowned slots to this store. Also used for `ADDSLOTSRANGE`.
    AddSlots(SlotSet),
    /// Removes the owner of slots, only in the view of this store. Also used for `DELSLOTSRANGE`.
    DelSlots(SlotSet),
    /// Gives up all slots of this store.
    FlushSlots,
    /// Performs one step of moving a slot.
    SetSlot(u16, SlotChange),
    /// Makes this store a replica of the given primary.
    Replicate(StoreId),
    /// Makes this replica take over from its primary.
    Failover(FailoverMode),
    /// Leaves the cluster, and removes all other stores from the list of this store.
    Reset {
        /// Whether to take a new id and to start with epoch 0.
        hard: bool,
    },
    /// Sets the first epoch of a new store.
    SetConfigEpoch(u64),
    /// Takes a new epoch, unless this store already has the highest one.
    BumpEpoch,
    /// Writes the nodes file.
    SaveConfig,
}

/// A step of moving a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlotChange {
    /// This store migrates the slot to the given store.
    Migrating(StoreId),
    /// This store imports the slot from the given store.
    Importing(StoreId),
    /// Cancels `Migrating` or `Importing`.
    Stable,
    /// Sets the owner of the slot, which ends the move.
    Node(StoreId),
}

/// Form of `CLUSTER FAILOVER`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailoverMode {
    /// The primary first pauses writes. Nothing is lost.
    Coordinated,
    /// The primary is not involved. A majority of the voters must agree.
    Force,
    /// The replica becomes the primary without any votes.
    Takeover,
}

/// Number of keys in the store, which some commands check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Keys {
    /// All keys.
    pub total: u64,
    /// Keys in the slot of [`Command::SetSlot`].
    pub in_slot: u64,
}

impl Bus {
    /// Runs a command. Returns `false` if `BumpEpoch` leaves the epoch unchanged, and `true` in all
    /// other cases.
    ///
    /// # Errors
    /// If the present state does not allow the command. The command has changed nothing then.
    pub fn run(&mut self, now: Now, command: Command, keys: Keys) -> Result<bool, CommandError> {
        if self.sealed.is_some() {
            return Err(CommandError::Sealed);
        }
        self.begin(now);
        let mut changed = true;
        let result = match command {
            Command::Meet { ip, port, bus_port } => self.meet(ip, port, bus_port),
            Command::Forget(id) => self.forget(id),
            Command::AddSlots(slots) => self.add_slots(&slots),
            Command::DelSlots(slots) => self.delete_slots(&slots),
            Command::FlushSlots => self.flush_slots(keys),
            Command::SetSlot(slot, change) => self.set_slot(slot, change, keys),
            Command::Replicate(id) => self.replicate(id, keys),
            Command::Failover(mode) => self.fail_over(mode),
            Command::Reset { hard } => self.reset(hard, keys),
            Command::SetConfigEpoch(epoch) => self.set_config_epoch(epoch),
            Command::BumpEpoch => {
                changed = self.bump_epoch();
                Ok(())
            }
            Command::SaveConfig => {
                self.changed_durably();
                Ok(())
            }
        };
        self.finish();
        result.map(|()| changed)
    }

    fn meet(&mut self, ip: IpAddr, port: u16, bus_port: u16) -> Result<(), CommandError> {
        if port == 0 || bus_port == 0 {
            return Err(CommandError::InvalidAddress { ip, port });
        }
        let address = NodeAddress { ip: Some(ip), port, plain_port: 0, bus_port };
        self.start_handshake(address, NodeFlags::HANDSHAKE | NodeFlags::MEET);
        Ok(())
    }

    fn forget(&mut self, id: StoreId) -> Result<(), CommandError> {
        self.find(id)?;
        if id == self.id() {
            return Err(CommandError::ForgetMyself);
        }
        if self.members.me().primary == Some(id) {
            return Err(CommandError::ForgetPrimary);
        }
        self.forgotten.insert(id, self.now.instant.after(FORGET_TIME));
        self.remove_member(id);
        Ok(())
    }

    fn set_config_epoch(&mut self, epoch: u64) -> Result<(), CommandError> {
        if epoch > EPOCH_STEP_MAX {
            return Err(CommandError::InvalidEpoch(epoch));
        }
        if self.members.len() > 1 {
            return Err(CommandError::EpochOfMember);
        }
        if self.members.me().config_epoch != 0 {
            return Err(CommandError::EpochIsSet);
        }
        self.members.me_mut().config_epoch = epoch;
        self.current_epoch = self.current_epoch.max(epoch);
        self.changed_durably();
        Ok(())
    }

    fn reset(&mut self, hard: bool, keys: Keys) -> Result<(), CommandError> {
        if self.members.me().is_primary() && keys.total > 0 {
            return Err(CommandError::ResetWithKeys);
        }
        let me = self.id();
        if self.members.promote(me) {
            self.output(Output::Lead);
            self.output(Output::DeleteKeys(SlotSet::all()));
        }
        self.migrating.clear();
        self.importing.clear();
        self.reset_manual_failover();
        self.members.assign(&SlotSet::all(), None);
        for id in self.members.others() {
            self.remove_member(id);
        }
        if hard {
            self.current_epoch = 0;
            self.last_vote_epoch = 0;
            self.members.me_mut().config_epoch = 0;
            let id = StoreId::random(&mut self.rng);
            self.members.rename(me, id);
            self.log(format!("node id changed by a hard reset member={id} previous={me}"));
        }
        self.changed_durably();
        Ok(())
    }

    /// Returns a store, or the error for an unknown id.
    pub(super) fn find(&self, id: StoreId) -> Result<&Member, CommandError> {
        self.members.get(id).ok_or(CommandError::UnknownNode(id))
    }
}

//! A store of the mode `manual`: it runs `CLUSTER` commands on its bus, and deletes the keys of the
//! slots that it loses.

use super::{Barrier, ClusterBus, ClusterView};
use crate::commands::run_internally;
use base::Now;
use keyspace::{ClientId, CommandError, Database, Keyspace};
use slots::{Command, Keys, SlotChange, SlotMap, SlotSet, StoreId};
use std::{mem, sync::Arc};

/// Maximum number of keys that are deleted from lost slots in one turn.
const DELETED_KEYS: usize = 1000;

/// The state that a store has only while its bus decides.
pub(super) struct ManualMember {
    bus: Arc<ClusterBus>,
    /// Numbers of the last `CLUSTER` command that has run on the bus, and of the last one whose
    /// changes are durable.
    commands: Barrier,
    /// Clients that have run such a command in this turn.
    commanders: Vec<ClientId>,
    /// Id of the primary that this store must replicate, as last reported by the bus.
    pub primary: Option<StoreId>,
    /// Slots whose keys must be deleted.
    lost_slots: SlotSet,
}

impl ManualMember {
    pub fn new(bus: Arc<ClusterBus>) -> Self {
        Self {
            bus,
            commands: Barrier::default(),
            commanders: Vec::new(),
            primary: None,
            lost_slots: SlotSet::default(),
        }
    }

    pub fn bus(&self) -> &ClusterBus {
        &self.bus
    }

    /// Runs a `CLUSTER` command that changes the cluster, and replaces `view` by its result.
    pub fn run(
        &mut self,
        client: ClientId,
        command: Command,
        view: &mut Arc<ClusterView>,
        keyspace: &mut Keyspace,
        now: Now,
    ) -> Result<bool, CommandError> {
        let in_slot =
            if let Command::SetSlot(slot, _) = command { keyspace.slot_len(slot) } else { 0 };
        let keys = Keys { total: keyspace.len() as u64, in_slot: in_slot as u64 };
        let is_reset = matches!(command, Command::Reset { .. });
        // An import brings the present keys of a slot. Those that the store has kept after a
        // refused claim are outdated.
        let outdated = match command {
            Command::SetSlot(slot, SlotChange::Importing(_)) => {
                self.bus.read(|bus| bus.keeps_keys_of(slot)).then_some(slot)
            }
            _ => None,
        };
        let (result, number) = self.bus.run(now, command, keys);
        self.commands.needed = number;
        self.commanders.push(client);
        *view = self.bus.view();
        let changed = result.map_err(refuse)?;
        self.lost_slots = &self.lost_slots | &SlotSet::from_iter(outdated);
        if is_reset {
            // `CLUSTER RESET` on a replica deletes all keys. They are deleted at once, because a
            // deletion spread over several turns could also remove keys that are written after the
            // reset.
            run_internally(keyspace, Database::FIRST, &[b"flushall"]);
        }
        self.clear_regained_slots(&view.map, keyspace);
        Ok(changed)
    }

    /// Notes that the changes of this many commands are durable.
    pub fn confirm_commands(&mut self, count: u64) {
        self.commands.reached = count;
    }

    /// It counts all commands, also those that were refused or changed nothing.
    pub fn barrier(&self) -> Barrier {
        self.commands
    }

    pub fn has_commanders(&self) -> bool {
        !self.commanders.is_empty()
    }

    pub fn take_commanders(&mut self) -> Vec<ClientId> {
        mem::take(&mut self.commanders)
    }

    /// Marks slots as lost, so that their keys are deleted. A slot that the store owns again or is
    /// importing is not marked, because it contains new keys.
    pub fn lose_slots(&mut self, slots: &SlotSet, map: &SlotMap) {
        self.lost_slots = &self.lost_slots | &(slots - &served(slots, map));
    }

    pub fn has_lost_slots(&self) -> bool {
        !self.lost_slots.is_empty()
    }

    /// Deletes up to `DELETED_KEYS` keys of the lost slots. A replica deletes none, because
    /// replication replaces all its keys.
    pub fn delete_lost_keys(&mut self, map: &SlotMap, keyspace: &mut Keyspace) {
        if keyspace.is_loading || !self.has_lost_slots() {
            return;
        }
        if map.primary.is_none() {
            let mut left = DELETED_KEYS;
            for slot in self.lost_slots.iter() {
                left -= delete_keys(keyspace, slot, left);
                if left == 0 {
                    return;
                }
            }
        }
        self.lost_slots = SlotSet::default();
    }

    /// Deletes the remaining old keys of each lost slot that the store now owns or imports again.
    /// Otherwise, clients could read keys from before the loss.
    pub fn clear_regained_slots(&mut self, map: &SlotMap, keyspace: &mut Keyspace) {
        let regained = served(&self.lost_slots, map);
        self.lost_slots = &self.lost_slots - &regained;
        for slot in regained.iter() {
            delete_keys(keyspace, slot, usize::MAX);
        }
    }
}

/// The subset of `slots` that this store owns or imports.
fn served(slots: &SlotSet, map: &SlotMap) -> SlotSet {
    slots.iter().filter(|slot| map.is_mine(*slot) || map.importing.contains(*slot)).collect()
}

/// Deletes up to `max` keys of a slot. Returns their number.
fn delete_keys(keyspace: &mut Keyspace, slot: u16, max: usize) -> usize {
    let keys: Vec<Box<[u8]>> = keyspace.slot_keys(slot).take(max).map(Box::from).collect();
    for key in &keys {
        run_internally(keyspace, Database::FIRST, &[b"unlink", key]);
    }
    keyspace.serve_waiting();
    keys.len()
}

pub(super) fn refuse(error: slots::CommandError) -> CommandError {
    CommandError::Other(format!("ERR {error}").into())
}

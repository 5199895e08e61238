//! Commands that change the role of this store.

use super::{CommandError, FailoverMode, Keys};
use crate::StoreId;
use crate::bus::Bus;
use crate::bus::OwnerCause;

impl Bus {
    pub(super) fn replicate(&mut self, id: StoreId, keys: Keys) -> Result<(), CommandError> {
        self.find(id)?;
        if id == self.id() {
            return Err(CommandError::ReplicateMyself);
        }
        if self.members[id].is_replica() {
            return Err(CommandError::ReplicateReplica);
        }
        let me = self.members.me();
        // Keys that the store has kept after a claim of this primary are outdated.
        let has_keys = keys.total > 0 && self.members[id].refused_claim.is_none();
        if me.is_primary() && (!me.slots.is_empty() || has_keys) {
            return Err(CommandError::ReplicateWithSlots);
        }
        self.follow(id);
        Ok(())
    }

    pub(super) fn fail_over(&mut self, mode: FailoverMode) -> Result<(), CommandError> {
        let me = self.members.me();
        if me.is_primary() {
            return Err(CommandError::FailoverOfPrimary);
        }
        let primary = &self.members[me.primary.ok_or(CommandError::PrimaryUnknown)?];
        let reachable = !primary.has_failed() && primary.link.is_some();
        let primary = primary.id;
        match mode {
            FailoverMode::Coordinated if !reachable => return Err(CommandError::PrimaryDown),
            FailoverMode::Coordinated => self.start_manual_failover(primary, false),
            FailoverMode::Force => self.start_manual_failover(primary, true),
            FailoverMode::Takeover => {
                self.bump_epoch();
                self.replace_primary(OwnerCause::ManualFailover);
            }
        }
        Ok(())
    }
}

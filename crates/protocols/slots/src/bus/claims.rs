//! Claims to slots. The claim with the highest epoch wins.

use super::{Bus, OwnerCause};
use crate::message::Header;
use crate::{SlotSet, StoreId};
use alloc::format;

impl Bus {
    /// Compares the slots that a header claims with the view of this store. Applies newer claims,
    /// and answers outdated claims with an `UPDATE`.
    pub(super) fn compare_slots(&mut self, sender: StoreId, header: &Header) {
        let member = &self.members[sender];
        if self.members.shard_primary(member).slots == header.slots {
            if member.is_primary() {
                self.unclaimed = &self.unclaimed - &header.slots;
            }
            return;
        }
        if member.is_primary() {
            self.apply_claims(sender, header.config_epoch, &header.slots);
        }
        if let Some(owner) = self.newer_owner(sender, header) {
            self.send_update(sender, owner);
        }
    }

    /// Returns a store other than the sender that owns some of the claimed slots, and has a higher
    /// epoch than the claim.
    pub(super) fn newer_owner(&self, sender: StoreId, header: &Header) -> Option<StoreId> {
        let claimed = &header.slots - &self.unclaimed;
        let newer = self.members.iter().find(|owner| {
            owner.id != sender
                && owner.config_epoch > header.config_epoch
                && !owner.slots.is_disjoint(&claimed)
        });
        newer.map(|owner| owner.id)
    }

    /// Gives `claimer` each claimed slot that is free, or whose owner has an epoch lower than
    /// `epoch`.
    pub(super) fn apply_claims(&mut self, claimer: StoreId, epoch: u64, claimed: &SlotSet) {
        let held = &self.members[claimer].slots;
        self.unclaimed = &(&self.unclaimed - &(held & claimed)) | &(held - claimed);
        let wanted = claimed - held;
        if wanted.is_empty() {
            return self.leave_sub_replica();
        }
        let free = &(&wanted - &self.members.owned_slots()) | &(&wanted & &self.unclaimed);
        let older = self.members.iter().filter(|owner| owner.config_epoch < epoch);
        let taken = older.fold(free, |taken, owner| &taken | &(&wanted & &owner.slots));
        if !taken.is_empty() {
            self.transfer_slots(&taken, claimer, claimed.len());
        }
        self.leave_sub_replica();
    }

    /// Gives the slots `taken` to `claimer`, which claims `claimed_len` slots in total. If this
    /// store loses slots, it deletes their keys. If its shard loses all slots, it may become a
    /// replica of `claimer` instead. Both need trust in `claimer`.
    pub(super) fn transfer_slots(&mut self, taken: &SlotSet, claimer: StoreId, claimed_len: usize) {
        let me = self.members.me();
        let lost = taken & &me.slots;
        let shard = me.primary.unwrap_or(me.id);
        let lost_by_shard = taken & &self.members[shard].slots;
        self.give_slots(taken, claimer, self.cause_of_claim(claimer));
        self.unclaimed = &self.unclaimed - taken;
        // A slot that this store imports changes its owner too, and the import continues from the
        // new owner. Redis 7 ignores claims to such a slot: after a failover of the source, the
        // slot has no owner there, and the node refuses all commands.
        for (_, source) in self.importing.iter_mut().filter(|(slot, _)| taken.contains(**slot)) {
            *source = claimer;
        }
        self.changed_durably();
        let replaced = !lost_by_shard.is_empty() && self.members[shard].slots.is_empty();
        let follows = self.settings.allow_replica_migration || claimed_len == lost_by_shard.len();
        self.yield_to(claimer, lost, replaced && follows);
    }

    /// Classifies a claim. It is a failover if the claimer has no slots yet and was a replica until
    /// recently.
    fn cause_of_claim(&self, claimer: StoreId) -> OwnerCause {
        let claimer = &self.members[claimer];
        let is_recent = |time| self.now.instant.since(time) < self.settings.node_timeout * 2;
        let is_failover = claimer.slots.is_empty() && claimer.promoted.is_some_and(is_recent);
        if is_failover { OwnerCause::Failover } else { OwnerCause::Claim }
    }

    /// Avoids chained replication: if the primary of this store has itself become a replica, this
    /// store switches to that replica's new primary.
    pub(super) fn leave_sub_replica(&mut self) {
        let primary = self.members.me().primary.map(|primary| &self.members[primary]);
        let next = primary.and_then(|primary| primary.primary);
        // A store of Trine follows only a store that it trusts.
        let is_vouched = primary.is_some_and(|primary| primary.checks_replicas);
        let is_safe = |next: &StoreId| is_vouched || self.members[*next].is_trusted;
        if let Some(next) = next.filter(|next| *next != self.id()).filter(is_safe) {
            self.log(format!("primary changed, because it became a replica primary={next}"));
            self.follow(next);
        }
    }

    /// Makes this store a replica. It must not own slots.
    pub(super) fn follow(&mut self, primary: StoreId) {
        let me = self.members.me();
        assert!(me.slots.is_empty(), "a replica owns no slots");
        if me.is_primary() {
            self.migrating.clear();
            self.importing.clear();
        }
        let me = me.id;
        self.members.demote(me, Some(primary));
        self.members[primary].is_trusted = true;
        self.members.iter_mut().for_each(|member| member.refused_claim = None);
        // Votes for the slots of the previous primary must not count for the slots of the new
        // primary.
        self.reset_manual_failover();
        self.follow_primary();
        self.changed_durably();
    }
}

//! Votes of this store in elections whose result it does not know.
//!
//! Each candidate that received such a vote may have won. Until the result is known, this store
//! must not extend the write lease of any other store that claims the candidate's slots.

use super::members::Members;
use crate::nodes_file::SavedVote;
use crate::{SlotSet, StoreId};
use alloc::vec::Vec;
use base::Instant;

#[derive(Clone, Debug, Default)]
pub struct OpenVotes(Vec<OpenVote>);

#[derive(Clone, Debug)]
struct OpenVote {
    saved: SavedVote,
    slots: SlotSet,
    /// After this time, the candidate cannot win any more.
    deadline: Instant,
}

impl OpenVotes {
    pub fn add(
        &mut self,
        primary: StoreId,
        candidate: StoreId,
        epoch: u64,
        slots: SlotSet,
        deadline: Instant,
    ) {
        // A candidate that requests another vote has lost its earlier election.
        self.0.retain(|vote| vote.saved.candidate != candidate);
        self.0.push(OpenVote { saved: SavedVote { primary, candidate, epoch }, slots, deadline });
    }

    /// Whether a candidate with an open vote may have taken some of `slots` from `owner`, whose
    /// epoch is `epoch`.
    pub fn may_replace(&self, owner: StoreId, epoch: u64, slots: &SlotSet) -> bool {
        self.0.iter().any(|vote| {
            vote.saved.candidate != owner
                && (vote.saved.primary == owner || epoch < vote.saved.epoch)
                && !vote.slots.is_disjoint(slots)
        })
    }

    /// Time after which a candidate with an open vote cannot win any more.
    pub fn deadline(&self, candidate: StoreId) -> Option<Instant> {
        self.0.iter().find(|vote| vote.saved.candidate == candidate).map(|vote| vote.deadline)
    }

    /// Removes the votes of decided elections: none of the contested slots still belongs to the old
    /// primary, or to another owner with an older epoch. Returns whether a vote was removed.
    pub fn settle_won(&mut self, members: &Members) -> bool {
        self.retain(|vote| {
            members.iter().any(|owner| {
                let older = owner.id == vote.saved.primary || owner.config_epoch < vote.saved.epoch;
                owner.id != vote.saved.candidate && older && !owner.slots.is_disjoint(&vote.slots)
            })
        })
    }

    /// Removes the vote for a candidate that has lost. Call it when the candidate answers as a
    /// replica to a ping that was sent at time `ping`. If that time is after the vote's deadline,
    /// the candidate can no longer win. Returns whether a vote was removed.
    pub fn settle_lost(&mut self, candidate: StoreId, ping: Instant) -> bool {
        self.retain(|vote| vote.saved.candidate != candidate || ping <= vote.deadline)
    }

    /// Removes votes that concern a removed store.
    pub fn remove(&mut self, id: StoreId) {
        self.0.retain(|vote| vote.saved.candidate != id && vote.saved.primary != id);
    }

    pub fn saved(&self) -> impl Iterator<Item = SavedVote> {
        self.0.iter().map(|vote| vote.saved)
    }

    /// Restores the votes from the nodes file.
    pub fn restore(&mut self, votes: &[SavedVote], members: &Members, deadline: Instant) {
        for saved in votes {
            if let Some(primary) = members.get(saved.primary) {
                self.0.push(OpenVote { saved: *saved, slots: primary.slots.clone(), deadline });
            }
        }
    }

    fn retain(&mut self, keep: impl Fn(&OpenVote) -> bool) -> bool {
        let len = self.0.len();
        self.0.retain(keep);
        self.0.len() < len
    }
}

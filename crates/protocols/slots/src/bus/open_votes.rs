//! Votes of this store in elections whose result it does not know.
//!
//! Each candidate that received such a vote may have won. Until the result is known, this store
//! must not extend the write lease of any other store that claims the candidate's slots.
//!
//! A store that wins an election does not know the votes of its predecessor. It therefore inherits
//! an open vote for every replica of the other voters. One round trip usually closes them all. The
//! voters that have just elected it are exempt, so it always has a majority to work with.

use super::members::Members;
use crate::message::Header;
use crate::nodes_file::SavedVote;
use crate::{SlotSet, StoreId};
use alloc::{collections::BTreeSet, vec::Vec};
use base::Instant;

#[derive(Clone, Debug, Default)]
pub struct OpenVotes(Vec<OpenVote>);

#[derive(Clone, Debug)]
struct OpenVote {
    saved: SavedVote,
    slots: SlotSet,
    /// After this time, the candidate cannot win any more.
    deadline: Instant,
    /// If a majority confirms the primary after this time, the candidate has not won.
    lease_deadline: Instant,
}

impl OpenVote {
    /// Whether an answer shows that the candidate has not won and cannot win: the candidate is
    /// still a replica for these slots, or a majority still confirms their owner. A candidate that
    /// has moved to another shard may have won and handed over before.
    fn is_lost(&self, ping: Instant, answer: &Header) -> bool {
        if answer.slots.is_disjoint(&self.slots) {
            return false;
        }
        let is_candidate = answer.sender == self.saved.candidate;
        if answer.primary.is_some() {
            return is_candidate && ping > self.deadline;
        }
        !is_candidate && answer.is_of_confirmed_primary() && ping >= self.lease_deadline
    }
}

impl OpenVotes {
    /// Adds a vote of this store.
    pub fn add(
        &mut self,
        saved: SavedVote,
        slots: SlotSet,
        deadline: Instant,
        lease_deadline: Instant,
    ) {
        // A candidate that requests another vote has lost its earlier election.
        self.0.retain(|vote| vote.saved.candidate != saved.candidate);
        self.0.push(OpenVote { saved, slots, deadline, lease_deadline });
    }

    /// Adds the votes that the predecessor of this store may have granted against voters that are
    /// not `confirmed`. They expire at once, because no candidate can win with the vote of a
    /// replaced store.
    pub fn inherit(&mut self, members: &Members, confirmed: &BTreeSet<StoreId>, now: Instant) {
        let me = members.me();
        let others = members.voters().filter(|voter| voter.id != me.id);
        for primary in others.filter(|voter| !confirmed.contains(&voter.id)) {
            for candidate in members.replicas(primary.id).map(|replica| replica.id) {
                if self.deadline(candidate).is_none() {
                    let saved =
                        SavedVote { primary: primary.id, candidate, epoch: me.config_epoch };
                    self.add(saved, primary.slots.clone(), now, now);
                }
            }
        }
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

    /// Whether another candidate than `candidate` may have replaced `primary`.
    pub fn has_rival(&self, primary: StoreId, candidate: StoreId) -> bool {
        self.saved().any(|vote| vote.primary == primary && vote.candidate != candidate)
    }

    /// Time after which a candidate with an open vote cannot win any more.
    pub fn deadline(&self, candidate: StoreId) -> Option<Instant> {
        self.0.iter().find(|vote| vote.saved.candidate == candidate).map(|vote| vote.deadline)
    }

    /// The votes whose elections have ended, with an unknown result.
    pub fn overdue(&self, now: Instant) -> Vec<SavedVote> {
        self.0.iter().filter(|vote| vote.deadline < now).map(|vote| vote.saved).collect()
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

    /// Removes the votes for candidates that have lost, according to the answer to a ping that was
    /// sent at time `ping`. Returns whether a vote was removed.
    pub fn settle_lost(&mut self, ping: Instant, answer: &Header) -> bool {
        self.retain(|vote| !vote.is_lost(ping, answer))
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
                self.add(*saved, primary.slots.clone(), deadline, deadline);
            }
        }
    }

    fn retain(&mut self, keep: impl Fn(&OpenVote) -> bool) -> bool {
        let len = self.0.len();
        self.0.retain(keep);
        self.0.len() < len
    }
}

//! Votes of this store in elections whose result it does not know.
//!
//! Each candidate that received such a vote may have won. Until the result is known, this store
//! must not extend the write lease of any other store that claims the candidate's slots.
//!
//! A store that wins an election does not know the votes of its predecessor. It therefore inherits
//! an open vote for every replica of the other voters. One round trip usually closes them all. The
//! voters that have just elected it are exempt, so it always has a majority to work with.

use super::member::Member;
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
    /// Whether the candidate may have taken some of `slots` from `owner`, whose epoch is `epoch`.
    fn may_replace(&self, owner: StoreId, epoch: u64, slots: &SlotSet) -> bool {
        self.saved.candidate != owner
            && (self.saved.primary == owner || epoch < self.saved.epoch)
            && !self.slots.is_disjoint(slots)
    }

    fn contests(&self, member: &Member) -> bool {
        self.may_replace(member.id, member.config_epoch, &member.slots)
    }

    fn is_for(&self, candidate: StoreId, slots: &SlotSet) -> bool {
        self.saved.candidate == candidate && self.slots == *slots
    }

    /// The store that the candidate may have replaced: its primary, or the winner of an earlier
    /// election that has taken the slots since.
    fn opponent(&self, members: &Members) -> Option<StoreId> {
        let contested = members.iter().filter(|member| self.contests(member));
        let rank = |it: &&Member| (it.id == self.saved.primary, (&it.slots & &self.slots).len());
        contested.max_by_key(rank).map(|member| member.id)
    }

    /// Whether an answer shows that the candidate has not won and cannot win: it still replicates
    /// these slots from its opponent, or a majority still confirms that store. Any other store may
    /// have received them from the candidate, after that had won.
    fn is_lost(&self, ping: Instant, answer: &Header) -> bool {
        if answer.slots.is_disjoint(&self.slots) {
            return false;
        }
        let SavedVote { primary, candidate, .. } = self.saved;
        if answer.sender == candidate {
            return answer.primary == Some(primary) && ping > self.deadline;
        }
        answer.sender == primary && answer.is_of_confirmed_primary() && ping >= self.lease_deadline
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
        // An earlier vote for other slots stays: the candidate may have won them, and moved on.
        self.0.retain(|vote| !vote.is_for(saved.candidate, &slots));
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
                if !self.0.iter().any(|vote| vote.is_for(candidate, &primary.slots)) {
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
        self.0.iter().any(|vote| vote.may_replace(owner, epoch, slots))
    }

    /// Whether another candidate than `candidate` may have replaced `primary`.
    pub fn has_rival(&self, primary: StoreId, candidate: StoreId) -> bool {
        self.saved().any(|vote| vote.primary == primary && vote.candidate != candidate)
    }

    /// For each open vote for `candidate`, the time after which it cannot win with it any more.
    pub fn deadlines(&self, candidate: StoreId) -> impl Iterator<Item = Instant> {
        self.0.iter().filter(move |vote| vote.saved.candidate == candidate).map(|it| it.deadline)
    }

    /// The votes whose elections have ended, with an unknown result.
    pub fn overdue(&self, now: Instant) -> Vec<SavedVote> {
        self.0.iter().filter(|vote| vote.deadline < now).map(|vote| vote.saved).collect()
    }

    /// Directs each vote against its present opponent, because the nodes file keeps that store
    /// instead of the slots. Removes the votes of decided elections, whose slots all have owners
    /// that the candidate cannot have replaced. Returns whether a vote has changed.
    pub fn follow_owners(&mut self, members: &Members) -> bool {
        let mut changed = false;
        self.0.retain_mut(|vote| {
            let opponent = vote.opponent(members);
            let is_open = opponent.is_some() || !(&vote.slots - &members.owned_slots()).is_empty();
            let primary = opponent.unwrap_or(vote.saved.primary);
            changed |= !is_open || primary != vote.saved.primary;
            vote.saved.primary = primary;
            is_open
        });
        changed
    }

    /// Removes the votes for candidates that have lost, according to the answer to a ping that was
    /// sent at time `ping`. Returns whether a vote was removed.
    pub fn settle_lost(&mut self, ping: Instant, answer: &Header) -> bool {
        let len = self.0.len();
        self.0.retain(|vote| !vote.is_lost(ping, answer));
        self.0.len() < len
    }

    /// Removes the votes for a removed store. Those against it stay: their candidates may have won,
    /// and a replaced primary may claim the freed slots.
    pub fn remove(&mut self, id: StoreId) {
        self.0.retain(|vote| vote.saved.candidate != id);
    }

    pub fn saved(&self) -> impl Iterator<Item = SavedVote> {
        self.0.iter().map(|vote| vote.saved)
    }

    /// Restores the votes from the nodes file. One against a removed store concerns the free slots.
    pub fn restore(&mut self, votes: &[SavedVote], members: &Members, deadline: Instant) {
        for saved in votes {
            let slots = match members.get(saved.primary) {
                Some(primary) => primary.slots.clone(),
                None => &SlotSet::all() - &members.owned_slots(),
            };
            self.add(*saved, slots, deadline, deadline);
        }
    }
}

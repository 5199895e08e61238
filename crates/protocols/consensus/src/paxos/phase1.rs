//! Phase 1: the scout collects promises for all slots that are not applied, and recovers their
//! values (invariant 3).
//!
//! It runs once for each leader, and again after each change of the members. That repetition keeps
//! the ballot, which is safe because the leader has proposed nothing for the later slots. So
//! clients see no change of the term.

use super::{Ballots, Commander, Message, PValue, Paxos, Slot, acceptor::GAP, message::Promise};
use crate::{content::Content, log::Stamp};
use base::NodeId;
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
pub(super) struct Scout {
    /// First slot that the promises cover.
    first: Slot,
    /// For each slot from `first` on, the reported value that was accepted in the highest ballot.
    reported: Vec<PValue>,
    /// First slot of the next page, for each acceptor whose promise is incomplete.
    awaited: BTreeMap<NodeId, Slot>,
    /// The acceptors with a complete promise, and the ends of their chosen prefixes.
    pub(super) promises: BTreeMap<NodeId, Slot>,
}

impl Scout {
    /// The paper's `pmax`.
    fn merge(&mut self, first: Slot, accepted: Vec<PValue>) {
        for (offset, value) in ((first - self.first) as usize..).zip(accepted) {
            if offset == self.reported.len() {
                self.reported.push(GAP);
            }
            let best = &mut self.reported[offset];
            if value.stamp.accepted > best.stamp.accepted {
                *best = value;
            }
        }
    }
}

impl Paxos {
    /// Starts phase 1 in a ballot above all known ones.
    pub(super) fn campaign(&mut self) {
        self.admit(self.replica.id(), self.promised + 1);
        self.prepare();
    }

    /// Phase 1a, in the promised ballot.
    pub(super) fn prepare(&mut self) {
        assert_eq!(self.log.applied(), self.log.commit(), "the voters of the next slot are known");
        let (ballot, first) = (self.promised, self.log.applied() + 1);
        let voters = self.replica.members().voters.clone();
        let awaited = voters.iter().map(|voter| (*voter, first)).collect();
        self.scout =
            Some(Scout { first, reported: Vec::new(), awaited, promises: BTreeMap::new() });
        self.election.restart_timer();
        for voter in voters {
            // Waits for this node's own promise, so that it cannot use the ballot again after a
            // crash.
            self.replica.send_when_durable(voter, Message::Prepare { ballot, first });
        }
    }

    pub(super) fn repeat_prepare(&mut self) {
        for (to, first) in self.scout.iter().flat_map(|scout| &scout.awaited) {
            self.replica.send(*to, Message::Prepare { ballot: self.promised, first: *first });
        }
    }

    pub(super) fn on_promise(&mut self, from: NodeId, promise: Promise) {
        let Promise { ballot, chosen, first, accepted, is_last } = promise;
        let Some(scout) = &mut self.scout else { return };
        if ballot != self.promised || scout.awaited.get(&from) != Some(&first) {
            return;
        }
        let next = first + accepted.len() as u64;
        scout.merge(first, accepted);
        if !is_last {
            scout.awaited.insert(from, next);
            self.election.restart_timer();
            return self.replica.send(from, Message::Prepare { ballot, first: next });
        }
        scout.awaited.remove(&from);
        scout.promises.insert(from, chosen);
        let members = self.replica.members();
        let is_adopted =
            |scout: &mut Scout| members.is_majority(|it| scout.promises.contains_key(&it));
        if let Some(scout) = self.scout.take_if(is_adopted) {
            self.recover_slots(scout);
        }
    }

    /// Proposes the reported values again, a no-op for each gap, and then one more no-op. Once that
    /// is chosen, the leader knows every slot that an earlier leader can have chosen.
    fn recover_slots(&mut self, Scout { first, reported, promises, .. }: Scout) {
        let no_op = PValue { stamp: Ballots::new(self.promised, 0), content: Content::NO_OP };
        let filled = |value: PValue| if value == GAP { no_op.clone() } else { value };
        let mut values: Vec<PValue> = reported.into_iter().map(filled).collect();
        let commander = self.commander.get_or_insert_with(|| Commander::after(first - 1));
        commander.set_followers(&self.replica, &promises);
        match values.iter().position(|value| value.content.changes_members()) {
            // The later slots may belong to other voters, whom the next phase 1 asks.
            Some(change) => values.truncate(change + 1),
            None => {
                commander.recovered_at(first + values.len() as u64);
                values.push(no_op);
            }
        }
        self.propose(values);
        self.send_heartbeats();
    }
}

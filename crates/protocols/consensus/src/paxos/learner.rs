//! The learner: finds out which slots are chosen, and applies them in order (invariants 5 and 6).
//!
//! # The origin rule
//!
//! Paxos lets an old write return. Leader A alone accepts x in slot 9. Leader B does not see x, and
//! fills the slots up to 7. The client of x finds B's entries applied, concludes that x is lost,
//! and sends it again. Later, leader C finds x in slot 9 and must propose it. Now x would be
//! applied twice.
//!
//! So each value carries its *origin*, the ballot in which it was first proposed, and a value is
//! skipped if a value of a later origin precedes it. All nodes skip the same values, because that
//! depends only on chosen slots. No acknowledged write is skipped: its leader has applied it after
//! values of no later origin.

use super::{Ballot, Ballots, Paxos, Slot};
use crate::{MessageFault, log::Snapshot};
use base::NodeId;

impl Paxos {
    pub(super) fn on_chosen(&mut self, from: NodeId, ballot: Ballot, through: Slot) {
        if self.follow(from, ballot) {
            self.learn(through);
        }
    }

    /// The leader of the promised ballot announces that the slots up to `through` are chosen. That
    /// covers only values which were accepted in its ballot. In any other slot, this node may hold
    /// an older value that was not chosen.
    pub(super) fn learn(&mut self, through: Slot) {
        self.announced = self.announced.max(through);
        if self.log.commit_through(self.announced.min(self.contiguous)) {
            self.store_hard_state();
        }
    }

    /// Applies a batch of chosen slots. Returns whether there was any.
    pub(super) fn apply(&mut self) -> bool {
        self.log.apply(&mut self.replica, |value, latest_origin| value.origin >= latest_origin)
    }

    /// Any node can send a snapshot, because it contains only chosen slots.
    pub(super) fn on_snapshot(
        &mut self,
        ballot: Ballot,
        mut snapshot: Snapshot<Ballots>,
    ) -> Result<(), MessageFault> {
        // The staged rows belong to the snapshot that is being installed.
        if self.replica.writes.has_install() {
            return Err(MessageFault::Busy);
        }
        if snapshot.index <= self.log.commit() {
            return Ok(());
        }
        self.raise_promise(ballot);
        // A disk with a snapshot but without a hard state would be refused at the next start.
        if self.replica.writes.durable().term == 0 {
            return Err(MessageFault::Busy);
        }
        if self.scout.is_some() || self.commander.is_some() {
            self.step_down();
        }
        // The snapshot becomes durable before the hard state, so it must carry the promise
        // (invariant 6).
        snapshot.stamp.accepted = self.promised;
        // The later values may be part of a majority, so the acceptor must not forget them.
        let kept = self.log.from(snapshot.index + 1).map(|(_, value)| value.clone()).collect();
        self.log.install(&mut self.replica, snapshot, kept);
        self.extend_contiguous();
        self.store_hard_state();
        self.learn(0);
        Ok(())
    }
}

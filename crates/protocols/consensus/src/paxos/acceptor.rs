//! The acceptor: the fault-tolerant memory of Paxos (invariants 1 and 2).

use super::{
    Ballot, Message, PValue, Paxos, Slot,
    message::{Accept, Accepted, Promise},
};
use crate::{
    InspectedEntry, MessageFault,
    codec::NUMBER_MAX,
    content::Content,
    log::{
        Log, Stamp,
        records::{self, HardState as _},
    },
    writes::TermAndCommit,
};
use base::{Engine, NodeId, Term};
use serde::{Deserialize, Serialize};

/// Maximum number of empty slots that one `Accept` may leave. Each takes room in the log.
const GAP_MAX: u64 = 4096;

/// Placeholder for a slot without an accepted value, because the log on disk has no gaps.
pub(super) const GAP: PValue =
    PValue { stamp: Ballots { origin: 0, accepted: 0 }, content: Content::NO_OP };

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Ballots {
    /// Ballot in which the value was first proposed. It is part of the value, and never changes.
    pub(super) origin: Ballot,
    /// Ballot in which this acceptor has accepted the value.
    pub(super) accepted: Ballot,
}

impl Stamp for Ballots {
    const ENGINE: Engine = Engine::Paxos;
    const INCREASES: bool = false;

    fn new(ballot: Ballot, _number: u64) -> Self {
        Self { origin: ballot, accepted: ballot }
    }

    fn term(self) -> u64 {
        self.origin
    }

    /// A value of a higher ballot follows whatever that ballot has put into the slot before, which
    /// this acceptor has missed. A value of a lower ballot is one that a later leader could
    /// recover, so the origin rule covers it.
    fn continues(self, before: Option<Self>) -> bool {
        self != GAP.stamp && before.is_none_or(|before| self.accepted <= before.accepted)
    }

    fn is_possible(self, promised: Ballot) -> bool {
        self.origin <= self.accepted && self.accepted <= promised
    }

    fn describe(self, entry: InspectedEntry) -> InspectedEntry {
        InspectedEntry { ballot: Some(Term(self.accepted)), ..entry }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HardState {
    pub(super) promised: Ballot,
    pub(super) promised_to: Option<NodeId>,
    /// End of the chosen prefix. It may be written late.
    chosen: Slot,
}

impl records::HardState for HardState {
    type Stamp = Ballots;

    fn new(TermAndCommit { term, commit }: TermAndCommit) -> Self {
        Self { promised: term, promised_to: None, chosen: commit }
    }

    fn term_and_commit(self) -> TermAndCommit {
        TermAndCommit { term: self.promised, commit: self.chosen }
    }

    fn fit(self, log: &Log<Ballots>) -> Result<Self, &'static str> {
        let state = match log.start().stamp.accepted {
            promised if promised > self.promised => Self { promised, promised_to: None, ..self },
            _ => self,
        };
        let fits = |(_, value): (Slot, &PValue)| value.stamp.is_possible(state.promised);
        let is_valid = state.promised <= NUMBER_MAX && log.from(0).all(fits);
        if is_valid { Ok(state) } else { Err("a value is accepted above the promised ballot") }
    }
}

impl Paxos {
    /// Phase 1b.
    pub(super) fn on_prepare(&mut self, from: NodeId, ballot: Ballot, first: Slot) {
        if !self.can_report(from, first) || !self.admit(from, ballot) {
            return;
        }
        // The serving leader has won this ballot, so the promise to a loser no longer protects
        // anything.
        if self.promised_to != Some(from) && self.election.leader != Some(from) {
            return;
        }
        self.election.restart_timer();
        let accepted = self.log.batch(first, self.log.last());
        let is_last = first + accepted.len() as u64 > self.log.last();
        let promise = Promise { ballot, chosen: self.log.commit(), first, accepted, is_last };
        self.replica.send_when_durable(from, Message::Promise(promise));
    }

    /// Whether this acceptor still has all slots from `first` on. If not, the candidate receives a
    /// snapshot.
    pub(super) fn can_report(&mut self, candidate: NodeId, first: Slot) -> bool {
        let is_compacted = first <= self.log.start().index;
        if is_compacted && self.replica.members().is_voter(candidate) {
            self.log.request_snapshot(&mut self.replica, candidate);
        }
        !is_compacted
    }

    /// Phase 2b.
    pub(super) fn on_accept(&mut self, from: NodeId, accept: Accept) -> Result<(), MessageFault> {
        let Accept { ballot, chosen, first, mut values } = accept;
        if !self.follow(from, ballot) {
            return Ok(());
        }
        // Replies to probes must not pile up behind a slow disk. The leader repeats the probe.
        if values.is_empty() && !self.replica.writes.is_durable() {
            return Ok(());
        }
        if self.log.start().index == 0 || first > self.log.last() + GAP_MAX {
            values.clear();
        }
        if !values.is_empty() && first > self.log.last() {
            self.log.check_room(&self.replica)?;
        }
        self.accept(from, first, values);
        self.learn(chosen);
        Ok(())
    }

    /// Accepts values for the slots from `first` on, in the promised ballot.
    pub(super) fn accept(&mut self, leader: NodeId, first: Slot, values: Vec<PValue>) {
        let (ballot, count) = (self.promised, values.len() as u64);
        for (slot, mut value) in (first..).zip(values) {
            while self.log.last() + 1 < slot {
                self.log.put(&mut self.replica, self.log.last() + 1, GAP);
            }
            // A slot that is known as chosen already has this value (invariants 4 and 6).
            if slot > self.log.commit() {
                value.stamp.accepted = ballot;
                self.log.put(&mut self.replica, slot, value);
            }
        }
        self.extend_contiguous();
        let accepted = Accepted { ballot, first, count, contiguous: self.contiguous };
        self.replica.send_when_durable(leader, Message::Accepted(accepted));
    }

    /// Returns false, and tells the sender, if its ballot is below the promise. Otherwise the
    /// ballot becomes the promise.
    ///
    /// An `Accept` raises the promise, too. Without that, a late `Accept` of an older ballot could
    /// replace a chosen value on an acceptor that has missed the `Prepare`.
    pub(super) fn admit(&mut self, from: NodeId, ballot: Ballot) -> bool {
        if ballot < self.promised {
            self.replica.send(from, Message::Preempted { promised: self.promised });
            return false;
        }
        self.raise_promise(ballot);
        if self.promised_to.is_none() {
            self.promised_to = Some(from);
            self.store_hard_state();
            self.replica.writes.flush();
        }
        true
    }

    /// Moves to a higher ballot, which ends every role in the old one.
    pub(super) fn raise_promise(&mut self, ballot: Ballot) {
        if ballot <= self.promised {
            return;
        }
        (self.promised, self.promised_to) = (ballot, None);
        self.store_hard_state();
        self.replica.writes.flush();
        (self.contiguous, self.announced) = (0, 0);
        self.extend_contiguous();
        self.step_down();
    }

    pub(super) fn extend_contiguous(&mut self) {
        self.contiguous = self.contiguous.max(self.log.commit());
        let is_current = |value: &PValue| value.stamp.accepted == self.promised;
        while self.log.get(self.contiguous + 1).is_some_and(is_current) {
            self.contiguous += 1;
        }
    }

    pub(super) fn store_hard_state(&mut self) {
        let Self { promised, promised_to, .. } = *self;
        HardState { promised, promised_to, chosen: self.log.commit() }.store(&mut self.replica);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A write of ballot 2 is sent again in ballot 3. An acceptor that holds both must not keep the
    /// second.
    #[test]
    fn survivor_keeps_no_value_of_a_higher_ballot() {
        let (old, new) = (Ballots::new(2, 0), Ballots::new(3, 0));
        assert!(!new.continues(Some(old)));
        assert!(old.continues(Some(new)) && new.continues(Some(new)) && new.continues(None));
    }
}

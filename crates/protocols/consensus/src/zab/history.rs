//! The durable state of a node: its history of zxids, its two epochs, and the voters that follow
//! from the history.

use super::{Epoch, Zab};
use crate::{
    InspectedEntry, Members,
    codec::NUMBER_MAX,
    log::{
        Log, Stamp,
        records::{self, HardState as _},
    },
    writes::TermAndCommit,
};
use base::Engine;
use serde::{Deserialize, Serialize};

/// Identifies a proposal. The counter starts at 1 in each epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Zxid {
    pub(super) epoch: Epoch,
    pub(super) counter: u64,
}

impl Zxid {
    /// Zxid of the next proposal, if it is made in `epoch`.
    pub(super) fn next_in(self, epoch: Epoch) -> Self {
        Self { epoch, counter: if epoch == self.epoch { self.counter + 1 } else { 1 } }
    }
}

impl Stamp for Zxid {
    const ENGINE: Engine = Engine::Zab;
    const INCREASES: bool = true;

    fn new(epoch: Epoch, counter: u64) -> Self {
        Self { epoch, counter }
    }

    fn term(self) -> u64 {
        self.epoch
    }

    fn continues(self, _before: Option<Self>) -> bool {
        true
    }

    fn is_possible(self, accepted_epoch: Epoch) -> bool {
        self.epoch <= accepted_epoch && self.counter <= NUMBER_MAX
    }

    fn describe(self, entry: InspectedEntry) -> InspectedEntry {
        InspectedEntry { counter: Some(self.counter), ..entry }
    }
}

/// An entry of a history, by zxid and log index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Position {
    pub(super) zxid: Zxid,
    pub(super) index: u64,
}

impl Log<Zxid> {
    /// `None` if the index is compacted or beyond the end.
    pub(super) fn position(&self, index: u64) -> Option<Position> {
        let of_start = (index == self.start().index).then_some(self.start().stamp);
        let zxid = of_start.or_else(|| self.get(index).map(|entry| entry.stamp))?;
        Some(Position { zxid, index })
    }

    pub(super) fn last_position(&self) -> Position {
        self.position(self.last()).expect("a log knows its last entry")
    }

    pub(super) fn contains(&self, position: Position) -> bool {
        self.position(position.index) == Some(position)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HardState {
    pub(super) accepted_epoch: Epoch,
    pub(super) current_epoch: Epoch,
    /// Commit index. It may be written late.
    commit: u64,
}

impl records::HardState for HardState {
    type Stamp = Zxid;

    fn new(TermAndCommit { term, commit }: TermAndCommit) -> Self {
        Self { accepted_epoch: term, current_epoch: term, commit }
    }

    fn term_and_commit(self) -> TermAndCommit {
        TermAndCommit { term: self.accepted_epoch, commit: self.commit }
    }

    /// The epoch is durable before the synchronization begins, so no log is newer.
    fn fit(self, log: &Log<Zxid>) -> Result<Self, &'static str> {
        let newest = log.last_position().zxid.epoch.max(self.current_epoch);
        let is_valid = (newest..=NUMBER_MAX).contains(&self.accepted_epoch);
        if is_valid { Ok(self) } else { Err("the history is newer than the accepted epoch") }
    }
}

impl Zab {
    /// Puts the epochs and the commit index into the next write, which also has all changes of the
    /// history so far.
    fn store_hard_state(&mut self) {
        let Self { accepted_epoch, current_epoch, .. } = *self;
        HardState { accepted_epoch, current_epoch, commit: self.log.commit() }
            .store(&mut self.replica);
    }

    pub(super) fn accept_epoch(&mut self, epoch: Epoch) {
        self.accepted_epoch = epoch;
        self.store_hard_state();
        self.replica.writes.flush();
    }

    /// Marks the history as that of the accepted epoch (invariant 3).
    pub(super) fn enter_epoch(&mut self) {
        self.current_epoch = self.accepted_epoch;
        self.store_hard_state();
        self.replica.writes.flush();
    }

    /// Returns whether the commit index has changed.
    pub(super) fn commit_through(&mut self, index: u64) -> bool {
        let is_new = self.log.commit_through(index);
        if is_new {
            self.store_hard_state();
        }
        is_new
    }

    /// The members at the end of the history. While the last change is not known as committed, a
    /// majority also needs the voters before it. Earlier changes are committed, because a leader
    /// makes one at a time.
    pub(super) fn electorate(&self) -> Members {
        let mut members = self.replica.members().clone();
        let mut outgoing = Vec::new();
        for (index, changes) in self.log.pending_changes() {
            outgoing = if index > self.log.commit() { members.voters.clone() } else { Vec::new() };
            members = members.changed(changes);
        }
        Members { voters_outgoing: outgoing, ..members }
    }
}

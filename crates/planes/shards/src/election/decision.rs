//! The decision of an election, as a pure function of the stores' answers. The first row that
//! applies wins.
//!
//! | row | answers | decision |
//! |---|---|---|
//! | 1 | no store has answered | wait |
//! | 2 | the map was recovered, and so proves nothing | as in row 8 if that applies and row 4 does not; otherwise wait |
//! | 3 | a store certainly has every acknowledged write | promote the best eligible store |
//! | 4 | a store is loading, or is silent and may still answer | wait |
//! | 5 | the shard is new | promote its first store |
//! | 6 | the shard is linearizable, and a store is eligible | promote the eligible store that is furthest ahead, and record the skipped stores |
//! | 7 | all listed and removed stores have answered, and the primary's files seem complete | promote the store that is furthest ahead |
//! | 8 | an operator accepts the loss, or all stores have answered and the shard is not linearizable | the same, and record a loss |
//! | 9 | the shard is linearizable | wait |
//! | 10 | after 30 s: the primary has restarted with files that were synced at each write | as in row 7, and record the skipped stores |
//! | 11 | after 30 s: `acks` is `primary`, and a store is eligible | as in row 7, and report a loss until the skipped stores refute it |
//! | 12 | a listed store has lost keys | take it off the in-sync list |
//! | 13 | anything else | wait for the silent stores |
//!
//! Two rules change the result of a row:
//!
//! * Without a loss, the map accepts only an eligible store. If row 7, 10 or 11 chooses another
//!   one, the decision is to put it on the in-sync list, and the next election promotes it.
//! * A loss is recorded in place of the skipped stores if an operator accepts it (row 6), or if the
//!   primary has returned without its keys, so that nobody can refute it (row 11).
//!
//! A restarted store cannot know how many writes its files lack: its disk may have failed, or may
//! still hold the keys from before a full sync. That is why row 7 needs the answers of the others,
//! and a replica's files alone prove nothing. In a linearizable shard they do, because a store has
//! confirmed only what its files have, unless they are damaged. The record of the skipped stores
//! brings such damage to light: see `loss.rs`.

use crate::{Acks, Cause, KeyState, Members, Position, Run, Shard, Skipped, StoreName};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// Everything that one round has found out.
pub(super) struct Answers<'a> {
    pub shard: &'a Shard,
    pub acks: Acks,
    /// Whether the election has waited long enough to go on without the silent stores.
    pub may_skip: bool,
    pub members: &'a Members,
    pub candidates: Vec<Candidate>,
    /// The stores that are silent or loading.
    pub awaited: &'a [StoreName],
    /// Whether one of them is likely to answer soon.
    pub expects_answer: bool,
    pub accepts_loss: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Promote(Candidate, Cause),
    /// A failover that rests on the files of a restarted store.
    Skip(Candidate, Skipped),
    /// Replace the in-sync list, because the shard has no primary to do so. Another election
    /// follows.
    List(BTreeSet<StoreName>),
    Wait,
}

/// A store that has answered. The greatest is the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Candidate {
    /// False for the run that has just failed. It is the last resort, because it would probably
    /// fail again.
    is_new: bool,
    pub position: Option<Position>,
    has_stream: bool,
    rank: Reverse<usize>,
    pub store: StoreName,
    pub run: Run,
    /// Whether it has answered [`KeyState::Durable`].
    is_durable: bool,
}

impl Answers<'_> {
    pub fn decide(&self) -> Decision {
        let Some(furthest) = self.furthest(|_| true) else { return Decision::Wait };
        let needs_consent = self.shard.is_linearizable || !self.awaited.is_empty();
        let may_accept_loss = !self.expects_answer && (self.accepts_loss || !needs_consent);
        if !self.shard.lost_nodes.is_empty() {
            if may_accept_loss { Decision::Promote(furthest, Cause::Loss) } else { Decision::Wait }
        } else if let Some(best) = self.best_with_all_writes() {
            self.promote(best)
        } else if self.expects_answer {
            Decision::Wait
        } else if self.shard.floor.is_none() {
            Decision::Promote(furthest, Cause::First)
        } else if self.shard.is_linearizable
            && let Some(best) = self.furthest(|it| self.is_eligible(it))
        {
            self.skip(best, false)
        } else if self.has_complete_files() && self.skipped().is_empty() {
            self.promote(furthest)
        } else if may_accept_loss {
            Decision::Promote(furthest, Cause::Loss)
        } else if self.shard.is_linearizable {
            // A store whose full sync has broken off stays listed, because it will read its files
            // again.
            Decision::Wait
        } else if self.may_skip && self.has_durable_primary() {
            self.skip(furthest, false)
        } else if self.may_skip
            && self.acks == Acks::Primary
            && self.candidates.iter().any(|it| self.is_eligible(it))
        {
            self.skip_with_loss(furthest)
        } else {
            self.unlist_outdated()
        }
    }

    fn is_eligible(&self, candidate: &Candidate) -> bool {
        self.shard.is_eligible(candidate.store, candidate.position)
    }

    fn furthest(&self, counts: impl Fn(&Candidate) -> bool) -> Option<Candidate> {
        let candidates = self.candidates.iter().copied().filter(counts);
        candidates.max_by_key(|it| (it.position, self.is_eligible(it), *it))
    }

    fn best_with_all_writes(&self) -> Option<Candidate> {
        let eligible = || self.candidates.iter().copied().filter(|it| self.is_eligible(it));
        if !self.shard.is_frozen && !eligible().any(|it| it.has_stream) {
            return None;
        }
        // Even the run that has failed is better than a restarted store that lacks some of its
        // writes.
        let running = eligible().max().filter(|best| best.has_stream);
        running.or_else(|| self.furthest(|it| self.is_eligible(it)))
    }

    /// Whether the primary has restarted with all that the map knows of: the floor, and the keys
    /// with which it began.
    fn has_complete_files(&self) -> bool {
        let Some(primary) = self.shard.primary else {
            return self.candidates.iter().any(|it| self.is_eligible(it));
        };
        let known = self.shard.floor.max(primary.position);
        self.candidates
            .iter()
            .any(|it| self.stands_for(it.store, primary.store) && it.position >= known)
    }

    /// Whether `store` is `other`, or belongs to the node that has returned for it.
    fn stands_for(&self, store: StoreName, other: StoreName) -> bool {
        store == other || self.members.successors.get(&other.node) == Some(&store.node)
    }

    fn has_durable_primary(&self) -> bool {
        let has_led = |it: &Candidate| {
            self.shard.is_primary(it.store)
                && it.position.is_some_and(|position| position.epoch == self.shard.epoch)
        };
        self.has_complete_files() && self.candidates.iter().any(|it| it.is_durable && has_led(it))
    }

    /// The silent stores that may have acknowledged writes which the others lack.
    fn skipped(&self) -> BTreeSet<StoreName> {
        self.awaited
            .iter()
            .copied()
            .filter(|store| self.is_listed(*store) || self.is_removed(*store))
            .collect()
    }

    fn skip(&self, best: Candidate, is_reported: bool) -> Decision {
        let stores = self.skipped();
        if stores.is_empty() || !self.is_eligible(&best) {
            self.promote(best)
        } else if self.accepts_loss {
            Decision::Promote(best, Cause::Loss)
        } else {
            Decision::Skip(best, Skipped { stores, is_reported })
        }
    }

    /// Only the former primary knows how far it got. If its files are gone, no returning store can
    /// refute the loss.
    fn skip_with_loss(&self, best: Candidate) -> Decision {
        if self.has_complete_files()
            || self.awaited.iter().any(|store| self.shard.is_primary(*store))
        {
            self.skip(best, true)
        } else {
            Decision::Promote(best, Cause::Loss)
        }
    }

    fn is_removed(&self, store: StoreName) -> bool {
        self.members.removed.contains(&store.node)
    }

    /// Whether the map lists a store, or the store of its node's predecessor.
    fn is_listed(&self, store: StoreName) -> bool {
        let mut listed = self.shard.stores.iter().filter(|it| self.shard.is_listed(**it));
        listed.any(|it| self.stands_for(store, *it))
    }

    /// The map accepts only a listed store, so one that is ahead of them all is listed first.
    fn promote(&self, best: Candidate) -> Decision {
        if !self.is_eligible(&best) {
            return Decision::List(&self.shard.in_sync | &BTreeSet::from([best.store]));
        }
        match self.shard.primary {
            Some(_) => Decision::Promote(best, Cause::Failover),
            // The shard is adopted, and its floor is the final position of its primary on the bus.
            None => Decision::Promote(best, Cause::Handover),
        }
    }

    fn unlist_outdated(&self) -> Decision {
        let outdated = self.candidates.iter().filter(|it| !self.is_eligible(it));
        let list = &self.shard.in_sync - &outdated.map(|it| it.store).collect();
        if list == self.shard.in_sync { Decision::Wait } else { Decision::List(list) }
    }
}

pub(super) fn candidates(
    shard: &Shard,
    answers: &BTreeMap<StoreName, (Run, KeyState)>,
) -> Vec<Candidate> {
    let candidate = |(rank, store): (usize, &StoreName)| {
        let (run, key_state) = *answers.get(store).filter(|(_, it)| *it != KeyState::Loading)?;
        let position = key_state.position().filter(|position| position.lineage == shard.lineage);
        let has_failed = shard.primary.is_some_and(|it| (it.store, it.run) == (*store, run));
        Some(Candidate {
            is_new: !has_failed && position.is_some(),
            position,
            has_stream: position.is_some() && matches!(key_state, KeyState::Running(_)),
            rank: Reverse(rank),
            store: *store,
            run,
            is_durable: matches!(key_state, KeyState::Durable(_)),
        })
    };
    shard.stores.iter().enumerate().filter_map(candidate).collect()
}

#[cfg(test)]
mod tests;

//! Chooses the next primary of a shard, from the positions of its stores.
//!
//! Several nodes may do so at once. Their entries expect the same version, so only the first has an
//! effect.

mod decision;

use crate::{
    Acks, Cause, Epoch, KeyState, Members, Primary, Run, SILENCE, Shard, ShardChange, StoreName,
    primary::PROPOSE_AGAIN,
};
use base::{Duration, Instant, LogIndex, Now};
use decision::{Answers, Candidate, Decision, candidates};
use std::collections::BTreeMap;

/// Time for the stores to answer.
const ANSWER_TIME: Duration = Duration::from_millis(200);
/// Time after which a shard stops waiting for silent stores, if its guarantee allows that.
const SKIP_AFTER: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct Election {
    /// Version of the shard that it is for.
    version: LogIndex,
    /// Epoch of the primary that it replaces.
    pub(crate) epoch: Epoch,
    /// Time at which the shard got this version.
    since: Instant,
    /// Time at which this node found the primary failed.
    began: Instant,
    /// Whether an operator has allowed the loss of acknowledged writes.
    pub(crate) accepts_loss: bool,
    round: Option<Round>,
    /// The stores without which no choice is safe.
    pub(crate) awaited: Vec<StoreName>,
    /// Whether a linearizable shard has no store to promote. If none is awaited, only an operator
    /// can help.
    is_undecided: bool,
}

/// One question to all stores.
#[derive(Debug)]
struct Round {
    id: u64,
    asked: Instant,
    answers: BTreeMap<StoreName, (Run, KeyState)>,
    is_decided: bool,
}

impl Round {
    fn ends(&self) -> Instant {
        self.asked.after(PROPOSE_AGAIN)
    }
}

impl Election {
    pub(crate) fn new(now: Instant, shard: &Shard) -> Self {
        Self {
            version: shard.version,
            epoch: shard.epoch,
            since: now,
            began: now,
            accepts_loss: false,
            round: None,
            awaited: Vec::new(),
            is_undecided: false,
        }
    }

    /// Starts over if the shard has changed. The operator's consent remains, because it is about
    /// the failed primary.
    pub(crate) fn follow(&mut self, now: Instant, shard: &Shard) {
        if shard.version != self.version {
            *self = Self {
                accepts_loss: self.accepts_loss,
                began: self.began,
                ..Self::new(now, shard)
            };
        }
    }

    /// Begins a round if one is due, and returns its id. The caller must then ask all stores.
    pub(crate) fn ask(&mut self, now: Instant, new_id: impl FnOnce() -> u64) -> Option<u64> {
        if self.round.as_ref().is_some_and(|round| now < round.ends()) {
            return None;
        }
        let round = Round { id: new_id(), asked: now, answers: BTreeMap::new(), is_decided: false };
        Some(self.round.insert(round).id)
    }

    pub(crate) fn answer(&mut self, id: u64, store: StoreName, run: Run, key_state: KeyState) {
        if let Some(round) = self.round.as_mut().filter(|round| round.id == id) {
            round.answers.insert(store, (run, key_state));
        }
    }

    /// The change to propose, once in a round. `holders` are the stores that may have keys of the
    /// shard.
    pub(crate) fn decide(
        &mut self,
        now: Now,
        shard: &Shard,
        acks: Acks,
        members: &Members,
        holders: &[StoreName],
    ) -> Option<ShardChange> {
        let round = self.round.as_mut().filter(|round| !round.is_decided)?;
        let stores = || holders.iter().copied();
        let key_state = |store| round.answers.get(&store).map(|(_, key_state)| *key_state);
        let is_silent = |store: &StoreName| key_state(*store).is_none();
        let is_loading = |store: &StoreName| key_state(*store) == Some(KeyState::Loading);
        let has_silent = stores().any(|store| is_silent(&store));
        if has_silent && now.instant.since(round.asked) < ANSWER_TIME {
            return None;
        }
        self.awaited = stores().filter(|store| is_silent(store) || is_loading(store)).collect();
        // Waiting for the other stores costs nothing at first, because the voters wait as long.
        let is_early = now.instant.since(self.since) < SILENCE && !self.accepts_loss;
        let answers = Answers {
            shard,
            acks,
            may_skip: now.instant.since(self.began) >= SKIP_AFTER,
            members,
            candidates: candidates(shard, &round.answers),
            awaited: &self.awaited,
            expects_answer: self.awaited.iter().any(is_loading) || has_silent && is_early,
            accepts_loss: self.accepts_loss,
        };
        let decision = answers.decide();
        self.is_undecided = shard.is_linearizable && matches!(decision, Decision::Wait);
        let primary = |Candidate { store, run, position, .. }, cause| Primary {
            store,
            run,
            position,
            cause,
            unix_ms: now.unix_ms,
        };
        let change = match decision {
            Decision::Wait => return None,
            Decision::List(list) => ShardChange::SetInSync(list),
            Decision::Promote(best, cause) => {
                self.awaited.clear();
                ShardChange::Promote(primary(best, cause))
            }
            Decision::Skip(best, skipped) => {
                self.awaited.clear();
                ShardChange::PromoteSkipping(primary(best, Cause::Failover), skipped)
            }
        };
        round.is_decided = true;
        Some(change)
    }

    /// Whether the election has lasted so long that an operator should know.
    pub(crate) fn is_stuck(&self, now: Instant) -> bool {
        (self.is_undecided || !self.awaited.is_empty()) && now.since(self.since) > SILENCE
    }

    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        let round = self.round.as_ref()?;
        [round.asked.after(ANSWER_TIME), round.ends()].into_iter().find(|at| *at > now)
    }
}

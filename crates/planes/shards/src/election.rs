//! Chooses the next primary of a shard, from the positions of its stores.
//!
//! Several nodes may do so at once. Their entries expect the same version, so only the first has an effect.
//!
//! A restarted store cannot know how many writes its files lack: its disk may have failed, or may still hold the keys from
//! before a full sync. So it leads only after the primary and all listed replicas have answered.

use crate::{
    Cause, KeyState, Primary, Run, SILENCE, Shard, ShardChange, StoreName, primary::PROPOSE_AGAIN,
};
use base::{Duration, Instant, LogIndex, Now};
use std::{cmp::Reverse, collections::BTreeMap};

/// Time for the stores to answer.
const ANSWER_TIME: Duration = Duration::from_millis(200);

#[derive(Debug)]
pub(crate) struct Election {
    /// Version of the shard that it is for.
    pub(crate) version: LogIndex,
    since: Instant,
    /// Whether an operator has allowed the loss of acknowledged writes.
    pub(crate) accepts_loss: bool,
    round: Option<Round>,
    /// The stores without which no choice is safe.
    pub(crate) awaited: Vec<StoreName>,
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
        let (accepts_loss, round, awaited) = Default::default();
        Self { version: shard.version, since: now, accepts_loss, round, awaited }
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

    /// The change to propose, once in a round. `is_gone` says whether a store will never answer again.
    pub(crate) fn decide(
        &mut self,
        now: Now,
        shard: &Shard,
        is_gone: impl Fn(StoreName) -> bool,
    ) -> Option<ShardChange> {
        let round = self.round.as_mut().filter(|round| !round.is_decided)?;
        let stores = || shard.stores.iter().copied();
        let key_state = |store| round.answers.get(&store).map(|(_, key_state)| *key_state);
        let is_silent = |store: &StoreName| key_state(*store).is_none() && !is_gone(*store);
        let is_loading = |store: &StoreName| key_state(*store) == Some(KeyState::Loading);
        let has_silent = stores().any(|store| is_silent(&store));
        if has_silent && now.instant.since(round.asked) < ANSWER_TIME {
            return None;
        }
        let all = candidates(shard, &round.answers);
        let eligible = || all.iter().filter(|it| shard.is_eligible(it.store, it.position));
        self.awaited = stores().filter(|store| is_silent(store) || is_loading(store)).collect();
        let has_stream = eligible().any(|it| it.has_stream);
        let is_listed = |store: &_| shard.in_sync.contains(store) || shard.is_primary(*store);
        let may_lack_writes = !has_stream && self.awaited.iter().any(is_listed);
        // Waiting for the other stores costs nothing at first, because the voters wait as long.
        let is_early = now.instant.since(self.since) < SILENCE && !self.accepts_loss;
        let may_find_better =
            !has_stream && (stores().any(|store| is_loading(&store)) || has_silent && is_early);
        // Even the run that has failed is better than a restarted store that lacks some of its writes.
        let best = eligible().max().map(|best| {
            let has_more = |it: &&Candidate| !best.has_stream && it.position > best.position;
            eligible().find(has_more).unwrap_or(best)
        });
        let (best, cause) = match best {
            Some(_) if may_find_better => return None,
            Some(best) if shard.floor.is_none() => (best, Cause::First),
            // The shard is adopted, and its floor is the final position of its primary on the bus.
            Some(best) if shard.primary.is_none() => (best, Cause::Handover),
            Some(best) if !may_lack_writes => (best, Cause::Failover),
            Some(best) if self.accepts_loss => (best, Cause::Loss),
            None if self.awaited.is_empty() || self.accepts_loss => {
                (all.iter().max()?, Cause::Loss)
            }
            Some(_) | None => {
                let change = unlist_outdated(shard, &all);
                round.is_decided = change.is_some();
                return change;
            }
        };
        self.awaited.clear();
        round.is_decided = true;
        let Candidate { store, run, position, .. } = *best;
        Some(ShardChange::Promote(Primary { store, run, position, cause, unix_ms: now.unix_ms }))
    }

    /// Whether the election has lasted so long that an operator should know.
    pub(crate) fn is_stuck(&self, now: Instant) -> bool {
        !self.awaited.is_empty() && now.since(self.since) > SILENCE
    }

    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        let round = self.round.as_ref()?;
        [round.asked.after(ANSWER_TIME), round.ends()].into_iter().find(|at| *at > now)
    }
}

/// Takes the replicas that have lost their keys off the list, because a waiting shard has no primary to do so.
fn unlist_outdated(shard: &Shard, candidates: &[Candidate]) -> Option<ShardChange> {
    let outdated = candidates.iter().filter(|it| !shard.is_eligible(it.store, it.position));
    let list = &shard.in_sync - &outdated.map(|it| it.store).collect();
    (list != shard.in_sync).then_some(ShardChange::SetInSync(list))
}

/// A store that has answered. The greatest is the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// False for the run that has just failed. It is the last resort, because it would probably fail again.
    is_new: bool,
    position: Option<crate::Position>,
    has_stream: bool,
    rank: Reverse<usize>,
    store: StoreName,
    run: Run,
}

fn candidates(shard: &Shard, answers: &BTreeMap<StoreName, (Run, KeyState)>) -> Vec<Candidate> {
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
        })
    };
    shard.stores.iter().enumerate().filter_map(candidate).collect()
}

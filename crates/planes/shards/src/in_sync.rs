//! The primary's judgement of its replicas: which of them keep up, and may therefore replace it.
//!
//! The primary awaits a replica *before* it proposes to list it, and until an entry has taken it
//! off the list. So with [`crate::Acks::Replica`], a listed replica has every acknowledged write.
//! With [`crate::Acks::Durable`] it has them on disk, because the store then reports only what its
//! replicas have synced.

use crate::{Cause, Report, Shard, StoreName, View, stores::REPORT_AGE_MAX};
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// A replica is late if it has not confirmed an offset after this time. It confirms at least once a
/// second.
const LAG_MAX: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(crate) struct InSync(BTreeMap<StoreName, Progress>);

#[derive(Debug)]
struct Progress {
    state: State,
    /// The offset of the primary at the time `since`.
    target: u64,
    since: Instant,
    /// Time of the primary's last report.
    observed: Instant,
    /// The longest delay since `since` that was the primary's own. The replica has this much more
    /// time.
    grace: Duration,
    /// Whether the writes after `target` wait for the replica.
    is_awaited: bool,
}

impl Progress {
    /// A busy primary reports its `delay`. One that was hung or suspended shows it by the gap
    /// between its reports.
    fn extend_grace(&mut self, now: Instant, delay: Duration) {
        let gap = now.since(self.observed);
        let hang = if gap > REPORT_AGE_MAX { gap } else { Duration::ZERO };
        self.grace = self.grace.max(delay).max(hang);
        self.observed = now;
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Late,
    /// It keeps up, but may lack a write that has not waited for it.
    Joining,
    Current,
}

impl InSync {
    /// Takes a report of the primary at `offset`, whose order has listed the replicas in `awaited`.
    pub(crate) fn observe(
        &mut self,
        now: Instant,
        view: &View,
        shard: &Shard,
        (report, offset): (&Report, u64),
        awaited: &BTreeSet<StoreName>,
    ) {
        self.0.retain(|store, _| shard.stores.contains(store));
        for store in shard.replicas() {
            let is_awaited = awaited.contains(&store);
            let next = |state| Progress {
                state,
                target: offset,
                since: now,
                observed: now,
                grace: Duration::ZERO,
                is_awaited,
            };
            let first = if shard.in_sync.contains(&store) { State::Current } else { State::Late };
            let progress = self.0.entry(store).or_insert_with(|| next(first));
            progress.is_awaited &= is_awaited;
            progress.extend_grace(now, report.delay);
            if is_excluded(view, shard, report, store) {
                *progress = next(State::Late);
            } else if report.replicas.get(&store).is_some_and(|it| it.offset >= progress.target) {
                *progress = next(if progress.is_awaited { State::Current } else { State::Joining });
            } else if now.since(progress.since) > LAG_MAX + progress.grace {
                *progress = next(State::Late);
            }
        }
    }

    /// The list that the map should have.
    pub(crate) fn wanted(&self, shard: &Shard) -> BTreeSet<StoreName> {
        let state = |store| self.0.get(&store).map(|progress| progress.state);
        let belongs = |store: &StoreName| match state(*store) {
            Some(State::Current) => true,
            Some(State::Late) => false,
            Some(State::Joining) | None => shard.in_sync.contains(store),
        };
        shard.replicas().filter(belongs).collect()
    }

    /// The replicas that are not late.
    pub(crate) fn keeping_up(&self) -> impl Iterator<Item = StoreName> {
        let on_time = self.0.iter().filter(|(_, progress)| progress.state != State::Late);
        on_time.map(|(store, _)| *store)
    }
}

/// Whether a replica does not count, whatever it has confirmed.
fn is_excluded(view: &View, shard: &Shard, report: &Report, store: StoreName) -> bool {
    if view
        .nodes
        .get(&store.node)
        .is_some_and(|node| node.is_up && node.unfit.contains(store.number))
    {
        return true;
    }
    // Writes need not wait for a store that has departed, as long as another replica confirms them.
    let has_departed = |store: StoreName| {
        let has_failed = shard.former_primary == Some(store)
            && shard.primary.is_some_and(|primary| primary.cause == Cause::Failover);
        !view.is_fit(store) || has_failed && !report.replicas.contains_key(&store)
    };
    view.map.policy(shard).acks.needs_replica()
        && has_departed(store)
        && shard.in_sync.iter().any(|other| !has_departed(*other))
}

//! One epoch of a primary on this node: its lease, its replicas, and its handover.
//!
//! # Handover
//!
//! 1. The primary holds new writes, and replies to the earlier ones. Its position is then *final*.
//! 2. When a replica has confirmed that position, the primary proposes it as the successor. If none
//!    does in time, it resumes.
//! 3. After proposing, it resumes only when an entry has changed the shard. A timeout would not do:
//!    the proposal could still be applied, and the writes since would be lost.
//!
//! A primary whose node stops never resumes. If it finds no successor, it leaves the list as it is,
//! so that its shard fails over as after a crash.
//!
//! # Losing the last replica when writes need one
//!
//! 1. The primary stops acknowledging writes, and reports how far it has got.
//! 2. It proposes to freeze the shard at that position. As in a handover, only an entry lets it
//!    resume.
//!
//! # Becoming linearizable
//!
//! 1. The primary obeys `Acks::Durable`, and reports its position. Earlier writes may still be on
//!    one disk only.
//! 2. When all in-sync replicas have that position on disk, it proposes it as the floor.

use crate::{
    Acks, Cause, Command, Epoch, Leading, Map, Mode, MoveReport, Position, Primary, Report, Shard,
    ShardChange, ShardId, StoreName, View, in_sync::InSync, lease::Lease,
};
use base::{Duration, Instant, LogIndex, Now};
use std::collections::BTreeSet;

/// Longest time for which writes are held before a successor is proposed. The rest of a running
/// script does not count, because writes wait for it anyway.
const HOLD_MAX: Duration = Duration::from_secs(1);
/// A proposal without effect is repeated after this time.
pub(crate) const PROPOSE_AGAIN: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Leadership {
    pub(crate) shard: ShardId,
    pub(crate) epoch: Epoch,
    /// Time at which this node has learned of the epoch.
    pub(crate) since: Instant,
    pub(crate) lease: Lease,
    in_sync: InSync,
    handover: Option<Handover>,
    proposals: Proposals,
    /// `None` until the store obeys [`Acks::Durable`].
    durable_start: Option<DurableStart>,
    /// The last proposal to end a move, and its time.
    move_end: Option<(MoveReport, Instant)>,
}

#[derive(Debug)]
struct Handover {
    /// `None` if any replica will do.
    to: Option<StoreName>,
    until: Instant,
    /// Whether the node stops. The primary then never resumes.
    is_last: bool,
}

/// The position from which a primary has waited for the disks.
#[derive(Debug)]
struct DurableStart {
    position: Position,
    /// The replicas that have it on disk.
    reached_by: BTreeSet<StoreName>,
}

/// What was proposed for one version of the shard. Any of it can be applied as long as the shard
/// has that version.
#[derive(Debug, Default)]
struct Proposals {
    version: LogIndex,
    /// Time of the last one.
    at: Option<Instant>,
    /// The replicas in all proposed lists.
    listed: BTreeSet<StoreName>,
    successor: Option<Primary>,
    /// Whether the store must stop acknowledging writes, so that the shard can be frozen.
    is_freezing: bool,
    /// The position at which it has stopped.
    frozen_at: Option<Position>,
}

impl Leadership {
    pub(crate) fn new(now: Instant, shard: ShardId, epoch: Epoch) -> Self {
        let (lease, in_sync, handover, proposals, move_end) = Default::default();
        Self {
            shard,
            epoch,
            since: now,
            lease,
            in_sync,
            handover,
            proposals,
            durable_start: None,
            move_end,
        }
    }

    /// Begins a handover, unless one is running.
    pub(crate) fn hand_over(&mut self, now: Instant, to: Option<StoreName>, is_last: bool) {
        if self.handover.as_ref().is_none_or(|running| is_last && !running.is_last) {
            self.handover = Some(Handover { to, until: now.after(HOLD_MAX), is_last });
        }
    }

    /// Takes a report that answers the order `leading`.
    pub(crate) fn observe(
        &mut self,
        now: Instant,
        view: &View,
        shard: &Shard,
        leading: &Leading,
        it: &Report,
    ) {
        if let Some(handover) = self.handover.as_mut().filter(|_| it.runs_script) {
            handover.until = now.after(HOLD_MAX);
        }
        if let Some(position) = it.key_state.position().filter(|_| it.is_active) {
            self.in_sync.observe(now, view, shard, (it, position.offset), &leading.awaited);
            if self.proposals.is_freezing && !leading.has_replica {
                self.proposals.frozen_at = it.acknowledged;
            }
            if leading.acks == Acks::Durable {
                let position = self.durable_start.as_ref().map_or(position, |start| start.position);
                let reached = it.replicas.iter().filter(|(_, it)| it.offset >= position.offset);
                let reached_by = reached.map(|(store, _)| *store).collect();
                self.durable_start = Some(DurableStart { position, reached_by });
            }
        }
    }

    /// The entry to propose now, if any. `last` is the report of the store if its position is
    /// final.
    pub(crate) fn propose(
        &mut self,
        now: Now,
        view: &View,
        shard: &Shard,
        last: Option<&Report>,
    ) -> Option<Command> {
        if self.proposals.version != shard.version {
            self.proposals = Proposals { version: shard.version, ..Proposals::default() };
        }
        if view.map.policy(shard).acks != Acks::Durable {
            self.durable_start = None;
        }
        if self.proposals.successor.is_none() {
            self.proposals.successor = self.successor(now, view, shard, last);
            self.proposals.at.take_if(|_| self.proposals.successor.is_some());
        }
        self.handover.take_if(|it| it.until <= now.instant && !it.is_last);
        if self.proposals.at.is_some_and(|at| now.instant.since(at) < PROPOSE_AGAIN) {
            return None;
        }
        let change = match self.proposals.successor {
            Some(successor) => ShardChange::Promote(successor),
            None => self.next_list(now.instant, view, shard).or_else(|| self.linearize(shard))?,
        };
        self.proposals.at = Some(now.instant);
        Some(Command::Change { shard: self.shard, expected: shard.version, change })
    }

    /// The entry that ends a move as the store has reported, if it is due.
    pub(crate) fn end_move(
        &mut self,
        now: Now,
        map: &Map,
        report: Option<MoveReport>,
    ) -> Option<Command> {
        let report = report.filter(|report| map.moves.open.contains_key(&report.id))?;
        if self
            .move_end
            .is_some_and(|(last, at)| last == report && now.instant.since(at) < PROPOSE_AGAIN)
        {
            return None;
        }
        self.move_end = Some((report, now.instant));
        Some(Command::EndMove { report, unix_ms: now.unix_ms })
    }

    fn successor(
        &self,
        now: Now,
        view: &View,
        shard: &Shard,
        last: Option<&Report>,
    ) -> Option<Primary> {
        let handover = self.handover.as_ref()?;
        let last = last?;
        let complete = complete_replicas(shard, last).filter(|store| view.is_fit(*store));
        let store = view.largest(complete.filter(|it| handover.to.is_none_or(|to| to == *it)))?;
        let run = last.replicas[&store].run;
        let position = last.key_state.position();
        Some(Primary { store, run, position, cause: Cause::Handover, unix_ms: now.unix_ms })
    }

    /// The change of the in-sync list to propose, if one is due.
    fn next_list(&mut self, now: Instant, view: &View, shard: &Shard) -> Option<ShardChange> {
        if self.proposals.is_freezing {
            return self.proposals.frozen_at.map(ShardChange::Freeze);
        }
        // A primary that receives no confirmations must not blame its replicas: only a listed one
        // can replace it.
        if !self.lease.is_fresh(now) {
            return None;
        }
        let list = self.in_sync.wanted(shard);
        // A slow replica must not hold up the handover to another one, but it is better than none.
        if self.handover.is_some() && !list.iter().any(|store| view.is_fit(*store)) {
            return None;
        }
        if list.is_empty()
            && !shard.in_sync.is_empty()
            && view.map.policy(shard).acks.needs_replica()
        {
            self.proposals.is_freezing = true;
            return None;
        }
        // An unchanged list still changes the version, which ends the earlier proposals.
        if list == shard.in_sync && self.proposals.at.is_none() {
            return None;
        }
        self.proposals.listed.extend(&list);
        Some(ShardChange::SetInSync(list))
    }

    /// The change that puts [`Acks::Durable`] in force, if it is due.
    fn linearize(&self, shard: &Shard) -> Option<ShardChange> {
        let start = self.durable_start.as_ref().filter(|_| !shard.is_linearizable)?;
        let is_durable = !shard.in_sync.is_empty() && shard.in_sync.is_subset(&start.reached_by);
        is_durable.then_some(ShardChange::Linearize(start.position))
    }

    /// What the store needs to lead. `None` until the lease has begun.
    pub(crate) fn leading(&self, map: &Map, shard: &Shard, has_leader: bool) -> Option<Leading> {
        let listed = shard.in_sync.iter().chain(&self.proposals.listed).copied();
        Some(Leading {
            lineage: shard.lineage,
            epoch: self.epoch,
            start: shard.primary?.position,
            lease_end: self.lease.end()?,
            acks: map.policy(shard).acks,
            awaited: listed.chain(self.in_sync.keeping_up()).collect(),
            has_replica: !shard.in_sync.is_empty() && !self.proposals.is_freezing,
            holds_writes: self.handover.is_some()
                || self.proposals.successor.is_some()
                || map.mode(&shard.cache) == Mode::Releasing,
            has_leader,
        })
    }

    /// Whether a stopping node may still find a successor. A replica that is not in sync yet can
    /// catch up in time.
    pub(crate) fn delays_stop(&self, view: &View, shard: &Shard) -> bool {
        self.proposals.successor.is_some() || shard.replicas().any(|store| view.is_fit(store))
    }

    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.handover.as_ref().map(|handover| handover.until).filter(|until| *until > now)
    }
}

/// The replicas that are in sync, and have confirmed the final position.
fn complete_replicas(shard: &Shard, last: &Report) -> impl Iterator<Item = StoreName> {
    let end = last.key_state.position().map_or(u64::MAX, |position| position.offset);
    let is_complete = move |store: &_| last.replicas.get(store).is_some_and(|it| it.offset >= end);
    shard.in_sync.iter().copied().filter(is_complete)
}

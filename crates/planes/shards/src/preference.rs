//! The primary of a cache with one shard hands over to a replica in the preferred zone.
//!
//! A primary that an operator has chosen stays. The map does not record who has asked for a
//! handover, so the node that takes the request tells all replicas, and the successor remembers it
//! for its epoch. It forgets that only with a restart, which ends the epoch, too.

use crate::{
    Action, Cause, Effect, Epoch, Map, Notice, Reason, Shard, ShardId, Shards, Step, StoreName,
    message::Body,
};
use base::{Duration, Instant};
use std::sync::Arc;

/// Time for which the successor must have been up without losing a primary. It is also the time
/// after the first attempt, and that for which a request of an operator counts.
const QUIET_TIME: Duration = Duration::from_secs(60);
/// Each failed attempt holds the writes, so the time until the next one doubles, at most this
/// often.
const DOUBLINGS_MAX: u32 = 6;

/// A node has at most one store in a cache with one shard.
#[derive(Debug, Default)]
pub(crate) struct Preference {
    /// The epoch that an operator has last asked to end in favor of this node, and when.
    requested: Option<(Epoch, Instant)>,
    /// The epoch that this node leads at the request of an operator.
    chosen: Option<Epoch>,
    attempts: Option<Attempts>,
}

#[derive(Clone, Copy, Debug)]
struct Attempts {
    epoch: Epoch,
    count: u32,
    next: Instant,
}

impl Shards {
    /// Tells the replicas about the handover that an operator has just begun.
    pub(crate) fn announce_choice(&mut self, id: ShardId, to: Option<StoreName>) {
        let map = self.map.clone();
        let Some(shard) = map.shards.get(&id).filter(|it| map.policy(it).is_single) else { return };
        for replica in shard.replicas().filter(|it| to.is_none_or(|to| to == *it)) {
            self.send(replica.node, Body::HandOver { shard: id, epoch: shard.epoch, to });
        }
    }

    /// Notes a request for a handover, if it has reached a replica.
    pub(crate) fn note_choice(&mut self, id: ShardId, epoch: Epoch) {
        let Some(shard) = self.map.shards.get(&id) else { return };
        if shard.epoch <= epoch && shard.replicas().any(|it| it.node == self.me) {
            self.preference.requested = Some((epoch, self.now.instant));
        }
    }

    /// Notes whether the changes since the map `before` fulfil such a request.
    pub(crate) fn follow_choice(&mut self, before: &Map) {
        let Some((ended, at)) = self.preference.requested else { return };
        let mut local = self.local_shards.values().map(|id| (before.shards.get(id), id));
        let was_open = |old: Option<&Arc<Shard>>| old.is_some_and(|old| old.epoch <= ended);
        let changed = local.find(|(old, id)| was_open(*old) && self.map.shards[id].epoch > ended);
        if let Some(shard) = changed.map(|(_, id)| &self.map.shards[id]) {
            let is_handover = shard.primary.is_some_and(|it| it.cause == Cause::Handover);
            let is_recent = self.now.instant.since(at) < QUIET_TIME;
            self.preference.chosen = (is_handover && is_recent).then_some(shard.epoch);
        }
    }

    pub(crate) fn move_to_preferred_zone(&mut self) {
        let (now, view) = (self.now.instant, self.view.clone());
        let Some((id, shard)) = view.single_shard(self.me) else { return };
        let epoch = shard.epoch;
        let attempts = self.preference.attempts.filter(|it| it.epoch == epoch);
        if self.preference.chosen == Some(epoch)
            || attempts.is_some_and(|it| now < it.next)
            || self.leader.is_none()
            || view.has_failed(id)
        {
            return;
        }
        let Some(to) = self.preferred_replica(id, shard) else { return };
        let count = attempts.map_or(0, |it| it.count);
        let next = now.after(QUIET_TIME * (1 << count.min(DOUBLINGS_MAX)));
        self.preference.attempts = Some(Attempts { epoch, count: count.saturating_add(1), next });
        let action = Action::HandOver { shard: id, to };
        self.effect(Effect::Notice(Notice::Planned(Step {
            action,
            reason: Reason::PreferredZone,
        })));
        self.hand_over(id, epoch, Some(to));
    }

    /// `None` unless the primary is on this node.
    fn preferred_replica(&self, id: ShardId, shard: &Shard) -> Option<StoreName> {
        shard.primary.filter(|it| it.store.node == self.me)?;
        let memory = |node| self.view.nodes.get(&node).map_or(0, |it| it.stores.memory_bytes());
        let used = self.statistics.shards.contains_key(&id).then(|| self.statistics.total(shard));
        let needed = memory(self.me).min(used.map_or(u64::MAX, |it| it.bytes));
        self.view.largest(shard.in_sync.iter().copied().filter(|store| {
            let peer = self.peers.get(&store.node);
            self.members.preferred_successors.contains(&store.node)
                && peer.is_some_and(|it| self.now.instant.since(it.since) >= QUIET_TIME)
                && self.can_take_over(*store)
                && memory(store.node) >= needed
        }))
    }
}

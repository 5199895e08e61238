//! Which stores of this node count as a copy of their shard, and whether the node's start has
//! restored redundancy.
//!
//! Kubernetes stops the next node as soon as this one is ready, so each answer here needs positive
//! evidence.

use crate::{Action, DiskState, Effect, KeyState, Reason, SLOTS, ShardId, Shards, Step, StoreName};
use base::Duration;
use std::collections::BTreeSet;

/// Time in which the leader replaces a lost member by a new node at its address.
const REPLACEMENT_TIME: Duration = Duration::from_secs(30);

impl Shards {
    /// The shards of which this node has a complete copy, in memory and in its files.
    pub(crate) fn complete_copies(&self) -> BTreeSet<ShardId> {
        let complete =
            self.local_shards.iter().filter(|(number, id)| self.has_copy(**number, **id));
        complete.map(|(_, id)| *id).collect()
    }

    /// Lets other nodes claim an unreplicated cache, unless its newest keys are in the files of
    /// this node.
    pub(crate) fn yield_cache(&mut self) {
        if self.has_yielded_cache || !self.is_caught_up || self.settings.stores.is_some() {
            return;
        }
        let single = self.map.shards.values().filter(|shard| shard.slots_len() == SLOTS.into());
        if single.filter_map(|shard| shard.primary).all(|primary| primary.store.node != self.me) {
            self.has_yielded_cache = true;
            self.effect(Effect::YieldCache);
        }
    }

    fn has_copy(&self, number: u8, id: ShardId) -> bool {
        let Some(report) = self.stores.get(&number).and_then(|store| store.recent_report()) else {
            return false;
        };
        self.map.shards[&id].is_listed(StoreName { node: self.me, number })
            && report.is_active
            && report.disk == DiskState::Working
            && matches!(report.key_state, KeyState::Running(_))
    }

    /// Whether all copies that this node's start has to restore are complete.
    ///
    /// A shard that waits for another node does not count, because that would keep the registry and
    /// the configs of this node out of service, too.
    pub(crate) fn are_stores_ready(&self) -> bool {
        let Some(own) = &self.settings.stores else { return true };
        // The planner's steps below depend on the gossip record.
        let offers_spares =
            self.peers.get(&self.me).is_some_and(|me| !me.announcement.withholds_spares);
        self.map.caches.contains_key(&own.cache)
            && offers_spares
            && (!self.is_new || self.has_taken_its_place())
            && self.local_shards.iter().all(|(number, id)| self.is_store_ready(*number, *id))
            && self.map.shards_of(&own.cache).all(|(id, _)| !self.is_being_restored(id))
            && !self.steps().iter().any(|it| restores_replicas(it) && self.concerns(it, &own.cache))
    }

    /// Whether a step changes no shard of another cache.
    fn concerns(&self, step: &Step, cache: &str) -> bool {
        step.action.shards().iter().all(|id| *self.map.shards[id].cache == *cache)
    }

    /// Whether a new node can stand in for a lost one. With a broken store it cannot, and the next
    /// node may lose its files too.
    fn has_taken_its_place(&self) -> bool {
        let voters = &self.map.voters;
        // Gossip does not tell a new node the addresses of dead members, so any of them may be its
        // predecessor. It gets no vote before the leader has settled that.
        let is_settled = self.members.voters.contains(&self.me)
            || self.peers.values().all(|peer| peer.is_up)
            || self.members.expects_no_vote
                && self.now.instant.since(self.started) > REPLACEMENT_TIME;
        is_settled
            && voters.current == self.members.voters
            && voters.former.is_none()
            && self.unfit_stores().is_empty()
    }

    fn is_store_ready(&self, number: u8, id: ShardId) -> bool {
        let is_loaded = self.report_of(number).is_some_and(|it| it.key_state != KeyState::Loading);
        // If the restart has taken its keys, that of the next node may take the last copy.
        // The files behind an unfinished full sync do not count, because they may be empty too.
        let is_empty = self.report_of(number).is_some_and(|it| it.key_state == KeyState::Empty);
        if is_empty && self.is_cut_off(number) {
            return false;
        }
        self.has_copy(number, id)
            || self.is_unfit(number)
            || is_loaded && self.view.waiting.contains_key(&id)
    }

    /// Whether a working shard has yet to replace a lost store. The new copy need not be on this
    /// node.
    fn is_being_restored(&self, id: ShardId) -> bool {
        let shard = &self.map.shards[&id];
        // If this node has lost its disk, the next one may lose the last copy in the same way. So
        // it waits even for a replica that is stuck.
        let has_lost_disk =
            self.is_new && self.members.successors.values().any(|it| *it == self.me);
        let is_copying = |store: StoreName| {
            if has_lost_disk && shard.in_sync.is_empty() {
                return self.view.is_available(store);
            }
            self.view.is_fit(store) && !shard.in_sync.contains(&store)
        };
        // A node that restarts again meanwhile is no longer new, but its store is still a spare.
        let may_be_own =
            self.is_new || shard.in_sync.is_empty() && self.own_spares().next().is_some();
        let has_lost_store = shard.stores.iter().any(|store| self.is_former_member(store.node));
        !self.view.has_failed(id)
            && (has_lost_store || may_be_own && shard.replicas().any(is_copying))
    }
}

fn restores_replicas(step: &Step) -> bool {
    matches!(
        step.reason,
        Reason::TooFewReplicas | Reason::TooManyReplicas | Reason::MisplacedSpares
    ) || matches!(step.action, Action::Keep(_))
}

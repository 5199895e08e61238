//! A lagging node hands its primaries over to serving nodes. It announces that it leaves, so that
//! it gets no new ones.
//!
//! Likewise, a primary that has used up its share of the disk hands over to a replica with room.

use crate::{DiskRoom, Shard, Shards, StoreName};
use base::{Duration, Instant, NodeId};
use std::collections::BTreeSet;

/// Time between two attempts, because each holds the writes of its shard for a moment.
const ATTEMPT_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(crate) struct Evacuation {
    /// Nodes that may take over. Empty unless this node lags.
    pub(crate) targets: BTreeSet<NodeId>,
    next_attempt: Instant,
}

impl Shards {
    pub(crate) fn relieve_full_primaries(&mut self) {
        if self.now.instant < self.evacuation.next_attempt {
            return;
        }
        let map = self.map.clone();
        for (id, shard) in &map.shards {
            if let Some(to) = self.successor_with_room(shard) {
                self.evacuation.next_attempt = self.now.instant.after(ATTEMPT_INTERVAL);
                self.hand_over(*id, shard.epoch, Some(to));
            }
        }
    }

    /// `None` unless the primary is on this node, and has no room.
    fn successor_with_room(&self, shard: &Shard) -> Option<StoreName> {
        let primary = shard.primary.filter(|it| it.store.node == self.me)?.store;
        if self.report_of(primary.number)?.room != DiskRoom::Exhausted {
            return None;
        }
        self.view.largest(shard.in_sync.iter().copied().filter(|it| self.can_take_over(*it)))
    }

    /// Whether a replica is fit, has room on its disk, and is not drained.
    pub(crate) fn can_take_over(&self, store: StoreName) -> bool {
        let peer = self.peers.get(&store.node);
        peer.is_some_and(|it| !it.announcement.short_of_room.contains(store.number))
            && self.view.is_fit(store)
            && !self.map.goals.draining.contains(&store.node)
    }

    pub(crate) fn evacuate(&mut self) {
        let Evacuation { targets, next_attempt } = &mut self.evacuation;
        // A handover holds writes until its entry is committed, so the leader must be serving, too.
        let can_commit = self.leader.is_some_and(|leader| targets.contains(&leader));
        if !can_commit || self.now.instant < *next_attempt {
            return;
        }
        *next_attempt = self.now.instant.after(ATTEMPT_INTERVAL);
        let map = self.map.clone();
        for (id, shard) in &map.shards {
            let is_target = |it: &StoreName| self.evacuation.targets.contains(&it.node);
            if let Some(to) = self.view.largest(shard.in_sync.iter().copied().filter(is_target)) {
                self.hand_over(*id, shard.epoch, Some(to));
            }
        }
    }
}

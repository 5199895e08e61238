//! A lagging node hands its primaries over to serving nodes. It announces that it leaves, so that
//! it gets no new ones.

use crate::Shards;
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
            let mut replicas = shard.in_sync.iter().copied();
            if let Some(to) = replicas.find(|it| self.evacuation.targets.contains(&it.node)) {
                self.hand_over(*id, shard.epoch, Some(to));
            }
        }
    }
}

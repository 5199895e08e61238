//! Promotions that may have lost acknowledged writes. Each stays visible until an operator acknowledges it.

use crate::{Epoch, Lineage, Map, Position, ShardId};
use base::{LogIndex, NodeId};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Maximum number of losses in the map. Beyond it, the oldest is forgotten, an acknowledged one first.
const LOSSES_MAX: usize = 512;

/// A promotion with [`crate::Cause::Loss`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// Number of the shard at that time.
    pub shard: ShardId,
    /// Identifies the shard's keys, also after its number was reused.
    pub lineage: Lineage,
    /// The epoch that began with the loss.
    pub epoch: Epoch,
    /// Position of the promoted store. `None` if it was empty.
    pub kept: Option<Position>,
    /// Wall clock of the proposing node, in milliseconds since 1970.
    pub unix_ms: u64,
    /// Whether an operator has taken note of it.
    pub is_acknowledged: bool,
}

impl Loss {
    /// Whether a store at this position has writes that the promotion gave up.
    #[must_use]
    pub fn concerns(&self, position: Position) -> bool {
        position.lineage == self.lineage
            && position.epoch < self.epoch
            && Some(position) > self.kept
    }
}

impl Map {
    /// The losses that no operator has acknowledged, oldest first.
    pub fn open_losses(&self) -> impl Iterator<Item = &Loss> {
        self.losses.iter().filter(|loss| !loss.is_acknowledged)
    }

    /// Applies [`crate::Command::Recover`].
    pub(crate) fn recover(&mut self, index: LogIndex, lost: &BTreeSet<NodeId>) {
        for shard in self.shards.values_mut().map(Arc::make_mut) {
            shard.lost_nodes.extend(lost);
            shard.version = index;
        }
    }

    pub(crate) fn record_loss(&mut self, loss: Loss) {
        if self.losses.len() >= LOSSES_MAX {
            let oldest = self.losses.iter().position(|loss| loss.is_acknowledged);
            self.losses.remove(oldest.unwrap_or(0));
        }
        self.losses.push(loss);
    }

    /// Returns whether any loss up to the map version `seen` was still open.
    pub(crate) fn acknowledge_losses(&mut self, shard: ShardId, seen: LogIndex) -> bool {
        let mut has_changed = false;
        for loss in &mut self.losses {
            if loss.shard == shard && loss.epoch <= seen && !loss.is_acknowledged {
                loss.is_acknowledged = true;
                has_changed = true;
            }
        }
        has_changed
    }
}

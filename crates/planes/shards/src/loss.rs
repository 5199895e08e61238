//! Promotions that may have lost acknowledged writes.
//!
//! A promotion with [`crate::Cause::Loss`] stays visible until an operator acknowledges it. A
//! promotion that has only skipped silent stores is *unverified* until they return. Each of them
//! then waits, with its files untouched, until the map has its [`Finding`].
//!
//! | finding | effect on an unverified loss |
//! |---|---|
//! | a store has further writes | it is confirmed, and the store moves its files to `lost+found` |
//! | a store has lost its files | if it was reported, it stays open. Otherwise as in the next row |
//! | a store has no further writes | it is removed once that is true of all skipped stores |

use crate::{
    Command, Epoch, KeyState, Lineage, Map, Position, Primary, Report, ShardId, StoreName,
    command::Rejection,
};
use base::{LogIndex, NodeId};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// Maximum number of losses in the map. Beyond it, the oldest is forgotten, an open one last.
const LOSSES_MAX: usize = 512;

/// A promotion whose store may lack acknowledged writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    /// What is known about it.
    pub state: LossState,
}

/// State of a [`Loss`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LossState {
    /// It is reported until an operator acknowledges it.
    Open,
    /// An operator has taken note of it.
    Acknowledged,
    /// Only the skipped stores can tell whether anything is lost.
    Unverified(Skipped),
    /// Like `Open`, because this store has returned with further writes.
    Confirmed(StoreName),
}

/// The silent stores that a promotion has not waited for, and that have not returned yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skipped {
    /// They were the primary or in sync.
    pub stores: BTreeSet<StoreName>,
    /// Whether the loss is reported meanwhile. False if only undetected damage to the promoted
    /// files could have caused one.
    pub is_reported: bool,
}

/// How the keys of a returning store compare with those that a promotion has kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Finding {
    /// The promotion has kept all its writes.
    NoFurtherWrites,
    /// It has writes that the promotion gave up. They may or may not have been acknowledged.
    FurtherWrites,
    /// It has none of the shard's keys any more.
    NoFiles,
}

impl Loss {
    /// Whether a store at this position has writes that the promotion gave up.
    #[must_use]
    pub fn concerns(&self, position: Position) -> bool {
        position.lineage == self.lineage
            && position.epoch < self.epoch
            && Some(position) > self.kept
    }

    fn is_open(&self) -> bool {
        match &self.state {
            LossState::Open | LossState::Confirmed(_) => true,
            LossState::Unverified(skipped) => skipped.is_reported,
            LossState::Acknowledged => false,
        }
    }

    /// Files can also return under another name, if their node has a new id.
    fn awaits(&self, store: StoreName, report: &Report) -> bool {
        let LossState::Unverified(skipped) = &self.state else { return false };
        skipped.stores.contains(&store) || report.last_write.is_some_and(|it| self.concerns(it))
    }

    fn finding(&self, report: &Report) -> Finding {
        match report.last_write.filter(|position| position.lineage == self.lineage) {
            Some(position) if self.concerns(position) => Finding::FurtherWrites,
            Some(_) => Finding::NoFurtherWrites,
            // For example, a full sync has broken off. The earlier keys may be the last copy.
            None if report.has_old_files => Finding::FurtherWrites,
            None => Finding::NoFiles,
        }
    }
}

impl Map {
    /// The losses that an operator should know of, oldest first.
    pub fn open_losses(&self) -> impl Iterator<Item = &Loss> {
        self.losses.iter().filter(|loss| loss.is_open())
    }

    /// Whether a store must keep its keys as they are, because the map lacks its finding.
    pub(crate) fn awaits_finding(&self, store: StoreName, report: &Report) -> bool {
        self.losses.iter().any(|loss| loss.awaits(store, report))
    }

    /// The entry with the next finding of a store whose keys no longer change.
    pub(crate) fn next_finding(&self, store: StoreName, report: &Report) -> Option<Command> {
        if report.key_state == KeyState::Loading || report.is_active {
            return None;
        }
        let loss = self.losses.iter().find(|loss| loss.awaits(store, report))?;
        Some(Command::VerifyLoss { epoch: loss.epoch, store, finding: loss.finding(report) })
    }

    /// Applies [`Command::VerifyLoss`].
    pub(crate) fn verify_loss(
        &mut self,
        epoch: Epoch,
        store: StoreName,
        finding: Finding,
    ) -> Result<(), Rejection> {
        let loss =
            self.losses.iter_mut().find(|loss| loss.epoch == epoch).ok_or(Rejection::Outdated)?;
        let LossState::Unverified(skipped) = &mut loss.state else {
            return Err(Rejection::Outdated);
        };
        match finding {
            Finding::FurtherWrites => loss.state = LossState::Confirmed(store),
            _ if !skipped.stores.contains(&store) => return Err(Rejection::Outdated),
            Finding::NoFiles if skipped.is_reported => loss.state = LossState::Open,
            Finding::NoFiles | Finding::NoFurtherWrites => {
                skipped.stores.remove(&store);
            }
        }
        self.remove_refuted_losses();
        Ok(())
    }

    /// A skipped store can win a later election, if the promoted one has failed in turn. Its writes
    /// are then kept after all.
    pub(crate) fn keep_writes_of(&mut self, primary: Primary) {
        let Some(position) = primary.position else { return };
        for loss in self.losses.iter_mut().filter(|loss| loss.lineage == position.lineage) {
            if let LossState::Unverified(skipped) = &mut loss.state
                && position.epoch < loss.epoch
            {
                skipped.stores.remove(&primary.store);
                loss.kept = loss.kept.max(Some(position));
            }
        }
        self.remove_refuted_losses();
    }

    fn remove_refuted_losses(&mut self) {
        self.losses.retain(|loss| !matches!(&loss.state, LossState::Unverified(skipped) if skipped.stores.is_empty()));
    }

    /// Applies [`Command::Recover`].
    pub(crate) fn recover(&mut self, index: LogIndex, lost: &BTreeSet<NodeId>) {
        for shard in self.shards.values_mut().map(Arc::make_mut) {
            shard.lost_nodes.extend(lost);
            shard.version = index;
        }
    }

    pub(crate) fn record_loss(&mut self, loss: Loss) {
        if self.losses.len() >= LOSSES_MAX {
            let oldest = self.losses.iter().position(|loss| !loss.is_open());
            self.losses.remove(oldest.unwrap_or(0));
        }
        self.losses.push(loss);
    }

    /// Returns whether any loss up to the map version `seen` was still open.
    pub(crate) fn acknowledge_losses(&mut self, shard: ShardId, seen: LogIndex) -> bool {
        let mut has_changed = false;
        for loss in &mut self.losses {
            if loss.shard == shard && loss.epoch <= seen && loss.is_open() {
                loss.state = LossState::Acknowledged;
                has_changed = true;
            }
        }
        has_changed
    }
}

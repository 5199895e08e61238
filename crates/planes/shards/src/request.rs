//! Requests of operators. Any node answers them at once; the view then shows the effect.

use crate::{Epoch, ShardId, Shards, Step, StoreName, election::Election, message::Body};

/// A request of an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// The steps that the planner would take now, as this node sees the cluster.
    Plan,
    /// Hand a shard over to a replica that is in sync. No write is lost.
    HandOver {
        /// Number of the shard.
        shard: ShardId,
        /// `None` if any replica will do.
        to: Option<StoreName>,
    },
    /// Promote the best store that answers, although only a silent store can have all keys of the failed shard.
    AcceptLoss(ShardId),
}

/// Reply to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Reply to `Plan`.
    Plan(Vec<Step>),
    /// The change has begun. It has succeeded once the shard has a later epoch than this one.
    Begun(Epoch),
    /// Nothing has changed.
    Refused(Refusal),
    /// Outcome of an entry. No client waits for one.
    Applied,
}

/// Reason to refuse a [`Request`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The map has no such shard.
    #[error("there is no shard {0}")]
    UnknownShard(ShardId),
    /// The change needs an entry in the log.
    #[error("the cluster has no leader")]
    NoLeader,
    /// A handover needs a working primary.
    #[error("shard {0} has no working primary")]
    Failed(ShardId),
    /// A handover needs a replica that is in sync, on a node that is up.
    #[error("shard {0} has no such replica that is up and in sync")]
    NoSuccessor(ShardId),
    /// Only a failed shard can accept a loss.
    #[error("shard {0} has a working primary")]
    Working(ShardId),
}

impl Shards {
    pub(crate) fn answer(&mut self, request: Request) -> Reply {
        let result = match request {
            Request::Plan => return Reply::Plan(self.steps()),
            Request::HandOver { shard, to } => self.request_handover(shard, to),
            Request::AcceptLoss(shard) => self.accept_loss(shard),
        };
        result.map_or_else(Reply::Refused, Reply::Begun)
    }

    pub(crate) fn request_handover(
        &mut self,
        id: ShardId,
        to: Option<StoreName>,
    ) -> Result<Epoch, Refusal> {
        let shard = self.map.shards.get(&id).cloned().ok_or(Refusal::UnknownShard(id))?;
        self.leader.ok_or(Refusal::NoLeader)?;
        let primary = shard.primary.filter(|_| !self.view.has_failed(id));
        let primary = primary.ok_or(Refusal::Failed(id))?;
        let fits = |it: &StoreName| self.view.is_available(*it) && to.is_none_or(|to| to == *it);
        if !shard.in_sync.iter().any(fits) {
            return Err(Refusal::NoSuccessor(id));
        }
        self.send(primary.store.node, Body::HandOver { shard: id, epoch: shard.epoch, to });
        Ok(shard.epoch)
    }

    fn accept_loss(&mut self, id: ShardId) -> Result<Epoch, Refusal> {
        let shard = self.map.shards.get(&id).ok_or(Refusal::UnknownShard(id))?;
        self.leader.ok_or(Refusal::NoLeader)?;
        if !self.view.has_failed(id) {
            return Err(Refusal::Working(id));
        }
        let election = self.elections.entry(id);
        election.or_insert_with(|| Election::new(self.now.instant, shard)).accepts_loss = true;
        Ok(shard.epoch)
    }
}

//! Requests of operators. Any node answers them at once; the view then shows the effect. Only the
//! removal of a cache waits for the log (`removal.rs`).

use crate::{
    Action, Command, Epoch, MOVE_SLOTS_MAX, Move, Purpose, RemovalRefusal, ShardId, Shards,
    SlotLoad, Step, StoreName, election::Election, message::Body,
};
use base::NodeId;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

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
    /// Promote the best store that answers, although only a silent store can have all keys of the
    /// failed shard.
    AcceptLoss(ShardId),
    /// Remove the cache with this name, if it has no node left. The reply waits for the entry.
    RemoveCache(Arc<str>),
    /// End the warning about the losses of a shard up to an epoch, or else about the oldest one: a
    /// store may be waiting to set the keys of the next loss aside. The caller repeats this with
    /// the returned epoch until the map shows it.
    AcknowledgeLoss(ShardId, Option<Epoch>),
    /// Memory and CPU time of the shards that have reported. Only voters know them.
    Loads,
    /// Begin the next move that brings slots to a shard. The caller repeats this until the shard
    /// has them all.
    Move {
        /// First and last slot.
        slots: (u16, u16),
        /// Number of the shard.
        to: ShardId,
    },
    /// Begin or stop taking a node's stores out of all shards. The caller repeats this until the
    /// map shows it.
    Drain {
        /// A node with stores.
        node: NodeId,
        /// False gives its stores back to the planner.
        is_draining: bool,
    },
    /// Begin to change the mode of this node's cache.
    Switch {
        /// True for `auto`, false for `manual`.
        is_adoption: bool,
    },
}

/// Reply to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Reply to `Plan`.
    Plan(Vec<Step>),
    /// Reply to `Loads`.
    Loads(BTreeMap<ShardId, SlotLoad>),
    /// The change has begun. A promotion has succeeded once the shard has a later epoch than this
    /// one. For other changes, this is the version of the map before them.
    Begun(Epoch),
    /// Nothing has changed.
    Refused(Refusal),
    /// Reply to `RemoveCache`.
    Removal(Result<(), RemovalRefusal>),
    /// Outcome of any other entry. No client waits for one.
    Applied,
}

/// Reason to refuse a [`Request`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The map has no such shard.
    #[error("there is no shard {0}")]
    UnknownShard(ShardId),
    /// An acknowledgement up to a future epoch would cover losses that nobody has seen.
    #[error("the epoch is later than this node's shard map")]
    FutureEpoch,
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
    /// The slots would have fewer copies in this shard.
    #[error("shard {0} has no replica that is in sync")]
    Unreplicated(ShardId),
    /// This shard is being emptied.
    #[error("shard {0} is about to be removed")]
    Retiring(ShardId),
    /// Without the node, the cache could not accept writes.
    #[error("too few nodes would be left for the cache")]
    TooFewNodes,
    /// A switch concerns the cache of the node that receives the request.
    #[error("this node has no stores in the mode `manual` or `auto`, or more than 32")]
    NoStores,
    /// There is nothing to switch.
    #[error("the cache has this mode already")]
    SameMode,
    /// A switch needs a quiet map.
    #[error("slots are moving, or another change of the mode is running")]
    Changing,
    /// A switch needs a bus in each store.
    #[error("a node of the cache does not have the setting `--cache-cluster manual`")]
    NoBus,
    /// A switch needs the consent of each store.
    #[error("a node of the cache is down")]
    NodeDown,
}

/// The effect of an accepted request.
enum Change {
    Propose(Command),
    Send(NodeId, Body),
    AcceptLoss(ShardId),
}

/// The epoch for [`Reply::Begun`], and the effect, if there is one.
type Decision = Result<(Epoch, Option<Change>), Refusal>;

impl Shards {
    /// Whether the request would begin a change now. A repetition that only follows the progress
    /// begins none. Nor does [`Request::RemoveCache`], which is an ordinary write.
    ///
    /// # Errors
    /// If it would be refused.
    pub fn has_effect(&self, request: &Request) -> Result<bool, Refusal> {
        self.decide_request(request).map(|(_, change)| change.is_some())
    }

    pub(crate) fn answer(&mut self, request: Request) -> Reply {
        match request {
            Request::Plan => Reply::Plan(self.steps()),
            Request::Loads => {
                let shards = self.map.shards.iter();
                let reported = shards.filter(|(id, _)| self.statistics.shards.contains_key(id));
                Reply::Loads(reported.map(|(id, it)| (*id, self.statistics.total(it))).collect())
            }
            request => self.begin_request(&request).map_or_else(Reply::Refused, Reply::Begun),
        }
    }

    fn begin_request(&mut self, request: &Request) -> Result<Epoch, Refusal> {
        let (epoch, change) = self.decide_request(request)?;
        match change {
            Some(Change::Propose(command)) => self.propose(command),
            Some(Change::Send(node, body)) => self.send(node, body),
            Some(Change::AcceptLoss(id)) => {
                let new = || Election::new(self.now.instant, &self.map.shards[&id]);
                self.elections.entry(id).or_insert_with(new).accepts_loss = true;
            }
            None => {}
        }
        Ok(epoch)
    }

    fn decide_request(&self, request: &Request) -> Decision {
        match *request {
            Request::Plan | Request::Loads | Request::RemoveCache(_) => {
                Ok((self.map.version, None))
            }
            Request::Move { slots, to } => self.request_move(slots, to),
            Request::Drain { node, is_draining } => self.drain(node, is_draining),
            Request::HandOver { shard, to } => self.request_handover(shard, to),
            Request::Switch { is_adoption } => {
                Ok((self.map.version, Some(Change::Propose(self.switch_command(is_adoption)?))))
            }
            Request::AcceptLoss(shard) => self.accept_loss(shard),
            Request::AcknowledgeLoss(shard, epoch) => self.acknowledge_loss(shard, epoch),
        }
    }

    fn request_handover(&self, id: ShardId, to: Option<StoreName>) -> Decision {
        let shard = self.map.shards.get(&id).ok_or(Refusal::UnknownShard(id))?;
        self.leader.ok_or(Refusal::NoLeader)?;
        let primary = shard.primary.filter(|_| !self.view.has_failed(id));
        let primary = primary.ok_or(Refusal::Failed(id))?;
        let fits = |it: &StoreName| self.view.is_fit(*it) && to.is_none_or(|to| to == *it);
        if !shard.in_sync.iter().any(fits) {
            return Err(Refusal::NoSuccessor(id));
        }
        let body = Body::HandOver { shard: id, epoch: shard.epoch, to };
        Ok((shard.epoch, Some(Change::Send(primary.store.node, body))))
    }

    /// Does nothing while either shard has another move.
    fn request_move(&self, (first, last): (u16, u16), to: ShardId) -> Decision {
        let map = &self.map;
        let target = map.shards.get(&to).ok_or(Refusal::UnknownShard(to))?;
        self.leader.ok_or(Refusal::NoLeader)?;
        let mut ranges =
            map.shards_of(&target.cache).filter(|(id, _)| *id != to).flat_map(|(id, shard)| {
                shard.slots.iter().map(move |range| (id, range.0.max(first), range.1.min(last)))
            });
        let Some((from, first, last)) = ranges.find(|(.., first, last)| first <= last) else {
            return Ok((map.version, None));
        };
        self.view.check_move(from, to)?;
        let slots = vec![(first, last.min(first + MOVE_SLOTS_MAX as u16 - 1))];
        let action = Action::Move(Move { from, to, slots, purpose: Purpose::Operator });
        let is_free = map.moves.of(from).or(map.moves.of(to)).is_none();
        let command = if is_free { action.command(map, || 0) } else { None };
        Ok((map.version, command.map(Change::Propose)))
    }

    fn drain(&self, node: NodeId, is_draining: bool) -> Decision {
        self.leader.ok_or(Refusal::NoLeader)?;
        let mut goals = self.map.goals.clone();
        goals.draining.retain(|other| *other != node);
        goals.draining.extend(is_draining.then_some(node));
        let own =
            self.map.shards.values().find(|it| it.stores.iter().any(|store| store.node == node));
        if let Some(shard) = own.filter(|_| is_draining) {
            let nodes =
                self.view.nodes.iter().filter(|(_, it)| it.is_up && it.stores.cache == shard.cache);
            let nodes: BTreeSet<NodeId> = nodes.map(|(id, _)| *id).collect();
            let needed = if self.map.policy(shard).acks.needs_replica() { 2 } else { 1 };
            if nodes.difference(&goals.draining).count() < needed {
                return Err(Refusal::TooFewNodes);
            }
        }
        let command = (goals != self.map.goals).then_some(Command::SetGoals(goals));
        Ok((self.map.version, command.map(Change::Propose)))
    }

    fn acknowledge_loss(&self, shard: ShardId, epoch: Option<Epoch>) -> Decision {
        self.leader.ok_or(Refusal::NoLeader)?;
        if epoch.is_some_and(|epoch| epoch > self.map.version) {
            return Err(Refusal::FutureEpoch);
        }
        let oldest = self.map.open_losses().find(|loss| loss.shard == shard).map(|loss| loss.epoch);
        let seen = epoch.or(oldest).unwrap_or(self.map.version);
        if oldest.is_some_and(|oldest| oldest <= seen) {
            return Ok((seen, Some(Change::Propose(Command::AcknowledgeLoss { shard, seen }))));
        }
        if !self.map.shards.contains_key(&shard)
            && self.map.losses.iter().all(|loss| loss.shard != shard)
        {
            return Err(Refusal::UnknownShard(shard));
        }
        Ok((seen, None))
    }

    fn accept_loss(&self, id: ShardId) -> Decision {
        let shard = self.map.shards.get(&id).ok_or(Refusal::UnknownShard(id))?;
        self.leader.ok_or(Refusal::NoLeader)?;
        if !self.view.has_failed(id) {
            return Err(Refusal::Working(id));
        }
        Ok((shard.epoch, Some(Change::AcceptLoss(id))))
    }
}

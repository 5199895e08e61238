//! The entries that change the map. An entry that does not fit the map any more changes nothing.

use crate::{
    Acks, Cause, Decision, Epoch, Finding, Goals, Lineage, Loss, LossState, Map, Move, MoveReport,
    Obstacle, Policy, Position, Primary, Ranges, SHARDS_MAX, Shard, ShardId, Skipped, StoreName,
    Veto, Voters,
};
use base::{LogIndex, NodeId};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, mem, sync::Arc};

/// An entry of the consensus log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Creates a cache, unless one has this name.
    Create {
        /// Name that its nodes announce.
        cache: Arc<str>,
        /// Settings on which its nodes agree.
        policy: Policy,
        /// Its shards, which have all slots together.
        shards: Vec<NewShard>,
    },
    /// Changes the settings of a cache.
    SetPolicy {
        /// Name of the cache.
        cache: Arc<str>,
        /// Version of the map.
        expected: LogIndex,
        /// The new settings.
        policy: Policy,
    },
    /// Begins a change of the voters. Both lists count until [`Self::DropFormerVoters`].
    SetVoters {
        /// Version of the voters.
        expected: LogIndex,
        /// The new list.
        voters: BTreeSet<NodeId>,
    },
    /// Ends a change of the voters.
    DropFormerVoters {
        /// Version of the voters.
        expected: LogIndex,
    },
    /// Changes one shard.
    Change {
        /// Number of the shard.
        shard: ShardId,
        /// The version that the shard must still have.
        expected: LogIndex,
        /// Applied only if the shard stays valid.
        change: ShardChange,
    },
    /// Adds a shard without slots to a cache, which is then resizing.
    AddShard {
        /// Name of the cache.
        cache: Arc<str>,
        /// Version of the map.
        expected: LogIndex,
        /// A random number.
        lineage: Lineage,
        /// Spares, the wanted primary first.
        stores: Vec<StoreName>,
    },
    /// Removes a shard without slots. Its stores become spares.
    RemoveShard {
        /// Number of the shard.
        shard: ShardId,
        /// The version that the shard must still have.
        expected: LogIndex,
    },
    /// Replaces the goals, if they still have the version that these name.
    SetGoals(Goals),
    /// Opens a move, unless one of its shards has one.
    BeginMove {
        /// Version of the source.
        expected: LogIndex,
        /// Slots of the source.
        moved: Move,
    },
    /// Commits or cancels a move, if it is still open.
    EndMove {
        /// The word of one of its primaries.
        report: MoveReport,
        /// Wall clock of the proposing node, in milliseconds since 1970.
        unix_ms: u64,
    },
    /// Opens a switch of a cache to the mode that it does not have.
    BeginSwitch {
        /// Name of the cache.
        cache: Arc<str>,
        /// Version of the map.
        expected: LogIndex,
        /// All stores of the cache.
        stores: BTreeSet<StoreName>,
    },
    /// Ends a switch, if it is still open.
    EndSwitch {
        /// Log index of the entry that has opened it.
        id: LogIndex,
        /// The result of the stores' answers.
        decision: Decision,
    },
    /// Ends the warning about the losses of a shard.
    AcknowledgeLoss {
        /// Number of the shard.
        shard: ShardId,
        /// Version of the map that the operator has seen. A later loss stays open.
        seen: LogIndex,
    },
    /// Records that the log continues without the majority that these nodes formed. See
    /// [`Shard::lost_nodes`].
    Recover(BTreeSet<NodeId>),
    /// Records what a returning store has of the writes that a promotion may have lost.
    VerifyLoss {
        /// The epoch that the promotion began.
        epoch: Epoch,
        /// The store that has returned.
        store: StoreName,
        /// How its keys compare.
        finding: Finding,
    },
    /// Removes a cache that has no node left, with its losses.
    RemoveCache {
        /// Name of the cache.
        cache: Arc<str>,
        /// Version of the map. No shard of the cache may have changed since.
        seen: LogIndex,
    },
}

/// A shard of a new cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewShard {
    /// A random number.
    pub lineage: Lineage,
    /// First and last slot.
    pub slots: (u16, u16),
    /// Its stores. The first one becomes the primary, if it answers.
    pub stores: Vec<StoreName>,
}

/// Change of one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShardChange {
    /// Replaces the stores. The primary must be among them.
    Place(Vec<StoreName>),
    /// Replaces the list of the replicas that are in sync.
    SetInSync(BTreeSet<StoreName>),
    /// Begins a new epoch.
    Promote(Primary),
    /// Empties the in-sync list. The primary has stopped acknowledging writes at this position. See
    /// [`Shard::is_frozen`].
    Freeze(Position),
    /// Sets [`Shard::is_linearizable`]. Every write beyond this position has waited for the disks.
    Linearize(Position),
    /// Like `Promote`, and records a [`LossState::Unverified`].
    PromoteSkipping(Primary, Skipped),
}

/// Why an entry leaves the map unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rejection {
    /// The map has changed since the entry was proposed.
    Outdated,
    /// The result would break a rule of the map.
    Invalid,
}

pub(crate) fn check_version(present: LogIndex, expected: LogIndex) -> Result<(), Rejection> {
    if present == expected { Ok(()) } else { Err(Rejection::Outdated) }
}

impl Map {
    /// Applies the entry at `index`. Returns whether the map has changed.
    pub(crate) fn apply(&mut self, index: LogIndex, command: Command) -> bool {
        if self.try_apply(index, command).is_err() {
            return false;
        }
        self.version = index;
        self.switches.end(index, Err(Veto::MapChanged.into()));
        true
    }

    fn try_apply(&mut self, index: LogIndex, command: Command) -> Result<(), Rejection> {
        match command {
            Command::Create { cache, policy, shards } => {
                let shard = |NewShard { lineage, slots, stores }| {
                    Shard::new(index, cache.clone(), lineage, vec![slots], stores)
                };
                self.create(&cache, policy, shards.into_iter().map(shard))?;
            }
            Command::SetPolicy { cache, expected, policy } => {
                check_version(self.version, expected)?;
                self.check_cache(&cache)?;
                self.set_policy(index, cache, policy);
            }
            Command::SetVoters { expected, voters } => self.voters.set(index, expected, voters)?,
            Command::DropFormerVoters { expected } => self.voters.drop_former(index, expected)?,
            Command::Change { shard, expected, change } => {
                self.change(index, shard, expected, change)?;
            }
            Command::AddShard { cache, expected, lineage, stores } => {
                check_version(self.version, expected)?;
                self.check_cache(&cache)?;
                self.add(Shard::new(index, cache.clone(), lineage, Vec::new(), stores))?;
                self.goals.resizing.insert(cache);
                self.goals.version = index;
            }
            Command::RemoveShard { shard, expected } => self.remove(index, shard, expected)?,
            Command::SetGoals(goals) => {
                check_version(self.goals.version, goals.version)?;
                self.goals = Goals { version: index, ..goals };
            }
            Command::BeginMove { expected, moved } => self.begin_move(index, expected, moved)?,
            Command::EndMove { report, unix_ms } => self.end_move(index, report, unix_ms)?,
            Command::BeginSwitch { cache, expected, stores } => {
                check_version(self.version, expected)?;
                self.begin_switch(index, cache, stores);
            }
            Command::EndSwitch { id, decision } => self.end_switch(index, id, decision)?,
            Command::Recover(_) if self.shards.is_empty() => return Err(Rejection::Invalid),
            Command::Recover(lost) => self.recover(index, &lost),
            Command::VerifyLoss { epoch, store, finding } => {
                self.verify_loss(epoch, store, finding)?
            }
            Command::RemoveCache { cache, seen } => self.remove_abandoned(index, &cache, seen)?,
            Command::AcknowledgeLoss { shard, seen } => {
                let was_open = self.acknowledge_losses(shard, seen);
                if !was_open {
                    return Err(Rejection::Outdated);
                }
            }
        }
        Ok(())
    }

    fn check_cache(&self, cache: &str) -> Result<(), Rejection> {
        if self.caches.contains_key(cache) { Ok(()) } else { Err(Rejection::Invalid) }
    }

    pub(crate) fn create(
        &mut self,
        cache: &Arc<str>,
        policy: Policy,
        shards: impl Iterator<Item = Shard>,
    ) -> Result<(), Rejection> {
        if self.caches.contains_key(cache) {
            return Err(Rejection::Outdated);
        }
        // A copy, so that one invalid shard leaves no others behind.
        let mut next = self.clone();
        for shard in shards {
            next.add(shard)?;
        }
        next.switches.released.remove(cache);
        next.caches.insert(cache.clone(), policy);
        *self = next;
        Ok(())
    }

    fn set_policy(&mut self, index: LogIndex, cache: Arc<str>, policy: Policy) {
        if policy.acks != Acks::Durable {
            // Acknowledgements may become weaker. The new version also voids a late `Freeze` or
            // `Linearize`.
            for shard in self.shards.values_mut().filter(|shard| shard.cache == cache) {
                let shard = Arc::make_mut(shard);
                shard.is_frozen &= policy.acks.needs_replica();
                shard.is_linearizable = false;
                shard.version = index;
            }
        }
        self.caches.insert(cache, policy);
    }

    fn add(&mut self, shard: Shard) -> Result<(), Rejection> {
        let free = (0..SHARDS_MAX).find(|id| !self.shards.contains_key(id));
        self.put(free.ok_or(Rejection::Invalid)?, shard)
    }

    fn remove(
        &mut self,
        index: LogIndex,
        id: ShardId,
        expected: LogIndex,
    ) -> Result<(), Rejection> {
        let shard = self.shards.get(&id).ok_or(Rejection::Outdated)?;
        check_version(shard.version, expected)?;
        if !shard.slots.is_empty() || self.moves.of(id).is_some() {
            return Err(Rejection::Invalid);
        }
        self.shards.remove(&id);
        self.goals.retiring.remove(&id);
        self.goals.version = index;
        Ok(())
    }

    fn change(
        &mut self,
        index: LogIndex,
        id: ShardId,
        expected: LogIndex,
        change: ShardChange,
    ) -> Result<(), Rejection> {
        let present = self.shards.get(&id).ok_or(Rejection::Outdated)?;
        check_version(present.version, expected)?;
        let mut shard = Shard { version: index, ..Shard::clone(present) };
        let mut loss = None;
        match change {
            ShardChange::Place(stores) => {
                shard.in_sync.retain(|store| stores.contains(store));
                shard.stores = stores;
            }
            ShardChange::SetInSync(in_sync) => {
                shard.is_frozen &= in_sync.is_empty();
                shard.in_sync = in_sync;
            }
            ShardChange::Freeze(position) | ShardChange::Linearize(position)
                if position.lineage != shard.lineage =>
            {
                return Err(Rejection::Invalid);
            }
            ShardChange::Freeze(position) => {
                shard.in_sync.clear();
                shard.floor = shard.floor.max(Some(position));
                shard.is_frozen = true;
            }
            ShardChange::Linearize(_) if self.policy(&shard).acks != Acks::Durable => {
                return Err(Rejection::Invalid);
            }
            ShardChange::Linearize(position) => {
                shard.floor = shard.floor.max(Some(position));
                shard.is_linearizable = true;
            }
            ShardChange::Promote(primary) => {
                shard.promote(index, primary)?;
                loss = (primary.cause == Cause::Loss).then_some(LossState::Open);
            }
            ShardChange::PromoteSkipping(primary, skipped) => {
                shard.promote(index, primary)?;
                loss = Some(LossState::Unverified(skipped));
            }
        }
        let promoted = shard.primary.filter(|_| shard.epoch == index);
        let lineage = shard.lineage;
        self.put(id, shard)?;
        let Some(primary) = promoted else { return Ok(()) };
        self.keep_writes_of(primary);
        if let Some(state) = loss {
            let Primary { position: kept, unix_ms, .. } = primary;
            self.record_loss(Loss { shard: id, lineage, epoch: index, kept, unix_ms, state });
        }
        // A new source would serve the slots during the pause, and a new target may lack what its
        // predecessor has imported.
        if let Some((open, _)) = self.moves.of(id) {
            self.moves.end(open, (index, primary.unix_ms), Some(Obstacle::Promotion));
        }
        Ok(())
    }

    /// Stores a shard, unless it is malformed or takes a store of another shard.
    fn put(&mut self, id: ShardId, shard: Shard) -> Result<(), Rejection> {
        let is_free =
            |store: &StoreName| self.shard_of(*store).is_none_or(|(other, _)| other == id);
        if !shard.is_valid() || !shard.stores.iter().all(is_free) {
            return Err(Rejection::Invalid);
        }
        self.shards.insert(id, Arc::new(shard));
        Ok(())
    }
}

impl Voters {
    fn set(
        &mut self,
        index: LogIndex,
        expected: LogIndex,
        voters: BTreeSet<NodeId>,
    ) -> Result<(), Rejection> {
        check_version(self.version, expected)?;
        if self.former.is_some() || voters.is_empty() {
            return Err(Rejection::Invalid);
        }
        self.former = Some(mem::replace(&mut self.current, voters)).filter(|it| !it.is_empty());
        self.version = index;
        Ok(())
    }

    fn drop_former(&mut self, index: LogIndex, expected: LogIndex) -> Result<(), Rejection> {
        check_version(self.version, expected)?;
        if self.former.is_none() {
            return Err(Rejection::Invalid);
        }
        self.former = None;
        self.version = index;
        Ok(())
    }
}

impl Shard {
    pub(crate) fn new(
        version: LogIndex,
        cache: Arc<str>,
        lineage: Lineage,
        slots: Ranges,
        stores: Vec<StoreName>,
    ) -> Self {
        Self {
            cache,
            lineage,
            version,
            slots,
            stores,
            epoch: LogIndex(0),
            primary: None,
            former_primary: None,
            in_sync: BTreeSet::new(),
            floor: None,
            is_frozen: false,
            lost_nodes: BTreeSet::new(),
            is_linearizable: false,
        }
    }

    fn promote(&mut self, epoch: LogIndex, primary: Primary) -> Result<(), Rejection> {
        if primary.cause != Cause::Loss && !self.is_eligible(primary.store, primary.position) {
            return Err(Rejection::Invalid);
        }
        self.former_primary = self.primary.replace(primary).map(|former| former.store);
        if !self.is_frozen {
            self.in_sync.extend(self.former_primary);
        }
        self.in_sync.remove(&primary.store);
        self.lost_nodes.clear();
        self.epoch = epoch;
        match primary.cause {
            Cause::Failover => {}
            Cause::Handover => self.floor = primary.position,
            // The history begins anew. A store that returns with more keys must not undo the writes
            // since.
            Cause::First | Cause::Loss => {
                self.floor = Some(Position { lineage: self.lineage, epoch, offset: 0 });
                self.in_sync.clear();
                self.is_frozen = false;
            }
        }
        Ok(())
    }
}

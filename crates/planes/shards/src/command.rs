//! The entries that change the map. An entry that does not fit the map any more changes nothing.

use crate::{
    Acks, Cause, Decision, Goals, Lineage, Loss, Map, Move, MoveReport, Obstacle, Policy, Position,
    Primary, Ranges, SHARDS_MAX, Shard, ShardId, StoreName, Veto, Voters,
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
    /// Empties the in-sync list. The primary has stopped acknowledging writes at this position. See [`Shard::is_frozen`].
    Freeze(Position),
}

impl Map {
    /// Applies the entry at `index`. Returns whether the map has changed.
    pub(crate) fn apply(&mut self, index: LogIndex, command: Command) -> bool {
        let result = match command {
            Command::Create { cache, policy, shards } => {
                let shard = |NewShard { lineage, slots, stores }| {
                    Shard::new(index, cache.clone(), lineage, vec![slots], stores)
                };
                self.create(&cache, policy, shards.into_iter().map(shard))
            }
            Command::SetPolicy { cache, expected, policy } => {
                let fits = expected == self.version && self.caches.contains_key(&cache);
                fits.then(|| self.set_policy(index, cache, policy))
            }
            Command::SetVoters { expected, voters } => self.voters.set(index, expected, voters),
            Command::DropFormerVoters { expected } => {
                let former = self.voters.former.take_if(|_| expected == self.voters.version);
                former.map(|_| self.voters.version = index)
            }
            Command::Change { shard, expected, change } => {
                self.change(index, shard, expected, change)
            }
            Command::AddShard { cache, expected, lineage, stores } => {
                let fits = expected == self.version && self.caches.contains_key(&cache);
                let shard = Shard::new(index, cache.clone(), lineage, Vec::new(), stores);
                fits.then(|| self.add(shard)).flatten().map(|()| {
                    self.goals.resizing.insert(cache);
                    self.goals.version = index;
                })
            }
            Command::RemoveShard { shard, expected } => self.remove(index, shard, expected),
            Command::SetGoals(goals) => (goals.version == self.goals.version)
                .then(|| self.goals = Goals { version: index, ..goals }),
            Command::BeginMove { expected, moved } => self.begin_move(index, expected, moved),
            Command::EndMove { report, unix_ms } => self.end_move(index, report, unix_ms),
            Command::BeginSwitch { cache, expected, stores } => {
                (expected == self.version).then(|| self.begin_switch(index, cache, stores))
            }
            Command::EndSwitch { id, decision } => self.end_switch(index, id, decision),
            Command::AcknowledgeLoss { shard, seen } => {
                self.acknowledge_losses(shard, seen).then_some(())
            }
        };
        if result.is_some() {
            self.version = index;
            self.switches.end(index, Err(Veto::MapChanged.into()));
        }
        result.is_some()
    }

    pub(crate) fn create(
        &mut self,
        cache: &Arc<str>,
        policy: Policy,
        mut shards: impl Iterator<Item = Shard>,
    ) -> Option<()> {
        let mut next = self.clone();
        shards.try_for_each(|shard| next.add(shard))?;
        next.switches.released.remove(cache);
        next.caches.insert(cache.clone(), policy).is_none().then(|| *self = next)
    }

    fn set_policy(&mut self, index: LogIndex, cache: Arc<str>, policy: Policy) {
        if policy.acks == Acks::Primary {
            // Acknowledgements resume without a replica. The new version also voids a late `Freeze`.
            for shard in self.shards.values_mut().filter(|shard| shard.cache == cache) {
                let shard = Arc::make_mut(shard);
                shard.is_frozen = false;
                shard.version = index;
            }
        }
        self.caches.insert(cache, policy);
    }

    fn add(&mut self, shard: Shard) -> Option<()> {
        self.put((0..SHARDS_MAX).find(|id| !self.shards.contains_key(id))?, shard)
    }

    fn remove(&mut self, index: LogIndex, id: ShardId, expected: LogIndex) -> Option<()> {
        let is_idle = |it: &&Arc<Shard>| it.slots.is_empty() && self.moves.of(id).is_none();
        self.shards.get(&id).filter(|shard| shard.version == expected).filter(is_idle)?;
        self.shards.remove(&id);
        self.goals.retiring.remove(&id);
        self.goals.version = index;
        Some(())
    }

    fn change(
        &mut self,
        index: LogIndex,
        id: ShardId,
        expected: LogIndex,
        change: ShardChange,
    ) -> Option<()> {
        let present = self.shards.get(&id).filter(|shard| shard.version == expected)?;
        let mut shard = Shard { version: index, ..Shard::clone(present) };
        match change {
            ShardChange::Place(stores) => {
                shard.in_sync.retain(|store| stores.contains(store));
                shard.stores = stores;
            }
            ShardChange::SetInSync(in_sync) => {
                shard.is_frozen &= in_sync.is_empty();
                shard.in_sync = in_sync;
            }
            ShardChange::Freeze(position) if position.lineage != shard.lineage => return None,
            ShardChange::Freeze(position) => {
                shard.in_sync.clear();
                shard.floor = shard.floor.max(Some(position));
                shard.is_frozen = true;
            }
            ShardChange::Promote(primary) => shard.promote(index, primary)?,
        }
        let promoted = shard.primary.filter(|_| shard.epoch == index);
        let lineage = shard.lineage;
        self.put(id, shard)?;
        if let Some(Primary { cause: Cause::Loss, position: kept, unix_ms, .. }) = promoted {
            self.record_loss(Loss {
                shard: id,
                lineage,
                epoch: index,
                kept,
                unix_ms,
                is_acknowledged: false,
            });
        }
        // A new source would serve the slots during the pause, and a new target may lack what its predecessor has imported.
        if let Some((primary, (open, _))) = promoted.zip(self.moves.of(id)) {
            self.moves.end(open, (index, primary.unix_ms), Some(Obstacle::Promotion));
        }
        Some(())
    }

    /// Stores a shard, unless it is malformed or takes a store of another shard.
    fn put(&mut self, id: ShardId, shard: Shard) -> Option<()> {
        let is_free =
            |store: &StoreName| self.shard_of(*store).is_none_or(|(other, _)| other == id);
        let fits = shard.is_valid() && shard.stores.iter().all(is_free);
        fits.then(|| drop(self.shards.insert(id, Arc::new(shard))))
    }
}

impl Voters {
    fn set(&mut self, index: LogIndex, expected: LogIndex, voters: BTreeSet<NodeId>) -> Option<()> {
        if expected != self.version || self.former.is_some() || voters.is_empty() {
            return None;
        }
        self.former = Some(mem::replace(&mut self.current, voters)).filter(|it| !it.is_empty());
        self.version = index;
        Some(())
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
        let (epoch, primary, former_primary, in_sync, floor) = Default::default();
        Self {
            cache,
            lineage,
            version,
            slots,
            stores,
            epoch,
            primary,
            former_primary,
            in_sync,
            floor,
            is_frozen: false,
        }
    }

    fn promote(&mut self, epoch: LogIndex, primary: Primary) -> Option<()> {
        if primary.cause != Cause::Loss && !self.is_eligible(primary.store, primary.position) {
            return None;
        }
        self.former_primary = self.primary.replace(primary).map(|former| former.store);
        if !self.is_frozen {
            self.in_sync.extend(self.former_primary);
        }
        self.in_sync.remove(&primary.store);
        self.epoch = epoch;
        match primary.cause {
            Cause::Failover => {}
            Cause::Handover => self.floor = primary.position,
            // The history begins anew. A store that returns with more keys must not undo the writes since.
            Cause::First | Cause::Loss => {
                self.floor = Some(Position { lineage: self.lineage, epoch, offset: 0 });
                self.in_sync.clear();
                self.is_frozen = false;
            }
        }
        Some(())
    }
}

//! The moves of slots between shards, as the map records them. The stores copy the keys
//! (`store::cluster::moves`).
//!
//! **A move changes only which shard has the slots, and every promotion in either shard cancels
//! it.** So each fault has one of two outcomes, and the order of the log decides which: the source
//! keeps the slots, or the target has all their keys.

use crate::{
    Map, Position, Shard, ShardId,
    command::{Rejection, check_version},
    map::{Ranges, are_ranges, slot_set},
};
use base::LogIndex;
use serde::{Deserialize, Serialize};
use slots::SlotSet;
use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    sync::Arc,
};

/// Maximum number of slots of one move.
pub const MOVE_SLOTS_MAX: usize = 1024;
/// Maximum number of ranges that they form.
pub(crate) const MOVE_RANGES_MAX: usize = 64;
/// Number of ended moves that the map remembers.
const ENDED_MAX: usize = 32;

/// Log index of the entry that has begun a move.
pub type MoveId = LogIndex;

/// Slots on their way from one shard to another of the same cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The source, which serves them until the move is committed.
    pub from: ShardId,
    /// The target, which copies their keys meanwhile.
    pub to: ShardId,
    /// First and last slot of each range, ascending.
    pub slots: Ranges,
    /// Who or what has asked for it.
    pub purpose: Purpose,
}

/// Reason for a [`Move`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    /// The number of shards has changed, and the target has less than its share of the slots.
    Fill,
    /// The source is to be removed.
    Empty,
    /// The source has much more of its memory in use than the others.
    Memory,
    /// The source takes much more CPU time than the others.
    Load,
    /// An operator has asked for it.
    Operator,
}

/// Reason why a move was cancelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Obstacle {
    /// One of the shards has got a new primary, or is about to.
    #[error("a primary has changed")]
    Promotion,
    /// The connection between the two primaries has ended.
    #[error("the connection has ended")]
    Connection,
    /// Nothing has happened for a long time.
    #[error("it has made no progress")]
    Stall,
    /// The slots were paused, and the owner has not changed in time.
    #[error("the slots were paused for too long")]
    Pause,
    /// The keys do not fit into the target.
    #[error("the memory of the target is full")]
    Memory,
    /// The target cannot write its files.
    #[error("the disk of the target has failed or is full")]
    Disk,
    /// Too many effects have waited behind the snapshot.
    #[error("clients have written faster than the keys were copied")]
    Writes,
    /// A client has removed all keys of one side.
    #[error("a client has flushed a store")]
    Flush,
    /// The target could not apply what it has received.
    #[error("the target has refused a command of the source")]
    Malformed,
}

/// A move that was committed or cancelled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndedMove {
    /// Log index of the entry that has ended it.
    pub index: LogIndex,
    /// What was to be moved.
    pub moved: Move,
    /// `None` if the target has the slots now.
    pub obstacle: Option<Obstacle>,
    /// Wall clock of the node that has proposed the end, in milliseconds since 1970.
    pub unix_ms: u64,
}

/// The moves of all caches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moves {
    /// A shard takes part in at most one of these.
    pub open: BTreeMap<MoveId, Move>,
    /// The most recent ones, oldest first.
    pub ended: VecDeque<EndedMove>,
}

/// What a primary has to say about its move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveReport {
    /// The move that is meant.
    pub id: MoveId,
    /// The position from which the target's disk and replicas have all keys, or the reason to
    /// cancel.
    pub result: Result<Position, Obstacle>,
}

impl Move {
    /// The slots as a set.
    #[must_use]
    pub fn slot_set(&self) -> SlotSet {
        slot_set(&self.slots)
    }
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, .. } = self;
        match self.slots[..] {
            [(first, last)] if first == last => write!(f, "slot {first}")?,
            [(first, last)] => write!(f, "slots {first}-{last}")?,
            _ => write!(f, "{} slots", self.slot_set().len())?,
        }
        write!(f, " from shard {from} to shard {to}")
    }
}

impl Moves {
    /// The open move that a shard takes part in.
    #[must_use]
    pub fn of(&self, shard: ShardId) -> Option<(MoveId, &Move)> {
        let mut open = self.open.iter().map(|(id, open)| (*id, open));
        open.find(|(_, open)| open.from == shard || open.to == shard)
    }

    /// The log index before which ended moves may be forgotten. `None` if all are remembered.
    #[must_use]
    pub fn forgotten_before(&self) -> Option<LogIndex> {
        self.ended.front().filter(|_| self.ended.len() >= ENDED_MAX).map(|oldest| oldest.index)
    }

    pub(crate) fn end(
        &mut self,
        id: MoveId,
        (index, unix_ms): (LogIndex, u64),
        obstacle: Option<Obstacle>,
    ) {
        let moved = self.open.remove(&id).expect("only an open move ends");
        self.ended.push_back(EndedMove { index, moved, obstacle, unix_ms });
        self.ended.drain(..self.ended.len().saturating_sub(ENDED_MAX));
    }
}

impl Shard {
    /// Whether keys of `source` would survive as many failures here, as far as that is none or
    /// some.
    pub(crate) fn may_receive_from(&self, source: &Self) -> bool {
        if source.is_linearizable {
            return self.is_linearizable && !self.in_sync.is_empty();
        }
        source.in_sync.is_empty() || !self.in_sync.is_empty()
    }
}

impl Map {
    /// Whether a move fits the shards.
    pub(crate) fn is_possible(&self, Move { from, to, slots, .. }: &Move) -> bool {
        let led = |id| self.shards.get(id).filter(|shard| shard.primary.is_some());
        let Some((source, target)) = led(from).zip(led(to)) else { return false };
        from != to
            && source.cache == target.cache
            && (1..=MOVE_RANGES_MAX).contains(&slots.len())
            && are_ranges(slots)
            && (&slot_set(slots) - &source.slot_set()).is_empty()
    }

    /// `expected` is the version of the source.
    pub(crate) fn begin_move(
        &mut self,
        index: LogIndex,
        expected: LogIndex,
        new: Move,
    ) -> Result<(), Rejection> {
        let is_free = [new.from, new.to].iter().all(|shard| self.moves.of(*shard).is_none());
        if !is_free || !self.is_possible(&new) {
            return Err(Rejection::Invalid);
        }
        check_version(self.shards[&new.from].version, expected)?;
        self.edit(index, new.from);
        self.moves.open.insert(index, new);
        Ok(())
    }

    pub(crate) fn end_move(
        &mut self,
        index: LogIndex,
        MoveReport { id, result }: MoveReport,
        unix_ms: u64,
    ) -> Result<(), Rejection> {
        let open = self.moves.open.get(&id).ok_or(Rejection::Outdated)?.clone();
        if let Ok(position) = result {
            let source = &self.shards[&open.from];
            let target = &self.shards[&open.to];
            if !target.may_receive_from(source) || position.lineage != target.lineage {
                return Err(Rejection::Invalid);
            }
            let moved = open.slot_set();
            let source = self.edit(index, open.from);
            source.slots = (&source.slot_set() - &moved).ranges().collect();
            let target = self.edit(index, open.to);
            target.slots = (&target.slot_set() | &moved).ranges().collect();
            // A store below this position lacks keys that no other shard has any more.
            target.floor = target.floor.max(Some(position));
        }
        self.moves.end(id, (index, unix_ms), result.err());
        Ok(())
    }

    /// A shard that the entry at `index` changes.
    fn edit(&mut self, index: LogIndex, id: ShardId) -> &mut Shard {
        let shard = Arc::make_mut(self.shards.get_mut(&id).expect("the shards of a move exist"));
        shard.version = index;
        shard
    }
}

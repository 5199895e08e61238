//! The map: which shard has which slots, and which stores hold it.

use crate::{Loss, Moves, NodeStores, Switches};
use base::{Duration, LogIndex, NodeId};
use serde::{Deserialize, Serialize};
use slots::SlotSet;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

/// Number of hash slots of one cache.
pub const SLOTS: u16 = 16_384;
/// Maximum number of shards of all caches together. A failure report has one bit for each.
pub const SHARDS_MAX: u16 = 512;

/// Number of a shard, below [`SHARDS_MAX`]. It is unique among all caches of a cluster.
pub type ShardId = u16;
/// Log index of the entry that has named a primary. So no two primaries have the same epoch.
pub type Epoch = LogIndex;
/// Random number of a shard. It tells its keys from those of another shard, or of an earlier
/// cluster.
pub type Lineage = u64;
/// Random number that a store draws at each start.
pub type Run = u64;
/// First and last slot of each range, ascending.
pub type Ranges = Vec<(u16, u16)>;

pub(crate) fn are_ranges(ranges: &[(u16, u16)]) -> bool {
    ranges.iter().all(|(first, last)| first <= last && *last < SLOTS)
        && ranges.is_sorted_by(|earlier, later| earlier.1 < later.0)
}

pub(crate) fn slot_set(ranges: &[(u16, u16)]) -> SlotSet {
    ranges.iter().flat_map(|(first, last)| *first..=*last).collect()
}

/// A store. Its name does not depend on an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StoreName {
    /// The node that runs it.
    pub node: NodeId,
    /// Number on its node, from 1.
    pub number: u8,
}

impl StoreName {
    /// The name for operators, such as `n1/2`. `name` gives that of a node.
    pub fn describe<N: fmt::Display>(self, name: impl Fn(NodeId) -> N) -> String {
        format!("{}/{}", name(self.node), self.number)
    }

    /// The id that Redis clients see: the id of the node, zeros, and the number of the store.
    #[must_use]
    pub fn id(self) -> [u8; 20] {
        let mut bytes = [0; 20];
        bytes[..8].copy_from_slice(&self.node.0.to_be_bytes());
        bytes[19] = self.number;
        bytes
    }
}

/// The point of a replication stream whose keys a store has. Within a lineage, a greater position
/// is newer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// The shard of the stream.
    pub lineage: Lineage,
    /// The primary that has written the stream up to here.
    pub epoch: Epoch,
    /// Bytes of the stream. A new primary continues the count.
    pub offset: u64,
}

impl Position {
    /// Whether a store at this position has everything up to `other`, as far as later primaries
    /// have kept it.
    #[must_use]
    pub fn reaches(self, other: Self) -> bool {
        self.lineage == other.lineage && self >= other
    }
}

/// Who must have a write before it is acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Acks {
    /// The primary. A failover loses the writes that its replicas have not received yet.
    #[default]
    Primary,
    /// Also every replica that is in sync. Without such a replica, writes are refused.
    Replica,
    /// The same stores, on their disks. Reads wait as well, so that the cache is linearizable.
    Durable,
}

impl Acks {
    /// Whether writes wait for the in-sync replicas, and are rejected without one.
    #[must_use]
    pub fn needs_replica(self) -> bool {
        self != Self::Primary
    }
}

/// What the planner evens out by moving slots. Each value includes those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Balance {
    /// Nothing: new stores stay spares. Slots move only to free the stores that a shard needs.
    Off,
    /// The numbers of slots, whenever the number of shards changes.
    Slots,
    /// The memory in use.
    Memory,
    /// The CPU time of the primaries.
    #[default]
    Load,
}

/// Settings that are the same for all nodes of a cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// Wanted number of replicas of each shard.
    pub replicas: u8,
    /// Who must have a write before it is acknowledged.
    pub acks: Acks,
    /// Time for which a node that is down keeps its places.
    pub replace_after: Duration,
    /// What the planner evens out.
    pub balance: Balance,
    /// Whether the cache has only one shard, for clients without support for Redis Cluster.
    pub is_single: bool,
}

impl Policy {
    /// The policy for a new cache. If its nodes disagree, the strictest setting is the safe one.
    pub(crate) fn strictest<'a>(nodes: impl Iterator<Item = &'a NodeStores>) -> Option<Self> {
        nodes.map(|node| node.policy).max_by_key(|it| (it.acks as u8, it.replicas))
    }

    pub(crate) fn shards_max(self) -> usize {
        if self.is_single { 1 } else { SHARDS_MAX.into() }
    }
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            replicas: 1,
            acks: Acks::default(),
            replace_after: Duration::from_secs(600),
            balance: Balance::default(),
            is_single: false,
        }
    }
}

/// Reason why a store has become primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// The shard is new.
    First,
    /// The former primary has failed or restarted.
    Failover,
    /// The former primary has handed over, and the store has all its writes.
    Handover,
    /// No store was in sync and at the floor, or the map was recovered, so acknowledged writes may
    /// be missing.
    Loss,
}

/// The store that may lead a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Primary {
    /// One of the stores of the shard.
    pub store: StoreName,
    /// Only this run of the store may lead.
    pub run: Run,
    /// Its position when it was chosen. It starts only if it still has these keys.
    pub position: Option<Position>,
    /// Why it was chosen.
    pub cause: Cause,
    /// Wall clock of the proposing node, in milliseconds since 1970.
    pub unix_ms: u64,
}

/// Slots, and the stores that hold their keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    /// Name of its cache.
    pub cache: Arc<str>,
    /// Marks the positions of this shard.
    pub lineage: Lineage,
    /// Log index of its last change.
    pub version: LogIndex,
    /// Empty while it is new, or about to be removed.
    pub slots: Ranges,
    /// Its stores, on different nodes. An earlier one wins a tie in an election.
    pub stores: Vec<StoreName>,
    /// Epoch of the primary; 0 before the first one.
    pub epoch: Epoch,
    /// `None` while the shard is new.
    pub primary: Option<Primary>,
    /// The store that was primary in the epoch before.
    pub former_primary: Option<StoreName>,
    /// The replicas that keep up with the primary, as in Kafka's list of in-sync replicas.
    pub in_sync: BTreeSet<StoreName>,
    /// A store below this position must not become primary. `None` while the shard is new.
    pub floor: Option<Position>,
    /// Whether no write beyond the floor is acknowledged, because writes lack the replica that they
    /// need. Any store that reaches the floor may then take over, like Kafka's eligible leader
    /// replicas (KIP-966).
    pub is_frozen: bool,
    /// The nodes that `trine cluster recover` has removed since the last promotion. They may have
    /// changed the shard in any way that this map has missed, so each of them may have its newest
    /// keys.
    pub lost_nodes: BTreeSet<NodeId>,
    /// Whether [`Acks::Durable`] is in force: the floor lies beyond all writes that were
    /// acknowledged under a weaker policy. An eligible store then has every acknowledged write,
    /// even if it has restarted.
    pub is_linearizable: bool,
}

impl Shard {
    /// Its slots as a set.
    #[must_use]
    pub fn slot_set(&self) -> SlotSet {
        slot_set(&self.slots)
    }

    /// Number of its slots.
    #[must_use]
    pub fn slots_len(&self) -> usize {
        self.slots.iter().map(|(first, last)| usize::from(last - first) + 1).sum()
    }

    /// Whether a store may become primary without a loss.
    #[must_use]
    pub fn is_eligible(&self, store: StoreName, position: Option<Position>) -> bool {
        let Some(floor) = self.floor else { return self.stores.contains(&store) };
        (self.is_listed(store) || self.is_frozen)
            && position.is_some_and(|position| position.reaches(floor))
    }

    /// Whether a store is the primary, or on the in-sync list.
    #[must_use]
    pub fn is_listed(&self, store: StoreName) -> bool {
        self.in_sync.contains(&store) || self.is_primary(store)
    }

    /// Whether the map names this store as the primary.
    #[must_use]
    pub fn is_primary(&self, store: StoreName) -> bool {
        self.primary.is_some_and(|primary| primary.store == store)
    }

    /// All stores except the primary.
    pub fn replicas(&self) -> impl Iterator<Item = StoreName> {
        self.stores.iter().copied().filter(|store| !self.is_primary(*store))
    }

    /// Memory limit in bytes: that of its smallest store. `announced` gives the stores of a node.
    pub(crate) fn capacity<'a>(&self, announced: impl Fn(NodeId) -> Option<&'a NodeStores>) -> u64 {
        let nodes = self.stores.iter().filter_map(|store| announced(store.node));
        nodes.map(NodeStores::memory_bytes).min().unwrap_or(0)
    }

    /// Whether the shard can come from a correct node.
    pub(crate) fn is_valid(&self) -> bool {
        let nodes: BTreeSet<NodeId> = self.stores.iter().map(|store| store.node).collect();
        are_ranges(&self.slots)
            && !self.stores.is_empty()
            && nodes.len() == self.stores.len()
            && self.primary.is_none_or(|primary| self.stores.contains(&primary.store))
            && self.in_sync.iter().all(|store| self.replicas().any(|replica| replica == *store))
    }
}

/// The nodes that grant leases: the voters of the consensus log, as the map has last recorded them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Voters {
    /// Log index of the last change.
    pub version: LogIndex,
    /// The present list.
    pub current: BTreeSet<NodeId>,
    /// The list before, until every lease that it has granted alone has ended. Meanwhile, each
    /// quorum is needed in both.
    pub former: Option<BTreeSet<NodeId>>,
}

impl Voters {
    /// The lists in each of which a lease needs its quorum.
    pub fn lists(&self) -> impl Iterator<Item = &BTreeSet<NodeId>> {
        [&self.current].into_iter().chain(&self.former)
    }

    /// Whether `node` and the `removed` nodes could keep each other's leases alive without knowing
    /// of their removal. With up to three voters they cannot: `node` is then one of the last two,
    /// and must agree to its removal.
    #[must_use]
    pub fn needs(&self, node: NodeId, removed: &BTreeSet<NodeId>) -> bool {
        let stays = |voter| voter != node && !removed.contains(&voter);
        self.lists().any(|list| list.len() > 3 && list.contains(&node) && !is_majority(list, stays))
    }

    /// The nodes of both lists.
    #[must_use]
    pub fn all(&self) -> BTreeSet<NodeId> {
        self.lists().flatten().copied().collect()
    }
}

/// Whether more than half of a list agree.
pub(crate) fn is_majority(list: &BTreeSet<NodeId>, agrees: impl Fn(NodeId) -> bool) -> bool {
    list.iter().filter(|node| agrees(**node)).count() * 2 > list.len()
}

/// Changes of the layout that take many steps. They are in the map, so that a new leader goes on
/// with them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Goals {
    /// Log index of the last change.
    pub version: LogIndex,
    /// Nodes that an operator wants to be without stores in any shard.
    pub draining: BTreeSet<NodeId>,
    /// Shards that give all their slots away, and are then removed.
    pub retiring: BTreeSet<ShardId>,
    /// Caches whose number of shards has changed, until each shard has its share of the slots.
    pub resizing: BTreeSet<Arc<str>>,
}

/// The replicated state of all caches of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Map {
    /// Log index of the last change.
    pub version: LogIndex,
    /// The nodes that grant leases.
    pub voters: Voters,
    /// The caches by name.
    pub caches: BTreeMap<Arc<str>, Policy>,
    /// The shards of all caches.
    pub shards: BTreeMap<ShardId, Arc<Shard>>,
    /// Slots that are moving, or have moved.
    pub moves: Moves,
    /// What the planner is working towards.
    pub goals: Goals,
    /// Changes between the modes `manual` and `auto`.
    pub switches: Switches,
    /// Promotions that may have lost acknowledged writes, oldest first.
    pub losses: Vec<Loss>,
}

impl Map {
    /// The shard that a store belongs to. `None` for a spare.
    #[must_use]
    pub fn shard_of(&self, store: StoreName) -> Option<(ShardId, &Arc<Shard>)> {
        let mut shards = self.shards.iter();
        shards.find(|(_, shard)| shard.stores.contains(&store)).map(|(id, shard)| (*id, shard))
    }

    /// The shards of one cache.
    pub fn shards_of(&self, cache: &str) -> impl Iterator<Item = (ShardId, &Shard)> {
        let shards = self.shards.iter().map(|(id, shard)| (*id, &**shard));
        shards.filter(move |(_, shard)| *shard.cache == *cache)
    }

    /// The shard of a cache that has a slot.
    #[must_use]
    pub fn owner(&self, cache: &str, slot: u16) -> Option<(ShardId, &Shard)> {
        let has_it = |shard: &Shard| shard.slots.iter().any(|it| (it.0..=it.1).contains(&slot));
        self.shards_of(cache).find(|(_, shard)| has_it(shard))
    }

    /// Whether these stores take their slots from their buses.
    pub(crate) fn is_manual(&self, stores: &NodeStores) -> bool {
        stores.has_bus && !self.caches.contains_key(&stores.cache)
    }

    /// The policy of a shard's cache.
    #[must_use]
    pub fn policy(&self, shard: &Shard) -> Policy {
        self.caches.get(&shard.cache).copied().unwrap_or_default()
    }

    /// This map without the shards that a node with the map `version` has already.
    pub(crate) fn changes_since(&self, version: LogIndex) -> Self {
        let mut changes = self.clone();
        changes.shards.retain(|_, shard| shard.version > version);
        changes
    }

    pub(crate) fn is_valid(&self) -> bool {
        self.shards.iter().all(|(id, shard)| *id < SHARDS_MAX && shard.is_valid())
            && self.switches.is_valid()
            && self.moves.open.values().all(|open| self.is_possible(open))
            && self.moves.ended.iter().all(|ended| are_ranges(&ended.moved.slots))
    }
}

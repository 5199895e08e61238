//! Stores of the cache and their hash slots, as one store sees them.

use super::CacheStatus;
use bytes::Bytes;
use journal::{FailoverObstacle, OwnerCause};
use keyspace::Database;

/// A store, and the other members of its Redis Cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreOverview {
    /// Statistics of the store.
    pub status: CacheStatus,
    /// The databases that have keys, each with their number.
    pub databases: Vec<(Database, u64)>,
    /// Why a replica does not receive the stream of its primary, if an attempt has failed.
    pub link_failure: Option<String>,
    /// The user whose script has written, and has blocked the store for long.
    pub slow_writer: Option<String>,
    /// Data files whose keys the store has never read, relative to its directory.
    pub ignored_files: Vec<String>,
    /// The store itself.
    pub myself: StoreDescription,
    /// The other stores that it knows.
    pub others: Vec<StoreDescription>,
    /// Empty unless the store is a primary in the mode `auto`.
    pub progress: ShardProgress,
}

/// The copies that a primary of the mode `auto` takes part in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardProgress {
    /// The replicas that receive its stream, each with the bytes that it has not confirmed.
    pub lags: Vec<(shards::StoreName, u64)>,
    /// `None` unless slots move from or to it.
    pub moving: Option<MovingKeys>,
}

/// The keys that one side of a move has in the moving slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MovingKeys {
    /// The move that is meant.
    pub id: shards::MoveId,
    /// Whether the store receives the slots.
    pub is_target: bool,
    /// Number of keys.
    pub keys: u64,
    /// Memory of keys and values.
    pub bytes: u64,
}

/// A store of Trine, or a server of Redis or Valkey.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreDescription {
    /// Id in a Redis Cluster. `None` outside of one.
    pub id: Option<String>,
    /// Address for clients. The host part is empty while the store does not know its own IP
    /// address. If another store has no known address, this field holds its id.
    pub address: String,
    /// Whether the store is a replica in a Redis Cluster.
    pub is_replica: bool,
    /// Id of the primary of a replica.
    pub primary: Option<String>,
    /// Config epoch of the store. A replica reports the epoch of its primary.
    pub epoch: u64,
    /// Whether the store answers on the cluster bus.
    pub health: StoreHealth,
    /// First and last slot of each range that it owns.
    pub slots: Vec<(u16, u16)>,
}

/// Whether a store answers on the cluster bus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StoreHealth {
    /// The store answers.
    #[default]
    Ok,
    /// The store has not answered for a node timeout (`PFAIL`).
    Suspect,
    /// A majority of the primaries suspects the store (`FAIL`).
    Failed,
}

/// Reason why a store does not serve a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyRedirect {
    /// Another store owns the slot.
    Moved(u16, StoreDescription),
    /// The slot moves to another store, which has the key if it exists.
    Migrating(u16, StoreDescription),
    /// The slot has no owner.
    Unassigned(u16),
    /// The store considers the cluster down.
    ClusterDown(u16),
}

/// Names a hash slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyOrSlot {
    /// The slot of this key.
    Key(Bytes),
    /// The slot with this number, which is below 16384.
    Slot(u16),
}

/// A hash slot, as a store sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SlotState {
    /// Number of the slot.
    pub slot: u16,
    /// Owner of the slot, if it has one.
    pub owner: Option<StoreDescription>,
    /// Whether the answering store is the owner.
    pub is_mine: bool,
    /// `None` if the owner has not changed since `started_unix_ms`.
    pub change: Option<OwnerChange>,
    /// Start of the answering store.
    pub started_unix_ms: u64,
    /// Address of the store to which the answering store moves the slot.
    pub migrating_to: Option<String>,
    /// Reason why no replica replaces an owner that does not answer.
    pub failover_obstacle: Option<FailoverObstacle>,
    /// Reasons why the owner refuses writes. Other stores only know whether the cluster is down.
    pub obstacles: Vec<WriteObstacle>,
}

/// The change that gave a slot its owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnerChange {
    /// Time at which the answering store has made or received the change.
    pub unix_ms: u64,
    /// Address of the previous owner, or its id if the cluster has forgotten it.
    pub previous: Option<String>,
    /// Reason of the change.
    pub cause: OwnerCause,
}

/// Reason why a store refuses or delays writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteObstacle {
    /// The store considers the cluster down.
    ClusterDown {
        /// Number of slots without an owner.
        unassigned: usize,
        /// Number of slots whose owner is suspected or has failed.
        unreachable: usize,
    },
    /// A majority of the primaries has not answered recently.
    NoLease,
    /// The store is loading its keys from disk.
    Loading,
    /// The disk fails with this error.
    Disk(String),
    /// The memory is full, and no key can be evicted.
    Memory {
        /// Limit of the store.
        bytes_max: u64,
        /// Eviction policy.
        eviction: &'static str,
    },
    /// The store follows the primary at this address because of `REPLICAOF`.
    Replica(String),
    /// `CLIENT PAUSE`, `MIGRATE` or a planned failover delays writes.
    Paused,
}

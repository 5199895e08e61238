//! Stores of the cache. A store is what Redis calls a node.

use super::{DatabaseKeys, KeyAmount};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Store that a Trine node runs, or another member of the same Redis Cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheStore {
    /// Node and number of the store, such as `n1/2`. Outside of the mode `auto`, its address if
    /// `node` is absent.
    pub name: String,
    /// Node that runs the store. Absent if the store belongs to no node, or did not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Id in a Redis Cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Address for clients. The id of the store if its address is unknown.
    pub address: String,
    /// Role in a Redis Cluster.
    pub role: StoreRole,
    /// For a replica, the id of its primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary: Option<String>,
    /// Config epoch of the store; for a replica, the epoch of its primary. If several stores claim
    /// a slot, the highest epoch wins.
    pub epoch: u64,
    /// Whether the store answers on the cluster bus.
    pub health: StoreHealth,
    /// First and last slot of each range that the store owns.
    pub slots: Vec<[u16; 2]>,
    /// Statistics that only the store itself reports. Absent if `node` is absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub numbers: Option<StoreNumbers>,
}

impl CacheStore {
    /// Number of slots that the store owns.
    #[must_use]
    pub fn slots_len(&self) -> usize {
        self.slots.iter().map(|[first, last]| (*first..=*last).len()).sum()
    }
}

/// Role of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StoreRole {
    /// The store can own slots.
    Primary,
    /// The store copies the keys of a primary.
    Replica,
    /// In the mode `auto`: the store belongs to no shard.
    Spare,
}

/// Whether a store answers on the cluster bus.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum StoreHealth {
    /// The store answers.
    Ok,
    /// The store did not answer itself, and may belong to a node that is down. Other stores do not
    /// suspect it yet.
    Unknown,
    /// Another store has received no answer from this store within the cluster's node timeout.
    Suspect,
    /// A majority of the primaries suspects the store.
    Failed,
}

/// Statistics of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreNumbers {
    /// Number of keys.
    pub keys: u64,
    /// The same number for each database that has keys. Only for users who may read all keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub databases: Vec<DatabaseKeys>,
    /// Memory of keys and values.
    pub memory_bytes: u64,
    /// Limit of `memory_bytes`. Absent if there is none, or if its node runs 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_bytes_max: Option<u64>,
    /// Part of its memory limit that is in use, in percent. Absent unless writes fail at the limit,
    /// with `noeviction`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub full_percent: Option<u64>,
    /// Eviction policy, named as in Redis. Absent if its node runs 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub eviction: Option<String>,
    /// Whether a primary rejects writes for lack of memory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub out_of_memory: bool,
    /// `loading`, `full` or `failing` while the store rejects commands because of its files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_problem: Option<String>,
    /// Offset up to which a primary has written the replication stream, or a replica has applied
    /// it.
    pub offset: u64,
    /// Whether the store refuses commands with keys, because it considers its Redis Cluster down.
    pub cluster_down: bool,
    /// Remaining time of the write lease in milliseconds; 0 if the store may not acknowledge
    /// writes. Absent if the store needs no lease.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lease_ms: Option<u64>,
    /// Whether a replica receives the changes of its primary. Absent for a primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link_up: Option<bool>,
    /// Why the replica's last connection to its primary has failed. Absent while the link is up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link_failure: Option<String>,
    /// The user whose script has written, and has blocked the store for over 10 seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow_writer: Option<String>,
    /// Data files whose keys the store has never read, relative to its directory.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignored_files: Vec<String>,
    /// For a primary in the mode `auto`: the bytes of its stream that each connected replica has
    /// not confirmed, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub lag_bytes: BTreeMap<String, u64>,
    /// For a primary in the mode `auto`: its part in a running move.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving: Option<MovingKeys>,
}

/// The keys that one side of a move has in the moving slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MovingKeys {
    /// Log index of the entry that has begun the move.
    pub index: u64,
    /// Whether the store receives the slots.
    pub target: bool,
    /// The keys that it has.
    pub amount: KeyAmount,
}

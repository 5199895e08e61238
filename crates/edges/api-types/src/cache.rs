//! The cache and its keys. Keys and values are texts as in the module `cache_text`.

use super::{CacheStore, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A cache of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Cache {
    /// Its name, for the parameter `cache`.
    pub name: String,
    /// Its mode.
    #[schemars(extend("enum" = ["single", "auto", "manual"]))]
    pub mode: String,
    /// The nodes that run its stores. They may be down.
    pub nodes: Vec<String>,
    /// Whether requests without the parameter `cache` use it.
    pub default: bool,
    /// Number of its databases.
    pub databases: usize,
    /// Whether the user may list keys in it.
    pub readable: bool,
}

/// The memory of one store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreMemory {
    /// Name of the store.
    pub store: String,
    /// Memory of its keys and values.
    pub memory_bytes: u64,
    /// Limit of `memory_bytes`.
    pub memory_bytes_max: u64,
}

/// A database that has keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DatabaseKeys {
    /// Number of the database.
    pub db: usize,
    /// Number of its keys.
    pub keys: u64,
}

/// Statistics of the cache, summed over the stores of all nodes. Counters are totals since each
/// store started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheStatus {
    /// Node that runs the cache. In a Redis Cluster, the node that answers.
    pub node: String,
    /// Number of keys. In a Redis Cluster, the copies on replicas are not counted.
    pub keys: u64,
    /// The same number for each database that has keys. Only for users who may read all keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub databases: Vec<DatabaseKeys>,
    /// Memory of keys and values, including the copies on replicas.
    pub memory_bytes: u64,
    /// Sum of the limits of all stores, including replicas and spares; 0 means no limit.
    pub memory_bytes_max: u64,
    /// The primary that uses the largest share of its limit. This share tells how full the cache
    /// is. Absent if a primary has no limit, or runs 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fullest: Option<StoreMemory>,
    /// Eviction policy, named as in Redis. If the stores have different policies, all of them,
    /// separated by commas.
    pub eviction: String,
    /// State of persistence: `off`, `loading` after a start, `ok`, `full` while no data can be
    /// added, or `failing` while writes to the disk fail.
    pub disk: String,
    /// Size of the cache's files on disk.
    pub disk_bytes: u64,
    /// Number of reads that found their key.
    pub hits: u64,
    /// Number of reads that did not find their key.
    pub misses: u64,
    /// Keys that were removed because their time to live ended.
    pub expired: u64,
    /// Keys that were removed because the memory was full.
    pub evicted: u64,
    /// Number of commands from all clients.
    pub commands: u64,
    /// Open connections.
    pub connections: u64,
    /// All stores, including members of the Redis Cluster that no Trine node runs.
    pub stores: Vec<CacheStore>,
    /// Nodes and stores that did not answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<String>,
}

/// One page of a scan of the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheKeys {
    /// Keys that match, and that the user may read. A page can be empty although further pages
    /// follow.
    pub keys: Vec<String>,
    /// Type, size and expiry of each key, in the same order.
    #[serde(default)]
    pub details: Vec<CacheKeyDetails>,
    /// Value of `cursor` for the next page. Absent when all stores have been scanned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// Value of `store` for the next page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_store: Option<String>,
    /// Nodes and stores whose keys cannot be listed, because they did not answer or belong to no
    /// node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

/// Type, size and expiry of a listed key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheKeyDetails {
    /// `string`, `hash`, `list`, `set`, `zset` or `stream`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Memory of key and value.
    pub bytes: usize,
    /// Time until the key expires, in milliseconds. Absent if it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
    /// Time at which the key expires. Absent if it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    /// Whether the key has more than 1024 bytes. It is then cut off, and ends with `…`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut: bool,
}

/// Request to let a key expire.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CacheExpiry {
    /// Time until the key expires, in milliseconds; at least 1.
    pub ttl_ms: u64,
}

/// Key of the cache with its value. Keys and values that are not text are in double quotes, with
/// the escapes of `redis-cli`: `"\xac\xed"`. Requests accept that form if it has a `\xNN`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheKey {
    /// The key.
    pub key: String,
    /// Number of its database.
    #[serde(default)]
    pub db: usize,
    /// `string`, `hash`, `list`, `set`, `zset` or `stream`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Hash slot.
    pub slot: u16,
    /// Name of the store that has the key.
    pub store: String,
    /// Time until the key expires, in milliseconds. Absent if it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
    /// Time at which the key expires. Absent if it does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    /// Length of a string in bytes, or number of elements in a collection.
    pub length: usize,
    /// Memory of key and value.
    pub bytes: usize,
    /// Version of a string for `If-Match`. With `element`, the version of that element's text.
    /// Absent for a text of more than 16 MiB, and for the entry of a stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub etag: Option<String>,
    /// Up to 128 KiB of a string. With `element`, of the value of that element, or of the member
    /// of a set or sorted set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Whether `value` is quoted and escaped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub binary: bool,
    /// The `start` of the rest of `value`. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_start: Option<usize>,
    /// One page of a collection, of about 100 elements.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub elements: Vec<CacheElement>,
    /// The `cursor` of the next page. Absent after the last one. It is a text, because it can
    /// exceed 2^53.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// Element of a hash, list, set or sorted set. A text of more than 256 bytes is cut off, and ends
/// with `…`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheElement {
    /// Field of a hash, index in a list, or member of a set or sorted set.
    pub name: String,
    /// Value of the field, item of the list, or score. Absent for a set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Whether the name or the value is cut off. The parameter `element` reads the whole text.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cut: bool,
}

/// Request to store a string under a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CacheValue {
    /// The string.
    pub value: String,
    /// Time until the key expires, in milliseconds. The default is never, and with `If-Match` the
    /// present expiry.
    #[serde(default)]
    pub ttl_ms: Option<u64>,
}

/// Keys that clients use most, according to a sample of the newest commands.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HotKeys {
    /// Number of sampled commands on keys that the user may read, at most 1024 per store.
    pub samples: usize,
    /// The most frequent keys in the sampled commands.
    pub keys: Vec<HotKey>,
    /// Nodes and stores that did not answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<String>,
}

/// Key that clients use often.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HotKey {
    /// The key.
    pub key: String,
    /// Number of its database. Absent if its node runs 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub db: Option<usize>,
    /// Number of sampled commands with this key.
    pub samples: usize,
    /// Hash slot.
    pub slot: u16,
    /// Name of the store that has run these commands.
    pub store: String,
    /// Number of all sampled commands of this store.
    pub store_samples: usize,
}

/// Hash slots of the cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheSlots {
    /// Slot ranges with their owners. Slots without an owner are left out.
    pub ranges: Vec<SlotRange>,
    /// Slots with the most keys.
    pub largest: Vec<SlotKeys>,
    /// All stores, including members of the Redis Cluster that no Trine node runs.
    pub stores: Vec<CacheStore>,
    /// Nodes and stores that did not answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<String>,
}

/// Range of consecutive slots that one store owns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SlotRange {
    /// First slot.
    pub from: u16,
    /// Last slot.
    pub to: u16,
    /// Name of the store.
    pub store: String,
    /// Node of the store. Absent if the store belongs to no node, or did not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

/// Number of keys in a slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SlotKeys {
    /// The slot.
    pub slot: u16,
    /// Number of its keys.
    pub keys: usize,
    /// Name of the store with these keys. While a slot is being migrated, its keys are split
    /// between two stores.
    pub store: String,
}

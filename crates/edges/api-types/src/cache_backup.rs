//! Backups of the keys of the cache.

use base64::{Engine, engine::general_purpose::STANDARD};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};

/// Bytes, as text in Base64.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Base64(pub Vec<u8>);

impl Serialize for Base64 {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&STANDARD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Base64 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        STANDARD.decode(String::deserialize(deserializer)?).map(Self).map_err(D::Error::custom)
    }
}

/// The owners of the slots of all caches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheOwners {
    /// Name of the node that answers.
    pub node: String,
    /// Empty if the cluster has no cache.
    pub owners: Vec<CacheOwner>,
}

/// Slots of one cache, and the store that serves them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheOwner {
    /// Name of the cache.
    pub cache: String,
    /// First and last slot of each range.
    pub slots: Vec<[u16; 2]>,
    /// Name of the store. Absent if the slots have no primary on a node of this cluster.
    pub store: Option<String>,
    /// Address of the API of its node.
    pub api: Option<String>,
}

/// The keys for a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheKeySelection {
    /// Random number that names the snapshot.
    pub snapshot: u64,
    /// The store must serve all these keys. The snapshot has those that exist.
    pub keys: Vec<CacheKeyName>,
}

/// A key in a database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheKeyName {
    /// Number of the database.
    pub database: u8,
    /// The key, in Base64.
    #[schemars(with = "String")]
    pub key: Base64,
}

/// A part of a snapshot of some slots or keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheExport {
    /// First and last slot of each range of the snapshot.
    pub slots: Vec<[u16; 2]>,
    /// Number of its keys.
    pub keys: u64,
    /// The store's Unix time when it took the snapshot, in milliseconds. Keys that had expired may
    /// be missing. Absent up to version 0.4.
    pub unix_ms: Option<u64>,
    /// The next bytes of the Redis commands that create the keys, in Base64. They can end within a
    /// command.
    #[schemars(with = "String")]
    pub commands: Base64,
    /// Whether the snapshot ends here.
    pub last: bool,
}

/// A piece of a batch of Redis commands that restore keys. The store runs the batch when it has the
/// last piece.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheBatch {
    /// Random number that names the restore.
    pub id: u64,
    /// Position of the piece in the batch, in bytes.
    pub offset: usize,
    /// The bytes, in Base64.
    #[schemars(with = "String")]
    pub commands: Base64,
    /// Whether the batch ends here.
    pub last: bool,
    /// If present, the piece adds nothing: `true` rejects other writes for 5 s, `false` ends that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exclusive: Option<bool>,
}

/// State of a store that has accepted a piece of a batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheBatchResult {
    /// Changes with each restart and promotion of the store. Earlier batches may then be lost.
    pub history: String,
    /// Number of its keys.
    pub keys: u64,
    /// Which keys the store can take.
    pub capacity: CacheCapacity,
    /// Absent up to version 0.4.
    pub activity: Option<CacheActivity>,
}

/// The changes of a store's keys that no batch has made. The counts are comparable within one
/// history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheActivity {
    /// The store's Unix time in milliseconds, by which its keys expire.
    pub unix_ms: u64,
    /// Number of changes by clients and operators in this history, without flushes. One more if
    /// a client has written to a former primary since the first batch with this `id`.
    pub client_writes: u64,
    /// Number of times that a database was flushed.
    pub flushes: u64,
    /// Number of evicted keys.
    pub evicted: u64,
}

/// The limits of a store that decide whether a backup fits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheCapacity {
    /// Whether the cache is sharded, and so has only database 0.
    pub sharded: bool,
    /// Whether the store rejects new keys for lack of memory or disk space.
    pub full: bool,
    /// Limit for the memory of keys and values, if there is one.
    pub memory_bytes_max: Option<u64>,
    /// Eviction policy, by its name in Redis.
    pub eviction: String,
    /// The store's share of the disk, if it keeps files and the share is known.
    pub disk_bytes_max: Option<u64>,
}

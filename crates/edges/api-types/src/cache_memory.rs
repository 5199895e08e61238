//! The keys and prefixes that use the memory of a cache.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Memory of the keys in one part of a scan over all primaries and databases. The sum of all parts
/// is complete; that of the first ones is a sample.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheMemory {
    /// Number of the keys that were counted.
    pub keys: u64,
    /// Memory of these keys and their values.
    pub bytes: u64,
    /// The largest keys, in descending order. A part has at most 100.
    pub largest: Vec<LargeKey>,
    /// The largest prefixes, in descending order. A part has at most 1000.
    pub prefixes: Vec<KeyPrefix>,
    /// Whether this result has counted all keys.
    pub complete: bool,
    /// Value of `cursor` for the next part. Absent after the last one. It is a text, because it can
    /// exceed 2^53.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// Value of `store` for the next part.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_store: Option<String>,
    /// Nodes and stores whose keys cannot be counted, because they did not answer or belong to no
    /// node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

/// Key that uses much memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LargeKey {
    /// The key. One of more than 1024 bytes is cut off, and ends with `…`.
    pub key: String,
    /// Number of its database.
    pub db: usize,
    /// `string`, `hash`, `list`, `set`, `zset` or `stream`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Memory of key and value.
    pub bytes: usize,
    /// Length of a string in bytes, or number of elements in a collection.
    pub length: usize,
}

/// The keys of one database that begin alike.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeyPrefix {
    /// The keys up to their first colon after the requested prefix. For the keys without such a
    /// colon, the requested prefix itself.
    pub prefix: String,
    /// Number of their database.
    pub db: usize,
    /// Number of the keys.
    pub keys: u64,
    /// Memory of these keys and their values.
    pub bytes: u64,
}

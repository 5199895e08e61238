//! Requests about the keys of the cache. Each store of the node answers them between the commands
//! of its clients.

mod backup;
mod stores;

pub use backup::{BatchPiece, BatchResult, ExportPart, ExportRequest, ExportScope, KeysRefusal};
pub use stores::{
    KeyOrSlot, KeyRedirect, MovingKeys, OwnerChange, ShardProgress, SlotState, StoreDescription,
    StoreHealth, StoreOverview, WriteObstacle,
};

use base::Instant;
use bytes::Bytes;
use keyspace::{
    Database, HotKey, KeyView, ListedKey, MemoryUsage, OwnedArguments, Rights, ValuePart,
};
use std::sync::Arc;

/// A request to the stores of this node. One that names a store goes to that store; every other
/// request goes to all stores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CacheRequest {
    /// Statistics of the store.
    Status,
    /// Some keys that match a pattern.
    Keys {
        /// Number of the store on its node, from 1.
        store: usize,
        /// The database to scan.
        database: Database,
        /// Pattern, as in `SCAN`.
        pattern: Bytes,
        /// Position in the order of all keys; 0 for the first one.
        cursor: u64,
        /// Number of keys to examine.
        limit: usize,
        /// The reply has only keys that these rights allow to read.
        rights: Arc<Rights>,
    },
    /// The memory of some keys, in all databases.
    Memory {
        /// Number of the store on its node, from 1.
        store: usize,
        /// Only keys that begin with these bytes count.
        prefix: Bytes,
        /// Position in the order of all keys; 0 for the first one.
        cursor: u64,
        /// Number of keys to examine.
        limit: usize,
        /// Only keys that these rights allow to read count.
        rights: Arc<Rights>,
    },
    /// A key with its value.
    Key {
        /// Database of the key.
        database: Database,
        /// The key.
        key: Bytes,
        /// The part of the value to read.
        part: ValuePart,
    },
    /// Change a key.
    Write {
        /// Database of the key.
        database: Database,
        /// The key.
        key: Bytes,
        /// The change.
        write: KeyWrite,
    },
    /// The keys that clients use most.
    HotKeys {
        /// Largest number of keys.
        limit: usize,
        /// Only keys that these rights allow to read count.
        rights: Arc<Rights>,
    },
    /// The hash slots with the most keys.
    Slots {
        /// Largest number of slots.
        limit: usize,
    },
    /// The owner of a hash slot, and why it refuses writes.
    Explain(KeyOrSlot),
    /// Replace a store by a new one. The new store replies as to `Status`.
    Restart {
        /// Number of the store on its node, from 1.
        store: usize,
    },
    /// The next part of a snapshot, for a backup.
    Export {
        /// Number of the store on its node, from 1.
        store: usize,
        /// The snapshot and the part.
        request: ExportRequest,
    },
    /// Write keys of a backup.
    Import {
        /// Number of the store on its node, from 1.
        store: usize,
        /// The next bytes.
        piece: BatchPiece,
    },
}

/// An operator's change of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyWrite {
    /// Store a string.
    Set {
        /// The new value.
        value: Bytes,
        /// Time until the key expires. With `None`, it does not, except that
        /// [`KeyCondition::Digest`] keeps the present expiry.
        ttl_ms: Option<u64>,
        /// The state that the key must have.
        condition: Option<KeyCondition>,
    },
    /// Let the key expire after this many milliseconds.
    Expire(u64),
    /// Remove the expiry.
    Persist,
    /// Delete the key.
    Delete,
}

/// Condition of a write, which the store checks in the same command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyCondition {
    /// The key does not exist.
    Absent,
    /// The key is a string with this [`KeyView::digest`].
    Digest(Box<str>),
}

impl KeyWrite {
    /// The Redis command that makes the change, and that the operator must be allowed to run.
    #[must_use]
    pub fn command(&self, key: &[u8]) -> OwnedArguments {
        let words = |words: &[&[u8]]| words.iter().copied().collect();
        match self {
            Self::Set { value, ttl_ms, condition } => {
                let ttl_ms = ttl_ms.map(|ttl_ms| ttl_ms.to_string());
                let mut set: Vec<&[u8]> = vec![b"set", key, value];
                match condition {
                    None => {}
                    Some(KeyCondition::Absent) => set.push(b"nx"),
                    Some(KeyCondition::Digest(digest)) => {
                        set.extend([&b"ifdeq"[..], digest.as_bytes()])
                    }
                }
                if let Some(ttl_ms) = &ttl_ms {
                    set.extend([&b"px"[..], ttl_ms.as_bytes()]);
                } else if matches!(condition, Some(KeyCondition::Digest(_))) {
                    set.push(b"keepttl");
                }
                words(&set)
            }
            Self::Expire(ttl_ms) => words(&[b"pexpire", key, ttl_ms.to_string().as_bytes()]),
            Self::Persist => words(&[b"persist", key]),
            Self::Delete => words(&[b"del", key]),
        }
    }
}

/// Effect of a [`KeyWrite`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyWritten {
    /// The key was changed.
    Changed,
    /// The key already was as requested.
    Unchanged,
    /// The key does not exist.
    Missing(MissingKey),
    /// The [`KeyCondition`] does not hold.
    Unmet,
}

/// A key that does not exist in the requested database.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MissingKey {
    /// The databases that have a key of this name.
    pub elsewhere: Vec<Database>,
}

/// Reply to a [`CacheRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CacheReply {
    /// Reply to `Status`.
    Status(Box<StoreOverview>),
    /// Reply to `Keys`: the keys, and the cursor for the next ones.
    Keys(Vec<ListedKey>, Option<u64>),
    /// Reply to `Keys` if the pattern takes too many steps.
    SlowPattern,
    /// Reply to `Memory`.
    Memory(MemoryUsage),
    /// Reply to `Key`.
    Key(Result<Box<KeyView>, MissingKey>),
    /// Reply to `Write`, with the error of the command.
    Write(Result<KeyWritten, String>),
    /// Reply to `HotKeys`: number of sampled commands, and the most frequent keys.
    HotKeys(usize, Vec<HotKey>),
    /// Reply to `Slots`: the state of the store, and slots with their numbers of keys, largest
    /// first.
    Slots(Box<StoreOverview>, Vec<(u16, usize)>),
    /// Reply to `Explain`.
    Slot(Box<SlotState>),
    /// Reply to `Export`.
    Export(Result<ExportPart, KeysRefusal>),
    /// Reply to `Import`.
    Import(Result<BatchResult, KeysRefusal>),
    /// Reply to `Key` or `Write` in a Redis Cluster, if this store does not serve the key.
    Redirect(KeyRedirect),
    /// The store does not run, or it did not answer in time. Nothing was written, or the outcome is
    /// unknown.
    Unavailable,
}

/// State of the files in which the cache keeps its keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CacheDisk {
    /// The keys are only in memory.
    #[default]
    Off,
    /// The keys are being read after a start. Most commands are refused.
    Loading,
    /// Changes are written.
    Ok,
    /// The disk has only room for a rewrite, so commands that add data are refused.
    Full,
    /// Changes cannot be written, so commands that change keys are refused.
    Failing,
}

impl CacheDisk {
    /// Name in replies.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Loading => "loading",
            Self::Ok => "ok",
            Self::Full => "full",
            Self::Failing => "failing",
        }
    }
}

/// Time for which a store counts as full after it has rejected a command. It is shorter than the
/// delay of the alert, so that one oversized write wakes nobody.
const FULL_TIME: base::Duration = base::Duration::from_secs(30);
/// A store that evicts nothing counts as full from this usage on, even if nobody writes.
const FULL_PERCENT: u64 = 99;

/// Statistics of a store. Counters begin at its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CacheStatus {
    /// Number of keys.
    pub keys: u64,
    /// Memory of keys and values.
    pub memory_bytes: u64,
    /// Limit of this memory; 0 means none.
    pub memory_bytes_max: u64,
    /// Eviction policy, by its name in Redis.
    pub eviction: &'static str,
    /// Last time at which a command was rejected, because no key could be evicted for it.
    pub last_out_of_memory: Option<Instant>,
    /// Whether the keys are on disk.
    pub disk: CacheDisk,
    /// Size of the files with the keys.
    pub disk_bytes: u64,
    /// Existing keys that commands have read.
    pub hits: u64,
    /// Missing keys that commands have tried to read.
    pub misses: u64,
    /// Keys that were removed because their TTL expired.
    pub expired: u64,
    /// Keys that were removed because the memory was full.
    pub evicted: u64,
    /// Commands of all clients.
    pub commands: u64,
    /// Open connections.
    pub connections: u64,
    /// Number of hash slots that the store owns.
    pub slots: u64,
    /// Whether the store refuses commands with keys, because it considers its Redis Cluster down.
    pub is_cluster_down: bool,
    /// End of the write lease. `None` outside of a Redis Cluster, where writes need no lease.
    pub lease_end: Option<Instant>,
    /// Offset up to which a primary has written the replication stream, or a replica has applied
    /// it.
    pub offset: u64,
    /// Whether a replica receives the stream of its primary. `None` for a primary.
    pub is_link_up: Option<bool>,
}

impl CacheStatus {
    /// The used part of the memory limit, in percent. `None` unless writes fail at the limit.
    #[must_use]
    pub fn full_percent(&self) -> Option<u64> {
        let percent = (self.memory_bytes * 100).checked_div(self.memory_bytes_max);
        percent.filter(|_| self.eviction == "noeviction")
    }

    /// Whether a primary lacks the memory for writes. Its usage alone cannot tell: large values are
    /// rejected earlier, and a `volatile-` policy may find no key to evict.
    #[must_use]
    pub fn is_full(&self, now: Instant) -> bool {
        let has_rejected = self.last_out_of_memory.is_some_and(|at| now.since(at) < FULL_TIME);
        let is_at_limit = self.full_percent().is_some_and(|percent| percent >= FULL_PERCENT);
        self.is_link_up.is_none() && (has_rejected || is_at_limit)
    }

    /// The usage of the memory limit, from the [`Self::full_percent`] of several stores.
    #[must_use]
    pub fn limit_usage(percents: impl Iterator<Item = u64>) -> base::LimitUsage {
        base::LimitUsage::new("cache_memory", percents.max().unwrap_or(0), 100, "trine cache info")
    }

    /// Whether the store has a write lease, or needs none.
    #[must_use]
    pub fn has_lease(&self, now: Instant) -> bool {
        self.lease_end.is_none_or(|end| now < end)
    }
}

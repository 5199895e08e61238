//! Saves the keys of a store, and restores them. Both directions carry commands in the format of
//! Redis.

use bytes::Bytes;

/// Asks for a part of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportRequest {
    /// Random number by which the client names the snapshot.
    pub id: u64,
    /// Part 0 takes the snapshot. Each later part can be read once, in order.
    pub part: u64,
    /// The keys of the snapshot. Only part 0 uses it.
    pub scope: ExportScope,
}

/// The keys that a snapshot has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExportScope {
    /// First and last slot. The snapshot has those of them that the store serves, and the function
    /// libraries.
    Slots(u16, u16),
    /// Keys with the numbers of their databases. The store must serve them all.
    Keys(Vec<(u8, Bytes)>),
}

/// A part of a snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExportPart {
    /// First and last slot of each range of the snapshot.
    pub slots: Vec<(u16, u16)>,
    /// Number of its keys.
    pub keys: u64,
    /// The store's Unix time when it took the snapshot. Keys that had expired may be missing.
    pub unix_ms: u64,
    /// The next bytes of the commands that create the keys. They can end within a command.
    pub commands: Bytes,
    /// Whether the snapshot ends here.
    pub is_last: bool,
}

/// A piece of a *batch*: whole commands, which a store runs in one turn once it has them all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BatchPiece {
    /// Random number by which the client names its restore.
    pub id: u64,
    /// Position of the piece in the batch.
    pub offset: usize,
    /// The bytes.
    pub commands: Bytes,
    /// Whether the batch ends here.
    pub is_last: bool,
    /// If present, the piece only renews or ends the lease during which others cannot write.
    pub exclusive: Option<bool>,
    /// The sender, for the audit records of the function libraries in the batch.
    pub user: Box<str>,
    /// IP address of the sender.
    pub address: Box<str>,
}

/// State of a store that has accepted a [`BatchPiece`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BatchResult {
    /// Changes with each restart and promotion. Earlier batches may then be lost.
    pub history: String,
    /// Number of keys.
    pub keys: u64,
    /// Whether the cache is sharded, and so has only database 0.
    pub is_sharded: bool,
    /// Whether the store rejects new keys for lack of memory or disk space.
    pub is_full: bool,
    /// Limit for the memory of keys and values, if there is one.
    pub memory_bytes_max: Option<u64>,
    /// Eviction policy, by its name in Redis.
    pub eviction: &'static str,
    /// The store's share of the disk, if it keeps files and the share is known.
    pub disk_bytes_max: Option<u64>,
    /// The store's Unix time.
    pub unix_ms: u64,
    /// Number of changes by clients and operators in this history, without flushes. One more if
    /// a client has written to a former primary during this restore.
    pub client_writes: u64,
    /// Number of times that a database was flushed.
    pub flushes: u64,
    /// Number of evicted keys.
    pub evicted: u64,
}

/// Reason why a store has not saved or restored keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeysRefusal {
    /// Nothing has changed. A later attempt, or another store, may succeed.
    NotServing(String),
    /// The store has no room for the batch in its `memory`, or on its `disk`.
    Full(&'static str),
    /// A repeated request would fail, too. The commands before a failed one have run.
    Failed(String),
}

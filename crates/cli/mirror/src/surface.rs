//! Jobs, outcomes, notes and errors of a [`Mirror`](crate::Mirror).

use crate::Snapshot;
use keyspace::{Database, Library, SlotWriter};
use slots::SlotSet;
use std::{collections::BTreeMap, fmt, sync::Arc};

/// Maximum length of a key in a message.
const SHOWN_BYTES_MAX: usize = 100;

/// A key in a database. Keys are ordered by slot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub(crate) slot: u16,
    /// Its database.
    pub database: Database,
    /// Its bytes.
    pub name: Box<[u8]>,
}

impl Key {
    pub(crate) fn new(database: Database, name: &[u8]) -> Self {
        Self { slot: slots::slot(name), database, name: name.into() }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = self.name[..self.name.len().min(SHOWN_BYTES_MAX)].escape_ascii();
        write!(f, "the key '{shown}' in database {}", self.database)
    }
}

/// The next task of the caller. All but the last two need an [`Outcome`].
pub enum Job {
    /// List the primaries of the target: [`Outcome::Stores`].
    Probe,
    /// Read the status of the source: [`Outcome::Source`].
    AskSource,
    /// Read a snapshot from this store of the target: [`Outcome::Snapshot`].
    Read(String, Scope),
    /// Delete the named libraries on all shards, and then load the others: [`Outcome::Written`].
    ReplaceLibraries(Vec<Arc<str>>, Vec<Library>),
    /// Write keys to the target: [`Outcome::Written`].
    Send(Box<Changes>),
    /// Ask again after a few milliseconds.
    Wait,
    /// The target is equal to the source.
    Done(Summary),
}

/// The keys of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// First and last slot, with the function libraries.
    Slots(u16, u16),
    /// These keys.
    Keys(Vec<Key>),
}

/// Two sequences of commands, which both begin in database 0.
pub struct Changes {
    /// A `DEL` for each key that the source lacks.
    pub deletions: Vec<u8>,
    /// Creates the other keys, in a store without them.
    pub values: SlotWriter,
}

/// Result of a [`Job`].
pub enum Outcome {
    /// The stores that together serve all slots.
    Stores(Vec<TargetStore>),
    /// The status of the source, or the reason why it is unknown.
    Source(Result<SourceStatus, String>),
    /// The answer of a store.
    Snapshot(Box<Snapshot>),
    /// The target has acknowledged all writes.
    Written,
    /// The target was unavailable. It may have run any part of the job.
    Failed,
}

/// A primary of the target.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TargetStore {
    /// Its name.
    pub name: String,
    /// The slots that it serves.
    pub slots: SlotSet,
    /// Whether it has only database 0.
    pub is_sharded: bool,
    /// Changes with each restart and promotion. The counts are comparable within one history.
    pub history: String,
    /// Number of changes by clients since the history began.
    pub client_writes: u64,
    /// Number of times that a database was flushed.
    pub flushes: u64,
    /// Number of evicted keys.
    pub evicted: u64,
}

/// The state of a running source at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceStatus {
    /// Id of its replication stream.
    pub stream: String,
    /// End of that stream.
    pub offset: u64,
    /// Number of keys by database, without the empty ones.
    pub keys: BTreeMap<usize, usize>,
}

/// The keys that source and target have in common at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Number of keys.
    pub keys: usize,
    /// Number of further keys that the source stores, although they have expired.
    pub expired: usize,
    /// Number of function libraries.
    pub libraries: usize,
    /// Number of keys that the target had before the import, and that the source lacked.
    pub deleted: usize,
    /// Number of keys that the target had before the import, and that differed on the source.
    pub replaced: usize,
    /// Offset of a running source.
    pub offset: Option<u64>,
}

/// An event for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// A full sync has brought this many keys.
    Loaded(usize),
    /// The connection to the source has ended for this reason. The replica connects again.
    Disconnected(String),
    /// The stream has continued without a full sync.
    Reconnected,
    /// This store of the target may have lost writes, or has gained slots.
    StoreChanged(String),
    /// All slots are verified. From now on, the target lags by about a round. It invites a request
    /// to finish, so it is left out while one stands.
    InSync,
    /// A request to finish has lapsed, because the source has changed this.
    StillWritten(String),
}

/// Reason why the target cannot become equal to the source.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The first full sync has failed.
    #[error("{0}")]
    Unreachable(String),
    /// The source has rejected the first `PSYNC`.
    #[error("{0}")]
    SyncDenied(String),
    /// The source has sent data or a command that a store does not support.
    #[error("{0}")]
    Unsupported(String),
    /// Copying the source would delete most of what may be the last copy.
    #[error("the source has restarted or was replaced: its keys fell from {before} to {after}")]
    Shrunk {
        /// Number of keys before the new full sync.
        before: usize,
        /// Number of keys that it has brought.
        after: usize,
    },
    /// The source's last offset is unknown.
    #[error("{0}")]
    SourceLost(String),
    /// The replica has applied the stream differently than the source.
    #[error("at the same offset, the source and its replica have different numbers of keys")]
    Diverged,
    /// The target has no room for this database.
    #[error("the source has keys in database {0}, and a sharded cache has only database 0")]
    OtherDatabase(usize),
    /// This store of the target is full.
    #[error("store {0} has evicted keys, because its memory is full")]
    Evicted(String),
    /// A repair of this store would overwrite the writes of a client.
    #[error("a client has written to store {0}, and the import would overwrite that")]
    ClientWrote(String),
    /// The target does not keep this key or library as it was sent.
    #[error("{0} still differs after it was sent several times")]
    Differs(String),
}

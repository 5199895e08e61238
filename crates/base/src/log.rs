//! The Raft log, as `consensus` writes it and as a disk stores it.

use crate::LogIndex;
use alloc::vec::Vec;

/// Log index and encoded content: an entry, or a snapshot that replaces the log up to and including this index.
pub type LogRecord = (LogIndex, Vec<u8>);

/// Atomic change of the log on disk. Its parts are executed in the order of the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogWrite {
    /// Install the received snapshot: it replaces the state tables and the whole log. Store this record, which has the
    /// snapshot's last index.
    pub install: Option<LogRecord>,
    /// Delete the log from this index on.
    pub truncate_from: Option<LogIndex>,
    /// Insert these entries.
    pub entries: Vec<LogRecord>,
    /// Replace the hard state.
    pub hard_state: Option<Vec<u8>>,
    /// Store this snapshot record, and delete the log up to and including its index.
    pub compact: Option<LogRecord>,
}

/// Log found on disk at start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveredLog {
    /// Newest value of [`LogWrite::hard_state`].
    pub hard_state: Option<Vec<u8>>,
    /// Newest snapshot record from [`LogWrite::compact`] or [`LogWrite::install`].
    pub snapshot: Option<Vec<u8>>,
    /// Entries after the snapshot, without gaps.
    pub entries: Vec<LogRecord>,
    /// Last log index that the state tables contain.
    pub applied: LogIndex,
}

//! The Raft log, as `consensus` writes it and as a disk stores it.

use crate::LogIndex;
use alloc::vec::Vec;

/// A log index with encoded content. The content is either the entry at this index, or a snapshot
/// that replaces the log up to and including this index.
pub type LogRecord = (LogIndex, Vec<u8>);

/// Atomic change of the log on disk. Its parts are executed in the order of the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogWrite {
    /// Install the snapshot that was received from the leader, replacing the state tables and the
    /// whole log. Also store this snapshot record, whose index is the last one that the snapshot
    /// covers.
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
    /// Index of the last log entry that was applied to the state tables.
    pub applied: LogIndex,
}

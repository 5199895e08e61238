//! Priorities of messages between nodes.

/// Priority of a message. The lanes use separate connections, so long messages do not delay
/// heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Probes, votes, heartbeats and acknowledgements. If they are delayed, the sender appears to
    /// have failed.
    Urgent,
    /// Log entries and records, which may be long and may wait.
    Bulk,
}

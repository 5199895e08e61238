//! Errors of settings, records on disk and peer messages.

use base::{Engine, LogIndex, NodeId};

/// Reason to refuse settings, a record or a message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The settings contradict each other.
    #[error("invalid consensus settings: {what}")]
    Settings {
        /// Explanation of the contradiction.
        what: &'static str,
    },
    /// The log on disk belongs to another engine.
    #[error(
        "the cluster of this data directory was formed with the consensus engine {stored}, but {configured} is configured: start the node with {stored}. To change the engine, restore a backup into a new cluster"
    )]
    Engine {
        /// Engine that has written the log.
        stored: Engine,
        /// Engine of the settings.
        configured: Engine,
    },
    /// The record has an unknown format version.
    #[error("{what} has version {found}, this build reads {known}: start the build that wrote it")]
    Version {
        /// Kind of the record.
        what: &'static str,
        /// Format version of the record.
        found: u8,
        /// Version that this build reads.
        known: u8,
    },
    /// The record is malformed.
    #[error("{what} cannot be read: {why}")]
    Malformed {
        /// Kind of the record.
        what: &'static str,
        /// Explanation of the problem.
        why: &'static str,
    },
    /// The log on disk is inconsistent, so the node must not take part.
    #[error(
        "the log on disk is inconsistent at index {index}: {why}. If the other nodes of the cluster are running, start this node with an empty data directory (but keep `cache*`) and the same settings"
    )]
    Log {
        /// Index of the first problem.
        index: LogIndex,
        /// Explanation of the problem.
        why: &'static str,
    },
}

/// Reason to drop a message from a peer. The node continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageFault {
    /// The message contradicts itself or the log of this node.
    Invalid(&'static str),
    /// The message proves that this term had two leaders, so this node has ended the term. The
    /// cause is a copied data directory.
    TwoLeaders(&'static str),
    /// A disk write must complete first. The peer repeats the message.
    Busy,
    /// The log in memory has grown beyond twice `log_bytes_max`. The peer retransmits the message,
    /// which is accepted after the next compaction.
    LogFull,
}

/// Reason to stop the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HaltReason {
    /// The disk has lost entries that this node had acknowledged to the leader.
    #[error(
        "this node had acknowledged the log up to entry {commit}, according to {leader}, but the log on its disk ends at entry {last}: the data directory is an old copy, or the disk has lost durable writes. If the other nodes of the cluster are running, start this node with an empty data directory (but keep `cache*`) and the same settings: it copies all data from them and takes over its old vote"
    )]
    LogLost {
        /// Leader that reported the loss.
        leader: NodeId,
        /// Commit index according to the leader.
        commit: LogIndex,
        /// Last index in the log of this node.
        last: LogIndex,
    },
}

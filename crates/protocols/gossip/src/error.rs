//! Errors of settings, records and messages. Rejected input changes nothing.

use base::NodeId;

/// Reason for rejecting settings, a record or a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The settings are invalid.
    #[error("invalid gossip settings: {what}")]
    Settings {
        /// The violated rule.
        what: &'static str,
    },
    /// The address is invalid.
    #[error(
        "an address must have between 1 and 128 bytes and neither blanks nor control characters"
    )]
    Address,
    /// The node record is invalid.
    #[error("invalid node record: {why}")]
    Record {
        /// The violated rule.
        why: &'static str,
    },
    /// The version of the message is not supported.
    #[error(
        "gossip message of unsupported version {found}, expected {known}; upgrade the older node"
    )]
    Version {
        /// Version of the message.
        found: u8,
        /// Highest supported version.
        known: u8,
    },
    /// The bytes cannot be decoded.
    #[error("cannot decode gossip message: {why}")]
    Malformed {
        /// Cause of the failure.
        why: &'static str,
    },
    /// The message is inconsistent.
    #[error("invalid gossip message from {from}: {why}")]
    Message {
        /// Sender named in the message.
        from: NodeId,
        /// The violated rule.
        why: &'static str,
    },
    /// The message belongs to another cluster: an address was reassigned, or a seed is wrong.
    #[error("{from} belongs to another cluster; check the seeds of both")]
    Cluster {
        /// Sender named in the message.
        from: NodeId,
    },
}

use crate::StoreId;
use thiserror::Error;

/// Error in a nodes file. The store must not start, because it would forget its slots and its
/// votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("line {line} of the nodes file: {problem}")]
pub struct NodesFileError {
    /// Number of the line, from 1.
    pub line: usize,
    /// Reason why the line is invalid.
    pub problem: NodesFileProblem,
}

/// Reason why a line of the nodes file is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum NodesFileProblem {
    /// The line is not UTF-8.
    #[error("not a text")]
    Text,
    /// The line has fewer than eight fields.
    #[error("fields are missing")]
    Fields,
    /// An id does not consist of 40 lower-case hexadecimal digits.
    #[error("invalid node id")]
    NodeId,
    /// The address does not have the form `ip:port@busport[,hostname]`.
    #[error("invalid address")]
    Address,
    /// The line contains an unknown flag.
    #[error("unknown flag")]
    Flag,
    /// A time or an epoch is not a number, or the epoch is too high.
    #[error("invalid number")]
    Number,
    /// A slot is not a number from 0 to 16383, or a migration is not written as `[5->-id]` or
    /// `[5-<-id]`.
    #[error("invalid slot")]
    Slot,
    /// The line `vars` does not consist of pairs of names and values.
    #[error("invalid variables")]
    Variables,
    /// Two lines describe the same store.
    #[error("second line for node {0}")]
    DuplicateNode(StoreId),
    /// Two lines have the flag `myself`.
    #[error("second line with the flag `myself`")]
    DuplicateMyself,
    /// Two stores own the same slot.
    #[error("slot {0} has two owners")]
    DuplicateSlot(u16),
    /// No line describes the primary of a replica, or the other store of a migration.
    #[error("no line describes node {0}")]
    UnknownNode(StoreId),
    /// No line has the flag `myself`.
    #[error("no line has the flag `myself`")]
    NoMyself,
    /// The file does not end with a complete line `vars`.
    #[error("the file is truncated: it does not end with a complete line `vars`")]
    Truncated,
}

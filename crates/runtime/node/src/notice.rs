//! Events of a node for the log that operators read. The journal is more detailed; `trine explain`
//! shows it.

use base::{NodeId, Term};
use std::sync::Arc;

/// Event for the operators' log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The node has become ready or unready, or has begun or ceased to lag.
    Health(Arc<edge::Health>),
    /// A snapshot is arriving, and this many bytes are there.
    ReceivingSnapshot { from: NodeId, bytes: u64 },
    /// A snapshot of this size has arrived completely.
    SnapshotReceived { from: NodeId, bytes: u64 },
    /// A new leader is known, or the old one in a new term.
    LeaderChanged {
        term: Term,
        leader: NodeId,
        /// The previous leader known to this run of the node, if any.
        previous: Option<NodeId>,
    },
    /// The state of another member changed.
    MemberChanged { member: NodeId, change: MemberNotice },
    /// The disk is full, and writes are refused.
    DiskFull,
    /// The disk has space again, and writes are accepted.
    DiskFree,
    /// The state tables are damaged. The text says where, and what to do.
    TablesDamaged(String),
    /// The wall clock of a member differs from the local one by more than a minute.
    ClockDiffers {
        member: NodeId,
        /// Seconds by which its clock is ahead; negative if it is behind.
        ahead_s: i64,
    },
    /// The wall clock of a member is right again.
    ClockAgrees { member: NodeId },
    /// A peer has connected whose advertised address leads to this node.
    WrongAddress(membership::WrongAddress),
    /// An event of the cache in the mode `auto`.
    Shards(shards::Notice),
    /// Any other warning.
    Warning(Arc<str>),
}

/// Change in the state of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberNotice {
    Joined,
    /// Became a voter.
    Promoted,
    Alive,
    /// Did not answer a probe.
    Suspected,
    /// Declared down after a suspicion.
    Down,
    /// Announced that it stops.
    Left,
    /// Removed from the cluster permanently.
    Removed,
    /// Removed permanently, because this new node has taken over its address.
    Replaced(NodeId),
}

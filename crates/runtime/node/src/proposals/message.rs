//! Messages between the origin of a write and the leader.

use base::{HybridTime, ProposalId, Term};
use consensus::Data;
use edge::Unavailable;
use serde::{Deserialize, Serialize};

/// Message about a forwarded write, between the node that received it and the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProposalMessage {
    /// Request to append an entry to the log.
    Propose {
        /// The sender's id for the proposal.
        proposal: ProposalId,
        /// Term in which the sender believes the receiver to be the leader. In any other term, the
        /// receiver refuses the proposal. So once the sender applies an entry of a later term, it
        /// knows that a pending proposal has failed, and can send it again without causing a
        /// duplicate write.
        term: Term,
        /// Newest hybrid time that the sender has received from the leader. The leader knows when
        /// it sent this timestamp, and uses that to refuse writes that were delayed for too long.
        leader_time: HybridTime,
        /// The encoded entry.
        entry: Data,
    },
    /// The entry is not in the log and will not be.
    Refused {
        /// Id from `Propose`.
        proposal: ProposalId,
        why: ProposalRefusal,
    },
    /// The outcome is unknown: the entry may have been committed, but a snapshot replaced that part
    /// of the log.
    Unknown {
        /// Id from `Propose`.
        proposal: ProposalId,
    },
}

/// Reason why a write did not enter the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProposalRefusal {
    /// The receiver is not the leader, or not any more.
    NotLeader,
    /// The write was delayed for too long, or its sender had received nothing from the leader for a
    /// while.
    Late,
    /// The leader has reached a limit.
    Overloaded,
    /// The disk of the leader is full.
    DiskFull,
    /// The leader, or another member, runs a build that cannot read the entry.
    Unreadable,
}

impl From<ProposalRefusal> for Unavailable {
    fn from(why: ProposalRefusal) -> Self {
        match why {
            ProposalRefusal::NotLeader => Self::NoLeader,
            ProposalRefusal::Late => Self::SlowLink,
            ProposalRefusal::Overloaded | ProposalRefusal::Unreadable => Self::Overloaded,
            ProposalRefusal::DiskFull => Self::DiskFull,
        }
    }
}

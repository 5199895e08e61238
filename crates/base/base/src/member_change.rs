//! Changes of the Raft members, as `membership` decides them and `consensus` writes them to the
//! log.

use crate::NodeId;
use serde::{Deserialize, Serialize};

/// Change of one member. The order of the variants is part of the log format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    /// Give the node a vote. It should first catch up as a learner.
    AddVoter(NodeId),
    /// Send the log to the node, without a vote.
    AddLearner(NodeId),
    /// Remove the node from the members.
    Remove(NodeId),
}

impl MemberChange {
    /// The member that changes.
    #[must_use]
    pub fn node(self) -> NodeId {
        match self {
            Self::AddVoter(node) | Self::AddLearner(node) | Self::Remove(node) => node,
        }
    }
}

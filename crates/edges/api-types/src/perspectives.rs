//! The members of the cluster, as each node sees them.

use super::Member;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The members, as each node sees them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Perspectives {
    /// View of each node that answered.
    pub nodes: Vec<Perspective>,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// The members, as one node sees them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Perspective {
    /// Name of the node.
    pub node: String,
    /// Last log index that the node knows to be committed.
    pub commit_index: u64,
    /// Last log index that the node has applied.
    pub applied_index: u64,
    /// Number of client connections of the node.
    pub connections: usize,
    /// Resident memory of the node's process, in bytes. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_bytes: Option<u64>,
    /// The members, with the state of the node's links to them.
    pub members: Vec<Member>,
}

//! Whether the cluster can do without some of its nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The share of each node in the cluster's redundancy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Redundancy {
    /// The nodes that answered.
    pub nodes: Vec<NodeRedundancy>,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// The share of one node, by its own account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeRedundancy {
    /// Name of the node.
    pub node: String,
    /// Whether it has finished its start, knows a leader, and applies the log.
    pub serving: bool,
    /// The cache shards of which it has a complete copy: in sync, and on a working disk.
    pub shards: Vec<u16>,
    /// The members to which it has no link.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unlinked: Vec<String>,
}

/// Whether some nodes can be stopped now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OkToStop {
    /// True if the remaining nodes can serve all that is served now, except for `pauses` if
    /// `accept_pause` is set.
    pub ok: bool,
    /// The objections. Empty if `ok` is true.
    pub reasons: Vec<String>,
    /// What pauses whenever these nodes are down, because the cluster has too few nodes or
    /// replicas. Without `accept_pause`, these are also among the `reasons`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pauses: Vec<String>,
}

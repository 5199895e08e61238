//! Distribution of clients over the nodes.

use base::NodeId;
use membership::{ClientCount, ClientMove};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Body of `POST /v1/cluster/rebalance`. May be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rebalance {
    /// Percentage by which a node may exceed its share of the clients before any are moved. The
    /// default is 10.
    #[serde(default)]
    pub tolerance_percent: Option<u32>,
    /// Whether to only plan the moves, without asking any client to move.
    #[serde(default)]
    pub dry_run: bool,
}

/// Distribution of clients, and planned moves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RebalanceResult {
    /// Clients of each node, before the moves.
    pub nodes: Vec<NodeClients>,
    /// Planned moves. Empty if each node has its share.
    pub moves: Vec<PlannedMove>,
    /// Number of clients that are now being asked to move, in batches. A client may ignore the
    /// request.
    pub asked: u64,
    /// Nodes that did not answer. No clients are moved to or from them.
    pub silent: Vec<String>,
}

/// Number of clients of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeClients {
    /// Name of the node.
    pub node: String,
    /// Clients with a stream, that is, gRPC SDKs. Only these can be asked to move.
    pub clients: u32,
    /// Connections of all kinds.
    pub connections: u32,
    /// Whether the node accepts clients. False while it shuts down.
    pub serves: bool,
}

/// Planned move of clients between two nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedMove {
    /// Node that loses the clients.
    pub from: String,
    /// Node that receives the clients.
    pub to: String,
    /// Number of clients.
    pub clients: u32,
}

impl RebalanceResult {
    /// Describes the clients of each node, and the planned moves.
    pub fn of(
        counts: &[ClientCount],
        moves: &[ClientMove],
        asked: u64,
        silent: &[NodeId],
        names: &membership::Names,
    ) -> Self {
        let node = |&ClientCount { node, connections, streams, serves, .. }| NodeClients {
            node: names.of(node),
            clients: streams,
            connections,
            serves,
        };
        let planned = |&ClientMove { from, to, clients }| PlannedMove {
            from: names.of(from),
            to: names.of(to),
            clients,
        };
        Self {
            nodes: counts.iter().map(node).collect(),
            moves: moves.iter().map(planned).collect(),
            asked,
            silent: names.of_all(silent),
        }
    }
}

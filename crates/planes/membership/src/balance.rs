//! Distribution of clients over the nodes.

use base::NodeId;
use serde::{Deserialize, Serialize};

/// Default tolerance: a node may serve this much more than its share, in thousandths.
pub const TOLERANCE: u32 = 100;

/// Number of clients of one node, as counted by the node itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientCount {
    pub node: NodeId,
    /// All client connections, with and without a gRPC stream.
    pub connections: u32,
    /// Clients with a gRPC stream. Only these can be asked to reconnect elsewhere.
    pub streams: u32,
    /// Addresses of clients without a stream: they wait for changes of configs over HTTP, or
    /// receive service lists by UDP.
    pub http_clients: u32,
    /// Subscriptions to services by the clients of the node.
    pub subscriptions: u32,
    /// Whether the node accepts clients. False while it shuts down.
    pub serves: bool,
    /// `None` if unknown.
    pub busy: Option<MachineLoad>,
}

/// Load of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MachineLoad {
    /// Load average of the last minute, times 1000.
    pub load: u32,
    /// Recent CPU usage. 1000 means that all processors are busy.
    pub cpu: u32,
}

/// Number of clients that should move from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientMove {
    /// Node that loses its newest clients.
    pub from: NodeId,
    pub to: NodeId,
    /// Never 0.
    pub clients: u32,
}

/// Plans which nodes should hand over clients, and to which nodes. `tolerance` is in thousandths of
/// the fair share.
///
/// A node above the tolerance hands over all clients above its share, first to the nodes with the
/// fewest clients. Nodes that shut down are ignored: their clients reconnect elsewhere anyway.
#[must_use]
pub fn plan_rebalance(counts: &[ClientCount], tolerance: u32) -> Vec<ClientMove> {
    let serving: Vec<&ClientCount> = counts.iter().filter(|count| count.serves).collect();
    let total: u64 = serving.iter().map(|count| u64::from(count.streams)).sum();
    let nodes = serving.len() as u64;
    // The share is rounded up, so that the nodes below it can always take all surplus clients.
    let Some(share) = (total + nodes.saturating_sub(1)).checked_div(nodes) else {
        return Vec::new();
    };
    let is_over = |count: &&&ClientCount| {
        let has = u64::from(count.streams);
        has > share && has * nodes * 1000 > total * (1000 + u64::from(tolerance))
    };
    let mut rooms: Vec<(u64, NodeId)> = serving
        .iter()
        .map(|count| (share.saturating_sub(count.streams.into()), count.node))
        .collect();
    let mut moves = Vec::new();
    for giver in serving.iter().filter(is_over) {
        let mut surplus = u64::from(giver.streams) - share;
        while surplus > 0 {
            let (room, to) = rooms
                .iter_mut()
                .max_by_key(|(room, node)| (*room, std::cmp::Reverse(*node)))
                .expect("the giver is one of them");
            let clients = surplus.min(*room);
            assert!(clients > 0, "the share is rounded up, so there is room for every surplus");
            (*room, surplus) = (*room - clients, surplus - clients);
            let clients = u32::try_from(clients).expect("a part of what one node has");
            moves.push(ClientMove { from: giver.node, to: *to, clients });
        }
    }
    moves
}

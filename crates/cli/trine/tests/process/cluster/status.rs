//! Status of the nodes, as they report it.

use crate::harness::{http::exchange, wait_for};
use std::net::SocketAddr;

/// Status of a node, if it answers.
pub fn status(node: SocketAddr) -> Option<serde_json::Value> {
    serde_json::from_str(&exchange(node, "GET", "/v1/status", "")?.body).ok()
}

/// The node that reports itself as leader in the latest term.
pub fn leader(nodes: &[SocketAddr]) -> Option<usize> {
    let claims = nodes.iter().enumerate().filter_map(|(k, node)| {
        let status = status(*node)?;
        let raft = &status["raft"];
        (raft["leader"] == status["node"]).then(|| (raft["term"].as_u64(), k))
    });
    claims.max().map(|(_, k)| k)
}

/// Waits until one of these nodes is the leader.
pub fn wait_leader(nodes: &[SocketAddr]) -> usize {
    wait_for("a node leads", || leader(nodes))
}

//! Chooses the responsible node for a client that may send its requests to any node, such as an
//! HTTP client.

use base::NodeId;
use core::hash::Hasher;
use siphasher::sip::SipHasher13;

/// Returns the responsible node for a client, or `None` without nodes. Uses rendezvous hashing
/// (Thaler and Ravishankar 1998): all nodes with the same list of live nodes choose the same one,
/// and a membership change moves only the clients of the affected node.
pub fn responsible(client: &[u8], nodes: impl IntoIterator<Item = NodeId>) -> Option<NodeId> {
    nodes.into_iter().max_by_key(|node| (rendezvous_hash(client, *node), *node))
}

/// Hash of a client and a node. The node with the highest hash is responsible for the client.
#[must_use]
pub fn rendezvous_hash(client: &[u8], node: NodeId) -> u64 {
    let mut hasher = SipHasher13::new_with_keys(node.0, 0);
    hasher.write(client);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{format, string::String, vec::Vec};

    fn clients() -> impl Iterator<Item = String> {
        (0..3000).map(|number| format!("10.0.{}.{}:8080", number / 250, number % 250))
    }

    #[test]
    fn clients_are_spread_evenly_over_nodes() {
        let nodes = [NodeId(1), NodeId(2), NodeId(3)];
        for node in nodes {
            let share = clients()
                .filter(|client| responsible(client.as_bytes(), nodes) == Some(node))
                .count();
            assert!((900..1100).contains(&share), "{node} has {share} of 3000");
        }
        assert_eq!(responsible(b"10.0.0.1:80", []), None);
    }

    #[test]
    fn leaving_node_moves_only_its_own_clients() {
        let all = [NodeId(1), NodeId(2), NodeId(3)];
        for client in clients() {
            let before = responsible(client.as_bytes(), all);
            let after = responsible(client.as_bytes(), all.into_iter().filter(|node| node.0 != 2));
            assert!(before == Some(NodeId(2)) || before == after, "{client} moved without need");
        }
    }

    #[test]
    fn responsible_node_is_independent_of_list_order() {
        let nodes: Vec<NodeId> = (1..=5).map(NodeId).collect();
        for client in clients() {
            let backwards = responsible(client.as_bytes(), nodes.iter().rev().copied());
            assert_eq!(responsible(client.as_bytes(), nodes.iter().copied()), backwards);
        }
    }
}

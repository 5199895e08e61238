//! The nodes of the cluster, as this node sees them. Selects the responsible node for a client or a
//! health check.

use crate::ClientId;
use base::NodeId;
use std::collections::BTreeSet;

/// This node and the others.
#[derive(Debug)]
pub(crate) struct Nodes {
    pub(crate) this: NodeId,
    /// Whether this node is stopping.
    pub(crate) is_leaving: bool,
    /// Other nodes that are alive.
    pub(crate) alive: BTreeSet<NodeId>,
    /// Peers with an open link.
    pub(crate) linked: BTreeSet<NodeId>,
    /// The voters of the cluster, which can include this node. Empty until they are known.
    pub(crate) voters: BTreeSet<NodeId>,
}

impl Nodes {
    pub(crate) fn new(this: NodeId) -> Self {
        Self {
            this,
            is_leaving: false,
            alive: BTreeSet::new(),
            linked: BTreeSet::new(),
            voters: BTreeSet::new(),
        }
    }

    /// All other nodes that are alive or linked.
    pub(crate) fn others(&self) -> BTreeSet<NodeId> {
        self.alive.union(&self.linked).copied().collect()
    }

    /// The node that is responsible for the client. `None` if that is this node, or if there is no
    /// link to it.
    pub(crate) fn responsible_peer(&self, client: &ClientId) -> Option<NodeId> {
        let ClientId::Address { ip, port } = client else { return None };
        // A stopping node is responsible for no client.
        let this = (!self.is_leaving).then_some(self.this);
        let alive = self.alive.iter().copied().chain(this);
        let node = distro::responsible(format!("{ip}:{port}").as_bytes(), alive)?;
        (node != self.this && self.linked.contains(&node)).then_some(node)
    }

    /// Whether more than half of the voters meet a condition.
    pub(crate) fn is_majority(&self, condition: impl Fn(&NodeId) -> bool) -> bool {
        2 * self.voters.iter().filter(|voter| condition(voter)).count() > self.voters.len()
    }

    /// The peers that repeat a failed health check of this node.
    pub(crate) fn second_checkers(&self) -> BTreeSet<NodeId> {
        &self.voters & &self.linked
    }

    /// Whether this node shares the health checks and their results with the others. In a minority,
    /// it does not.
    pub(crate) fn shares_checks(&self) -> bool {
        self.is_majority(|voter| *voter == self.this || self.alive.contains(voter))
    }

    /// Whether this node checks the health of the persistent instance with this key.
    pub(crate) fn is_checked_here(&self, key: &[u8]) -> bool {
        let alive = self.alive.iter().copied().chain([self.this]);
        self.alive.is_empty()
            || !self.shares_checks()
            || distro::responsible(key, alive) == Some(self.this)
    }
}

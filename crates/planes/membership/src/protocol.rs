//! Protocol versions: a node uses a command or a message only if the receiving members can read it.
//!
//! # Problem
//!
//! During a rolling upgrade, members with different versions of Trine share one log and send
//! messages to each other. A member halts at a log entry that it cannot read, and closes the link
//! when it receives an unreadable message.
//!
//! # Rules
//!
//! * Every build reads a range of protocol versions ([`PROTOCOLS`]), and announces it in its
//!   introduction and in its gossip record.
//! * Every command and every message has the protocol version that introduced it. A node sends a
//!   message only if the receiver reads its version.
//! * The previous release reads all commands up to `PROTOCOLS.min`, so these are always allowed.
//!   Newer commands, rows and files wait until the operator *finalizes* the upgrade. Until then,
//!   any node can return to the previous release.
//! * Finalizing needs fresh evidence that every member runs the new release, see `roll_call.rs`.
//! * A new cluster has nothing to return to. It starts finalized, unless a founder is known to run
//!   the previous release.
//! * The newest version of an applied command is *in use*. This is part of the replicated state, so
//!   a majority can use the version even if nothing is known about the other members. A node that
//!   does not read the version is refused.
//! * A rolling upgrade cannot skip a release: a node refuses a cluster below `PROTOCOLS.min`.

use crate::{Cluster, Introduction, LinkRefusal, Protocols, View};
use base::{NodeId, Row};
use std::collections::BTreeSet;

/// Protocol versions that this build can use with other nodes: that of the previous release, and
/// its own. They are equal as long as no format has changed since that release.
pub const PROTOCOLS: Protocols = Protocols { min: 6, max: 7 };

impl Cluster {
    /// Whether the formats of a protocol version may be written. This depends only on the applied
    /// entries.
    #[must_use]
    pub fn may_write(&self, protocol: u16) -> bool {
        protocol <= self.replicated.protocol.max(self.me.protocols.min)
    }

    /// Newest protocol version of an applied command.
    #[must_use]
    pub fn protocol_in_use(&self) -> u16 {
        self.replicated.protocol
    }

    /// Members and joining nodes that ran an older release when they were last heard of.
    #[must_use]
    pub fn outdated_nodes(&self) -> Vec<NodeId> {
        let members = self.membership.voters.iter().chain(&self.membership.learners);
        let nodes: BTreeSet<NodeId> = members.chain(self.links.up.keys()).copied().collect();
        let is_outdated =
            |node| self.known_protocol(node).is_some_and(|reads| reads < PROTOCOLS.max);
        nodes.into_iter().filter(|node| !self.is_banned(*node) && is_outdated(*node)).collect()
    }

    /// Newest protocol version that a node reads, as far as this node knows.
    #[must_use]
    pub fn protocol_of(&self, node: NodeId) -> u16 {
        self.known_protocol(node).unwrap_or(self.me.protocols.min)
    }

    fn known_protocol(&self, node: NodeId) -> Option<u16> {
        if node == self.me.node {
            return Some(self.me.protocols.max);
        }
        let linked = self.links.up.get(&node).map(|linked| linked.peer.protocols);
        let published = || Some(self.gossip.as_ref()?.member(node)?.record.description.protocols);
        let stored = || self.identity.protocols.get(&node).copied();
        linked.or_else(published).map(|protocols| protocols.max).or_else(stored)
    }

    /// Notes the versions of the other members for the next start, when some of them may stay down.
    pub(crate) fn remember_protocols(&mut self) {
        self.wanted.protocols.retain(|node, _| self.membership.is_member(*node));
        for member in self.gossip.iter().flat_map(gossip::Gossip::members) {
            if member.node() != self.me.node && !self.is_removed(member.node()) {
                self.wanted
                    .protocols
                    .insert(member.node(), member.record.description.protocols.max);
            }
        }
    }

    /// Records the protocol version of a command that is being applied. Returns the changed rows.
    pub fn use_protocol(&mut self, protocol: u16) -> Vec<Row> {
        self.view_is_old |= protocol > self.replicated.protocol;
        self.replicated.use_protocol(protocol)
    }
}

impl View {
    /// Whether the cluster uses the newest formats of this build.
    #[must_use]
    pub fn is_finalized(&self) -> bool {
        self.protocol >= self.me.protocols.max
    }

    /// Checks that this node and `other` can read each other's messages, and that `other` can read
    /// the log.
    pub(crate) fn check_protocols(&self, other: &Introduction) -> Result<(), LinkRefusal> {
        let (mine, its) = (self.me.protocols, other.protocols);
        let needs = mine.min.max(self.protocol);
        if its.max < needs {
            return Err(LinkRefusal::Outdated { node: other.node, reads: its.max, needs });
        }
        if mine.max < its.min {
            let (node, reads, needs) = (self.me.node, mine.max, its.min);
            return Err(LinkRefusal::Outdated { node, reads, needs });
        }
        Ok(())
    }
}

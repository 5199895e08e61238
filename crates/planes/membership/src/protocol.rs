//! Protocol versions: a node uses a command or a message only if the receiving members can read it.
//!
//! # Problem
//!
//! During a rolling upgrade, members with different versions of Trine share one log and send messages to each other. A
//! member halts at a log entry that it cannot read, and closes the link when it receives an unreadable message.
//!
//! # Rules
//!
//! * Every build reads a range of protocol versions ([`PROTOCOLS`]), and announces it in its introduction and in its
//!   gossip record.
//! * Every command and every message has the protocol version that introduced it. A node sends a message only if the
//!   receiver reads its version. The first command of a version enters the log only if all Raft members read the
//!   version.
//! * From then on the version is *in use*. This is part of the replicated state, so a majority can use the version even
//!   if nothing is known about the other members. A node that does not read the version is refused.
//! * Data that older versions can express keeps its old encoding. So new formats appear only after a new command, and
//!   until then the members can return to the old version.
//!
//! A member that is down counts with its last known version, which survives a restart. A member whose version is unknown counts with the oldest
//! supported version.

use crate::{Cluster, Introduction, LinkRefusal, Protocols, View};
use base::{NodeId, Row};

/// Protocol versions that this build reads. `max` increases with the first new command or message after a release,
/// `min` when the support for an old release ends.
pub const PROTOCOLS: Protocols = Protocols { min: 4, max: 4 };

impl Cluster {
    /// Finds a Raft member that cannot read `protocol`. Returns its id and the newest version that it reads.
    #[must_use]
    pub fn outdated_member(&self, protocol: u16) -> Option<(NodeId, u16)> {
        if protocol <= self.replicated.protocol {
            return None;
        }
        let members = self.membership.voters.iter().chain(&self.membership.learners);
        let mut members = members.map(|node| (*node, self.protocol_of(*node)));
        members.find(|(_, reads)| *reads < protocol)
    }

    /// Newest protocol version that a node reads, as far as this node knows.
    #[must_use]
    pub fn protocol_of(&self, node: NodeId) -> u16 {
        if node == self.me.node {
            return self.me.protocols.max;
        }
        let linked = self.links.up.get(&node).map(|linked| linked.peer.protocols);
        let published = || Some(self.gossip.as_ref()?.member(node)?.record.description.protocols);
        let stored = || self.identity.protocols.get(&node).copied();
        linked
            .or_else(published)
            .map(|protocols| protocols.max)
            .or_else(stored)
            .unwrap_or(self.me.protocols.min)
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
    /// Checks that this node and `other` can read each other's messages, and that `other` can read the log.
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

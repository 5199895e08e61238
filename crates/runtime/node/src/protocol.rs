//! Protocol versions of commands and messages, see [`membership::PROTOCOLS`].
//!
//! A new variant gets the newest version, `PROTOCOLS.max`. If that version is already part of a release, increase it
//! first. The versions of commands are in the files of the planes (`Plane::command_protocol`).

use crate::{
    Node, NodeQuery, PeerPayload, QueryMessage,
    planes::{Command, SHARDS_PROTOCOL, SKIPPING_PROTOCOL},
};
use edge::Unavailable;

/// Protocol version that introduced `NodeQuery::Write`.
pub(crate) const FORWARDED_WRITES_PROTOCOL: u16 = 4;

impl PeerPayload {
    /// Protocol version that introduced the message.
    pub(crate) fn protocol(&self) -> u16 {
        match self {
            Self::Query(QueryMessage::Query { query: NodeQuery::Write(_), .. }) => {
                FORWARDED_WRITES_PROTOCOL
            }
            Self::Consensus(_) | Self::Cluster(_) | Self::Query(_) | Self::Proposal(_) => 1,
            Self::Naming(message) => message.protocol(),
            Self::Shards(message) if message.reports_durable_keys() => SKIPPING_PROTOCOL,
            Self::Shards(_) => SHARDS_PROTOCOL,
        }
    }
}

impl Node {
    /// Returns the reason for refusing a command if some member runs a build too old to read it.
    pub(crate) fn refusal_of(&self, command: &Command) -> Option<Unavailable> {
        let needs = command.protocol();
        let (node, reads) = self.planes.membership.outdated_member(needs)?;
        Some(Unavailable::OutdatedMember { node, reads, needs })
    }
}

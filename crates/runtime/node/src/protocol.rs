//! Protocol versions of commands and messages, see [`membership::PROTOCOLS`].
//!
//! A new variant gets the newest version, `PROTOCOLS.max`. If that version is already part of a release, increase it
//! first. The versions of commands are in the files of the planes (`Plane::command_protocol`).

use crate::{Node, PeerPayload, planes::Command};
use edge::Unavailable;
use membership::PROTOCOLS;

impl PeerPayload {
    /// Protocol version that a node must read to receive the message. Every linked node reads `PROTOCOLS.min`.
    pub(crate) fn protocol(&self) -> u16 {
        match self {
            Self::Consensus(_)
            | Self::Cluster(_)
            | Self::Query(_)
            | Self::Proposal(_)
            | Self::Shards(_) => PROTOCOLS.min,
            Self::Naming(message) => message.protocol(),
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

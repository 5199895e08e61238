//! Protocol versions of commands and messages, see [`membership::PROTOCOLS`].
//!
//! A new variant gets the newest version, `PROTOCOLS.max`. If that version is already part of a
//! release, increase it first. The versions of commands are in the files of the planes
//! (`Plane::command_protocol`).

use crate::{
    PeerPayload,
    planes::{Command, Planes},
};
use edge::Unavailable;

impl PeerPayload {
    /// Protocol version that a node must read to receive the message.
    pub(crate) fn protocol(&self) -> u16 {
        match self {
            Self::Cluster(message) => message.protocol(),
            Self::Consensus(_)
            | Self::Naming(_)
            | Self::Query(_)
            | Self::Proposal(_)
            | Self::Shards(_) => 5,
        }
    }
}

impl Command {
    /// Whether the command puts its protocol version in use, instead of waiting for that.
    pub(crate) fn finalizes(&self) -> bool {
        match self {
            Self::Cluster(command) => matches!(command, membership::Command::Finalize { .. }),
            Self::Access(command) => matches!(command.change, access::Change::Initialize { .. }),
            _ => false,
        }
    }
}

impl Planes {
    /// Returns the reason for refusing a command that the previous release cannot read, while the
    /// cluster may return to it.
    pub(crate) fn refusal_of(&self, command: &Command, protocol: u16) -> Option<Unavailable> {
        let cluster = &self.membership;
        let is_allowed = cluster.may_write(protocol)
            || command.finalizes() && cluster.outdated_nodes().is_empty();
        (!is_allowed).then_some(Unavailable::NotFinalized)
    }
}

//! Messages between the cluster planes of two nodes.

use crate::{Address, Error, Formation, non_voter::NON_VOTER_PROTOCOL};
use base::{HybridTime, Lane, LogIndex, NodeId};
use serde::{Deserialize, Serialize};

/// Format version, the first byte of a message.
const VERSION: u8 = 1;
const WHAT: &str = "a message of the cluster plane";
/// Maximum size of an encoded message: a gossip message and its envelope.
pub const MESSAGE_BYTES_MAX: usize = gossip::MESSAGE_BYTES_MAX + 256;

/// A message with its sender's generation and address.
#[derive(Clone, Debug, PartialEq)]
pub struct Message {
    /// Hybrid clock of the sender at its start.
    pub generation: HybridTime,
    /// Address where other nodes reach the sender.
    pub address: Address,
    pub body: Body,
    /// The wall clock of the sender, in milliseconds since 1970; `None` from builds that do not
    /// send it.
    pub sent_ms: Option<u64>,
}

/// Content of a [`Message`].
#[derive(Clone, Debug, PartialEq)]
pub enum Body {
    Gossip(gossip::Message),
    /// Bootstrap state of a node that belongs to no cluster yet, or the answer of a member.
    Forming(Forming),
    /// Request to become a learner, then a voter. Repeated until granted.
    Join {
        /// Applied index of the sender. Always 0 from a node that never votes.
        applied: LogIndex,
    },
    /// Request to the leader: transfer the leadership to the given node. With the id 0, a notice
    /// to the successor that an operator has chosen it.
    TransferLeader(NodeId),
    /// Notice to a removed node. The receiver stops.
    Removed,
    /// Notice that two running nodes have the receiver's id.
    DuplicateIdentity {
        /// Generation of the node that started later. The later node counts as the copy and must
        /// stop.
        copy: HybridTime,
    },
    /// Request to show that the receiver still runs.
    RollCall(CallId),
    /// Answer to a roll call.
    Present(CallId),
    /// Protocol version of the sender's cluster, for a node that never votes.
    ProtocolInUse(u16),
}

/// Protocol version that introduced `Body::RollCall` and `Body::Present`.
pub(crate) const ROLL_CALL_PROTOCOL: u16 = 7;

/// Identifies a roll call among all that one node ever makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallId {
    pub(crate) generation: HybridTime,
    pub(crate) number: u64,
}

/// Bootstrap state of the sender.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forming {
    /// Bootstrap state on the sender's disk.
    pub formation: Formation,
    /// Proposed founders, sorted by id. Empty while too few nodes are linked. Only the id 0 from a
    /// node that never votes.
    pub proposes: Vec<NodeId>,
}

/// Encoded form of [`Body`].
#[derive(Serialize, Deserialize)]
pub(crate) enum Wire {
    Gossip(Vec<u8>),
    Forming(Forming),
    Join { applied: LogIndex },
    TransferLeader(NodeId),
    Removed,
    DuplicateIdentity { copy: HybridTime },
    RollCall(CallId),
    Present(CallId),
    ProtocolInUse(u16),
}

impl Wire {
    pub(crate) fn decode(self) -> Result<Body, Error> {
        Ok(match self {
            Self::Gossip(bytes) => Body::Gossip(
                gossip::Message::decode(&bytes).map_err(|why| Error::malformed(WHAT, why))?,
            ),
            Self::Forming(forming) => match forming.formation.fault() {
                Some(why) => return Err(Error::malformed(WHAT, why)),
                None => Body::Forming(forming),
            },
            Self::Join { applied } => Body::Join { applied },
            Self::TransferLeader(to) => Body::TransferLeader(to),
            Self::Removed => Body::Removed,
            Self::DuplicateIdentity { copy } => Body::DuplicateIdentity { copy },
            Self::RollCall(call) => Body::RollCall(call),
            Self::Present(call) => Body::Present(call),
            Self::ProtocolInUse(protocol) => Body::ProtocolInUse(protocol),
        })
    }
}

impl Message {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let body = match &self.body {
            Body::Gossip(message) => Wire::Gossip(message.encode()),
            Body::Forming(forming) => Wire::Forming(forming.clone()),
            Body::Join { applied } => Wire::Join { applied: *applied },
            Body::TransferLeader(to) => Wire::TransferLeader(*to),
            Body::Removed => Wire::Removed,
            Body::DuplicateIdentity { copy } => Wire::DuplicateIdentity { copy: *copy },
            Body::RollCall(call) => Wire::RollCall(*call),
            Body::Present(call) => Wire::Present(*call),
            Body::ProtocolInUse(protocol) => Wire::ProtocolInUse(*protocol),
        };
        postcard::to_extend(&(self.generation, &self.address, body, self.sent_ms), vec![VERSION])
            .expect("a message is plain data and memory does not refuse it")
    }

    /// Decodes a message.
    ///
    /// # Errors
    /// If the version is unknown or the bytes are malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, Error> {
        if bytes.len() > MESSAGE_BYTES_MAX {
            return Err(Error::malformed(WHAT, "it is too long"));
        }
        let (generation, address, body, sent_ms): (_, _, Wire, _) = match bytes.split_first() {
            Some((&VERSION, rest)) => {
                postcard::from_bytes(rest).map_err(|why| Error::malformed(WHAT, why))?
            }
            Some((&found, _)) => {
                return Err(Error::Version { what: WHAT, found, known: VERSION });
            }
            None => return Err(Error::malformed(WHAT, "it is empty")),
        };
        Ok(Self { generation, address, body: body.decode()?, sent_ms })
    }

    /// Lane for this message.
    #[must_use]
    pub fn lane(&self) -> Lane {
        match &self.body {
            Body::Gossip(message) => message.body.lane(),
            Body::Forming(_)
            | Body::Join { .. }
            | Body::TransferLeader(_)
            | Body::Removed
            | Body::DuplicateIdentity { .. }
            | Body::RollCall(_)
            | Body::Present(_)
            | Body::ProtocolInUse(_) => Lane::Urgent,
        }
    }

    /// Protocol version that a node must read to receive this message.
    #[must_use]
    pub fn protocol(&self) -> u16 {
        match &self.body {
            Body::Gossip(_)
            | Body::Forming(_)
            | Body::Join { .. }
            | Body::TransferLeader(_)
            | Body::Removed
            | Body::DuplicateIdentity { .. } => 5,
            Body::RollCall(_) | Body::Present(_) => ROLL_CALL_PROTOCOL,
            Body::ProtocolInUse(_) => NON_VOTER_PROTOCOL,
        }
    }
}

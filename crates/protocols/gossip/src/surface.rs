//! Inputs and outputs of the core.

use crate::{Address, Description, Error, Generation, Incarnation, Member, Message, State};
use alloc::vec::Vec;
use base::{Lane, NodeId};

/// Maximum number of outputs waiting to be polled. Above it, messages are dropped, and so are
/// changes. The host then receives one [`Event::Overflowed`] and must read
/// [`crate::Gossip::members`] again.
pub const OUTPUTS_LEN_MAX: usize = 16_384;
/// Maximum number of seeds.
pub const SEEDS_LEN_MAX: usize = 64;

/// Input of the state machine.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// The deadline has passed.
    Wake,
    /// A decoded message. The host counts messages that [`Message::decode`] rejects.
    Received {
        /// Address for replies, as seen by the transport.
        from: Address,
        /// The received message.
        message: Message,
    },
    /// Replaces the seeds and contacts them now, and again whenever no other member is present.
    /// Cancels a `Leave`.
    Join {
        /// At most [`SEEDS_LEN_MAX`]; more cause an [`Event::Refused`].
        seeds: Vec<Address>,
    },
    /// Leaves the cluster. [`Event::LeaveDone`] follows within [`crate::Settings::leave_time`].
    Leave,
    /// Changes the description of this node.
    SetLocal(Description),
}

/// Output of the state machine.
#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    /// Send a message, which may be lost.
    Send {
        /// The receiving node; `None` for the unknown node at a seed's address.
        to: Option<NodeId>,
        /// Address of the receiver.
        address: Address,
        /// The message to send.
        message: Message,
        /// Priority of the message. An urgent message is at most
        /// [`crate::Settings::datagram_bytes_max`] long, and may be a datagram.
        lane: Lane,
    },
    /// The membership view changed.
    Changed {
        /// The member after the change, or before its removal.
        member: Member,
        /// Kind of the change.
        change: Change,
    },
    /// An event for operators or for the plane above.
    Event(Event),
}

/// Kind of change of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The member is new on this node.
    Added,
    /// The state changed. Contains the former state. The record may have changed as well.
    State(State),
    /// The description changed, or the node restarted with a new generation.
    Record,
    /// The member was removed: it had been down or left for long enough, or the list was full.
    Forgotten,
}

/// Event other than a change of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// No other member is present. This node contacts its seeds.
    Isolated,
    /// Another member is present, after there was none.
    Joined,
    /// This node was reported as suspect or down, and refuted it.
    Refuted {
        /// Node that sent the report.
        accuser: NodeId,
        /// New incarnation of this node.
        incarnation: Incarnation,
    },
    /// Another running node has the same id, probably because its data directory is a copy. One of
    /// them must be stopped and get a new id. Reported at most once a minute.
    DuplicateId {
        /// Generation of the other node.
        generation: Generation,
        /// Address in the record of the other node, if known.
        address: Option<Address>,
    },
    /// A message, a new description of this node or a list of seeds was rejected as a whole.
    Refused {
        /// Address of the sender; `None` if the rejected input was local.
        from: Option<Address>,
        /// Reason for the rejection.
        error: Error,
    },
    /// The departure has spread, or the deadline has passed. No further outputs follow.
    LeaveDone,
    /// The host polled too slowly, and changes were dropped.
    Overflowed,
}

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Direct probes sent.
    pub probes: u64,
    /// Probes without any ack.
    pub probes_failed: u64,
    /// Indirect probes requested from helpers.
    pub indirect_probes: u64,
    /// Received probes that were meant for another node, which had this address before.
    pub misdirected: u64,
    /// Suspicions started by this node.
    pub suspected: u64,
    /// Members declared down by this node.
    pub declared_down: u64,
    /// Refutations by this node.
    pub refuted: u64,
    /// Exchanges started by this node: comparisons of the whole member list with another node.
    pub exchanges: u64,
    /// Received digests that matched the local view.
    pub exchanges_equal: u64,
    /// Attempts to contact a seed.
    pub joins: u64,
    /// Rejected messages, descriptions of this node and lists of seeds.
    pub refused: u64,
    /// Received messages with this node's own id.
    pub loopbacks: u64,
    /// Requests for an indirect probe that were rejected because too many were already running.
    pub relays_refused: u64,
    /// Members rejected because the list is full.
    pub members_refused: u64,
    /// Detected pauses of this node.
    pub pauses: u64,
    /// Outputs dropped because the host did not poll.
    pub outputs_dropped: u64,
}

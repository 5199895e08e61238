//! The messages of ZAB. The order of variants and fields is the wire format.

use super::{Epoch, Position, Zxid};
use crate::{
    codec::NUMBER_MAX,
    log::{Entry, Snapshot},
    reads::RoundName,
};
use base::NodeId;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Notification of a node that looks for a leader. It is repeated until the election ends.
    Looking(Notification),
    /// Notification of a leader to a member without a session. It is repeated with each heartbeat.
    Leading {
        round: u64,
    },
    /// The packet with this number, from 0 on, in one direction of a session.
    Session {
        id: u64,
        number: u64,
        packet: Packet,
    },
    /// The sender has ended this session, or does not know it.
    Close {
        id: u64,
    },
    Heartbeat(Heartbeat),
    HeartbeatReply(Heartbeat),
    /// Request for a read index. If it is lost, the sender repeats it.
    ReadIndex {
        name: RoundName,
    },
    ReadIndexReply {
        name: RoundName,
        index: u64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Notification {
    pub(crate) round: u64,
    pub(crate) vote: Vote,
    /// The sender's last committed entry.
    pub(crate) committed: Position,
}

/// Names a node with its history. The greatest vote wins, so the order of the fields matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Vote {
    pub(crate) current_epoch: Epoch,
    pub(crate) zxid: Zxid,
    /// Whether the last leader has transferred its leadership to this node.
    pub(crate) is_successor: bool,
    pub(crate) node: NodeId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Heartbeat {
    pub(crate) session: u64,
    /// The leader's accepted epoch. The numbers of its heartbeats start anew whenever it begins to
    /// lead.
    pub(crate) epoch: Epoch,
    pub(crate) number: u64,
    /// Number of packets of the session that the sender has received.
    pub(crate) received: u64,
}

/// A message within a session; ZooKeeper's `QuorumPacket`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Packet {
    /// Opens a session.
    FollowerInfo {
        accepted_epoch: Epoch,
    },
    /// The new epoch, and the last index that the follower has acknowledged in it.
    LeaderInfo {
        epoch: Epoch,
        acknowledged: u64,
    },
    AckEpoch(AckEpoch),
    /// The follower's history is a prefix of the leader's, and ends with `last`.
    Diff {
        last: Position,
    },
    /// The follower must remove its entries after `last`.
    Trunc {
        last: Position,
    },
    /// The follower must replace its state. The rows are sent separately.
    Snap(Box<Snapshot<Zxid>>),
    /// The follower has received the whole initial history of this epoch, which ends at
    /// `initial_end`.
    NewLeader {
        epoch: Epoch,
        initial_end: u64,
    },
    /// ZooKeeper sends an `ACK` with the first zxid of the epoch.
    AckNewLeader {
        epoch: Epoch,
    },
    /// The epoch is established, so the follower may serve.
    UpToDate {
        commit: u64,
    },
    /// The entries that follow `previous`.
    Proposal {
        previous: Position,
        entries: Vec<Entry<Zxid>>,
    },
    /// The history up to this index is durable.
    Ack {
        index: u64,
    },
    Commit {
        index: u64,
    },
    /// Has no content. Its number reveals a lost packet.
    Ping,
    /// The leader steps down in favour of the receiver.
    TakeOver,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AckEpoch {
    pub(crate) epoch: Epoch,
    /// False if the follower had promised this epoch before, possibly to another node.
    pub(crate) is_new: bool,
    pub(crate) current_epoch: Epoch,
    pub(crate) last: Position,
}

impl Message {
    pub(crate) fn entries(&self) -> &[Entry<Zxid>] {
        match self {
            Self::Session { packet: Packet::Proposal { entries, .. }, .. } => entries,
            _ => &[],
        }
    }

    /// A session uses one lane, and its end must not overtake its packets.
    pub(crate) fn is_bulk(&self) -> bool {
        matches!(self, Self::Session { .. } | Self::Close { .. })
    }

    pub(crate) fn snapshot_index(&self) -> Option<u64> {
        match self {
            Self::Session { packet: Packet::Snap(snapshot), .. } => Some(snapshot.index),
            _ => None,
        }
    }

    /// Validates the numbers that the receiver stores or increases. It compares all others with its
    /// own state.
    pub(super) fn check(&self) -> Result<(), &'static str> {
        let number = match self {
            Self::Looking(Notification { round, .. }) | Self::Leading { round } => *round,
            Self::Session { packet: Packet::FollowerInfo { accepted_epoch: epoch }, .. }
            | Self::Session { packet: Packet::LeaderInfo { epoch, .. }, .. } => *epoch,
            Self::ReadIndexReply { index, .. } => *index,
            _ => 0,
        };
        if number > NUMBER_MAX { Err("a round, epoch or index is out of range") } else { Ok(()) }
    }
}

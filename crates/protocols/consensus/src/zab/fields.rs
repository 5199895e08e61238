//! ZAB's variables and message fields, named as in ZooKeeper.

use super::{Message, State, Zab, Zxid, message::Packet};
use crate::{
    Field,
    FieldValue::{self, Node, Number},
    Variables,
    protocol::Protocol,
};

fn zxid(zxid: Zxid) -> FieldValue {
    FieldValue::Zxid(zxid.epoch, zxid.counter)
}

impl Zab {
    pub(super) fn variables(&self) -> Variables {
        let own = vec![
            ("acceptedEpoch", Number(self.accepted_epoch)),
            ("currentEpoch", Number(self.current_epoch)),
            ("electionRound", Number(self.round)),
            ("leader", Node(self.leadership().leader)),
            ("lastZxid", zxid(self.log.last_position().zxid)),
            ("commitIndex", Number(self.log.commit())),
        ];
        let mut followers = Vec::new();
        if let State::Leading(leader) = &self.state {
            for (id, peer) in &leader.peers {
                let acknowledged = leader.acknowledged.get(id).copied().unwrap_or(0);
                let next = ("nextIndex", Number(peer.window.sent() + 1));
                followers.push((*id, vec![next, ("matchIndex", Number(acknowledged))]));
            }
        }
        Variables { own, followers }
    }
}

impl Message {
    pub(crate) fn fields(&self) -> Vec<Field> {
        match self {
            Self::Looking(it) => vec![
                ("electionRound", Number(it.round)),
                ("votedFor", Node(Some(it.vote.node))),
                ("currentEpoch", Number(it.vote.current_epoch)),
                ("lastZxid", zxid(it.vote.zxid)),
            ],
            Self::Leading { round } => vec![("electionRound", Number(*round))],
            Self::Session { number, packet, .. } => {
                let mut fields = packet.fields();
                fields.push(("packet", Number(*number)));
                fields
            }
            Self::Heartbeat(it) | Self::HeartbeatReply(it) => vec![("epoch", Number(it.epoch))],
            Self::Close { .. } | Self::ReadIndex { .. } => Vec::new(),
            Self::ReadIndexReply { index, .. } => vec![("readIndex", Number(*index))],
        }
    }
}

impl Packet {
    fn fields(&self) -> Vec<Field> {
        match self {
            Self::FollowerInfo { accepted_epoch } => {
                vec![("acceptedEpoch", Number(*accepted_epoch))]
            }
            Self::LeaderInfo { epoch, .. }
            | Self::NewLeader { epoch, .. }
            | Self::AckNewLeader { epoch } => vec![("epoch", Number(*epoch))],
            Self::AckEpoch(it) => vec![
                ("epoch", Number(it.epoch)),
                ("currentEpoch", Number(it.current_epoch)),
                ("lastZxid", zxid(it.last.zxid)),
            ],
            Self::Diff { last } | Self::Trunc { last } => vec![("lastZxid", zxid(last.zxid))],
            Self::Snap(snapshot) => vec![("lastZxid", zxid(snapshot.stamp))],
            Self::UpToDate { commit: index } | Self::Commit { index } => {
                vec![("commitIndex", Number(*index))]
            }
            Self::Proposal { previous, .. } => vec![("prevZxid", zxid(previous.zxid))],
            Self::Ack { index } => vec![("matchIndex", Number(*index))],
            Self::Ping | Self::TakeOver => Vec::new(),
        }
    }
}

//! Read-only views of the state and the messages of ZAB.

use super::{FollowerPhase, LeaderPhase, Message, State, Zab, message::Packet};
use crate::{InspectedMessage, Inspection, Purpose, Role};
use base::{LogIndex, Term};

impl Zab {
    pub(super) fn inspection(&self, from: LogIndex) -> Inspection {
        let (replica, electorate) = (&self.replica, self.electorate());
        let mut election_at = None;
        let (role, phase) = match &self.state {
            State::Looking(election) => {
                let votes =
                    electorate.voters.iter().filter(|it| election.agrees(replica.id(), **it));
                (Role::Candidate { votes: votes.count() }, Some("election"))
            }
            State::Following(follower) => {
                let ticks = replica.settings.election_ticks() - follower.silence - 1;
                election_at = Some(replica.next_tick.after(replica.settings.tick() * ticks as u32));
                let phase = match follower.phase {
                    FollowerPhase::FollowerInfo | FollowerPhase::AckEpoch => Some("discovery"),
                    FollowerPhase::Diff | FollowerPhase::NewLeader => Some("synchronization"),
                    FollowerPhase::UpToDate => None,
                };
                (Role::Follower, phase)
            }
            State::Leading(leader) => match leader.phase {
                LeaderPhase::Connection | LeaderPhase::Discovery => {
                    (Role::Leader, Some("discovery"))
                }
                LeaderPhase::Synchronization => (Role::Leader, Some("synchronization")),
                LeaderPhase::Broadcast => (Role::Leader, None),
            },
        };
        let (entries, durable) = self.log.inspect(replica, from.0);
        Inspection {
            role,
            phase,
            term: Term(self.accepted_epoch),
            quorum: electorate.voters.len() / 2 + 1,
            is_voter: self.replica.members().is_voter(self.replica.id()),
            election_at,
            election_timeout_max: replica.settings.election_timeout,
            commit: LogIndex(self.log.commit()),
            durable: LogIndex(durable),
            variables: self.variables(),
            entries,
        }
    }
}

impl Message {
    pub(crate) fn inspect(&self) -> InspectedMessage {
        use Purpose::{Heartbeat, Read, Recovery};
        let (request, reply) = (InspectedMessage::request, InspectedMessage::reply);
        match self {
            Self::Looking(_) => request("LOOKING", Recovery),
            Self::Leading { .. } => request("LEADING", Heartbeat),
            Self::Session { packet, .. } => packet.inspect(),
            Self::Close { .. } => request("Close", Recovery),
            Self::Heartbeat(_) => request("Heartbeat", Heartbeat),
            Self::HeartbeatReply(_) => reply("HeartbeatAck", Heartbeat),
            Self::ReadIndex { .. } => request("ReadIndex", Read),
            Self::ReadIndexReply { .. } => reply("Confirm", Read),
        }
    }
}

impl Packet {
    fn inspect(&self) -> InspectedMessage {
        use Purpose::{Acknowledgement, Heartbeat, Recovery, Replication};
        let (request, reply) = (InspectedMessage::request, InspectedMessage::reply);
        match self {
            Self::FollowerInfo { .. } => request("FOLLOWERINFO", Recovery),
            Self::LeaderInfo { .. } => request("LEADERINFO", Recovery),
            Self::AckEpoch(_) => reply("ACKEPOCH", Recovery),
            Self::Diff { .. } => request("DIFF", Recovery),
            Self::Trunc { .. } => request("TRUNC", Recovery),
            Self::Snap(_) => request("SNAP", Recovery),
            Self::NewLeader { .. } => request("NEWLEADER", Recovery),
            Self::AckNewLeader { .. } => reply("ACK", Recovery),
            Self::UpToDate { .. } => request("UPTODATE", Recovery),
            Self::Proposal { previous, entries } => {
                let index = |n| previous.index.saturating_add(n);
                let entries =
                    (1..).zip(entries).map(|(n, entry)| entry.inspect(index(n))).collect();
                InspectedMessage { entries, ..request("PROPOSAL", Replication) }
            }
            Self::Ack { index } => reply("ACK", Acknowledgement(LogIndex(*index))),
            Self::Commit { .. } => request("COMMIT", Replication),
            Self::Ping => request("PING", Heartbeat),
            Self::TakeOver => request("TakeOver", Recovery),
        }
    }
}

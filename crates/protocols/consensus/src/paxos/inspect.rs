//! Read-only views of the state and the messages of Multi-Paxos.

use super::{Message, PValue, Paxos, Slot, acceptor::GAP};
use crate::{InspectedMessage, Inspection, Purpose, Role, log::Stamp};
use base::{LogIndex, Term};

impl Paxos {
    pub(super) fn inspection(&self, from: LogIndex) -> Inspection {
        let replica = &self.replica;
        let is_voter = replica.members().is_voter(replica.id());
        let (role, phase) = match (&self.commander, &self.scout) {
            (Some(commander), _) if commander.can_read(self.log.commit()) => (Role::Leader, None),
            (Some(_), _) => (Role::Leader, Some("recovery")),
            (None, Some(scout)) => {
                (Role::Candidate { votes: scout.promises.len() }, Some("phase 1"))
            }
            (None, None) if is_voter && self.election.pre_votes.is_some() => {
                (Role::PreCandidate, None)
            }
            (None, None) => (Role::Follower, None),
        };
        let campaigns = role != Role::Leader && is_voter;
        let ticks = self.ticks_left().saturating_sub(1) as u32;
        let (entries, durable) = self.log.inspect(replica, from.0);
        Inspection {
            role,
            phase,
            term: Term(self.promised),
            quorum: replica.members().voters.len() / 2 + 1,
            is_voter,
            election_at: campaigns
                .then(|| replica.next_tick.after(replica.settings.tick() * ticks)),
            election_timeout_max: 2 * replica.settings.election_timeout,
            commit: LogIndex(self.log.commit()),
            durable: LogIndex(durable),
            variables: self.variables(),
            entries,
        }
    }
}

impl Message {
    pub(crate) fn inspect(&self) -> InspectedMessage {
        use Purpose::{Acknowledgement, Heartbeat, Read, Recovery, Replication};
        let (request, reply) = (InspectedMessage::request, InspectedMessage::reply);
        let carrying = |message, first: Slot, values: &[PValue], ballot: Option<u64>| {
            let values = (first..).zip(values).filter(|(_, value)| **value != GAP);
            let entries = values.map(|(slot, value)| {
                let accepted = ballot.unwrap_or(value.stamp.accepted);
                super::Ballots { accepted, ..value.stamp }.describe(value.inspect(slot))
            });
            InspectedMessage { entries: entries.collect(), ..message }
        };
        let message = match self {
            Self::Prepare { .. } => request("Prepare", Recovery),
            Self::Promise(it) => carrying(reply("Promise", Recovery), it.first, &it.accepted, None),
            Self::Accept(it) if it.values.is_empty() => request("Probe", Heartbeat),
            Self::Accept(it) => {
                carrying(request("Accept", Replication), it.first, &it.values, Some(it.ballot))
            }
            Self::Accepted(it) if it.count == 0 => reply("ProbeAck", Heartbeat),
            Self::Accepted(it) => {
                reply("Accepted", Acknowledgement(LogIndex(it.first + it.count - 1)))
            }
            Self::Preempted { .. } => reply("Preempted", Recovery),
            Self::Chosen { .. } => request("Chosen", Replication),
            Self::Snapshot { .. } => request("Snapshot", Recovery),
            Self::PreVote { .. } => request("PreVote", Recovery),
            Self::PreVoteOk { .. } => reply("PreVoteOk", Recovery),
            Self::TakeOver { .. } => request("TakeOver", Recovery),
            Self::Heartbeat(_) => request("Heartbeat", Heartbeat),
            Self::HeartbeatReply { .. } => reply("HeartbeatAck", Heartbeat),
            Self::ReadIndex { .. } => request("ReadIndex", Read),
            Self::ReadIndexReply { .. } => reply("Confirm", Read),
        };
        let ballot = match self {
            Self::Prepare { ballot, .. }
            | Self::Preempted { promised: ballot }
            | Self::Chosen { ballot, .. }
            | Self::Snapshot { ballot, .. }
            | Self::TakeOver { ballot }
            | Self::HeartbeatReply { ballot, .. } => Some(*ballot),
            Self::Promise(it) => Some(it.ballot),
            Self::Accept(it) => Some(it.ballot),
            Self::Accepted(it) => Some(it.ballot),
            Self::Heartbeat(it) => Some(it.ballot),
            Self::PreVote { .. }
            | Self::PreVoteOk { .. }
            | Self::ReadIndex { .. }
            | Self::ReadIndexReply { .. } => None,
        };
        InspectedMessage { term: ballot.map(Term), ..message }
    }
}

//! Read-only views of Raft's state and messages.

use super::{Message, MessageKind, Raft, wire::LogEntry};
use crate::{InspectedEntry, InspectedMessage, Inspection, Purpose, Role};
use base::{LogIndex, Term};
use raft::StateRole;

impl From<&LogEntry> for InspectedEntry {
    fn from(entry: &LogEntry) -> Self {
        Self::new(entry.index, entry.term, &entry.content)
    }
}

impl Raft {
    pub(super) fn inspection(&self, from: LogIndex) -> Inspection {
        let (raft, replica) = (&self.raw.raft, &self.replica);
        let role = match raft.state {
            StateRole::Follower => Role::Follower,
            StateRole::PreCandidate => Role::PreCandidate,
            StateRole::Candidate => Role::Candidate { votes: raft.prs().tally_votes().0 },
            StateRole::Leader => Role::Leader,
        };
        let ticks = raft.randomized_election_timeout().saturating_sub(raft.election_elapsed + 1);
        let is_voter = replica.members().is_voter(replica.id());
        let campaigns = role != Role::Leader && is_voter;
        let durable = raft.raft_log.persisted;
        let entries = self.raw.store().from(from.0).take_while(|entry| entry.index <= durable);
        Inspection {
            role,
            phase: None,
            term: Term(raft.term),
            quorum: replica.members().voters.len() / 2 + 1,
            is_voter,
            election_at: campaigns
                .then(|| replica.next_tick.after(replica.settings.tick() * ticks as u32)),
            election_timeout_max: 2 * replica.settings.election_timeout,
            commit: LogIndex(raft.raft_log.committed),
            durable: LogIndex(durable),
            variables: self.variables(),
            entries: entries.map(|entry| (&LogEntry::from_engine(entry)).into()).collect(),
        }
    }
}

impl Message {
    pub(crate) fn inspect(&self) -> InspectedMessage {
        use Purpose::{Acknowledgement, Heartbeat, Read, Recovery, Replication};
        let (request, reply) = (InspectedMessage::request, InspectedMessage::reply);
        let answer = |yes, no| reply(if self.reject { no } else { yes }, Recovery);
        let message = match self.kind {
            MessageKind::Append => InspectedMessage {
                previous: Some((LogIndex(self.index), Term(self.log_term))),
                ..request("AppendEntries", Replication)
            },
            // The `raft` crate rejects an older term with an empty reply that only carries the
            // newer one.
            MessageKind::AppendReply if self.reject || self.index == 0 => reply("Reject", Recovery),
            MessageKind::AppendReply => reply("Ack", Acknowledgement(LogIndex(self.index))),
            MessageKind::PreVote => request("PreVote", Recovery),
            MessageKind::PreVoteReply => answer("PreVoteOk", "PreVoteNo"),
            MessageKind::Vote => request("RequestVote", Recovery),
            MessageKind::VoteReply => answer("Vote", "VoteNo"),
            MessageKind::Snapshot => request("Snapshot", Recovery),
            MessageKind::TimeoutNow => request("TimeoutNow", Recovery),
            MessageKind::Heartbeat => request("Heartbeat", Heartbeat),
            MessageKind::HeartbeatReply => reply("HeartbeatAck", Heartbeat),
            MessageKind::ReadIndex => request("ReadIndex", Read),
            MessageKind::ReadIndexReply => reply("Confirm", Read),
        };
        let is_pre_vote = matches!(self.kind, MessageKind::PreVote | MessageKind::PreVoteReply);
        let term = (self.term > 0 && !is_pre_vote).then_some(Term(self.term));
        InspectedMessage { term, entries: self.entries.iter().map(Into::into).collect(), ..message }
    }
}

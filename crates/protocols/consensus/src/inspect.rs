//! A read-only view of a node's role, timer and log, for tools that show the protocol at work.

use crate::{Consensus, Message, wire::Content, wire::LogEntry};
use base::{Duration, Instant, LogIndex, Term};
use bytes::Bytes;
use raft::StateRole;

/// Role of a node in its current term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Follows a leader, or waits for one.
    Follower,
    /// Asks whether it could win an election, without raising the term.
    PreCandidate,
    /// Requests votes.
    Candidate {
        /// Votes so far, including its own.
        votes: usize,
    },
    /// Has won the election of its term.
    Leader,
}

/// State of a node at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// Role of the node.
    pub role: Role,
    /// Current term of the node.
    pub term: Term,
    /// Number of votes that win an election.
    pub quorum: usize,
    /// Time at which the node starts an election, unless it hears from a leader. `None` on leaders and learners.
    pub election_at: Option<Instant>,
    /// Longest possible election timeout.
    pub election_timeout_max: Duration,
    /// Last index that the node knows to be committed.
    pub commit: LogIndex,
    /// Last index on the node's disk.
    pub durable: LogIndex,
    /// Durable entries from the requested index on, except compacted ones.
    pub entries: Vec<InspectedEntry>,
}

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InspectedEntry {
    /// Position in the log.
    pub index: LogIndex,
    /// Term of the leader that created the entry.
    pub term: Term,
    /// The proposed data; empty in a no-op. `None` in a change of the members.
    pub data: Option<Bytes>,
}

impl From<&LogEntry> for InspectedEntry {
    fn from(entry: &LogEntry) -> Self {
        let data = match &entry.content {
            Content::Data(data) => Some(data.0.clone()),
            Content::Members(_) => None,
        };
        Self { index: LogIndex(entry.index), term: Term(entry.term), data }
    }
}

impl Consensus {
    /// Reads the state of the node, with its log from the index `from` on.
    #[must_use]
    pub fn inspect(&self, from: LogIndex) -> Inspection {
        let raft = &self.raw.raft;
        let role = match raft.state {
            StateRole::Follower => Role::Follower,
            StateRole::PreCandidate => Role::PreCandidate,
            StateRole::Candidate => Role::Candidate { votes: raft.prs().tally_votes().0 },
            StateRole::Leader => Role::Leader,
        };
        let ticks = raft.randomized_election_timeout().saturating_sub(raft.election_elapsed + 1);
        let campaigns = role != Role::Leader && self.members().is_voter(self.settings.id);
        let durable = raft.raft_log.persisted;
        let entries = self.raw.store().from(from.0).take_while(|entry| entry.index <= durable);
        Inspection {
            role,
            term: self.term(),
            quorum: self.members().voters.len() / 2 + 1,
            election_at: campaigns
                .then(|| self.next_tick.after(self.settings.tick() * ticks as u32)),
            election_timeout_max: 2 * self.settings.election_timeout,
            commit: LogIndex(raft.raft_log.committed),
            durable: LogIndex(durable),
            entries: entries.map(|entry| (&LogEntry::from_engine(entry)).into()).collect(),
        }
    }
}

impl Message {
    /// The entries that an `Append` carries.
    pub fn inspect_entries(&self) -> impl Iterator<Item = InspectedEntry> {
        self.entries.iter().map(InspectedEntry::from)
    }

    /// In an `AppendReply` that accepts: the last index that the sender has.
    #[must_use]
    pub fn index(&self) -> LogIndex {
        LogIndex(self.index)
    }
}

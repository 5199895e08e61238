//! A read-only view of a node's role, timer and log, and of messages, for tools that show the
//! protocol at work.

use crate::content::Content;
use base::{Duration, Instant, LogIndex, Term};
use bytes::Bytes;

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
    /// Has won the election of its term. It may still recover, see [`Inspection::phase`].
    Leader,
}

/// State of a node at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// Role of the node.
    pub role: Role,
    /// Name of the phase that the node must finish before it serves, if any.
    pub phase: Option<&'static str>,
    /// Current term of the node.
    pub term: Term,
    /// Number of votes that win an election.
    pub quorum: usize,
    /// Whether the node counts towards a majority, as far as it knows.
    pub is_voter: bool,
    /// Time at which the node starts an election, unless it hears from a leader. `None` on leaders
    /// and learners.
    pub election_at: Option<Instant>,
    /// Longest possible election timeout.
    pub election_timeout_max: Duration,
    /// Last index that the node knows to be committed.
    pub commit: LogIndex,
    /// Last index up to which the log is on the node's disk.
    pub durable: LogIndex,
    /// The variables that differ between the engines.
    pub variables: crate::Variables,
    /// Durable entries from the requested index on, except compacted ones. Multi-Paxos can have
    /// gaps.
    pub entries: Vec<InspectedEntry>,
}

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InspectedEntry {
    /// Position in the log.
    pub index: LogIndex,
    /// Term of the leader that created the entry.
    pub term: Term,
    /// Multi-Paxos: the ballot in which the entry is accepted.
    pub ballot: Option<Term>,
    /// ZAB: the counter of the zxid, whose epoch is the term.
    pub counter: Option<u64>,
    /// The proposed data; empty in a no-op. `None` in a change of the members.
    pub data: Option<Bytes>,
}

impl InspectedEntry {
    pub(crate) fn new(index: u64, term: u64, content: &Content) -> Self {
        let data = content.data().map(|data| data.bytes.clone());
        Self { index: LogIndex(index), term: Term(term), ballot: None, counter: None, data }
    }
}

/// Description of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InspectedMessage {
    /// Name of the message in the literature of its protocol.
    pub name: &'static str,
    /// Part of the protocol that sends the message.
    pub purpose: Purpose,
    /// Whether the message answers another one.
    pub is_reply: bool,
    /// Term or ballot that the receiver compares with its own. `None` in pre-votes, which change no
    /// term, and in ZAB.
    pub term: Option<Term>,
    /// Raft: index and term of the entry that must precede `entries` in the receiver's log.
    pub previous: Option<(LogIndex, Term)>,
    /// Entries that the message carries.
    pub entries: Vec<InspectedEntry>,
}

/// Part of a protocol that sends a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Carries entries or the commit index.
    Replication,
    /// Acknowledges entries, the last of which has this index.
    Acknowledgement(LogIndex),
    /// Elects a leader, or repairs a log.
    Recovery,
    /// Shows that a node or a session is alive.
    Heartbeat,
    /// Requests or gives a read index.
    Read,
}

impl InspectedMessage {
    pub(crate) fn request(name: &'static str, purpose: Purpose) -> Self {
        Self { name, purpose, is_reply: false, term: None, previous: None, entries: Vec::new() }
    }

    pub(crate) fn reply(name: &'static str, purpose: Purpose) -> Self {
        Self { is_reply: true, ..Self::request(name, purpose) }
    }
}

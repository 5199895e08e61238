//! Validation of peer messages before they reach the engine. Some messages that contradict
//! themselves or the log make the engine panic. The engine accepts other invalid messages as if
//! they were valid. The gate detects both kinds and chooses the reaction (`Decision`).

use super::{
    Message, MessageKind,
    memory_log::{Mark, MemoryLog, chain},
};
use crate::{HaltReason, MessageFault, codec::NUMBER_MAX, reads::RoundName};
use base::{LogIndex, NodeId};
use raft::{RawNode, StateRole};

/// Maximum number of pending ReadIndex requests on a leader. Above it, requests from followers are
/// dropped.
const READ_ROUNDS_MAX: usize = 4096;

/// Action to take on a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Take,
    /// The two logs differ at this index in a way that Raft cannot repair (see `differs_at`), so
    /// request a snapshot.
    Differs(u64),
    /// This term had two leaders, so end it.
    EndTerm(&'static str),
    /// The message is outdated but valid.
    Ignore,
    Refuse(MessageFault),
    Halt(HaltReason),
}

pub(crate) struct Gate<'a> {
    pub(crate) raw: &'a RawNode<MemoryLog>,
    pub(crate) has_unpersisted_log: bool,
    pub(crate) has_install: bool,
    pub(crate) log_bytes_max: usize,
}

impl Gate<'_> {
    pub(crate) fn decide(&self, from: NodeId, message: &Message) -> Decision {
        if let Err(why) = check_form(message) {
            return Decision::Refuse(MessageFault::Invalid(why));
        }
        let raft = &self.raw.raft;
        let last = raft.raft_log.last_index();
        if self.is_second_leader(from, message) {
            return Decision::EndTerm("two nodes lead in one term");
        }
        match message.kind {
            MessageKind::Append => {
                if let Some(index) = self.differs_at(message) {
                    Decision::Differs(index)
                } else if self.has_room_for(message) {
                    Decision::Take
                } else {
                    Decision::Refuse(MessageFault::LogFull)
                }
            }
            // The follower acknowledges an index beyond this node's log. The engine would accept it
            // and commit entries that do not exist.
            MessageKind::AppendReply if !message.reject && message.index > last => {
                if message.term == raft.term && raft.state == StateRole::Leader {
                    Decision::EndTerm("it acknowledges entries that were never sent")
                } else {
                    Decision::Take
                }
            }
            MessageKind::AppendReply if self.is_late_rejection(from, message) => Decision::Ignore,
            MessageKind::AppendReply | MessageKind::HeartbeatReply => Decision::Take,
            // These messages can make this node leader, and the engine asserts that a new leader's
            // log is on disk. So they are ignored until the log is durable.
            MessageKind::VoteReply | MessageKind::PreVoteReply | MessageKind::TimeoutNow => {
                if self.has_unpersisted_log { Decision::Ignore } else { Decision::Take }
            }
            // This node and the candidate have committed different entries, because a data
            // directory was copied. The request is ignored, so that the candidate cannot win and
            // replace the log of a majority.
            MessageKind::Vote | MessageKind::PreVote
                if self.differs_at_commit(message) && message.commit <= raft.raft_log.committed =>
            {
                Decision::Ignore
            }
            MessageKind::Vote | MessageKind::PreVote => Decision::Take,
            // Accepts only one snapshot at a time, because the staged rows belong to the one being
            // installed.
            MessageKind::Snapshot if self.has_install => Decision::Refuse(MessageFault::Busy),
            MessageKind::Snapshot => Decision::Take,
            MessageKind::Heartbeat if message.commit > last && message.term >= raft.term => {
                Decision::Halt(HaltReason::LogLost {
                    leader: from,
                    commit: LogIndex(message.commit),
                    last: LogIndex(last),
                })
            }
            MessageKind::Heartbeat => Decision::Take,
            MessageKind::ReadIndex => {
                // Only the leader answers. Dropping the request is safe, because the sender repeats
                // it.
                let leads = raft.state == StateRole::Leader;
                if leads && raft.pending_read_count() < READ_ROUNDS_MAX {
                    Decision::Take
                } else {
                    Decision::Ignore
                }
            }
            MessageKind::ReadIndexReply => {
                if raft.leader_id == from.0 {
                    Decision::Take
                } else {
                    Decision::Ignore
                }
            }
        }
    }
}

impl Gate<'_> {
    /// A full log takes no entries. Nor does it accept an empty probe that would only invite them:
    /// the leader would send its backlog, find it lost, and probe again. Other empty appends pass,
    /// because they can lead to a compaction or a snapshot.
    fn has_room_for(&self, append: &Message) -> bool {
        let log = &self.raw.raft.raft_log;
        let invites_entries = append.index <= log.committed && append.commit > log.last_index();
        self.raw.store().bytes() <= 2 * self.log_bytes_max
            || append.entries.is_empty() && !invites_entries
    }

    /// Whether the sender claims leadership in a term for which this node knows another leader.
    fn is_second_leader(&self, from: NodeId, message: &Message) -> bool {
        let raft = &self.raw.raft;
        let leads = matches!(
            message.kind,
            MessageKind::Append | MessageKind::Heartbeat | MessageKind::Snapshot
        );
        leads && message.term == raft.term && ![0, from.0].contains(&raft.leader_id)
    }

    /// Whether the entry at the sender's commit index, as described in a vote message, differs from
    /// the local entry at that index.
    pub(crate) fn differs_at_commit(&self, message: &Message) -> bool {
        let own = self.raw.store().mark_at(message.commit);
        let theirs = Mark { term: message.commit_term, checksum: message.checksum };
        message.checksum.is_some() && own.is_some_and(|own| !own.agrees(theirs))
    }

    /// First index at which an append message and the local log differ in a way that Raft cannot
    /// repair: the two entries have the same term, or the local entry is already committed.
    fn differs_at(&self, message: &Message) -> Option<u64> {
        let (raft, log) = (&self.raw.raft, self.raw.store());
        if message.term < raft.term || message.checksum.is_none() {
            return None;
        }
        let committed = raft.raft_log.committed;
        let before = Mark { term: message.log_term, checksum: message.checksum };
        let mut theirs = (message.index, before);
        let mut entries = message.entries.iter();
        loop {
            let (index, mark) = theirs;
            match log.mark_at(index) {
                Some(own) if own.agrees(mark) => {}
                Some(own) if own.term == mark.term || index <= committed => return Some(index),
                // An ordinary conflict, in which the engine replaces the local entry.
                Some(_) => return None,
                None if index > log.last() => return None,
                // The local entry is already compacted.
                None => {}
            }
            let next = entries.next()?.clone().into_engine();
            let checksum = chain(mark.checksum, &next);
            theirs = (next.index, Mark { term: next.term, checksum });
        }
    }

    /// Whether the follower has already acknowledged the entries that this delayed reply rejects.
    /// The engine (0.7.0) would go back and send entries, or even a snapshot, that the follower
    /// already has.
    fn is_late_rejection(&self, from: NodeId, message: &Message) -> bool {
        let next = message.index.min(message.reject_hint + 1);
        message.reject
            && message.request_snapshot == 0
            && self.raw.raft.prs().get(from.0).is_some_and(|progress| next <= progress.matched)
    }
}

/// Validates the parts of a message that do not depend on the state of the node.
fn check_form(message: &Message) -> Result<(), &'static str> {
    let numbers = [
        message.term,
        message.log_term,
        message.index,
        message.commit,
        message.commit_term,
        message.reject_hint,
        message.request_snapshot,
    ];
    if numbers.iter().any(|number| *number > NUMBER_MAX) {
        return Err("a number is out of range");
    }
    // The engine treats term 0 as a local message and skips its term checks.
    if (message.term == 0) != (message.kind == MessageKind::ReadIndex) {
        return Err("its term is missing or unexpected");
    }
    if message.kind != MessageKind::Append && !message.entries.is_empty() {
        return Err("this message type has no entries");
    }
    if message.kind == MessageKind::ReadIndex && message.context.0.len() != size_of::<RoundName>() {
        return Err("it names no read round");
    }
    // The engine reports term 0 for an index that is not in its log. An append with `log_term` 0
    // would therefore match a missing entry and leave a gap. Valid appends always name a preceding
    // entry, because every log starts with a snapshot.
    if message.kind == MessageKind::Append && (message.log_term == 0 || message.index == 0) {
        return Err("it names no preceding entry");
    }
    let (mut index, mut term) = (message.index, message.log_term);
    for entry in &message.entries {
        if entry.index != index + 1 || entry.term < term || entry.term == 0 {
            return Err("its entries are out of order");
        }
        (index, term) = (entry.index, entry.term);
    }
    if matches!(message.kind, MessageKind::Append | MessageKind::Snapshot) && term > message.term {
        return Err("its entries are newer than its term");
    }
    match &message.snapshot {
        Some(_) if message.kind != MessageKind::Snapshot => {
            Err("this message type has no snapshot")
        }
        None if message.kind == MessageKind::Snapshot => Err("the snapshot is missing"),
        Some(snapshot) => {
            if snapshot.index == 0 || snapshot.index > NUMBER_MAX {
                return Err("the index of the snapshot is out of range");
            }
            if snapshot.term == 0 || snapshot.term > message.term {
                return Err("the term of the snapshot is out of range");
            }
            snapshot.members.check()
        }
        None => Ok(()),
    }
}

//! Raft's variables and message fields, named as in figure 2 of the paper.

use super::{Message, MessageKind, Raft};
use crate::{
    Field,
    FieldValue::{Flag, Node, Number},
    Variables,
    protocol::Protocol,
};
use base::NodeId;

impl Raft {
    pub(super) fn variables(&self) -> Variables {
        let raft = &self.raw.raft;
        let own = vec![
            ("currentTerm", Number(raft.term)),
            ("votedFor", Node((raft.vote != 0).then_some(NodeId(raft.vote)))),
            ("leader", Node(self.leadership().leader)),
            ("lastLogIndex", Number(raft.raft_log.last_index())),
            ("commitIndex", Number(raft.raft_log.committed)),
            ("lastApplied", Number(self.replica.applied)),
        ];
        let mut followers = Vec::new();
        if self.is_leader() {
            for (id, progress) in raft.prs().iter().filter(|(id, _)| **id != raft.id) {
                let fields = vec![
                    ("nextIndex", Number(progress.next_idx)),
                    ("matchIndex", Number(progress.matched)),
                ];
                followers.push((NodeId(*id), fields));
            }
            followers.sort_by_key(|(id, _)| *id);
        }
        Variables { own, followers }
    }
}

impl Message {
    pub(crate) fn fields(&self) -> Vec<Field> {
        let term = ("term", Number(self.term));
        let index = Number(self.index);
        let log_term = Number(self.log_term);
        let commit = ("leaderCommit", Number(self.commit));
        match self.kind {
            MessageKind::Append => {
                vec![term, ("prevLogIndex", index), ("prevLogTerm", log_term), commit]
            }
            MessageKind::AppendReply if self.reject => vec![
                term,
                ("success", Flag(false)),
                ("prevLogIndex", index),
                ("retryAfter", Number(self.reject_hint)),
            ],
            // The `raft` crate rejects an older term with an empty reply.
            MessageKind::AppendReply if self.index == 0 => vec![term, ("success", Flag(false))],
            MessageKind::AppendReply => vec![term, ("success", Flag(true)), ("matchIndex", index)],
            MessageKind::PreVote | MessageKind::Vote => {
                vec![term, ("lastLogIndex", index), ("lastLogTerm", log_term)]
            }
            MessageKind::PreVoteReply | MessageKind::VoteReply => {
                vec![term, ("voteGranted", Flag(!self.reject))]
            }
            MessageKind::Heartbeat => vec![term, commit],
            MessageKind::HeartbeatReply | MessageKind::TimeoutNow | MessageKind::Snapshot => {
                vec![term]
            }
            MessageKind::ReadIndex => Vec::new(),
            MessageKind::ReadIndexReply => vec![term, ("readIndex", index)],
        }
    }
}

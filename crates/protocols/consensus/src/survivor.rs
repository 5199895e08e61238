//! Offline recovery from the log of a single node, after a majority is lost for good.
//!
//! An entry is committed once a majority has it. With only one log left, nobody can tell which of its last entries were
//! committed: the commit index on disk is only a lower bound. Therefore recovery keeps the whole log and treats it as
//! committed. Dropping the tail could lose acknowledged writes, for example those of a leader that counted this node's
//! copy and then died. Keeping the tail can at most apply writes whose outcome was reported as unknown.
//!
//! Membership changes in the log are replaced by empty entries, and the snapshot record at the
//! start of the log is rewritten to name this node as the only voter. The former members must not
//! replicate this log afterwards, so the driver gives the cluster a new id in the same transaction.

use crate::{
    Error, Members,
    memory_log::MemoryLog,
    recover,
    wire::{Blob, Content, HardState, LogEntry, SnapshotMeta, encode},
};
use base::{LogIndex, LogWrite, MemberChange, NodeId, RecoveredLog, Term};
use raft::{GetEntriesContext, Storage, eraftpb::Entry};
use std::collections::BTreeSet;

/// Summary of the log of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSummary {
    /// Engine that has written the log.
    pub engine: base::Engine,
    /// Index of the last entry.
    pub last: LogIndex,
    /// Term of the last entry.
    pub last_term: Term,
    /// Commit index on disk, which is a lower bound.
    pub commit: LogIndex,
    /// Newest term known to this node.
    pub term: Term,
    /// Voters as of the last entry, committed or not.
    pub voters: BTreeSet<NodeId>,
    /// All nodes that were ever members according to this log.
    pub named: BTreeSet<NodeId>,
    /// The only voter, if the cluster had exactly one voter at the commit index and at every later
    /// entry.
    pub sole_voter: Option<NodeId>,
}

/// Summarizes the log on a disk. `None` if the log was never written.
///
/// # Errors
/// As [`crate::Consensus::recover`].
pub fn log_summary(recovered: RecoveredLog) -> Result<Option<LogSummary>, Error> {
    let Some(found) = recover::written(recovered)? else { return Ok(None) };
    let (log, start) = (&found.log, found.log.start());
    let HardState { term, commit, .. } = found.hard_state;
    let mut members = start.members.clone();
    let mut named: BTreeSet<NodeId> = names(&members).collect();
    let mut sole_voter = sole(&members);
    for entry in entries(log) {
        if let Content::Members(changes) = LogEntry::from_engine(&entry).content {
            named.extend(changes.iter().map(|change| change.node()));
            members = changed(members, &changes);
            let still = sole(&members);
            sole_voter =
                if entry.index <= commit { still } else { sole_voter.filter(|_| still.is_some()) };
        }
    }
    Ok(Some(LogSummary {
        engine: base::Engine::Raft,
        last: LogIndex(log.last()),
        last_term: Term(log.term_at(log.last()).expect("a log knows its last term")),
        commit: LogIndex(commit),
        term: Term(term),
        voters: members.voters.into_iter().collect(),
        named,
        sole_voter,
    }))
}

fn names(members: &Members) -> impl Iterator<Item = NodeId> {
    let Members { voters, learners, voters_outgoing, learners_next, auto_leave: _ } = members;
    [voters, learners, voters_outgoing, learners_next].into_iter().flatten().copied()
}

fn sole(members: &Members) -> Option<NodeId> {
    let only = members.voters.first().copied()?;
    members.is_sole_voter(only).then_some(only)
}

/// Members after a change. Several changes at once start a joint change, and an empty list ends it.
fn changed(mut members: Members, changes: &[MemberChange]) -> Members {
    if changes.is_empty() {
        return Members { voters_outgoing: Vec::new(), ..members };
    }
    if changes.len() > 1 {
        members.voters_outgoing.clone_from(&members.voters);
    }
    for change in changes {
        members.voters.retain(|voter| *voter != change.node());
        if let MemberChange::AddVoter(node) = change {
            members.voters.push(*node);
        }
    }
    members
}

/// Creates the write that makes this node the only voter of its log. `commands` are appended as the first entries of a
/// new term, and the whole log counts as committed. The same transaction must change the cluster id.
///
/// # Errors
/// As [`crate::Consensus::recover`], and if the log was never written.
pub fn make_sole_voter(
    me: NodeId,
    recovered: RecoveredLog,
    commands: Vec<Vec<u8>>,
) -> Result<LogWrite, Error> {
    let nothing = Error::Log { index: LogIndex(0), why: "it is empty" };
    let found = recover::written(recovered)?.ok_or(nothing)?;
    let start = found.log.start();
    let term = found.hard_state.term + 1;
    let emptied = |entry: Entry| {
        // The entry that ends a joint change is replaced too, although its list of changes is empty.
        let content = Content::Data(Blob::default());
        let changes_members = matches!(LogEntry::from_engine(&entry).content, Content::Members(_));
        changes_members.then_some(LogEntry { term: entry.term, index: entry.index, content })
    };
    let emptied = entries(&found.log).into_iter().filter_map(emptied);
    let appended = commands.into_iter().zip(found.log.last() + 1..).map(|(data, index)| LogEntry {
        term,
        index,
        content: Content::Data(Blob(data.into())),
    });
    let written: Vec<LogEntry> = emptied.chain(appended).collect();
    let last = written.last().map_or(0, |entry| entry.index).max(found.log.last());
    let members = Members { voters: vec![me], ..Members::default() };
    let meta = SnapshotMeta { members, ..start.clone() };
    let record = |entry: &LogEntry| (LogIndex(entry.index), encode(entry));
    Ok(LogWrite {
        entries: written.iter().map(record).collect(),
        hard_state: Some(encode(&HardState { term, vote: me.0, commit: last })),
        // Compacting at the current start of the log removes no entries. It only rewrites the
        // members in the snapshot record.
        compact: Some((LogIndex(start.index), encode(&meta))),
        ..LogWrite::default()
    })
}

/// Creates the first log write of a node whose state was restored from a backup. The log starts
/// after `index`, with this node as the only voter.
#[must_use]
pub fn start_after(_engine: base::Engine, index: LogIndex, me: NodeId) -> LogWrite {
    let members = Members { voters: vec![me], ..Members::default() };
    let meta = SnapshotMeta { index: index.0, term: 1, members, checksum: Some(0) };
    LogWrite {
        hard_state: Some(encode(&HardState { term: 1, vote: 0, commit: index.0 })),
        compact: Some((index, encode(&meta))),
        ..LogWrite::default()
    }
}

fn entries(log: &MemoryLog) -> Vec<Entry> {
    let context = GetEntriesContext::empty(false);
    log.entries(log.start().index + 1, log.last() + 1, None, context)
        .expect("these are the bounds of the log")
}

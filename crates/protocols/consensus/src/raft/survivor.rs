//! Raft's part of the offline functions, see `offline.rs`.

use super::{
    memory_log::MemoryLog,
    recover,
    wire::{HardState, LogEntry, SnapshotMeta, encode},
};
use crate::{Data, Error, LogSummary, Members, content::Content, offline::log_error};
use base::{LogIndex, LogWrite, MemberChange, NodeId, RecoveredLog, Term};
use raft::{GetEntriesContext, Storage, eraftpb::Entry};
use std::collections::BTreeSet;

pub(crate) fn log_summary(recovered: RecoveredLog) -> Result<Option<LogSummary>, Error> {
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
        learners: members.learners.into_iter().chain(members.learners_next).collect(),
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
        for list in [&mut members.voters, &mut members.learners, &mut members.learners_next] {
            list.retain(|node| *node != change.node());
        }
        match *change {
            MemberChange::AddVoter(node) => members.voters.push(node),
            MemberChange::AddLearner(node) => members.learners.push(node),
            MemberChange::Remove(_) => {}
        }
    }
    members
}

pub(crate) fn surviving_entries(recovered: RecoveredLog) -> Result<Vec<(LogIndex, Data)>, Error> {
    let found = recover::written(recovered)?.ok_or(log_error(0, "it is empty"))?;
    let data = |entry: &Entry| {
        let data = LogEntry::from_engine(entry).content.data()?.clone();
        Some((LogIndex(entry.index), data))
    };
    Ok(entries(&found.log).iter().filter_map(data).collect())
}

pub(crate) fn start_after(index: LogIndex, members: Members) -> LogWrite {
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

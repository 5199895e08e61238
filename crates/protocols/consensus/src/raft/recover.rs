//! Recovery of the Raft state from disk at start. The data is untrusted, so everything is validated
//! first.

use super::{
    memory_log::MemoryLog,
    wire::{HardState, LogEntry, SnapshotMeta, decode_record, decode_snapshot_record},
};
use crate::{
    Error, Members, Settings,
    codec::NUMBER_MAX,
    offline::{check_applied, is_blank, log_error},
    replica::FIRST_SNAPSHOT_INDEX,
};
use base::{LogIndex, RecoveredLog};
use std::collections::VecDeque;

pub(crate) struct Start {
    pub(crate) log: MemoryLog,
    /// Hard state on disk.
    pub(crate) durable: HardState,
    /// Hard state to start with. May be ahead of `durable`.
    pub(crate) hard_state: HardState,
    /// Applied index of the state tables.
    pub(crate) applied: u64,
    /// Whether this is the first start, so the initial snapshot must still be written.
    pub(crate) is_first: bool,
}

pub(crate) fn read(settings: &Settings, recovered: RecoveredLog) -> Result<Start, Error> {
    Ok(written(recovered)?.unwrap_or_else(|| first(settings)))
}

/// State from earlier runs. `None` if the disk is empty.
pub(crate) fn written(recovered: RecoveredLog) -> Result<Option<Start>, Error> {
    if is_blank(&recovered)? {
        return Ok(None);
    }
    let durable = match &recovered.hard_state {
        Some(bytes) => decode_record::<HardState>("the hard state", bytes)?,
        None => return Err(log_error(0, "the hard state is missing")),
    };
    let start = match &recovered.snapshot {
        Some(bytes) => decode_snapshot_record(bytes)?,
        None => SnapshotMeta::default(),
    };
    if recovered.snapshot.is_some() {
        start
            .members
            .check()
            .map_err(|why| Error::Malformed { what: "the snapshot record", why })?;
    }
    let numbers = [durable.term, durable.commit, start.index, start.term, recovered.applied.0];
    if numbers.iter().any(|number| *number > NUMBER_MAX) {
        return Err(log_error(start.index, "a term or index is out of range"));
    }
    let entries = read_entries(&start, recovered.entries)?;
    let last = entries.back().map_or((start.index, start.term), |entry| (entry.index, entry.term));
    let applied = check_applied(start.index, recovered.applied.0, last.0)?;
    let hard_state = raise(durable, &start, applied);
    if hard_state.term < last.1 {
        return Err(log_error(last.0, "its term is newer than the hard state"));
    }
    if hard_state.commit > last.0 {
        return Err(log_error(hard_state.commit, "committed entries are missing"));
    }
    let log = MemoryLog::new(start, entries, hard_state);
    Ok(Some(Start { log, durable, hard_state, applied, is_first: false }))
}

fn first(settings: &Settings) -> Start {
    let is_first = !settings.voters.is_empty();
    let mut start = SnapshotMeta::default();
    let mut hard_state = HardState::default();
    if is_first {
        let members = Members::of_voters(settings.voters.clone());
        start = SnapshotMeta { index: FIRST_SNAPSHOT_INDEX, term: 1, members, checksum: Some(0) };
        hard_state = HardState { term: 1, vote: 0, commit: FIRST_SNAPSHOT_INDEX };
    }
    let applied = start.index;
    let log = MemoryLog::new(start, VecDeque::new(), hard_state);
    Start { log, durable: HardState::default(), hard_state, applied, is_first }
}

fn read_entries(
    start: &SnapshotMeta,
    records: Vec<(LogIndex, Vec<u8>)>,
) -> Result<VecDeque<raft::eraftpb::Entry>, Error> {
    let (mut index, mut term) = (start.index, start.term);
    let mut entries = VecDeque::with_capacity(records.len());
    for (at, bytes) in records {
        let entry: LogEntry = decode_record("a log entry", &bytes)?;
        if entry.index != at.0 || entry.index != index + 1 {
            return Err(log_error(at.0, "the entry is missing or misplaced"));
        }
        if entry.term < term {
            return Err(log_error(at.0, "its term is older than the one before"));
        }
        (index, term) = (entry.index, entry.term);
        entries.push_back(entry.into_engine());
    }
    if !entries.is_empty() && start.index == 0 {
        return Err(log_error(1, "the initial snapshot is missing"));
    }
    Ok(entries)
}

/// Raises the commit index and term of the hard state to match the snapshot and the state tables,
/// which may become durable before the hard state. This is safe, because both contain only
/// committed entries. If the snapshot has a higher term than the hard state, this node has not
/// voted in that term, because votes are sent only after the hard state is durable.
fn raise(durable: HardState, start: &SnapshotMeta, applied: u64) -> HardState {
    let mut hard_state = durable;
    hard_state.commit = hard_state.commit.max(start.index).max(applied);
    if start.term > hard_state.term {
        hard_state.term = start.term;
        hard_state.vote = 0;
    }
    hard_state
}

//! The log on disk: recovery at start, and the offline functions. The data is untrusted, so
//! everything is validated first.

use super::{Entry, Log, Snapshot, Stamp};
use crate::{
    Data, Error, LogSummary, Members, Settings,
    codec::{NUMBER_MAX, decode, encode},
    content::Content,
    offline::{check_applied, is_blank, log_error},
    replica::{FIRST_SNAPSHOT_INDEX, Replica},
    writes::TermAndCommit,
};
use base::{LogIndex, LogWrite, Now, RecoveredLog, Term};
use serde::{Serialize, de::DeserializeOwned};

/// State of an engine that must survive a crash, besides the log.
pub(crate) trait HardState: Copy + Default + Serialize + DeserializeOwned {
    type Stamp: Stamp;

    /// State of a node that has the whole log of a term.
    fn new(state: TermAndCommit) -> Self;
    fn term_and_commit(self) -> TermAndCommit;
    /// Validates the state, and adapts it to a log. The log can be newer, because a snapshot
    /// becomes durable before the rest of its write.
    fn fit(self, log: &Log<Self::Stamp>) -> Result<Self, &'static str>;

    fn record(self) -> Vec<u8> {
        encode(Self::Stamp::ENGINE, &self)
    }

    /// Puts the state into the next write, without making that urgent.
    fn store(self, replica: &mut Replica) {
        replica.writes.put_hard_state(self.term_and_commit(), self.record());
    }
}

/// Encodes a snapshot with the entries that are `kept` after it. Installing a snapshot deletes the
/// whole log, and a crash can prevent the rest of that write. So entries that must not be lost are
/// part of the record, too.
pub(super) fn snapshot_record<S: Stamp>(snapshot: &Snapshot<S>, kept: &[Entry<S>]) -> Vec<u8> {
    encode(S::ENGINE, &(snapshot, kept))
}

/// Contents of a disk that was written before.
struct Stored<H: HardState> {
    log: Log<H::Stamp>,
    hard_state: H,
    durable: TermAndCommit,
    /// Applied index of the state tables.
    applied: u64,
    /// Whether the entries are only in the snapshot record.
    is_install_incomplete: bool,
}

fn read<H: HardState>(recovered: RecoveredLog) -> Result<Option<Stored<H>>, Error> {
    let engine = H::Stamp::ENGINE;
    if is_blank(&recovered)? {
        return Ok(None);
    }
    let record = recovered.hard_state.ok_or(log_error(0, "the hard state is missing"))?;
    let hard_state: H = decode(engine, "the hard state", &record)?;
    let (mut start, mut kept) = (Snapshot::default(), Vec::new());
    if let Some(record) = &recovered.snapshot {
        const WHAT: &str = "the snapshot record";
        (start, kept) = decode(engine, WHAT, record)?;
        start.check(NUMBER_MAX).map_err(|why| Error::Malformed { what: WHAT, why })?;
    } else if !recovered.entries.is_empty() {
        return Err(log_error(1, "the initial snapshot is missing"));
    }
    let mut log = Log::<H::Stamp>::after(start);
    let is_install_incomplete = recovered.entries.is_empty() && !kept.is_empty();
    for entry in kept.into_iter().filter(|_| is_install_incomplete) {
        log.restore(log.last() + 1, entry)?;
    }
    for (at, record) in recovered.entries {
        let (index, entry) = decode(engine, "a log entry", &record)?;
        log.restore(if index == at.0 { index } else { 0 }, entry)?;
    }
    let durable = hard_state.term_and_commit();
    let applied = check_applied(log.start.index, recovered.applied.0, log.last())?;
    if durable.commit > log.last() {
        return Err(log_error(durable.commit, "committed entries are missing"));
    }
    log.commit_through(durable.commit.max(applied));
    let hard_state = hard_state.fit(&log).map_err(|why| log_error(log.last(), why))?;
    Ok(Some(Stored { log, hard_state, durable, applied, is_install_incomplete }))
}

impl<S: Stamp> Log<S> {
    /// The entries that a last survivor keeps: the committed ones, and those that continue them
    /// without a break.
    fn unbroken(&self) -> impl Iterator<Item = (u64, &Entry<S>)> {
        let mut before = None;
        self.from(0).take_while(move |(index, entry)| {
            *index <= self.commit || entry.stamp.continues(before.replace(entry.stamp))
        })
    }

    fn restore(&mut self, index: u64, entry: Entry<S>) -> Result<(), Error> {
        let before = self.entries.back().map_or(self.start.stamp, |last| last.stamp);
        if index != self.last() + 1 {
            return Err(log_error(self.last() + 1, "the entry is missing or misplaced"));
        }
        if !entry.stamp.is_possible(NUMBER_MAX) || S::INCREASES && entry.stamp <= before {
            return Err(log_error(index, "its term is out of range or out of order"));
        }
        self.put_in_memory(index, entry);
        Ok(())
    }
}

/// Creates the shared state, the log and the hard state of a node from its disk.
pub(crate) fn recover<H: HardState>(
    settings: Settings,
    now: Now,
    recovered: RecoveredLog,
) -> Result<(Replica, Log<H::Stamp>, H), Error> {
    let Some(stored) = read::<H>(recovered)? else { return Ok(first_start(settings, now)) };
    let Stored { log, hard_state, durable, applied, is_install_incomplete } = stored;
    let members = (log.start.index, log.start.members.clone());
    let mut replica = Replica::new(settings, now, durable, members, applied);
    if is_install_incomplete {
        for (index, entry) in log.from(0) {
            replica.writes.put_entry(index, entry.record(index).into());
        }
        hard_state.store(&mut replica);
        replica.writes.flush();
    }
    Ok((replica, log, hard_state))
}

fn first_start<H: HardState>(settings: Settings, now: Now) -> (Replica, Log<H::Stamp>, H) {
    let is_founder = !settings.voters.is_empty();
    let (start, hard_state) = if is_founder {
        beginning::<H>(FIRST_SNAPSHOT_INDEX, Members::of_voters(settings.voters.clone()))
    } else {
        (Snapshot::default(), H::default())
    };
    let members = (start.index, start.members.clone());
    let mut replica = Replica::new(settings, now, TermAndCommit::default(), members, start.index);
    if is_founder {
        replica.writes.put_compact(start.index, snapshot_record(&start, &[]));
        hard_state.store(&mut replica);
        replica.writes.flush();
    }
    (replica, Log::after(start), hard_state)
}

/// The state of a new cluster, in term 1.
fn beginning<H: HardState>(index: u64, members: Members) -> (Snapshot<H::Stamp>, H) {
    let start = Snapshot { index, stamp: Stamp::new(1, 0), members };
    (start, H::new(TermAndCommit { term: 1, commit: index }))
}

pub(crate) fn start_after<H: HardState>(index: LogIndex, members: Members) -> LogWrite {
    let (start, hard_state) = beginning::<H>(index.0, members);
    LogWrite {
        hard_state: Some(hard_state.record()),
        compact: Some((index, snapshot_record(&start, &[]))),
        ..LogWrite::default()
    }
}

pub(crate) fn log_summary<H: HardState>(
    recovered: RecoveredLog,
) -> Result<Option<LogSummary>, Error> {
    let Some(Stored { log, hard_state, .. }) = read::<H>(recovered)? else { return Ok(None) };
    let sole =
        |members: &Members| members.voters.first().copied().filter(|id| members.is_sole_voter(*id));
    let mut members = log.start.members.clone();
    let (mut named, mut sole_voter, mut last_term) =
        (members.all(), sole(&members), log.applied_term);
    let mut last = log.start.index;
    for (index, entry) in log.unbroken() {
        last = index;
        last_term = last_term.max(entry.stamp.term());
        if let Content::Members(changes) = &entry.content
            && entry.stamp.term() == last_term
        {
            named.extend(changes.iter().map(|change| change.node()));
            members = members.changed(changes);
            let still = sole(&members);
            sole_voter =
                if index <= log.commit { still } else { sole_voter.filter(|_| still.is_some()) };
        }
    }
    Ok(Some(LogSummary {
        engine: H::Stamp::ENGINE,
        last: LogIndex(last),
        last_term: Term(last_term),
        commit: LogIndex(log.commit),
        term: Term(hard_state.term_and_commit().term),
        voters: members.voters.into_iter().collect(),
        learners: members.learners.into_iter().collect(),
        named,
        sole_voter,
    }))
}

pub(crate) fn surviving_entries<H: HardState>(
    recovered: RecoveredLog,
) -> Result<Vec<(LogIndex, Data)>, Error> {
    let stored = read::<H>(recovered)?.filter(|stored| stored.log.start.index > 0);
    let Stored { log, .. } = stored.ok_or(log_error(0, "it is empty"))?;
    let mut entries = Vec::new();
    let mut latest_term = log.applied_term;
    for (index, entry) in log.unbroken() {
        // The origin rule of Multi-Paxos. In ZAB, terms never decrease.
        if entry.stamp.term() >= latest_term {
            latest_term = entry.stamp.term();
            entries.extend(entry.content.data().map(|data| (LogIndex(index), data.clone())));
        }
    }
    Ok(entries)
}

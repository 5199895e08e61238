//! The consensus log, its hard state and small named values, in append-only files.
//!
//! A *group* of changes is atomic, and costs one fsync. Nothing is changed in place: replacing,
//! truncating and compacting entries are changes like appending one, and a start replays them all.
//!
//! The log has two *segments*, and appends to the newer one. Once all entries of the older one are
//! compacted, a new segment takes its name. So compaction copies no entries. The first group of a
//! segment repeats everything except the entries.

mod change;
mod segment;

use crate::{Error, area::Area};
use base::{LogIndex, LogRecord, LogWrite, RecoveredLog};
use change::Change;
use segment::{Segment, StoredSegment};
use std::collections::BTreeMap;

/// Names of the two segments of the log. The second exists after the first compaction.
pub const LOG_FILES: [&str; 2] = ["log-4a", "log-4b"];
pub(crate) const FILE: &str = LOG_FILES[0];
pub(crate) const FRESH_FILE: &str = "log-4.new";
/// Length at which a segment is replaced even without a compaction, in bytes. Votes and named
/// values also make it grow.
const IDLE_SEGMENT_BYTES_MAX: u64 = 1 << 20;

#[derive(Debug)]
pub(crate) struct Log {
    area: Area,
    newer: Segment,
    state: State,
    /// A failed write can have left sectors behind, which only [`Log::open`] removes.
    failure: Option<Error>,
}

/// The whole content of a log.
#[derive(Debug)]
pub struct StoredLog {
    /// See [`RecoveredLog::hard_state`].
    pub hard_state: Option<Vec<u8>>,
    /// See [`RecoveredLog::snapshot`].
    pub snapshot: Option<Vec<u8>>,
    /// Last compacted index, or 0.
    pub compacted: u64,
    /// The entries after that index.
    pub entries: Vec<LogRecord>,
    /// The named values, which include the [identity](crate::IDENTITY).
    pub values: BTreeMap<String, Vec<u8>>,
}

impl StoredLog {
    pub(crate) fn recovered(self, applied: u64) -> RecoveredLog {
        let Self { hard_state, snapshot, entries, .. } = self;
        RecoveredLog { hard_state, snapshot, entries, applied: LogIndex(applied) }
    }
}

/// Everything except the entries.
#[derive(Debug, Default)]
struct State {
    hard_state: Option<Vec<u8>>,
    snapshot: Option<Vec<u8>>,
    /// Last compacted index, or 0.
    compacted: u64,
    values: BTreeMap<String, Vec<u8>>,
    /// No entry in the older segment has a greater index.
    last_in_older: u64,
    /// No entry has a greater index.
    last: u64,
    /// Whether the newer segment has removed entries by a compaction, or by the truncation before a
    /// snapshot.
    has_compacted: bool,
    /// Whether entries were ever written to the segment, even if they have been removed since.
    newer_has_entries: bool,
    older_has_entries: bool,
}

impl State {
    fn apply(&mut self, change: Change<'_>) {
        match change {
            Change::Begin { .. } => {
                self.last_in_older = self.last;
                self.has_compacted = false;
                self.older_has_entries = std::mem::take(&mut self.newer_has_entries);
            }
            Change::Truncate { from } => {
                self.has_compacted |= from <= self.compacted;
                self.last = self.last.min(from.saturating_sub(1));
                self.last_in_older = self.last_in_older.min(self.last);
            }
            Change::Entry { index, .. } => {
                self.last = self.last.max(index);
                self.newer_has_entries = true;
            }
            Change::HardState(bytes) => self.hard_state = Some(bytes.to_vec()),
            Change::Compact { through, snapshot } => {
                self.has_compacted |= self.compacted < through.min(self.last);
                (self.compacted, self.snapshot) = (through, Some(snapshot.to_vec()));
            }
            Change::Value { name, bytes } => drop(self.values.insert(name.into(), bytes.to_vec())),
        }
    }

    fn needs_older(&self) -> bool {
        self.last_in_older > self.compacted
    }

    /// The first group of a segment.
    fn beginning(&self) -> impl Iterator<Item = Change<'_>> {
        let compact = |snapshot| Change::Compact { through: self.compacted, snapshot };
        ([BEGIN].into_iter())
            .chain(self.hard_state.as_deref().map(Change::HardState))
            .chain(self.snapshot.as_deref().map(compact))
            .chain(self.values.iter().map(|(name, bytes)| Change::Value { name, bytes }))
    }
}

const BEGIN: Change<'static> = Change::Begin { version: FORMAT_VERSION };
/// Format version of the segments. It increases when older versions of Trine can no longer read
/// them.
const FORMAT_VERSION: u32 = 1;

impl Log {
    /// Opens or creates the log, and returns its entries. At least `acknowledged` groups must be
    /// there. Damaged files are left as they are.
    pub(crate) fn open(area: &Area, acknowledged: u64) -> Result<(Self, Vec<LogRecord>), Error> {
        match area.log_file() {
            None => Self::create(area, &[], &LogWrite::default())?,
            Some(FILE) => {}
            Some(_) => return Err(Error::corrupt(FILE, "it is missing")),
        }
        let (older, newer) = read_segments(area, acknowledged)?;
        let (state, entries) = replay(older.iter().chain([&newer]))?;
        let mut indexes = entries.iter().map(|(index, _)| index.0).zip(state.compacted + 1..);
        if let Some((index, _)) = indexes.find(|(index, expected)| index != expected) {
            return Err(Error::corrupt(newer.name, format_args!("gap before log index {index}")));
        }
        Ok((Self { area: area.clone(), newer: newer.resume(area)?, state, failure: None }, entries))
    }

    /// Reads an existing log with at least `acknowledged` groups, and changes no file.
    pub(crate) fn read(area: &Area, acknowledged: u64) -> Result<StoredLog, Error> {
        let (older, newer) = read_segments(area, acknowledged)?;
        let (state, entries) = replay(older.iter().chain([&newer]))?;
        let State { hard_state, snapshot, compacted, values, .. } = state;
        Ok(StoredLog { hard_state, snapshot, compacted, entries, values })
    }

    /// Creates a log with the named `values` and the content of `write`, atomically.
    pub(crate) fn create(
        area: &Area,
        values: &[(&str, &[u8])],
        write: &LogWrite,
    ) -> Result<(), Error> {
        let values = values.iter().map(|(name, bytes)| Change::Value { name, bytes });
        let changes = [BEGIN].into_iter().chain(values).chain(Change::all_of(write));
        Segment::create(area, FILE, 1, Change::encode(changes)).map(drop)
    }

    /// Stores all writes and a small named value as one group, durably.
    pub(crate) fn append(
        &mut self,
        writes: &[LogWrite],
        value: Option<(&str, &[u8])>,
    ) -> Result<(), Error> {
        if let Some(error) = &self.failure {
            return Err(error.clone());
        }
        let value = value.map(|(name, bytes)| Change::Value { name, bytes });
        let changes = || writes.iter().flat_map(Change::all_of).chain(value);
        if self.state.has_compacted && !self.state.needs_older() {
            self.replace_older()?;
        }
        self.newer
            .append(Change::encode(changes()))
            .inspect_err(|error| self.failure = Some(error.clone()))?;
        changes().for_each(|change| self.state.apply(change));
        Ok(())
    }

    /// Whether [`Self::replace_older`] is allowed, and frees space now or when it is called again.
    pub(crate) fn has_garbage(&self) -> bool {
        let is_long = self.newer.len > IDLE_SEGMENT_BYTES_MAX;
        let is_useful = self.state.has_compacted || self.state.older_has_entries || is_long;
        is_useful && !self.state.needs_older() && self.failure.is_none()
    }

    /// Begins a new segment in the place of the older one.
    pub(crate) fn replace_older(&mut self) -> Result<(), Error> {
        assert!(!self.state.needs_older(), "the older segment has entries that are not compacted");
        let name = LOG_FILES[usize::from(self.newer.name == FILE)];
        let group = Change::encode(self.state.beginning());
        self.newer = Segment::create(&self.area, name, self.newer.next, group)
            .inspect_err(|error| self.failure = Some(error.clone()))?;
        self.state.apply(BEGIN);
        Ok(())
    }

    /// Deletes all entries after a snapshot from the leader was installed. The log then continues
    /// after the index `through`.
    pub(crate) fn restart_after(&mut self, through: u64, snapshot: &[u8]) -> Result<(), Error> {
        let write = LogWrite {
            truncate_from: Some(LogIndex(0)),
            compact: Some((LogIndex(through), snapshot.to_vec())),
            ..LogWrite::default()
        };
        self.append(&[write], None)
    }

    /// Number of groups since the log was created.
    pub(crate) fn sequence(&self) -> u64 {
        self.newer.next - 1
    }

    pub(crate) fn hard_state(&self) -> Option<Vec<u8>> {
        self.state.hard_state.clone()
    }

    pub(crate) fn snapshot(&self) -> Option<Vec<u8>> {
        self.state.snapshot.clone()
    }

    /// Last compacted index, or 0.
    pub(crate) fn compacted(&self) -> u64 {
        self.state.compacted
    }

    pub(crate) fn value(&self, name: &str) -> Option<Vec<u8>> {
        self.state.values.get(name).cloned()
    }
}

/// Reads the older and the newer segment, and checks that none of the `acknowledged` groups is
/// missing.
fn read_segments(
    area: &Area,
    acknowledged: u64,
) -> Result<(Option<StoredSegment>, StoredSegment), Error> {
    let [first, second] = LOG_FILES;
    let first = StoredSegment::read(area, first)?;
    let (older, newer) =
        match area.exists(second).then(|| StoredSegment::read(area, second)).transpose()? {
            Some(second) if second.first > first.first => (Some(first), second),
            second => (second, first),
        };
    if older.as_ref().map_or(1, StoredSegment::next) != newer.first {
        let name = older.map_or(second, |older| older.name);
        return Err(Error::corrupt(
            name,
            format_args!("it does not end before group {}", newer.first),
        ));
    }
    if newer.next() <= acknowledged {
        return Err(Error::corrupt(newer.name, "an acknowledged write is missing"));
    }
    Ok((older, newer))
}

fn replay<'a>(
    segments: impl Iterator<Item = &'a StoredSegment>,
) -> Result<(State, Vec<LogRecord>), Error> {
    let (mut state, mut entries) = (State::default(), BTreeMap::new());
    for segment in segments {
        for change in segment.groups.iter().flat_map(|group| Change::decode(group)) {
            let change =
                change.ok_or_else(|| Error::corrupt(segment.name, "a malformed change"))?;
            match change {
                Change::Begin { version: found } if found != FORMAT_VERSION => {
                    return Err(Error::Version {
                        file: segment.name,
                        found,
                        known: FORMAT_VERSION,
                    });
                }
                Change::Truncate { from } => drop(entries.split_off(&from)),
                Change::Entry { index, bytes } => drop(entries.insert(index, bytes)),
                Change::Compact { through, .. } => entries = entries.split_off(&(through + 1)),
                Change::Begin { .. } | Change::HardState(_) | Change::Value { .. } => {}
            }
            state.apply(change);
        }
    }
    Ok((state, entries.into_iter().map(|(at, bytes)| (LogIndex(at), bytes.to_vec())).collect()))
}

//! How much history is kept: the replicated settings, and the commands that drop rows.
//!
//! Each change drops a few rows that exceed the limits of count and size. The leader proposes
//! commands for the rest, and for everything that depends on clocks or disks, which `apply` must
//! not read.

use crate::{
    Applied, ChangeKind, Command, Config, ConfigKey, Outcome, Output, Refusal, ViewUpdate,
    format::{KeyOrder, rows},
    history::{Dropped, RowId},
    patch::without_effect,
};
use base::{Deferred, Duration, Instant, Revision, Row};
use serde::{Deserialize, Serialize};

/// Number of the latest versions of an existing config that never expire by age.
pub const HISTORY_VERSIONS_KEPT: usize = 10;
/// Maximum number of history rows of all deleted configs. No quota covers their names, which the
/// index holds in memory.
pub const HISTORY_DELETED_ROWS_MAX: u64 = 50_000;
/// Maximum number of rows that are dropped when one row is added, or by one command of the leader.
pub(crate) const DROPPED_ROWS_MAX: usize = 64;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// Upper bound of the automatic size limit.
const AUTOMATIC_BYTES_MAX: u64 = 8 << 30;
/// The history gets one of this many parts of a disk. The disk also holds the current configs, the
/// log and the cache, and a second copy of the tables while a snapshot arrives.
const DISK_PARTS: u64 = 8;
/// A history of this size fits every disk, so no limit is lower, and the leader proposes none
/// before it is reached.
const BYTES_MIN: u64 = 1 << 20;
/// Time after which the leader proposes its command again if it has not been applied.
const RETRY_TIME: Duration = Duration::from_secs(5);

/// Limit on the size of all past versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SizeLimit {
    /// Follows the smallest disk among the voters.
    Automatic,
    Bytes(u64),
}

/// The replicated limits of the history, and what they have cost so far. Times are in milliseconds
/// since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// Time for which a version is kept after it was replaced.
    pub age_ms: u64,
    /// Maximum number of rows per config.
    pub versions: u32,
    /// Takes precedence over the other two limits.
    pub size: SizeLimit,
    /// Value of [`SizeLimit::Automatic`], once a leader has proposed one.
    pub automatic_bytes: Option<u64>,
    /// Start of the hour in which the present size limit has last dropped a row.
    pub evicted_ms: Option<u64>,
    /// Time of the latest deletion that the history has dropped. Before it, a config may have
    /// existed without a trace.
    pub forgotten_until_ms: u64,
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            // As in Nacos.
            age_ms: 30 * DAY_MS,
            versions: 100,
            size: SizeLimit::Automatic,
            automatic_bytes: None,
            evicted_ms: None,
            forgotten_until_ms: 0,
        }
    }
}

impl Retention {
    /// The size limit that is in force.
    #[must_use]
    pub fn bytes_max(&self) -> u64 {
        match self.size {
            SizeLimit::Automatic => self.automatic_bytes.unwrap_or(AUTOMATIC_BYTES_MAX),
            SizeLimit::Bytes(bytes) => bytes,
        }
    }

    /// Whether the size limit has dropped versions within the last day that the other limits would
    /// have kept.
    #[must_use]
    pub fn is_evicting(&self, now_ms: u64) -> bool {
        self.evicted_ms.is_some_and(|at_ms| now_ms.saturating_sub(at_ms) < DAY_MS)
    }
}

/// New limits, as in [`Retention`]. `None` leaves a limit unchanged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionPatch {
    pub age_ms: Option<u64>,
    pub versions: Option<u32>,
    pub size: Option<SizeLimit>,
}

impl RetentionPatch {
    pub(crate) fn into_command(self) -> Result<Command, Refusal> {
        let why = if self == Self::default() {
            "it names no limit"
        } else if self.age_ms.is_some_and(|age_ms| age_ms < HOUR_MS) {
            "the age must be at least 1 hour"
        } else if self.versions.is_some_and(|versions| !(1..=1000).contains(&versions)) {
            "the number of versions must be from 1 to 1000"
        } else if matches!(self.size, Some(SizeLimit::Bytes(..BYTES_MIN))) {
            "the size must be at least 1 MiB"
        } else {
            return Ok(Command::History(HistoryCommand::SetRetention(self)));
        };
        Err(Refusal::InvalidRetention(why))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryCommand {
    /// Replicated form of `Request::SetRetention`.
    SetRetention(RetentionPatch),
    /// Sets the automatic size limit.
    Fit { bytes: u64 },
    /// Drops some of the rows that exceed a limit at this time, in milliseconds since 1970.
    Trim { at_ms: u64 },
}

/// What the leader knows about the disks of the voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoterDisks {
    /// Smallest capacity that a voter has reported.
    pub smallest_bytes: u64,
    /// Whether every voter has reported one.
    pub is_complete: bool,
}

impl Config {
    #[must_use]
    pub fn retention(&self) -> Retention {
        self.retention
    }

    /// Size of all past versions, as it counts against [`Retention::bytes_max`].
    #[must_use]
    pub fn history_bytes(&self) -> u64 {
        self.history.bytes()
    }

    /// Config and revision of every history row, for checkers.
    pub fn history_rows(&self) -> impl Iterator<Item = (&ConfigKey, Revision)> {
        self.history.all().map(|(key, row)| (key, row.revision))
    }

    /// Proposes the next command that the history needs, if any.
    pub(crate) fn maintain_history(
        &mut self,
        now: Instant,
        reached_ms: u64,
        disks: Option<VoterDisks>,
    ) {
        if self.restoring || self.maintenance_proposed.is_some_and(|at| now.since(at) < RETRY_TIME)
        {
            return;
        }
        let command = if let Some(bytes) = disks.and_then(|disks| self.better_limit(disks)) {
            Command::History(HistoryCommand::Fit { bytes })
        } else if self.over_age(reached_ms).is_some()
            || self.over_count().is_some()
            || self.history.bytes() > self.retention.bytes_max()
        {
            Command::History(HistoryCommand::Trim { at_ms: reached_ms })
        } else {
            return;
        };
        self.maintenance_proposed = Some(now);
        self.outputs.push_back(Output::ProposeInternal(command));
    }

    /// The automatic size limit for these disks, if it should replace the present one.
    fn better_limit(&self, disks: VoterDisks) -> Option<u64> {
        let wanted = (disks.smallest_bytes / DISK_PARTS).clamp(BYTES_MIN, AUTOMATIC_BYTES_MAX);
        let Some(present) = self.retention.automatic_bytes else {
            return (self.history.bytes() >= BYTES_MIN).then_some(wanted);
        };
        // The capacity of a pooled file system, such as ZFS, changes a little all the time.
        let differs = wanted.abs_diff(present) > present / 16;
        // A silent voter may be the one with the smallest disk.
        (differs && (wanted < present || disks.is_complete)).then_some(wanted)
    }

    pub(crate) fn apply_purge(&mut self, key: &ConfigKey) -> Applied {
        let mut rows = Vec::new();
        let past: Vec<Revision> = self.history.past(key).collect();
        self.drop_history(key, &past, &mut rows);
        let versions = past.len() + self.change_requests.purge(key, &mut rows);
        let applied = Applied::new(Outcome::Purged { versions }, rows);
        if versions == 0 { applied } else { applied.with(ChangeKind::HistoryPurged.of(key)) }
    }

    pub(crate) fn apply_history(&mut self, revision: Revision, command: HistoryCommand) -> Applied {
        let mut rows = Vec::new();
        let before = self.retention;
        match command {
            HistoryCommand::SetRetention(patch) => {
                self.retention.age_ms = patch.age_ms.unwrap_or(before.age_ms);
                self.retention.versions = patch.versions.unwrap_or(before.versions);
                self.retention.size = patch.size.unwrap_or(before.size);
                if self.retention == before {
                    return without_effect(Outcome::Unchanged);
                }
                self.retention.evicted_ms = None;
            }
            HistoryCommand::Fit { bytes } => {
                self.maintenance_proposed = None;
                self.retention.automatic_bytes = Some(bytes);
                if self.retention.bytes_max() > before.bytes_max() {
                    self.retention.evicted_ms = None;
                }
            }
            HistoryCommand::Trim { at_ms } => {
                self.maintenance_proposed = None;
                // Expired rows go first, so that no younger row is evicted in their place.
                if self.over_age(at_ms).is_some() {
                    self.expire_history(at_ms, &mut rows);
                } else {
                    self.trim_history(at_ms, &mut rows);
                }
            }
        }
        Applied::new(Outcome::Published(revision), rows)
    }

    /// Drops some of the rows that exceed the age limit.
    fn expire_history(&mut self, at_ms: u64, rows: &mut Vec<Deferred<Row>>) {
        for _ in 0..DROPPED_ROWS_MAX {
            let Some((key, revision)) = self.over_age(at_ms) else { break };
            self.drop_history(&key, &[revision], rows);
        }
    }

    /// Drops some of the rows that exceed the limits of count and size.
    pub(crate) fn trim_history(&mut self, at_ms: u64, rows: &mut Vec<Deferred<Row>>) {
        for _ in 0..DROPPED_ROWS_MAX {
            if let Some((key, revision)) = self.over_count() {
                self.drop_history(&key, &[revision], rows);
            } else if let Some((key, revision)) =
                self.history.over_bytes(self.retention.bytes_max())
            {
                self.drop_history(&key, &[revision], rows);
                // Rounded, so that not every change writes the retention's row.
                let hour_ms = at_ms - at_ms % HOUR_MS;
                self.retention.evicted_ms = self.retention.evicted_ms.max(Some(hour_ms));
            } else {
                break;
            }
        }
    }

    /// Publishes the retention if it has changed, and returns whether it has.
    pub(crate) fn publish_retention(&mut self) -> bool {
        let has_changed = self.retention != self.published_retention;
        if has_changed {
            self.published_retention = self.retention;
            self.outputs.push_back(Output::Publish(ViewUpdate::Retention(self.retention)));
        }
        has_changed
    }

    fn over_age(&self, at_ms: u64) -> Option<RowId> {
        self.history.expired(at_ms.saturating_sub(self.retention.age_ms))
    }

    fn over_count(&self) -> Option<RowId> {
        let of_one_config = self.history.over_rows(self.retention.versions as usize);
        of_one_config.or_else(|| self.history.over_deleted_rows(self.deleted_rows_max))
    }

    fn drop_history(
        &mut self,
        key: &ConfigKey,
        revisions: &[Revision],
        rows: &mut Vec<Deferred<Row>>,
    ) {
        for Dropped { row, unused_content } in self.history.remove(key, revisions) {
            for order in KeyOrder::ALL {
                rows.push(rows::no_history(order, key, row.revision));
                rows.extend(unused_content.map(|revision| rows::no_content(order, key, revision)));
            }
            if row.is_removal() {
                rows.extend(self.deletions.store(key));
            }
            if row.removes_formal_version() {
                self.retention.forgotten_until_ms =
                    self.retention.forgotten_until_ms.max(row.at_ms);
            }
        }
    }
}

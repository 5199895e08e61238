//! In-memory index of the history, sufficient to decide which rows to drop and which to load.

mod changes;
mod deleted;
mod pool;
mod read;
mod versions;

pub use changes::{ChangePage, ChangeQuery, RecordedChange};
pub use deleted::Deletion;
pub use read::HistoryRead;
pub(crate) use versions::RowSummary;

use crate::{ConfigKey, Entry, format::rows::ContentRow};
use base::Revision;
use pool::Pool;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use versions::{Past, Versions};

/// Maximum number of rows in a `Reply::History`.
pub const HISTORY_REPLY_ROWS_MAX: usize = 100;
/// Maximum size of a `Reply::History` (64 MiB). A larger reply is shortened, but has at least one
/// row.
pub const HISTORY_REPLY_BYTES_MAX: u64 = 64 << 20;

/// A config, and the revision of one of its history rows.
pub(crate) type RowId = (Arc<ConfigKey>, Revision);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct History {
    by_key: BTreeMap<Arc<ConfigKey>, Versions>,
    /// The configs that have a [`Versions::deletion`].
    deleted: BTreeSet<Arc<ConfigKey>>,
    queues: Queues,
}

/// For each limit, the order in which configs give up rows. Only configs with past rows are listed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Queues {
    bytes: Pool,
    deleted_rows: Pool,
    by_rows: BTreeSet<(usize, Arc<ConfigKey>)>,
    by_age: BTreeSet<(u64, Arc<ConfigKey>)>,
}

/// A row that has left the index.
pub(crate) struct Dropped {
    pub row: RowSummary,
    /// Revision of the row's content, if no other row refers to it.
    pub unused_content: Option<Revision>,
}

impl History {
    pub fn insert(&mut self, key: &ConfigKey, row: RowSummary) {
        self.edit(key, |versions| versions.insert(row));
    }

    /// Records whether clients can read this version.
    pub fn set_current(&mut self, version: &Entry, is_current: bool) {
        if self.row_of(version).is_some_and(|row| row.is_current != is_current) {
            self.edit(&version.key, |versions| versions.set_current(version.revision, is_current));
        }
    }

    pub fn remove(&mut self, key: &ConfigKey, revisions: &[Revision]) -> Vec<Dropped> {
        let mut dropped = Vec::new();
        self.edit(key, |versions| {
            for revision in revisions.iter().rev() {
                let row = versions.remove(*revision).expect("the index has named this row");
                let shares = |other: &RowSummary| other.content_revision == row.content_revision;
                let unused_content =
                    row.content_revision.filter(|_| !versions.rows().iter().any(shares));
                dropped.push(Dropped { row, unused_content });
            }
        });
        dropped
    }

    /// The row that holds the content of a current version. `None` if the content is inline.
    pub fn content_row(&self, version: &Entry) -> Option<ContentRow> {
        self.row_of(version)?.content_row()
    }

    /// Size of all past rows.
    pub fn bytes(&self) -> u64 {
        self.queues.bytes.total()
    }

    pub fn count(&self, key: &ConfigKey) -> usize {
        self.rows(key).len()
    }

    /// Revision of the last change of the formal version, which may be its removal.
    pub fn last_formal_change(&self, key: &ConfigKey) -> Option<Revision> {
        Some(self.rows(key).iter().rfind(|row| row.gray.is_none())?.revision)
    }

    /// Time of the newest row of a key.
    pub fn newest_ms(&self, key: &ConfigKey) -> Option<u64> {
        Some(self.rows(key).last()?.at_ms)
    }

    /// Revisions of the past rows of a key, oldest first.
    pub fn past(&self, key: &ConfigKey) -> impl Iterator<Item = Revision> {
        self.rows(key).iter().filter(|row| !row.is_current).map(|row| row.revision)
    }

    pub fn all(&self) -> impl Iterator<Item = (&ConfigKey, &RowSummary)> {
        let keys = self.by_key.iter();
        keys.flat_map(|(key, versions)| versions.rows().iter().map(move |row| (&**key, row)))
    }

    /// Returns one page of the revisions of `key` that are older than `before`, newest first. Skips
    /// `offset` revisions, then takes at most `limit`. Stops early when the rows would exceed
    /// `bytes_max` in total, but always includes the page's first row.
    pub fn newest(
        &self,
        key: &ConfigKey,
        before: Option<Revision>,
        offset: usize,
        limit: usize,
        bytes_max: u64,
    ) -> Vec<Revision> {
        let mut bytes = 0;
        self.rows(key)
            .iter()
            .rev()
            .filter(|row| before.is_none_or(|before| row.revision < before))
            .skip(offset)
            .take(limit)
            .take_while(|row| {
                let is_first = bytes == 0;
                bytes += row.bytes();
                is_first || bytes <= bytes_max
            })
            .map(|row| row.revision)
            .collect()
    }

    /// The next row to drop, if a config has more rows than this.
    pub fn over_rows(&self, rows_max: usize) -> Option<RowId> {
        let (_, key) = self.queues.by_rows.last().filter(|(rows, _)| *rows > rows_max)?;
        self.oldest(key)
    }

    /// The next row to drop, if all deleted configs together have more rows than this.
    pub fn over_deleted_rows(&self, rows_max: u64) -> Option<RowId> {
        self.oldest(self.queues.deleted_rows.victim(rows_max)?)
    }

    /// The next row to drop, if all past rows together are larger than this.
    pub fn over_bytes(&self, bytes_max: u64) -> Option<RowId> {
        self.oldest(self.queues.bytes.victim(bytes_max)?)
    }

    /// The row that expires first, if it began to age before this time.
    pub fn expired(&self, before_ms: u64) -> Option<RowId> {
        let (_, key) = self.queues.by_age.first().filter(|(since_ms, _)| *since_ms < before_ms)?;
        let (_, revision) = self.by_key[key].first_to_expire()?;
        Some((Arc::clone(key), revision))
    }

    fn oldest(&self, key: &Arc<ConfigKey>) -> Option<RowId> {
        Some((Arc::clone(key), self.past(key).next()?))
    }

    fn rows(&self, key: &ConfigKey) -> &[RowSummary] {
        self.by_key.get(key).map_or(&[], Versions::rows)
    }

    fn row_of(&self, version: &Entry) -> Option<&RowSummary> {
        self.by_key.get(&version.key)?.get(version.revision)
    }

    /// Changes the rows of a config, and moves it in the queues.
    fn edit(&mut self, key: &ConfigKey, edit: impl FnOnce(&mut Versions)) {
        let slot = self.by_key.entry(Arc::new(key.clone()));
        let key = Arc::clone(slot.key());
        let versions = slot.or_default();
        if let Some(past) = versions.past() {
            self.queues.remove(&key, past);
        }
        edit(versions);
        if versions.deletion().is_some() {
            self.deleted.insert(Arc::clone(&key));
        } else {
            self.deleted.remove(&key);
        }
        if let Some(past) = versions.past() {
            self.queues.add(&key, past);
        } else if versions.rows().is_empty() {
            self.by_key.remove(&key);
        }
    }
}

impl Queues {
    fn add(&mut self, key: &Arc<ConfigKey>, past: Past) {
        self.bytes.add(key, past.since, past.bytes);
        self.by_rows.insert((past.rows, Arc::clone(key)));
        if past.is_deleted {
            self.deleted_rows.add(key, past.since, past.rows as u64);
        }
        if let Some(since_ms) = past.aging_since_ms {
            self.by_age.insert((since_ms, Arc::clone(key)));
        }
    }

    fn remove(&mut self, key: &Arc<ConfigKey>, past: Past) {
        self.bytes.remove(key, past.since, past.bytes);
        self.by_rows.remove(&(past.rows, Arc::clone(key)));
        if past.is_deleted {
            self.deleted_rows.remove(key, past.since, past.rows as u64);
        }
        if let Some(since_ms) = past.aging_since_ms {
            self.by_age.remove(&(since_ms, Arc::clone(key)));
        }
    }
}

//! The history rows of one config, as far as they are held in memory.
//!
//! The formal version of a config and each of its gray versions form a *series* of changes. The
//! last row of a series is *current* while clients can read that version. All other rows are
//! *past*. Only past rows are dropped, and always the oldest of a series, so a series has no gaps.

use crate::{
    GrayName, HISTORY_VERSIONS_KEPT, HistoryRow, Operation, Reviewed, format::rows::ContentRow,
    many::bytes_of,
};
use base::Revision;
use std::collections::BTreeMap;

/// Bytes that a row counts for its names, its author and its share of a page. This also limits the
/// number of rows, and thus the memory of the index.
const ROW_BYTES: usize = 1024;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RowSummary {
    pub revision: Revision,
    pub at_ms: u64,
    /// Revision in the key of the content's row. `None` if the content is inline.
    pub content_revision: Option<Revision>,
    pub is_current: bool,
    pub operation: Operation,
    pub batch_size: Option<u16>,
    pub gray: Option<Box<GrayName>>,
    content_bytes: u32,
    other_bytes: u32,
}

impl RowSummary {
    pub fn new(row: &HistoryRow, content: Option<ContentRow>, is_current: bool) -> Self {
        let entry = &row.entry;
        let rule_bytes = row.gray.as_ref().map_or(0, |rule| rule.text().len());
        let review_bytes = row.review.as_ref().map_or(0, Reviewed::bytes);
        let other_bytes =
            ROW_BYTES + bytes_of(&entry.details) + rule_bytes + row.note.len() + review_bytes;
        Self {
            revision: row.revision,
            at_ms: entry.modified_ms,
            content_revision: content.map(|content| content.revision),
            is_current,
            operation: row.operation,
            batch_size: row.batch_size,
            gray: row.gray.as_ref().map(|rule| Box::new(rule.name())),
            content_bytes: content.map_or(entry.content.len() as u32, |content| content.bytes),
            other_bytes: other_bytes as u32,
        }
    }

    /// Size of the row with its content.
    pub fn bytes(&self) -> u64 {
        u64::from(self.content_bytes) + u64::from(self.other_bytes)
    }

    pub fn content_row(&self) -> Option<ContentRow> {
        Some(ContentRow { revision: self.content_revision?, bytes: self.content_bytes })
    }

    pub fn is_removal(&self) -> bool {
        self.operation == Operation::Delete
    }

    pub fn removes_formal_version(&self) -> bool {
        self.is_removal() && self.gray.is_none()
    }

    /// Whether the next change continues this series with the same stored content, which then
    /// counts only there.
    fn passes_content_to(&self, next: &Self) -> bool {
        let is_continued = !self.is_removal() && self.gray == next.gray;
        is_continued
            && self.content_revision.is_some()
            && self.content_revision == next.content_revision
    }
}

/// Everything about the past rows of a config that decides when one of them is dropped.
#[derive(Clone, Copy, Debug)]
pub(super) struct Past {
    pub bytes: u64,
    /// Number of all rows, including the current ones.
    pub rows: usize,
    pub is_deleted: bool,
    /// Revision of the change after the oldest past row. A version that was in use for years is
    /// still recent history on the day after its replacement.
    pub since: Revision,
    /// See [`Versions::first_to_expire`].
    pub aging_since_ms: Option<u64>,
}

/// Rows in the order of their revisions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Versions(Vec<RowSummary>);

impl Versions {
    pub fn rows(&self) -> &[RowSummary] {
        &self.0
    }

    pub fn get(&self, revision: Revision) -> Option<&RowSummary> {
        Some(&self.0[self.position(revision).ok()?])
    }

    /// The last change of the formal version, if it is a removal.
    pub fn deletion(&self) -> Option<&RowSummary> {
        self.0.iter().rfind(|row| row.gray.is_none()).filter(|row| row.is_removal())
    }

    /// Adds a row. The row before it in its series is not current any more.
    pub fn insert(&mut self, row: RowSummary) {
        self.remove(row.revision);
        let at = self.0.partition_point(|other| other.revision < row.revision);
        if let Some(replaced) = self.0[..at].iter_mut().rfind(|other| other.gray == row.gray) {
            replaced.is_current = false;
        }
        // Most configs have one or two rows, and a `Vec` would start with room for four.
        self.0.reserve_exact(1);
        self.0.insert(at, row);
    }

    pub fn remove(&mut self, revision: Revision) -> Option<RowSummary> {
        let row = self.0.remove(self.position(revision).ok()?);
        self.0.shrink_to(2 * self.0.len());
        Some(row)
    }

    pub fn set_current(&mut self, revision: Revision, is_current: bool) {
        if let Ok(at) = self.position(revision) {
            self.0[at].is_current = is_current;
        }
    }

    /// `None` if all rows are current.
    pub fn past(&self) -> Option<Past> {
        let oldest = self.0.iter().position(|row| !row.is_current)?;
        let newest = self.0.last()?;
        let mut bytes = 0;
        for (at, row) in self.0.iter().enumerate().filter(|(_, row)| !row.is_current) {
            let is_shared = self.0.get(at + 1).is_some_and(|next| row.passes_content_to(next));
            bytes += if is_shared { u64::from(row.other_bytes) } else { row.bytes() };
        }
        Some(Past {
            bytes,
            rows: self.0.len(),
            is_deleted: newest.is_removal() && self.0.iter().all(|row| !row.is_current),
            since: self.0.get(oldest + 1).unwrap_or(newest).revision,
            aging_since_ms: self.first_to_expire().map(|(since_ms, _)| since_ms),
        })
    }

    /// The row that expires first, and the time from which its age counts.
    pub fn first_to_expire(&self) -> Option<(u64, Revision)> {
        let mut grays: BTreeMap<&GrayName, Vec<&RowSummary>> = BTreeMap::new();
        for row in &self.0 {
            if let Some(name) = &row.gray {
                grays.entry(name).or_default().push(row);
            }
        }
        let formal = self.aging_row(self.0.iter().filter(|row| row.gray.is_none()));
        grays.values().filter_map(|rows| self.aging_row(rows.iter().copied())).chain(formal).min()
    }

    /// The age of a row counts from the change that replaced it. The last [`HISTORY_VERSIONS_KEPT`]
    /// rows of a series do not age until the series ends.
    fn aging_row<'a>(
        &'a self,
        mut series: impl DoubleEndedIterator<Item = &'a RowSummary> + Clone,
    ) -> Option<(u64, Revision)> {
        let first = series.clone().next()?;
        let last = series.clone().next_back()?;
        let cause = if series.clone().nth(HISTORY_VERSIONS_KEPT).is_some() {
            series.nth(1)?
        } else if last.is_removal() {
            last
        } else if last.gray.is_some() && !last.is_current {
            // A gray version that became the formal one has no removal. It ended with the newest
            // change at the latest.
            self.0.last()?
        } else {
            return None;
        };
        Some((cause.at_ms, first.revision))
    }

    fn position(&self, revision: Revision) -> Result<usize, usize> {
        self.0.binary_search_by_key(&revision, |row| row.revision)
    }
}

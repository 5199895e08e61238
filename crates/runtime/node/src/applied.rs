//! How far the planes have applied the log, and the changed rows that are not yet on their way to
//! the disk.
//!
//! Rows leave only together with the index of the last entry that they contain, so the state tables
//! always hold a prefix of the log.

use crate::{DiskJob, outbox::Outbox, planes::Plane};
use base::{Deferred, LogIndex, Row};

/// Progress of the planes in reading the tables of a snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reload {
    ReadingRows,
    BuildingViews,
}

pub(crate) struct AppliedState {
    index: LogIndex,
    /// Last log index whose rows were handed to the disk.
    flushed: LogIndex,
    rows: Vec<Deferred<Row>>,
    needs_checkpoint: bool,
    reload: Option<Reload>,
}

impl AppliedState {
    pub(crate) fn new(index: LogIndex) -> Self {
        Self { index, flushed: index, rows: Vec::new(), needs_checkpoint: false, reload: None }
    }

    /// Index of the entry that is being applied, or else of the last applied one.
    pub(crate) fn index(&self) -> LogIndex {
        self.index
    }

    pub(crate) fn begin_entry(&mut self, index: LogIndex) {
        assert!(index > self.index, "entry {index} applied after {}", self.index);
        self.index = index;
    }

    /// Marks all entries up to this index as applied.
    pub(crate) fn advance(&mut self, index: LogIndex) {
        assert!(index >= self.index, "the log went back from {} to {index}", self.index);
        self.index = index;
    }

    /// Adds changed rows of a plane to those that the next flush writes.
    pub(crate) fn add_rows<P: Plane>(&mut self, rows: Vec<impl Into<Deferred<Row>>>) {
        let on_disk = |row: Row| Row { table: P::table_on_disk(row.table), ..row };
        self.rows.extend(rows.into_iter().map(|row| row.into().map(on_disk)));
    }

    pub(crate) fn rows_len(&self) -> usize {
        self.rows.len()
    }

    /// Takes the rows of a node that has no disk to flush them to.
    pub(crate) fn take_rows(&mut self) -> Vec<Row> {
        self.rows.drain(..).map(Deferred::into_value).collect()
    }

    /// Makes the next flush durable at once.
    pub(crate) fn require_checkpoint(&mut self) {
        self.needs_checkpoint = true;
    }

    /// Hands the rows of all entries applied since the last call to the disk, in one output.
    pub(crate) fn flush(&mut self, outbox: &mut Outbox) {
        if self.index > self.flushed {
            self.flushed = self.index;
            let rows = std::mem::take(&mut self.rows);
            outbox.disk(DiskJob::Tables { applied: self.index, rows });
            if std::mem::take(&mut self.needs_checkpoint) {
                outbox.disk(DiskJob::Checkpoint);
            }
        }
    }

    /// Continues from a snapshot that has replaced the state tables. Older rows must not be written
    /// over it.
    pub(crate) fn begin_reload(&mut self, index: LogIndex) {
        self.rows.clear();
        self.index = index;
        self.flushed = index;
        self.reload = Some(Reload::ReadingRows);
    }

    pub(crate) fn is_reloading(&self) -> bool {
        self.reload.is_some()
    }

    pub(crate) fn all_rows_reloaded(&mut self) {
        assert!(self.is_reloading(), "no snapshot is being read");
        self.reload = Some(Reload::BuildingViews);
    }

    /// Ends a reload that has read all rows. Returns whether there was one.
    pub(crate) fn finish_reload(&mut self) -> bool {
        self.reload.take_if(|reload| *reload == Reload::BuildingViews).is_some()
    }
}

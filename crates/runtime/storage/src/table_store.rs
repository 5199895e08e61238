//! The part of the disk that can lag behind the log.

use crate::{
    Damage, Error, KeyValue, Range, SnapshotReader,
    disk::{CLOSED, Shared},
    snapshot::SnapshotProgress,
    tables::{self, Tables},
    warm_start::WarmStart,
};
use base::Row;
use std::sync::Arc;

/// The state tables and the warm-start snapshot.
#[derive(Debug)]
pub struct TableStore {
    /// `None` only after a failed [`Self::reopen`].
    tables: Option<Tables>,
    warm_start: WarmStart,
    /// Progress of a snapshot that is being received.
    incoming: Option<SnapshotProgress>,
    is_reclaim_urgent: bool,
    damage: Damage,
    shared: Arc<Shared>,
}

impl TableStore {
    pub(crate) fn new(tables: Tables, shared: Arc<Shared>) -> Self {
        let warm_start = WarmStart::new(shared.area.clone());
        Self {
            tables: Some(tables),
            warm_start,
            incoming: None,
            is_reclaim_urgent: false,
            damage: Damage::default(),
            shared,
        }
    }

    /// A handle that tells whether a read has found damage, on any thread.
    #[must_use]
    pub fn damage(&self) -> Damage {
        self.damage.clone()
    }

    /// Reopens the tables after [`Error::Full`], and returns their applied index. Rows applied
    /// since the last checkpoint may be lost. A received snapshot is kept only if it was complete
    /// before the last checkpoint.
    ///
    /// # Errors
    /// As [`Self::apply_rows`]. After [`Error::Full`], the call can be repeated.
    pub fn reopen(&mut self) -> Result<u64, Error> {
        self.shared.change(|| {
            self.tables = None;
            self.incoming = self.incoming.filter(SnapshotProgress::is_durable);
            let tables = Tables::open(&self.shared.area)?;
            let applied = tables.applied()?;
            if applied < self.shared.marks.get().checkpoint {
                return Err(Error::corrupt(tables::FILE, "an acknowledged write is missing"));
            }
            self.tables = Some(tables);
            Ok(applied)
        })
    }

    /// Changes rows of the state tables. The changes are visible immediately, and durable after the
    /// next [`Self::checkpoint`]. After a crash, rows and applied index are those of the last
    /// checkpoint.
    ///
    /// # Errors
    /// [`Error::Full`], [`Error::SyncFailed`], [`Error::Corrupt`], [`Error::Io`].
    pub fn apply_rows<'a>(
        &mut self,
        applied: u64,
        rows: impl IntoIterator<Item = &'a Row>,
    ) -> Result<(), Error> {
        self.change(|tables| tables.apply(applied, rows))
    }

    /// Makes the state tables durable and returns their applied index.
    ///
    /// # Errors
    /// As [`Self::apply_rows`].
    pub fn checkpoint(&mut self) -> Result<u64, Error> {
        let applied = self.change(|tables| tables.checkpoint())?;
        self.shared.marks.update(|marks| marks.checkpoint = applied);
        if let Some(incoming) = &mut self.incoming {
            incoming.mark_durable();
        }
        Ok(applied)
    }

    /// Makes the next [`Self::reclaim_space`] act as on a full disk, where even a small gain
    /// justifies the work.
    pub fn urge_reclaim(&mut self) {
        self.is_reclaim_urgent = true;
    }

    /// Returns free pages to the file system, if there are enough to justify the work. Rows move
    /// within the file, so there need not be room for a copy. Does nothing while a
    /// [`SnapshotReader`] exists, because it may still need these pages. Damaged tables are left as
    /// they are.
    ///
    /// # Errors
    /// As [`Self::apply_rows`].
    pub fn reclaim_space(&mut self) -> Result<(), Error> {
        let is_urgent =
            std::mem::take(&mut self.is_reclaim_urgent) || !self.shared.area.has_reserve();
        // Without a running transfer, staged rows are the remains of one that a crash or a full
        // disk has ended.
        if self.incoming.is_none() && self.opened()?.has_staged_rows()? {
            self.abandon_install()?;
        }
        let damage = self.damage();
        match self.change(|tables| tables.reclaim_space(is_urgent, &damage)) {
            Err(Error::Damaged { .. }) => Ok(()),
            result => result,
        }
    }

    /// Reads one row.
    ///
    /// # Errors
    /// [`Error::Damaged`] if its checksum is wrong.
    pub fn get(&self, table: u8, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        self.damage.watch(|| self.opened()?.get(table, key))
    }

    /// Reads a range of rows from one table.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if a checksum is wrong. The node must then stop, because it cannot load
    /// its state.
    pub fn range(&self, range: &Range) -> Result<Vec<KeyValue>, Error> {
        self.opened()?.range(range)
    }

    /// Starts a new warm-start snapshot. The previous one remains until
    /// [`Self::finish_warm_start`]. The snapshot is not durable; all or parts of it may be lost.
    ///
    /// # Errors
    /// [`Error::SyncFailed`]; or [`Error::Full`] and [`Error::Io`], which do not affect other data.
    pub fn begin_warm_start(&mut self) -> Result<(), Error> {
        self.warm_start.begin()
    }

    /// Appends a piece to the snapshot started by [`Self::begin_warm_start`]. Pieces can still be
    /// appended after [`Self::finish_warm_start`].
    ///
    /// # Errors
    /// As [`Self::begin_warm_start`], and if the snapshot would exceed
    /// [`crate::WARM_START_BYTES_MAX`]. The piece is then not stored.
    pub fn append_warm_start(&mut self, piece: &[u8]) -> Result<(), Error> {
        self.warm_start.add(piece)
    }

    /// Replaces the previous warm-start snapshot with the new one.
    ///
    /// # Errors
    /// As [`Self::begin_warm_start`]. One of the two snapshots remains.
    pub fn finish_warm_start(&mut self) -> Result<(), Error> {
        self.warm_start.complete()
    }

    /// Pieces of the last complete warm-start snapshot, oldest first, up to the first damaged one.
    /// An unreadable snapshot has none.
    ///
    /// # Errors
    /// [`Error::SyncFailed`].
    pub fn read_warm_start(&self) -> Result<Vec<Vec<u8>>, Error> {
        match self.warm_start.read() {
            Err(error @ Error::SyncFailed { .. }) => Err(error),
            result => Ok(result.unwrap_or_default()),
        }
    }

    /// Opens a consistent view of the state tables, to send it to a peer.
    ///
    /// # Errors
    /// [`Error::Damaged`] if this read or an earlier one has found damage.
    pub fn snapshot_reader(&self) -> Result<SnapshotReader, Error> {
        self.damage.check()?;
        let tables = self.opened()?;
        // The index matches the rows although they are read separately, because writes need
        // `&mut self`.
        self.damage.watch(|| {
            Ok(SnapshotReader::new(
                tables.view()?,
                tables.applied()?,
                tables.digest(),
                self.damage(),
            ))
        })
    }

    /// Starts to receive a snapshot from the leader, and discards an earlier incomplete one.
    ///
    /// # Errors
    /// As [`Self::apply_rows`].
    pub fn begin_install(&mut self) -> Result<(), Error> {
        self.abandon_install()?;
        self.incoming = Some(SnapshotProgress::default());
        Ok(())
    }

    /// Discards the received part of a snapshot.
    ///
    /// # Errors
    /// As [`Self::apply_rows`].
    pub fn abandon_install(&mut self) -> Result<(), Error> {
        self.incoming = None;
        self.change(|tables| tables.discard_install())
    }

    /// Stores the next piece of a snapshot. Returns `true` after the last one. The complete
    /// snapshot survives a [`Self::reopen`] only after the next checkpoint.
    ///
    /// # Errors
    /// [`Error::Piece`] if the piece is invalid, or as [`Self::apply_rows`].
    pub fn install_piece(&mut self, piece: &[u8]) -> Result<bool, Error> {
        let mut incoming =
            self.incoming.ok_or(Error::Piece { number: 0, why: "no transfer is running" })?;
        let rows = incoming.accept(piece)?;
        self.change(|tables| tables.install_rows(&rows))?;
        self.incoming = Some(incoming);
        Ok(incoming.is_complete())
    }

    /// First half of installing a snapshot: replaces the tables with the received rows, durably.
    /// [`crate::LogStore::install`] must follow. After a crash between the two,
    /// [`crate::Disk::open`] replaces the log.
    ///
    /// After [`Error::Full`] and [`Self::reopen`], the call can be repeated, provided that a
    /// [`Self::checkpoint`] had made the complete snapshot durable.
    ///
    /// # Errors
    /// [`Error::Piece`] if pieces are missing, or as [`Self::apply_rows`].
    pub fn install(&mut self, index: u64, snapshot: &[u8]) -> Result<(), Error> {
        let is_complete = self.incoming.is_some_and(|incoming| incoming.is_complete());
        self.change(|tables| {
            if tables.installed()?.is_some_and(|installed| installed.index == index) {
                return Ok(());
            }
            if !is_complete {
                return Err(Error::Piece { number: 0, why: "the last piece is missing" });
            }
            tables.finish_install(index, snapshot)
        })?;
        self.shared.marks.update(|marks| marks.checkpoint = index);
        self.incoming = None;
        Ok(())
    }

    fn opened(&self) -> Result<&Tables, Error> {
        self.tables.as_ref().ok_or(CLOSED)
    }

    fn change<T>(
        &mut self,
        change: impl FnOnce(&mut Tables) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.shared.change(|| change(self.tables.as_mut().ok_or(CLOSED)?))
    }
}

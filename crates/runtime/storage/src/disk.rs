//! The persistent state of one node: the log, the tables and the warm-start snapshot.

use crate::{
    Error, KeyValue, Location, Range, SnapshotReader,
    area::Area,
    commit_marks::{CommitMarks, Marks},
    log::Log,
    snapshot::SnapshotProgress,
    tables::Tables,
    warm_start::WarmStart,
};
use base::{LogIndex, LogWrite, RecoveredLog, Row};

pub(crate) const IDENTITY: &str = "identity";

/// Names of the log in builds whose entries this build would misread, or apply by other rules.
const OUTDATED_LOGS: [&str; 3] = ["raft.redb", "log.redb", "log-3.redb"];

/// Durable state found when the disk was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// The Raft log.
    pub log: RecoveredLog,
    /// Identity of the node; see [`Disk::set_identity`].
    pub identity: Option<Vec<u8>>,
}

/// The persistent state of one node.
///
/// Methods that change it take `&mut self`, so changes happen one at a time, in order.
#[derive(Debug)]
pub struct Disk {
    area: Area,
    warm_start: WarmStart,
    /// `None` only after a failed [`Disk::reopen`].
    open: Option<Open>,
    /// Progress of a snapshot that is being received.
    incoming: Option<SnapshotProgress>,
    /// A fatal error. All later changes fail with it.
    stopped: Option<Error>,
}

#[derive(Debug)]
struct Open {
    log: Log,
    tables: Tables,
    commit_marks: CommitMarks,
    marks: Marks,
    /// See [`Disk::warning`].
    lacked_marks: bool,
}

impl Open {
    /// Updates the commit marks. Call this method after a durable change, before acknowledging it.
    fn record_marks(&mut self, checkpoint: Option<u64>) {
        self.marks.log = self.log.sequence();
        self.marks.checkpoint = checkpoint.unwrap_or(self.marks.checkpoint);
        self.commit_marks.write(self.marks);
    }
}

impl Disk {
    /// Opens or creates the files of a node, verifies all pages and reads the durable state.
    ///
    /// # Errors
    /// [`Error::InUse`], `Error::Outdated`, `Error::Unfinished`, [`Error::Version`], [`Error::Corrupt`], [`Error::Full`],
    /// `Error::SyncFailed`, [`Error::Io`].
    pub fn open(place: Location) -> Result<(Self, Recovered), Error> {
        let area = Area::open(place)?;
        // Decided by the name, because opening a file of redb already writes to it.
        if OUTDATED_LOGS.iter().any(|name| area.exists(name)) && !area.exists(crate::log::FILE) {
            return Err(Error::Outdated);
        }
        if area.is_half_restored() {
            // A restore writes no commit marks, so with them a node has run here.
            if area.exists(crate::commit_marks::FILE) {
                return Err(Error::corrupt(crate::log::FILE, "it is missing"));
            }
            return Err(Error::Unfinished);
        }
        area.hold_reserve();
        let (open, recovered) = open_files(&area)?;
        let warm_start = WarmStart::new(area.clone());
        Ok((Self { area, warm_start, open: Some(open), incoming: None, stopped: None }, recovered))
    }

    /// Damage that was found at the start and does not prevent it. The commit marks are written without an fsync, so a power
    /// failure can damage them on a healthy disk.
    #[must_use]
    pub fn warning(&self) -> Option<&'static str> {
        self.open.as_ref()?.lacked_marks.then_some(
            "the file `witness` in the data directory was missing or damaged, so this start could not check that the log has all acknowledged writes. If the directory was copied or repaired and the other members are running, start this node with an empty directory instead",
        )
    }

    /// Reopens both files after [`Error::Full`] and reads the durable state. Unacknowledged changes and rows applied
    /// since the last checkpoint may be lost. A received snapshot is kept only if it was complete before the last
    /// checkpoint ([`Disk::install_piece`] returned `true`).
    ///
    /// # Errors
    /// As [`Disk::open`]. [`Error::Full`] means that there is still no space, and the call can be repeated. After a
    /// fatal error it returns that error again, and the node must stop.
    pub fn reopen(&mut self) -> Result<Recovered, Error> {
        if let Some(error) = &self.stopped {
            return Err(error.clone());
        }
        self.open = None;
        self.incoming = self.incoming.take().filter(SnapshotProgress::is_durable);
        let (open, recovered) = open_files(&self.area).map_err(|error| self.record_error(error))?;
        self.open = Some(open);
        Ok(recovered)
    }

    /// Appends to the Raft log. All writes are one atomic group with one fsync, durable on return.
    /// `LogWrite::install` is ignored here; use [`Disk::install`] for such a write.
    ///
    /// # Errors
    /// [`Error::Full`], [`Error::SyncFailed`], [`Error::Corrupt`], [`Error::Io`]. The writes must not be acknowledged.
    pub fn append(&mut self, writes: &[LogWrite]) -> Result<(), Error> {
        self.change(|open| {
            open.log.append(writes, None)?;
            open.record_marks(None);
            Ok(())
        })
    }

    /// Changes rows of the state tables. The changes are visible immediately, and durable after the next
    /// [`Disk::checkpoint`]. After a crash, rows and applied index are those of the last checkpoint.
    ///
    /// # Errors
    /// As [`Disk::append`].
    pub fn apply_rows<'a>(
        &mut self,
        applied: u64,
        rows: impl IntoIterator<Item = &'a Row>,
    ) -> Result<(), Error> {
        self.change(|open| open.tables.apply(applied, rows))
    }

    /// Makes the state tables durable and returns their applied index.
    ///
    /// # Errors
    /// As [`Disk::append`].
    pub fn checkpoint(&mut self) -> Result<u64, Error> {
        let applied = self.change(|open| {
            let applied = open.tables.checkpoint()?;
            open.record_marks(Some(applied));
            Ok(applied)
        })?;
        if let Some(incoming) = &mut self.incoming {
            incoming.mark_durable();
        }
        Ok(applied)
    }

    /// Index after which the entries of the log begin.
    ///
    /// # Errors
    /// [`Error::Full`] after a failed [`Disk::reopen`].
    pub fn compacted(&self) -> Result<LogIndex, Error> {
        Ok(LogIndex(self.opened()?.log.compacted()))
    }

    /// Reads one row.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if its checksum is wrong. The node must then stop.
    pub fn get(&self, table: u8, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        self.opened()?.tables.get(table, key)
    }

    /// Reads a range of rows from one table.
    ///
    /// # Errors
    /// As [`Disk::get`].
    pub fn range(&self, range: &Range) -> Result<Vec<KeyValue>, Error> {
        self.opened()?.tables.range(range)
    }

    /// Stores the identity of the node, durably.
    ///
    /// # Errors
    /// As [`Disk::append`].
    pub fn set_identity(&mut self, identity: &[u8]) -> Result<(), Error> {
        self.set_value(IDENTITY, identity)
    }

    /// Stores the identity of the node and changes the log, atomically and durably.
    ///
    /// # Errors
    /// As [`Disk::append`].
    pub fn append_as(&mut self, identity: &[u8], write: &LogWrite) -> Result<(), Error> {
        self.change(|open| {
            open.log.append(std::slice::from_ref(write), Some((IDENTITY, identity)))?;
            open.record_marks(None);
            Ok(())
        })
    }

    /// Stores a small named value, durably.
    ///
    /// # Errors
    /// As [`Disk::append`].
    pub fn set_value(&mut self, name: &str, bytes: &[u8]) -> Result<(), Error> {
        self.change(|open| {
            open.log.append(&[], Some((name, bytes)))?;
            open.record_marks(None);
            Ok(())
        })
    }

    /// Reads a small named value.
    ///
    /// # Errors
    /// As [`Disk::get`].
    pub fn value(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.opened()?.log.value(name))
    }

    /// Starts a new warm-start snapshot. The previous one remains until
    /// [`Disk::finish_warm_start`]. The snapshot is not durable; all or parts of it may be lost.
    ///
    /// # Errors
    /// [`Error::Full`] or [`Error::Io`], which do not affect other data.
    pub fn begin_warm_start(&mut self) -> Result<(), Error> {
        self.warm_start.begin()
    }

    /// Appends a piece to the snapshot started by [`Disk::begin_warm_start`]. Pieces can still be
    /// appended after [`Disk::finish_warm_start`].
    ///
    /// # Errors
    /// As [`Disk::begin_warm_start`], and if the snapshot would exceed
    /// [`crate::WARM_START_BYTES_MAX`]. The piece is then not stored.
    pub fn append_warm_start(&mut self, piece: &[u8]) -> Result<(), Error> {
        self.warm_start.add(piece)
    }

    /// Replaces the previous warm-start snapshot with the new one.
    ///
    /// # Errors
    /// As [`Disk::begin_warm_start`].
    pub fn finish_warm_start(&mut self) -> Result<(), Error> {
        self.warm_start.complete()
    }

    /// Pieces of the last complete warm-start snapshot, oldest first, up to the first damaged one.
    #[must_use]
    pub fn read_warm_start(&self) -> Vec<Vec<u8>> {
        self.warm_start.read().unwrap_or_default()
    }

    /// Whether the disk is too full to hold the reserve ([`crate::RESERVE_BYTES`]). The node then
    /// rejects writes and checks again later.
    #[must_use]
    pub fn free_space_low(&self) -> bool {
        // Space may have been freed, so this tries to allocate the reserve again.
        !self.area.hold_reserve()
    }

    /// Opens a consistent view of the state tables, to send it to a peer.
    ///
    /// # Errors
    /// As [`Disk::get`].
    pub fn snapshot_reader(&self) -> Result<SnapshotReader, Error> {
        let (view, applied, rows) = self.opened()?.tables.view()?;
        Ok(SnapshotReader::new(view, applied, rows))
    }

    /// Starts to receive a snapshot from the leader, and discards an earlier incomplete one.
    ///
    /// # Errors
    /// As [`Disk::append`].
    pub fn begin_install(&mut self) -> Result<(), Error> {
        self.abandon_install()?;
        self.incoming = Some(SnapshotProgress::default());
        Ok(())
    }

    /// Discards the received part of a snapshot.
    ///
    /// # Errors
    /// As [`Disk::append`].
    pub fn abandon_install(&mut self) -> Result<(), Error> {
        self.incoming = None;
        self.change(|open| open.tables.discard_install())
    }

    /// Stores the next piece of a snapshot. Returns `true` after the last one. The complete snapshot survives a
    /// [`Disk::reopen`] only after the next checkpoint.
    ///
    /// # Errors
    /// [`Error::Piece`] if the piece is invalid, or as [`Disk::append`].
    pub fn install_piece(&mut self, piece: &[u8]) -> Result<bool, Error> {
        let mut incoming =
            self.incoming.ok_or(Error::Piece { number: 0, why: "no transfer is running" })?;
        let rows = incoming.accept(piece)?;
        self.change(|open| open.tables.install_rows(&rows))?;
        self.incoming = Some(incoming);
        Ok(incoming.is_complete())
    }

    /// Replaces the state tables and the whole log with the received snapshot, durably.
    pub(crate) fn finish_install(&mut self, index: u64, snapshot: &[u8]) -> Result<(), Error> {
        let is_complete = self.incoming.is_some_and(|incoming| incoming.is_complete());
        self.change(|open| {
            let installed = open.tables.installed()?;
            if installed.is_none_or(|installed| installed.index != index) {
                if !is_complete {
                    return Err(Error::Piece { number: 0, why: "the last piece is missing" });
                }
                open.tables.finish_install(index, snapshot)?;
            }
            // If the node crashes after replacing the tables but before replacing the log,
            // `open_files` replaces the log at the next start.
            if open.log.compacted() < index {
                open.log.restart_after(index, snapshot)?;
            }
            open.record_marks(Some(index));
            Ok(())
        })?;
        self.incoming = None;
        Ok(())
    }

    /// Replaces the state tables and the whole log with the received snapshot, durably. Then
    /// applies the rest of `write` as [`Disk::append`] does. After a crash, either both tables and
    /// log are replaced or neither is. After [`Error::Full`] and a [`Disk::reopen`], the call can
    /// be repeated, provided that a [`Disk::checkpoint`] had made the complete snapshot durable.
    ///
    /// # Errors
    /// [`Error::Piece`] if pieces are missing or the write installs no snapshot, or as [`Disk::append`].
    pub fn install(&mut self, write: &LogWrite) -> Result<(), Error> {
        let install = write.install.as_ref();
        let (LogIndex(index), snapshot) =
            install.ok_or(Error::Piece { number: 0, why: "the write installs nothing" })?;
        self.finish_install(*index, snapshot)?;
        self.append(std::slice::from_ref(write))
    }

    fn opened(&self) -> Result<&Open, Error> {
        // Closed files are reported as a full disk, because `open` is `None` only after a failed
        // `reopen`, which is called only after the disk was full.
        self.open.as_ref().ok_or(Error::Full { file: "the data directory" })
    }

    fn change<T>(&mut self, f: impl FnOnce(&mut Open) -> Result<T, Error>) -> Result<T, Error> {
        if let Some(error) = &self.stopped {
            return Err(error.clone());
        }
        let open = self.open.as_mut().ok_or(Error::Full { file: "the data directory" })?;
        f(open).map_err(|error| self.record_error(error))
    }

    fn record_error(&mut self, error: Error) -> Error {
        match &error {
            Error::SyncFailed { .. } | Error::Corrupt { .. } | Error::Io { .. } => {
                self.stopped.get_or_insert(error).clone()
            }
            Error::Full { .. }
            | Error::InUse { .. }
            | Error::Outdated
            | Error::Unfinished
            | Error::NotEmpty { .. }
            | Error::Version { .. }
            | Error::Piece { .. } => error,
        }
    }
}

fn open_files(area: &Area) -> Result<(Open, Recovered), Error> {
    let commit_marks = CommitMarks::open(area)?;
    let stored_marks = commit_marks.read();
    let acknowledged = stored_marks.unwrap_or_default();
    // Checked first, because opening would create empty files in place of the lost ones.
    if acknowledged.log > 0 && area.log_file().is_none() {
        return Err(Error::corrupt(crate::log::FILE, "it is missing"));
    }
    if acknowledged.checkpoint > 0 && !area.exists(crate::tables::FILE) {
        return Err(Error::corrupt(crate::tables::FILE, "it is missing"));
    }
    let (mut log, mut entries) = Log::open(area, acknowledged.log)?;
    let tables = Tables::open(area)?;
    let marks = Marks { log: log.sequence(), checkpoint: tables.applied()? };
    if marks.checkpoint < acknowledged.checkpoint {
        return Err(Error::corrupt(crate::tables::FILE, "an acknowledged write is missing"));
    }
    if let Some(installed) = tables.installed()?
        && installed.index > log.compacted()
    {
        log.restart_after(installed.index, &installed.snapshot)?;
        entries.clear();
    }
    let recovered = Recovered {
        log: RecoveredLog {
            hard_state: log.hard_state(),
            snapshot: log.snapshot(),
            entries,
            applied: LogIndex(tables.applied()?),
        },
        identity: log.value(IDENTITY),
    };
    // The first group creates the log, and has no mark.
    let lacked_marks = stored_marks.is_none() && marks.log > 1;
    Ok((Open { log, tables, commit_marks, marks, lacked_marks }, recovered))
}

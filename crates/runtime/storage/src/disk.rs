//! The persistent state of one node: opening it, and checking that the log and the tables belong
//! together.

use crate::{
    Error, Location, LogStore, Preview, TableStore, area::Area, commit_marks::CommitMarks,
    log::Log, tables::Tables,
};
use base::{LogIndex, RecoveredLog};
use std::sync::{Arc, OnceLock};

/// Name of the value with the identity of the node.
pub const IDENTITY: &str = "identity";

/// Names of the log in builds whose entries this build would misread, or apply by other rules.
const OUTDATED_LOGS: [&str; 3] = ["raft.redb", "log.redb", "log-3.redb"];

/// Durable state found when the disk was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// The Raft log.
    pub log: RecoveredLog,
    /// Identity of the node; see [`LogStore::set_identity`].
    pub identity: Option<Vec<u8>>,
}

/// The persistent state of one node. Its two parts can be moved to different threads.
#[derive(Debug)]
pub struct Disk {
    /// The consensus log, and small named values.
    pub log: LogStore,
    /// The state tables, and the warm-start snapshot.
    pub tables: TableStore,
    /// See [`Disk::warning`].
    lacked_marks: bool,
}

impl Disk {
    /// Opens or creates the files of a node, verifies all pages and rows, and reads the durable
    /// state.
    ///
    /// # Errors
    /// [`Error::InUse`], `Error::Outdated`, `Error::Unfinished`, [`Error::Version`],
    /// [`Error::Corrupt`], [`Error::Full`], `Error::SyncFailed`, [`Error::Io`].
    pub fn open(place: Location) -> Result<(Self, Recovered), Error> {
        Self::open_checked(place, |_| Ok(()))
    }

    /// Like [`Self::open`], but first lets `check` refuse existing files, before any is changed.
    ///
    /// # Errors
    /// As [`Self::open`], and those of `check`.
    pub fn open_checked(
        place: Location,
        check: impl FnOnce(&Preview) -> Result<(), Error>,
    ) -> Result<(Self, Recovered), Error> {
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
        let is_used = area.exists(crate::log::FILE) && area.exists(crate::tables::FILE);
        let preview = is_used.then(|| Preview::open(&area)).transpose()?;
        if let Some(preview) = &preview {
            check(preview)?;
        }
        area.prepare_start();
        Self::open_files(area, preview)
    }

    /// The reserve, which the log and the tables share.
    #[must_use]
    pub fn reserve(&self) -> Reserve {
        Reserve(self.log.shared.area.clone())
    }

    fn open_files(area: Area, preview: Option<Preview>) -> Result<(Self, Recovered), Error> {
        let (marks, stored_marks) = CommitMarks::open(&area)?;
        let acknowledged = stored_marks.unwrap_or_default();
        // Checked first, because opening would create empty files in place of the lost ones.
        if acknowledged.log > 0 && area.log_file().is_none() {
            return Err(Error::corrupt(crate::log::FILE, "it is missing"));
        }
        if acknowledged.checkpoint > 0 && !area.exists(crate::tables::FILE) {
            return Err(Error::corrupt(crate::tables::FILE, "it is missing"));
        }
        let (mut log, mut entries) = Log::open(&area, acknowledged.log)?;
        let tables = preview.map_or_else(|| Tables::open(&area), Preview::accept)?;
        // The first group creates the log, and has no mark.
        let lacked_marks = stored_marks.is_none() && log.sequence() > 1;
        let applied = tables.applied()?;
        if applied < acknowledged.checkpoint {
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
                applied: LogIndex(applied),
            },
            identity: log.value(IDENTITY),
        };
        let shared = Arc::new(Shared { area, marks, fatal: OnceLock::new() });
        let log = LogStore::new(log, Arc::clone(&shared));
        let tables = TableStore::new(tables, shared);
        Ok((Self { log, tables, lacked_marks }, recovered))
    }

    /// Damage that was found at the start and does not prevent it. The commit marks are written
    /// without an fsync, so a power failure can damage them on a healthy disk.
    #[must_use]
    pub fn warning(&self) -> Option<&'static str> {
        self.lacked_marks.then_some(
            "the file `witness` in the data directory was missing or damaged, so this start could not check that the log has all acknowledged writes. If the directory was copied or repaired and the other members are running, start this node with an empty directory instead",
        )
    }
}

/// Error of a store whose files are closed. That happens only if they could not be reopened on a
/// full disk.
pub(crate) const CLOSED: Error = Error::Full { file: "the data directory" };

/// State that the log and the tables have in common.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) area: Area,
    pub(crate) marks: CommitMarks,
    fatal: OnceLock<Error>,
}

impl Shared {
    /// Runs a change of the files. After a fatal error in either store, all later changes fail with
    /// it.
    pub(crate) fn change<T>(&self, change: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        if let Some(error) = self.fatal.get() {
            return Err(error.clone());
        }
        change().map_err(|error| self.record_error(error))
    }

    fn record_error(&self, error: Error) -> Error {
        match &error {
            Error::SyncFailed { .. } | Error::Corrupt { .. } | Error::Io { .. } => {
                self.fatal.get_or_init(|| error).clone()
            }
            Error::Full { .. }
            | Error::Damaged { .. }
            | Error::InUse { .. }
            | Error::Outdated
            | Error::Unfinished
            | Error::NotEmpty { .. }
            | Error::Version { .. }
            | Error::Piece { .. } => error,
        }
    }
}

/// Disk space that is set aside for the time when the disk is full: [`crate::RESERVE_BYTES`].
#[derive(Clone, Debug)]
pub struct Reserve(pub(crate) Area);

impl Reserve {
    /// Whether the space is still set aside. If not, the disk is nearly full.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.0.has_reserve()
    }

    /// Sets the space aside again, if enough is free.
    pub fn renew(&self) {
        self.0.hold_reserve();
    }
}

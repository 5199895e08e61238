//! Reads the files of any release without changing them, so that they can be converted.

use crate::{
    Error, KeyValue, Location, Range, StoredLog,
    area::Area,
    commit_marks::{self, CommitMarks, Marks},
    log::Log,
    overlay::Overlay,
    tables::{self, Tables},
};
use base::RecoveredLog;

/// The files of a stopped node. They stay locked while this value exists.
#[derive(Debug)]
pub struct StoppedDisk {
    area: Area,
    tables: Tables,
    format: u32,
    acknowledged: Marks,
}

impl StoppedDisk {
    /// The file of the tables.
    pub const TABLES_FILE: &str = tables::FILE;
    /// The file of the commit marks.
    pub const MARKS_FILE: &str = commit_marks::FILE;

    /// Verifies the last checkpoint. The file of the tables must exist.
    ///
    /// # Errors
    /// [`Error::InUse`], [`Error::Version`], [`Error::Corrupt`], [`Error::Io`].
    pub fn open(place: Location) -> Result<Self, Error> {
        let area = Area::open(place)?;
        let file = Overlay::new(area.file(tables::FILE)?)?;
        let (tables, format) = Tables::of_any_release(&area, Box::new(file))?;
        let marks =
            area.exists(commit_marks::FILE).then(|| CommitMarks::open(&area)).transpose()?;
        let acknowledged = marks.and_then(|(_, stored)| stored).unwrap_or_default();
        if tables.applied()? < acknowledged.checkpoint {
            return Err(Error::corrupt(tables::FILE, "an acknowledged write is missing"));
        }
        Ok(Self { area, tables, format, acknowledged })
    }

    /// Format version of the tables.
    #[must_use]
    pub fn format(&self) -> u32 {
        self.format
    }

    /// Number of commits that the log must have, according to the commit marks.
    #[must_use]
    pub fn log_commits(&self) -> u64 {
        self.acknowledged.log
    }

    /// Reads the log, whose first file must exist.
    ///
    /// # Errors
    /// [`Error::Version`], [`Error::Corrupt`], [`Error::Io`].
    pub fn read_log(&self) -> Result<StoredLog, Error> {
        Log::read(&self.area, self.acknowledged.log)
    }

    /// The log as a start would find it, which completes the installation of a snapshot.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Io`].
    pub fn recover(&self, mut log: StoredLog) -> Result<RecoveredLog, Error> {
        if let Some(installed) = self.tables.installed()?
            && installed.index > log.compacted
        {
            (log.snapshot, log.entries) = (Some(installed.snapshot), Vec::new());
        }
        Ok(log.recovered(self.tables.applied()?))
    }

    /// Reads rows of the checkpoint.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Io`].
    pub fn range(&self, range: &Range) -> Result<Vec<KeyValue>, Error> {
        self.tables.range(range)
    }
}

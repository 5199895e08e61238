//! Creates the files of a node from a backup.
//!
//! A normal start creates the log file first, whereas a restore creates it last. So a directory
//! with state tables but without a log holds an interrupted restore. A node refuses to start there,
//! and the next restore overwrites the files.

use crate::{
    Error, Location,
    area::{Area, LOCK_FILE, RESERVE_FILE},
    disk::IDENTITY,
    log::{self, Log},
    tables::{self, Tables},
};
use base::{LogWrite, Row};

/// Files that do not prevent a restore: those that an interrupted restore can leave behind, and the
/// directory `lost+found` of a new file system.
const REPLACED: [&str; 6] =
    [LOCK_FILE, RESERVE_FILE, tables::FILE, tables::FRESH_FILE, log::FRESH_FILE, "lost+found"];

/// The files of a new node while a backup is being restored into them.
#[derive(Debug)]
pub struct NewDisk {
    area: Area,
    tables: Tables,
}

impl NewDisk {
    /// Creates the state tables.
    ///
    /// # Errors
    /// [`Error::NotEmpty`] if the location contains anything but an interrupted restore,
    /// [`Error::InUse`], [`Error::Full`], [`Error::Io`].
    pub fn create(place: Location) -> Result<Self, Error> {
        if let Some(name) = place.other_file(&REPLACED)? {
            return Err(Error::NotEmpty { name });
        }
        let area = Area::open(place)?;
        // Check again under the directory lock, because another restore may have finished since the
        // check above.
        if let Some(name) = area.log_file() {
            return Err(Error::NotEmpty { name: name.to_owned() });
        }
        // Creating the tables file marks the directory as an unfinished restore, so that no node
        // starts here.
        area.file(tables::FILE)?;
        let tables = Tables::create(&area)?;
        Ok(Self { area, tables })
    }

    /// Stores rows of the state tables.
    ///
    /// # Errors
    /// [`Error::Full`], [`Error::SyncFailed`], [`Error::Io`].
    pub fn put(&mut self, rows: &[Row]) -> Result<(), Error> {
        self.tables.apply(0, rows)
    }

    /// Completes the restore: makes the tables durable, then creates the log. The new log contains
    /// `write`, the node's `identity` and the named `value`. `write` must compact the log up to the
    /// last index that the tables include.
    ///
    /// # Errors
    /// As [`Self::put`].
    ///
    /// # Panics
    /// If the write does not compact the log.
    pub fn finish(
        mut self,
        identity: &[u8],
        value: (&str, &[u8]),
        write: &LogWrite,
    ) -> Result<(), Error> {
        let (applied, _) = write.compact.as_ref().expect("the log starts after the tables");
        self.tables.apply(applied.0, [])?;
        self.tables.checkpoint()?;
        drop(self.tables);
        Log::create(&self.area, &[(IDENTITY, identity), value], write)
    }
}

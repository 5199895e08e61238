//! One redb file: opening, integrity check, format version and error conversion.

use crate::{
    Error,
    area::{Area, RawFile},
    backend::{Backend, FaultCell},
    error::Fault,
    record::{seal, unseal},
};
use redb::{
    Builder, Database, ReadTransaction, ReadableDatabase, TableDefinition, WriteTransaction,
};
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

/// Format version of the tables. It increases when older versions of Trine can no longer read the
/// files.
pub const FORMAT_VERSION: u32 = 2;

/// Small named records of a file.
pub(crate) const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");

const FORMAT: &str = "format";

#[derive(Debug)]
pub(crate) struct File {
    pub(crate) name: &'static str,
    database: Database,
    /// Whether redb has recovered the file from a crash, for which it verifies all pages.
    was_repaired: bool,
    pub(crate) faults: FaultCell,
}

/// Name and options of a file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FileSpec {
    pub(crate) name: &'static str,
    /// Temporary name until the file is complete.
    pub(crate) fresh: &'static str,
    pub(crate) cache_bytes: usize,
}

impl File {
    pub(crate) fn open(area: &Area, spec: FileSpec) -> Result<Self, Error> {
        if !area.exists(spec.name) {
            drop(Self::create(area, spec)?);
            area.rename(spec.fresh, spec.name)?;
        }
        Self::open_checked(area, area.file(spec.name)?, spec)?.refuse_older_format()
    }

    /// Creates an empty file under its temporary name. The caller renames it when its content is
    /// complete.
    ///
    /// redb cannot open a file whose creation was interrupted by a power failure. The temporary
    /// name keeps that case apart from real damage: if a file has its final name and cannot be
    /// opened, it has lost data.
    pub(crate) fn create(area: &Area, spec: FileSpec) -> Result<Self, Error> {
        area.file(spec.fresh)?.set_len(0).map_err(|error| Fault::of(&error).error(spec.name))?;
        let file = Self::open_as(area, area.file(spec.fresh)?, spec)?;
        file.write_format()?;
        Ok(file)
    }

    pub(crate) fn open_checked(
        area: &Area,
        raw: Box<dyn RawFile>,
        spec: FileSpec,
    ) -> Result<Self, Error> {
        catch_panic(spec.name, || {
            let mut file = Self::open_as(area, raw, spec)?;
            if !file.was_repaired {
                file.check()?;
            }
            match file.format()? {
                found if found > FORMAT_VERSION => {
                    Err(Error::Version { file: file.name, found, known: FORMAT_VERSION })
                }
                _ => Ok(file),
            }
        })
    }

    fn open_as(area: &Area, raw: Box<dyn RawFile>, spec: FileSpec) -> Result<Self, Error> {
        let faults = FaultCell::default();
        let backend = Backend::new(raw, area.clone(), faults.clone());
        let repaired = Arc::new(AtomicBool::new(false));
        let report = Arc::clone(&repaired);
        let database = Builder::new()
            .set_repair_callback(move |_| report.store(true, Ordering::Relaxed))
            .set_cache_size(spec.cache_bytes)
            .create_with_backend(backend)
            .map_err(|error| convert_error(spec.name, &faults, error.into()))?;
        Ok(Self {
            name: spec.name,
            database,
            was_repaired: repaired.load(Ordering::Relaxed),
            faults,
        })
    }

    /// Verifies the checksums of all pages, because redb does not do this when it reads a page.
    fn check(&mut self) -> Result<(), Error> {
        match self.database.check_integrity() {
            Ok(true) => Ok(()),
            Ok(false) => Err(Error::corrupt(self.name, "page checksums")),
            Err(error) => Err(convert_error(self.name, &self.faults, error.into())),
        }
    }

    pub(crate) fn format(&self) -> Result<u32, Error> {
        let bytes = self.meta(FORMAT)?.and_then(|bytes| bytes.try_into().ok());
        bytes.map(u32::from_le_bytes).ok_or(Error::corrupt(self.name, "format version"))
    }

    /// An older format can be read, but not written.
    pub(crate) fn refuse_older_format(self) -> Result<Self, Error> {
        if self.format()? < FORMAT_VERSION { Err(Error::Outdated) } else { Ok(self) }
    }

    fn write_format(&self) -> Result<(), Error> {
        let write = self.write()?;
        self.put_meta(&write, FORMAT, &FORMAT_VERSION.to_le_bytes())?;
        self.commit(write)
    }

    pub(crate) fn convert_error(&self, error: impl Into<redb::Error>) -> Error {
        convert_error(self.name, &self.faults, error.into())
    }

    pub(crate) fn read(&self) -> Result<ReadTransaction, Error> {
        self.database.begin_read().map_err(|error| self.convert_error(error))
    }

    /// Starts a transaction that is durable once committed.
    pub(crate) fn write(&self) -> Result<WriteTransaction, Error> {
        let mut write = self.database.begin_write().map_err(|error| self.convert_error(error))?;
        // Use two-phase commits, at the cost of a second fsync, so that redb reports damage in the
        // newest commit. With one phase, redb would take the damage for an interrupted commit and
        // return to the previous one. A flipped bit could then undo an acknowledged write.
        write.set_two_phase_commit(true);
        Ok(write)
    }

    pub(crate) fn commit(&self, write: WriteTransaction) -> Result<(), Error> {
        write.commit().map_err(|error| self.convert_error(error))
    }

    /// Size of the pages in use, in bytes. Reads all of them, and makes earlier commits durable.
    pub(crate) fn used_bytes(&self) -> Result<u64, Error> {
        // The pages that a commit has replaced are free only after the next durable one.
        self.commit(self.write()?)?;
        let write = self.write()?;
        let stats = write.stats().map_err(|error| self.convert_error(error))?;
        write.abort().map_err(|error| self.convert_error(error))?;
        Ok(stats.allocated_pages() * stats.page_size() as u64)
    }

    /// Moves pages to the start of the file, and cuts off its end. No transaction may be open.
    ///
    /// It reads the whole file in one step. Meanwhile, history reads and new backups wait. So do
    /// writes beyond a sixteenth of `log_size`, and the votes behind them. Nodes start at random
    /// offsets within a minute, so long compactions still overlap.
    pub(crate) fn compact(&mut self) -> Result<(), Error> {
        self.database.compact().map(drop).map_err(|error| self.convert_error(error))
    }

    pub(crate) fn put_meta(
        &self,
        write: &WriteTransaction,
        name: &str,
        value: &[u8],
    ) -> Result<(), Error> {
        let mut meta = write.open_table(META).map_err(|error| self.convert_error(error))?;
        let sealed = seal(name.as_bytes(), value);
        meta.insert(name, sealed.as_slice()).map_err(|error| self.convert_error(error))?;
        Ok(())
    }

    pub(crate) fn meta(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        let meta = match self.read()?.open_table(META) {
            Ok(meta) => meta,
            Err(redb::TableError::TableDoesNotExist(_)) => return Ok(None),
            Err(error) => return Err(self.convert_error(error)),
        };
        match meta.get(name).map_err(|error| self.convert_error(error))? {
            Some(sealed) => unseal(self.name, name.as_bytes(), sealed.value()).map(Some),
            None => Ok(None),
        }
    }
}

/// Runs a read of a file, and reports a panic as corruption: redb parses pages without verifying
/// them, and panics if they are malformed. Catching the panic is safe, because a read changes no
/// rows.
pub(crate) fn catch_panic<T>(
    name: &'static str,
    read: impl FnOnce() -> Result<T, Error>,
) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(read))
        .unwrap_or_else(|_| Err(Error::corrupt(name, "redb cannot read its tables")))
}

/// Converts a redb error. After an I/O error, redb reports nothing but "previous I/O error". So if
/// `faults` holds the original error, that one is returned.
pub(crate) fn convert_error(name: &'static str, faults: &FaultCell, error: redb::Error) -> Error {
    if let Some(fault) = faults.get() {
        return fault.error(name);
    }
    match error {
        redb::Error::UpgradeRequired(found) => {
            Error::Version { file: name, found: u32::from(found), known: FORMAT_VERSION }
        }
        // A reader has outlived `TableStore::reopen`, which is called only after the disk was full.
        redb::Error::DatabaseClosed => Error::Full { file: name },
        // The operating system reported no I/O error, so the content of the file must be damaged.
        error => Error::corrupt(name, error),
    }
}

/// Changes the format version of `tables.redb`, as a later version of the program would.
#[cfg(test)]
pub(crate) fn pretend_format(sim: &crate::SimDisk, format: u32) {
    let area = Area::open(crate::Location::Simulated(sim.clone())).unwrap();
    let spec = FileSpec { name: "tables.redb", fresh: "", cache_bytes: 1 << 20 };
    let file = File::open_as(&area, area.file(spec.name).unwrap(), spec).unwrap();
    let write = file.write().unwrap();
    file.put_meta(&write, FORMAT, &format.to_le_bytes()).unwrap();
    file.commit(write).unwrap();
}

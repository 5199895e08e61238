//! The storage backend for redb. It spreads the writeback of a file, remembers its first error, and
//! releases the reserved space when the disk is full.

use crate::{
    area::{Area, RawFile},
    error::Fault,
};
use redb::StorageBackend;
use std::{
    io,
    sync::{Arc, Mutex, MutexGuard},
};

/// Number of page writes after which the file is synced. An fsync of the log waits behind all that
/// the device has queued, and a checkpoint would otherwise queue thousands of pages at once.
/// PostgreSQL's `checkpoint_flush_after` has the same purpose.
const UNSYNCED_WRITES_MAX: usize = 64;

/// Holds the first I/O error of one file. The error is kept because redb afterwards reports only
/// "previous I/O error", without the cause.
#[derive(Clone, Debug, Default)]
pub(crate) struct FaultCell(Arc<Mutex<Option<Fault>>>);

impl FaultCell {
    pub(crate) fn get(&self) -> Option<Fault> {
        self.lock().clone()
    }

    fn note(&self, fault: Fault) {
        self.lock().get_or_insert(fault);
    }

    fn lock(&self) -> MutexGuard<'_, Option<Fault>> {
        self.0.lock().expect("lock holders never panic")
    }
}

/// One file, as used by redb.
#[derive(Debug)]
pub(crate) struct Backend {
    file: Box<dyn RawFile>,
    area: Area,
    faults: FaultCell,
    /// Locked during an fsync, because the kernel reports a failure to only one of two callers.
    unsynced_writes: Mutex<usize>,
}

impl Backend {
    pub(crate) fn new(file: Box<dyn RawFile>, area: Area, faults: FaultCell) -> Self {
        Self { file, area, faults, unsynced_writes: Mutex::default() }
    }

    fn unsynced_writes(&self) -> MutexGuard<'_, usize> {
        self.unsynced_writes.lock().expect("lock holders never panic")
    }

    /// After a failed fsync, the kernel may have dropped the unwritten pages. A read would return
    /// their old content, and another fsync would succeed. redb may not know, because it ignores
    /// the errors of some writes.
    fn check_no_failed_sync(&self) -> io::Result<()> {
        match self.faults.get() {
            Some(Fault::Sync(why)) => Err(io::Error::other(why)),
            _ => Ok(()),
        }
    }

    fn sync(&self, unsynced_writes: &mut usize) -> io::Result<()> {
        self.check_no_failed_sync()?;
        *unsynced_writes = 0;
        self.file.sync().inspect_err(|error| {
            // This replaces an ignored "no space", after which the node would reopen the file.
            *self.faults.lock() = Some(Fault::Sync(error.to_string()));
        })
    }

    fn record_error<T>(&self, result: io::Result<T>) -> io::Result<T> {
        result.inspect_err(|error| self.faults.note(Fault::of(error)))
    }
}

impl StorageBackend for Backend {
    fn len(&self) -> io::Result<u64> {
        self.record_error(self.file.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.record_error(self.file.read(offset, out))?;
        self.check_no_failed_sync()
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.record_error(self.area.with_reserve(|| self.file.set_len(len)))
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.check_no_failed_sync()?;
        self.record_error(self.area.with_reserve(|| self.file.write(offset, data)))?;
        let mut unsynced = self.unsynced_writes();
        *unsynced += 1;
        if *unsynced >= UNSYNCED_WRITES_MAX {
            self.sync(&mut unsynced)?;
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.sync(&mut self.unsynced_writes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Location, SimDisk, tables::FILE, tests::rng};

    #[test]
    fn ignored_failure_of_writeback_fails_the_commit() {
        let disk = SimDisk::new(rng(1));
        let area = Area::open(Location::Simulated(disk.clone())).unwrap();
        let backend = Backend::new(area.file(FILE).unwrap(), area, FaultCell::default());
        let write_pages = || (0..UNSYNCED_WRITES_MAX).try_for_each(|_| backend.write(0, b"page"));
        write_pages().unwrap();
        write_pages().unwrap();
        assert_eq!(disk.syncs(), 2);
        backend.faults.note(Fault::Full);
        disk.fail_syncs(1);
        assert!(write_pages().is_err());
        assert!(backend.read(0, &mut [0]).is_err());
        assert!(backend.sync_data().is_err());
        assert!(matches!(backend.faults.get(), Some(Fault::Sync(_))));
    }
}

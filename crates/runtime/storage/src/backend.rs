//! The storage backend for redb. It remembers the first error of a file, and releases the reserved
//! space when the disk is full.

use crate::{
    area::{Area, RawFile},
    error::Fault,
};
use redb::StorageBackend;
use std::{
    io,
    sync::{Arc, Mutex, MutexGuard},
};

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
}

impl Backend {
    pub(crate) fn new(file: Box<dyn RawFile>, area: Area, faults: FaultCell) -> Self {
        Self { file, area, faults }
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
        self.record_error(self.file.read(offset, out))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.record_error(self.area.with_reserve(|| self.file.set_len(len)))
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.record_error(self.area.with_reserve(|| self.file.write(offset, data)))
    }

    fn sync_data(&self) -> io::Result<()> {
        // A failed fsync is never repeated, not even after "no space", because the kernel may
        // already have dropped the unwritten pages.
        self.file.sync().inspect_err(|error| self.faults.note(Fault::Sync(error.to_string())))
    }
}

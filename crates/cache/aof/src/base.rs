//! Writes RDB snapshots of all keys: the base file of the append-only directory, and `dump.rdb`.

use crate::{
    DUMP, Directory, Error, LogFile,
    ignored::write_receipt,
    manifest::{Entry, Manifest},
};
use keyspace::SnapshotWriter;

/// The file is synced each time this many bytes were written. Otherwise, the whole file would pile
/// up in the page cache, and the next sync of the log would wait until it is flushed.
const SYNC_BYTES: u64 = 8 << 20;

/// Temporary path of `dump.rdb` while it is being written.
fn new_dump() -> String {
    format!("{DUMP}.new")
}

/// Removes the files that the manifest does not list, such as an incomplete base, so that they do
/// not fill the disk. Must not be called while a base is being written, or while
/// [`crate::LogWriter::is_listed`] returns false, because it would then delete files that are in
/// use.
///
/// # Errors
/// If the directory cannot be read or changed.
pub fn remove_incomplete_base(directory: &dyn Directory) -> Result<(), Error> {
    match Manifest::load(directory)? {
        Some(manifest) => manifest.remove_others(directory),
        None => Ok(()),
    }
}

/// Removes an incomplete dump, so that it does not fill the disk.
pub fn remove_incomplete_dump(directory: &dyn Directory) {
    // The error is ignored, because the file usually does not exist.
    let _ = directory.remove(&new_dump());
}

/// Writes the keys of a snapshot to a file, part by part, while the store runs further commands.
pub struct BaseWriter {
    snapshot: SnapshotWriter,
    file: Box<dyn LogFile>,
    path: String,
    /// Number of the first log that is newer than the snapshot.
    first_log: u64,
    length: u64,
    synced: u64,
    is_complete: bool,
}

impl BaseWriter {
    /// Begins the next base file. `snapshot` must contain the keys as they were when the last log
    /// in `manifest` began. The base will replace all logs before that one.
    pub(crate) fn after(
        directory: &dyn Directory,
        manifest: &Manifest,
        snapshot: SnapshotWriter,
    ) -> Result<Self, Error> {
        let path = Entry::base(manifest.next_base()).path();
        let first_log = manifest.logs.last().map_or(0, |log| log.number);
        Self::new(directory, &path, snapshot, first_log)
    }

    fn new(
        directory: &dyn Directory,
        path: &str,
        snapshot: SnapshotWriter,
        first_log: u64,
    ) -> Result<Self, Error> {
        let file = directory.create(path).map_err(Error::io(path))?;
        let path = path.to_owned();
        Ok(Self { snapshot, file, path, first_log, length: 0, synced: 0, is_complete: false })
    }

    /// Begins a dump for `SAVE` or `BGSAVE`. It is independent of the log.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn dump(directory: &dyn Directory, snapshot: SnapshotWriter) -> Result<Self, Error> {
        Self::new(directory, &new_dump(), snapshot, 0)
    }

    /// Writes the next part. Returns false after the last one.
    ///
    /// # Errors
    /// If the disk is full or fails. The file must then be discarded.
    pub fn write_part(&mut self) -> Result<bool, Error> {
        let Some(part) = self.snapshot.next_part() else {
            self.file.sync().map_err(Error::io(&self.path))?;
            self.is_complete = true;
            return Ok(false);
        };
        self.file.append(&part).map_err(Error::io(&self.path))?;
        self.length += part.len() as u64;
        if self.length - self.synced >= SYNC_BYTES {
            self.file.sync().map_err(Error::io(&self.path))?;
            self.synced = self.length;
        }
        Ok(true)
    }

    /// Writes the remaining parts.
    fn complete(&mut self) -> Result<(), Error> {
        while !self.is_complete {
            self.write_part()?;
        }
        Ok(())
    }

    /// Writes the remaining parts, and replaces the previous `dump.rdb`.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn finish_dump(mut self, directory: &dyn Directory) -> Result<(), Error> {
        self.complete()?;
        directory.rename(&self.path, DUMP).map_err(Error::io(DUMP))?;
        write_receipt(directory, DUMP);
        Ok(())
    }

    /// Writes the remaining parts. Returns the number of the first log that is newer than the
    /// snapshot, and the length of the file in bytes.
    pub(crate) fn end(mut self) -> Result<(u64, u64), Error> {
        self.complete()?;
        Ok((self.first_log, self.length))
    }
}

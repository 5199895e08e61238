//! Restores the keys of a store from its files.

use crate::{
    DUMP, Directory, Error, LogWriter, OLD_LOG,
    ignored::write_receipt,
    listed,
    log_file::{FileReader, Marks, Step},
    manifest::{Entry, Manifest, files_with_content},
    watermark::Watermark,
};
use keyspace::Keyspace;
use std::{
    collections::VecDeque,
    io::{self, Read},
    mem,
    sync::Arc,
};

/// Restores keys step by step, so that the caller can do other work meanwhile.
pub struct Recovery {
    directory: Arc<dyn Directory>,
    manifest: Manifest,
    /// Files that were not read yet.
    paths: VecDeque<String>,
    current: Option<FileReader>,
    /// File from which the keys are imported if there is no manifest: `appendonly.aof` or
    /// `dump.rdb`. It is then the only file that is read.
    imported: Option<&'static str>,
    base_length: u64,
    log_length: u64,
    done: u64,
    total: u64,
    /// Bytes that were cut from the end of the last log.
    cut: u64,
    marks: Marks,
    /// Path and length of the last log.
    last_log: Option<(String, u64)>,
}

/// Progress of a recovery, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Bytes that were read.
    pub done: u64,
    /// Length of all files in bytes.
    pub total: u64,
}

impl Recovery {
    /// Finds the files of a store: an append-only directory, or else `appendonly.aof` of Redis
    /// before version 7, or else `dump.rdb`.
    ///
    /// # Errors
    /// If the directory cannot be read, or its manifest is damaged.
    pub fn begin(directory: Arc<dyn Directory>) -> Result<Self, Error> {
        let manifest = Manifest::load(&*directory)?;
        let exists = |path: &&str| match directory.open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(Error::io(path)(error)),
            Ok(_) => Ok(true),
        };
        let mut imported = None;
        if manifest.is_none() {
            for path in [OLD_LOG, DUMP] {
                if imported.is_none() && exists(&path)? {
                    imported = Some(path);
                }
            }
        }
        if manifest.is_none() {
            check_unlisted(&*directory, imported.is_some())?;
        }
        let manifest = manifest.unwrap_or_default();
        let listed = manifest.base.iter().chain(&manifest.logs).map(Entry::path);
        let paths: VecDeque<String> = listed.chain(imported.map(str::to_owned)).collect();
        let mut total = 0;
        for path in &paths {
            let (_, length) = directory.open(path).map_err(Error::io(path))?;
            // It would pass for an empty log, but even a snapshot without keys has a header.
            if length == 0 && path.ends_with(".rdb") {
                return Err(Error::Damaged {
                    file: path.clone(),
                    offset: 0,
                    reason: "the snapshot is empty",
                });
            }
            total += length;
        }
        Ok(Self {
            directory,
            manifest,
            paths,
            current: None,
            imported,
            base_length: 0,
            log_length: 0,
            done: 0,
            total,
            cut: 0,
            marks: Marks::default(),
            last_log: None,
        })
    }

    /// Reads the next part. Returns false when all keys are restored. `keyspace` must be loading,
    /// see [`Keyspace::is_loading`].
    ///
    /// # Errors
    /// If a file is damaged, or contains something that the cache does not support. Nothing is
    /// skipped, and no file is changed.
    pub fn step(&mut self, keyspace: &mut Keyspace) -> Result<bool, Error> {
        let Some(reader) = &mut self.current else {
            let Some(path) = self.paths.pop_front() else { return Ok(false) };
            self.current =
                Some(FileReader::open(&*self.directory, &path, mem::take(&mut self.marks))?);
            return Ok(true);
        };
        let Step::End { intact } = reader.step(keyspace)? else { return Ok(true) };
        let (path, length) = (reader.path().to_owned(), reader.length());
        let salt = reader.salt();
        self.marks = mem::take(&mut reader.marks);
        self.current = None;
        self.done += length;
        let is_base = self.imported.is_some()
            || self.manifest.base.as_ref().is_some_and(|base| base.path() == path);
        if is_base {
            self.base_length = intact
        } else {
            self.check_length(&path, salt, intact)?;
            // `Self::finish` makes it durable before it writes the manifest.
            self.manifest.set_synced(&path, intact);
            self.log_length += intact;
            self.last_log = Some((path.clone(), intact));
        }
        if intact < length {
            self.end_incomplete(&path, intact, length)?;
        }
        Ok(true)
    }

    /// Checks that the valid part of a log has all bytes that are known to have been durable.
    fn check_length(&self, path: &str, salt: Option<u32>, intact: u64) -> Result<(), Error> {
        let entry = self.manifest.logs.iter().find(|log| log.path() == path);
        let Some(mut synced) = entry.and_then(|log| log.synced) else { return Ok(()) };
        // Only the last log can have grown since the manifest was written.
        if self.paths.is_empty()
            && let Some(salt) = salt
            && let Some(watermark) = Watermark::read(&*self.directory, path, salt)?
        {
            synced = synced.max(watermark);
        }
        if intact < synced {
            return Err(Error::Truncated { file: path.to_owned(), intact, synced });
        }
        Ok(())
    }

    /// Removes an incomplete command from the end of the last file. In an earlier file, an
    /// incomplete command is an error, because the writer syncs each log before it begins the next
    /// one.
    fn end_incomplete(&mut self, path: &str, intact: u64, length: u64) -> Result<(), Error> {
        if !self.paths.is_empty() {
            return Err(Error::Damaged {
                file: path.to_owned(),
                offset: intact,
                reason: "it ends within a command, although a later log exists",
            });
        }
        // An imported file belongs to another server. Only its copy lacks the incomplete command.
        if self.imported.is_none() {
            self.directory.truncate(path, intact).map_err(Error::io(path))?;
        }
        self.cut = length - intact;
        Ok(())
    }

    /// Returns how much was read.
    #[must_use]
    pub fn progress(&self) -> Progress {
        let current = self.current.as_ref().map_or(0, FileReader::offset);
        Progress { done: self.done + current, total: self.total }
    }

    /// Number of bytes that were removed from the end of the last log, because they were not
    /// completely written when the last run ended.
    #[must_use]
    pub fn cut_bytes(&self) -> u64 {
        self.cut
    }

    /// The text that describes the restored keys, see [`crate::Appender::append`].
    #[must_use]
    pub fn mark(&self) -> Option<&str> {
        self.marks.last.as_deref()
    }

    /// The earliest mark that describes the restored keys. No command follows it.
    #[must_use]
    pub fn mark_of_last_write(&self) -> Option<&str> {
        self.marks.first.as_deref()
    }

    /// The text of the last [`LogWriter::set_note`].
    #[must_use]
    pub fn note(&self) -> Option<&str> {
        self.manifest.note.as_deref()
    }

    /// Begins to write the log, after all keys are restored. `salt` must be random.
    ///
    /// # Errors
    /// If the files cannot be written.
    pub fn finish(mut self, salt: u32) -> Result<LogWriter, Error> {
        // After a killed process, the end of this log is only in the page cache. It must be durable
        // before another log follows it, or a power failure leaves a hole between the two.
        if let Some((path, length)) = &self.last_log {
            self.directory.truncate(path, *length).map_err(Error::io(path))?;
        }
        if let Some(path) = self.imported
            && self.base_length > 0
        {
            let base = Entry::base(1);
            copy(&*self.directory, path, &base.path(), self.base_length)?;
            self.manifest.base = Some(base);
        }
        if let Some(path) = self.imported {
            write_receipt(&*self.directory, path);
        }
        LogWriter::after(self.directory, self.manifest, self.base_length, self.log_length, salt)
    }
}

/// Fails if a directory without a manifest contains base files or logs. Somebody may have copied
/// them without the manifest, and recovery would otherwise delete them as unlisted. One base file
/// is accepted: the copy of `appendonly.aof` or `dump.rdb` that an interrupted [`Recovery::finish`]
/// has left behind.
fn check_unlisted(directory: &dyn Directory, has_import: bool) -> Result<(), Error> {
    let is_copy = |name: &String| has_import && *name == Entry::base(1).name;
    match files_with_content(directory)?.iter().find(|name| !is_copy(name)) {
        Some(name) => Err(Error::Unlisted { file: listed(name) }),
        None => Ok(()),
    }
}

/// Copies the first `length` bytes of a file. The original stays, because another server may still
/// need it.
fn copy(directory: &dyn Directory, from: &str, to: &str, length: u64) -> Result<(), Error> {
    let mut source = directory.open(from).map_err(Error::io(from))?.0.take(length);
    let target = directory.create(to).map_err(Error::io(to))?;
    let mut buffer = vec![0; 1 << 20];
    loop {
        let length = source.read(&mut buffer).map_err(Error::io(from))?;
        if length == 0 {
            return target.sync().map_err(Error::io(to));
        }
        target.append(&buffer[..length]).map_err(Error::io(to))?;
    }
}

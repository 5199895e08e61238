//! Writes the log.

use crate::{
    Appender, BaseWriter, Directory, Error,
    base::remove_incomplete_dump,
    block::header,
    manifest::{Entry, Manifest},
    watermark::Watermark,
};
use keyspace::SnapshotWriter;
use std::sync::Arc;

/// Minimum total size of the logs for a rewrite, like `auto-aof-rewrite-min-size` of Redis.
const REWRITE_BYTES_MIN: u64 = 64 << 20;
/// Number of logs above which a rewrite is due, whatever their size. Logs accumulate because each
/// start of the store begins a new one.
const LOGS_MAX: usize = 16;

/// Appends the commands that changed keys to the current log.
///
/// After an error, the writer must be dropped, because its log may end with a partial write.
/// [`Self::replace`] creates a new writer, with a new base and a new log.
pub struct LogWriter {
    directory: Arc<dyn Directory>,
    manifest: Manifest,
    log: Log,
    watermark: Watermark,
    /// Whether the manifest on disk lists the current log. If not, a crash loses that log.
    is_listed: bool,
    /// Bytes of the logs before the current one.
    earlier: u64,
    base_length: u64,
}

/// The current log.
struct Log {
    end: Appender,
    length: u64,
}

impl Log {
    /// Creates a log that contains only its first line, and adds it to the manifest.
    fn create(
        directory: &dyn Directory,
        manifest: &mut Manifest,
        salt: u32,
    ) -> Result<Self, Error> {
        let entry = Entry::log(manifest.next_log());
        let (path, header) = (entry.path(), header(salt));
        let created = directory.create(&path).and_then(|file| {
            file.append(header.as_bytes())?;
            file.sync()?;
            Ok(file)
        });
        let file = created.map_err(Error::io(&path))?;
        let length = header.len() as u64;
        manifest.logs.push(Entry { synced: Some(length), ..entry });
        let end = Appender { file: file.into(), path: path.into(), salt, synced: length };
        Ok(Self { end, length })
    }
}

impl LogWriter {
    /// Creates a writer with a new log, which follows the files that [`crate::Recovery`] has read.
    /// `earlier` is the total length of the existing logs.
    ///
    /// # Errors
    /// If the files cannot be written.
    pub(crate) fn after(
        directory: Arc<dyn Directory>,
        mut manifest: Manifest,
        base_length: u64,
        earlier: u64,
        salt: u32,
    ) -> Result<Self, Error> {
        let log = Log::create(&*directory, &mut manifest, salt)?;
        manifest.store(&*directory)?;
        manifest.remove_others(&*directory)?;
        remove_incomplete_dump(&*directory);
        let watermark = Watermark::create(&*directory)?;
        Ok(Self { directory, manifest, log, watermark, is_listed: true, earlier, base_length })
    }

    /// Begins a new log and a new base after the previous writer has failed. The manifest on disk
    /// lists neither file until [`Self::finish_base`]. So a restart before that restores only what
    /// the failed writer had saved.
    ///
    /// # Errors
    /// If the files cannot be written.
    pub fn replace(
        directory: Arc<dyn Directory>,
        snapshot: SnapshotWriter,
        salt: u32,
    ) -> Result<(Self, BaseWriter), Error> {
        let mut manifest = Manifest::load(&*directory)?.unwrap_or_default();
        let log = Log::create(&*directory, &mut manifest, salt)?;
        let base = BaseWriter::after(&*directory, &manifest, snapshot)?;
        let watermark = Watermark::create(&*directory)?;
        let writer = Self {
            directory,
            manifest,
            log,
            watermark,
            is_listed: false,
            earlier: 0,
            base_length: 0,
        };
        Ok((writer, base))
    }

    /// See [`Appender::append`].
    ///
    /// # Errors
    /// If the disk is full or fails.
    pub fn append(&mut self, commands: Vec<u8>, mark: Option<&str>) -> Result<(), Error> {
        self.log.length += self.log.end.append(commands, mark)?;
        Ok(())
    }

    /// Lets another thread append to the current log. That thread must have stopped before this
    /// writer appends or begins another log.
    #[must_use]
    pub fn appender(&self) -> Appender {
        self.log.end.clone()
    }

    /// Takes note of a block that [`Self::appender`] has written, so that the next sync covers it.
    pub fn count_appended(&mut self, length: u64) {
        self.log.length += length;
    }

    /// Keeps a line of text in the manifest. [`crate::Recovery::note`] returns it, unless an
    /// operator has repaired the files, or another program has continued them.
    ///
    /// # Errors
    /// If the disk is full or fails.
    pub fn set_note(&mut self, note: String) -> Result<(), Error> {
        self.manifest.note = Some(note);
        if self.is_listed { self.manifest.store(&*self.directory) } else { Ok(()) }
    }

    /// Waits until the log is durable.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn sync(&mut self) -> Result<(), Error> {
        let Log { end: Appender { file, path, salt, synced }, length } = &mut self.log;
        if synced < length {
            file.sync().map_err(Error::io(path))?;
            *synced = *length;
            self.watermark.record(path, *salt, *synced)?;
        }
        Ok(())
    }

    /// Ends the log with an empty block, which records that everything before it is durable. Later
    /// damage is then not mistaken for the effect of a power failure.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn close(mut self) -> Result<(), Error> {
        self.sync()?;
        self.append(Vec::new(), None)?;
        self.sync()
    }

    /// Whether a restart restores everything that was synced. False between [`Self::replace`] and
    /// [`Self::finish_base`].
    #[must_use]
    pub fn is_listed(&self) -> bool {
        self.is_listed
    }

    /// Length of all logs in bytes.
    #[must_use]
    pub fn length(&self) -> u64 {
        self.earlier + self.log.length
    }

    /// Length of the base in bytes.
    #[must_use]
    pub fn base_length(&self) -> u64 {
        self.base_length
    }

    /// Whether a new base should replace the logs, because they are too many, or have reached both
    /// 64 MiB and the size of the present base.
    #[must_use]
    pub fn needs_base(&self) -> bool {
        self.length() >= REWRITE_BYTES_MIN.max(self.base_length)
            || self.manifest.logs.len() > LOGS_MAX
    }

    /// Begins a rewrite: starts a new log, and returns the writer of a new base that will replace
    /// all earlier files. `snapshot` must contain exactly the changes that were appended so far.
    /// Later changes go to the new log.
    ///
    /// # Errors
    /// If the files cannot be written.
    pub fn begin_base(&mut self, snapshot: SnapshotWriter, salt: u32) -> Result<BaseWriter, Error> {
        self.begin_log(salt)?;
        BaseWriter::after(&*self.directory, &self.manifest, snapshot)
    }

    /// Continues in a new log, so that the current one never changes again.
    ///
    /// # Errors
    /// If the files cannot be written.
    pub fn begin_log(&mut self, salt: u32) -> Result<(), Error> {
        // Sync the current log before starting another, because recovery accepts an incomplete end
        // only in the last log.
        self.sync()?;
        self.manifest.set_synced(&self.log.end.path, self.log.end.synced);
        let log = Log::create(&*self.directory, &mut self.manifest, salt)?;
        if self.is_listed {
            self.manifest.store(&*self.directory)?;
        }
        self.earlier += self.log.length;
        self.log = log;
        Ok(())
    }

    /// Completes a rewrite: writes the rest of `base`, lists it in the manifest, and deletes the
    /// previous base and the logs that `base` replaces.
    ///
    /// # Errors
    /// If the files cannot be written.
    pub fn finish_base(&mut self, base: BaseWriter) -> Result<(), Error> {
        let (first_log, length) = base.end()?;
        self.manifest.base = Some(Entry::base(self.manifest.next_base()));
        self.manifest.logs.retain(|log| log.number >= first_log);
        // Sync the current log, because it must be durable before the manifest on disk lists it.
        // After `Self::replace`, the manifest below is the first to list it.
        self.sync()?;
        self.manifest.set_synced(&self.log.end.path, self.log.end.synced);
        self.manifest.store(&*self.directory)?;
        (self.is_listed, self.earlier, self.base_length) = (true, 0, length);
        self.manifest.remove_others(&*self.directory)
    }
}

//! The part of the disk for which acknowledgements wait.

use crate::{
    Error,
    disk::{CLOSED, IDENTITY, Shared},
    log::Log,
};
use base::{LogIndex, LogRecord, LogWrite};
use std::sync::Arc;

/// The consensus log and small named values. Every change is durable on return.
#[derive(Debug)]
pub struct LogStore {
    /// `None` only after a failed [`Self::reopen`].
    log: Option<Log>,
    pub(crate) shared: Arc<Shared>,
}

impl LogStore {
    pub(crate) fn new(log: Log, shared: Arc<Shared>) -> Self {
        Self { log: Some(log), shared }
    }

    /// Reopens the log after [`Error::Full`], and returns its entries. Unacknowledged changes may
    /// be lost.
    ///
    /// # Errors
    /// As [`Self::append`]. After [`Error::Full`], the call can be repeated.
    pub fn reopen(&mut self) -> Result<Vec<LogRecord>, Error> {
        self.shared.change(|| {
            self.log = None;
            let (log, entries) = Log::open(&self.shared.area, self.shared.marks.get().log)?;
            self.log = Some(log);
            Ok(entries)
        })
    }

    /// Appends to the Raft log. All writes are one atomic group with one fsync, durable on return.
    /// `LogWrite::install` is ignored here; use [`Self::install`] for such a write.
    ///
    /// # Errors
    /// [`Error::Full`], [`Error::SyncFailed`], [`Error::Corrupt`], [`Error::Io`]. The writes must
    /// not be acknowledged.
    pub fn append(&mut self, writes: &[LogWrite]) -> Result<(), Error> {
        self.change(|log| log.append(writes, None))
    }

    /// Second half of installing a snapshot, after [`crate::TableStore::install`]: replaces the
    /// whole log, which then continues after `index`. The call can be repeated.
    ///
    /// # Errors
    /// As [`Self::append`].
    pub fn install(&mut self, index: u64, snapshot: &[u8]) -> Result<(), Error> {
        if self.compacted()?.0 >= index {
            return Ok(());
        }
        self.change(|log| log.restart_after(index, snapshot))
    }

    /// Deletes the segments whose entries are all compacted.
    ///
    /// # Errors
    /// As [`Self::append`].
    pub fn reclaim_space(&mut self) -> Result<(), Error> {
        // The first pass can turn the newer segment into an older one that is no longer needed.
        for _ in crate::LOG_FILES {
            if self.opened()?.has_garbage() {
                self.change(Log::replace_older)?;
            }
        }
        Ok(())
    }

    /// Index after which the entries of the log begin.
    ///
    /// # Errors
    /// [`Error::Full`] after a failed [`Self::reopen`].
    pub fn compacted(&self) -> Result<LogIndex, Error> {
        Ok(LogIndex(self.opened()?.compacted()))
    }

    /// Stores the identity of the node, durably.
    ///
    /// # Errors
    /// As [`Self::append`].
    pub fn set_identity(&mut self, identity: &[u8]) -> Result<(), Error> {
        self.set_value(IDENTITY, identity)
    }

    /// Stores the identity of the node and changes the log, atomically and durably.
    ///
    /// # Errors
    /// As [`Self::append`].
    pub fn append_as(&mut self, identity: &[u8], write: &LogWrite) -> Result<(), Error> {
        self.change(|log| log.append(std::slice::from_ref(write), Some((IDENTITY, identity))))
    }

    /// Stores a small named value, durably.
    ///
    /// # Errors
    /// As [`Self::append`].
    pub fn set_value(&mut self, name: &str, bytes: &[u8]) -> Result<(), Error> {
        self.change(|log| log.append(&[], Some((name, bytes))))
    }

    /// Reads a small named value.
    ///
    /// # Errors
    /// As [`Self::compacted`].
    pub fn value(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.opened()?.value(name))
    }

    fn opened(&self) -> Result<&Log, Error> {
        self.log.as_ref().ok_or(CLOSED)
    }

    fn change(&mut self, change: impl FnOnce(&mut Log) -> Result<(), Error>) -> Result<(), Error> {
        self.shared.change(|| {
            let log = self.log.as_mut().ok_or(CLOSED)?;
            change(log)?;
            self.shared.marks.update(|marks| marks.log = log.sequence());
            Ok(())
        })
    }
}

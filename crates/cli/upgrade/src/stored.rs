//! Reads a data directory of any release, and changes none of its data.

use crate::{Error, KEPT_FOLDER, LogEnd, era::Era, redb_log, replace};
use base::{NodeId, RecoveredLog, Row};
use host::CLOCK_VALUE;
use membership::{ClusterId, Identity};
use node::{
    DataAge,
    consensus::{self, LogSummary},
};
use std::{
    ops::Bound,
    path::{Path, PathBuf},
};
use storage::{IDENTITY, LOG_FILES, Location, Range, StoppedDisk, StoredLog};

/// Limits of the rows that are in memory at once, besides those that the planes keep.
const PIECE_ROWS_MAX: usize = 1024;
const PIECE_BYTES_MAX: usize = 4 << 20;

/// Logs of builds between two releases.
const UNRELEASED_LOGS: [&str; 2] = ["log.redb", "log-3.redb"];

/// A locked data directory.
pub(crate) struct Directory {
    path: PathBuf,
    disk: StoppedDisk,
}

/// The content of a complete data directory.
pub(crate) struct StoredNode<'a> {
    directory: &'a Directory,
    pub(crate) era: Era,
    pub(crate) identity: Identity,
    pub(crate) cluster: ClusterId,
    /// Upper bound of the hybrid times that the node has issued.
    pub(crate) clock: u64,
    pub(crate) log: RecoveredLog,
    pub(crate) summary: LogSummary,
    /// Whether a server refuses it.
    pub(crate) is_outdated: bool,
    /// Whether it is the result of a conversion, whose original is still there.
    pub(crate) is_converted: bool,
}

impl Directory {
    pub(crate) fn open(path: &Path) -> Result<Self, Error> {
        if !path.join(StoppedDisk::TABLES_FILE).try_exists().map_err(Error::of_io(path))? {
            return Err(Error::NoNode(path.to_owned()));
        }
        let disk = StoppedDisk::open(Location::Directory(path.to_owned()));
        Ok(Self { path: path.to_owned(), disk: disk.map_err(Error::of_disk(path))? })
    }

    /// Opens the files that a directory had before its conversion, if it has had one.
    pub(crate) fn open_original(path: &Path) -> Result<Self, Error> {
        let directory = Self::open(path)?;
        let is_original = directory.node()?.is_some_and(|node| !node.is_converted);
        if is_original { Ok(directory) } else { Self::open(&path.join(KEPT_FOLDER)) }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// `None` if the log is missing, as after an interrupted conversion.
    pub(crate) fn node(&self) -> Result<Option<StoredNode<'_>>, Error> {
        let path = self.path();
        let Some((era, mut log)) = self.log()? else { return Ok(None) };
        let no_node = || Error::NoNode(path.to_owned());
        let identity = log.values.remove(IDENTITY).ok_or_else(no_node)?;
        let identity = Identity::decode(&identity).map_err(|why| Error::unreadable(path, why))?;
        let cluster = identity.formation.cluster().ok_or_else(no_node)?;
        let clock = log.values.remove(CLOCK_VALUE).map_or(Ok([0; 8]), <[u8; 8]>::try_from);
        let clock = clock.map_err(|_| Error::unreadable(path, "the stored clock is malformed"))?;
        if let Some(name) = log.values.keys().next() {
            return Err(Error::unreadable(path, format!("the log's value {name:?} is unknown")));
        }
        let log = self.disk.recover(log).map_err(Error::of_disk(path))?;
        let summary = consensus::log_summary(log.clone());
        let summary = summary.map_err(|why| Error::unreadable(path, why))?.ok_or_else(no_node)?;
        let is_outdated = era != Era::Appending || self.age(&log)? == DataAge::Outdated;
        Ok(Some(StoredNode {
            directory: self,
            era,
            identity,
            cluster,
            clock: u64::from_be_bytes(clock),
            log,
            summary,
            is_outdated,
            is_converted: !is_outdated && replace::is_replaced(path),
        }))
    }

    fn log(&self) -> Result<Option<(Era, StoredLog)>, Error> {
        let has = |name: &str| self.path.join(name).exists();
        if has(LOG_FILES[0]) {
            let era = if self.disk.format() == 1 { Era::ShortPatches } else { Era::Appending };
            return Ok(Some((era, self.disk.read_log().map_err(Error::of_disk(&self.path))?)));
        }
        if let Some(name) = UNRELEASED_LOGS.into_iter().find(|name| has(name)) {
            return Err(Error::unreadable(
                &self.path.join(name),
                "no release has written this log",
            ));
        }
        if !has(redb_log::FILE) {
            // A conversion removes the commit marks first, so with them a node has run here.
            if has(StoppedDisk::MARKS_FILE) {
                return Err(Error::unreadable(&self.path, "the log is missing"));
            }
            return Ok(None);
        }
        let file = self.path.join(redb_log::FILE);
        let content = std::fs::read(&file).map_err(Error::of_io(&file))?;
        let log = redb_log::decode(&content, self.disk.log_commits());
        Ok(Some((Era::RedbLog, log.map_err(|why| Error::unreadable(&file, why))?)))
    }

    fn age(&self, log: &RecoveredLog) -> Result<DataAge, Error> {
        let mut rows = Vec::new();
        self.read_tables(DataAge::tables(), |piece| {
            rows.extend(piece);
            Ok(())
        })?;
        DataAge::of_disk(&rows, || Ok(log.clone()))
    }

    fn read_tables(
        &self,
        tables: impl IntoIterator<Item = u8>,
        mut take: impl FnMut(Vec<Row>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for table in tables {
            let mut range = Range { bytes: PIECE_BYTES_MAX, ..Range::all(table, PIECE_ROWS_MAX) };
            loop {
                let found = self.disk.range(&range).map_err(Error::of_disk(&self.path))?;
                let Some((last_key, _)) = found.last() else { break };
                range.from = Bound::Excluded(last_key.clone());
                let row = |(key, value)| Row { table, key, value: Some(value) };
                take(found.into_iter().map(row).collect())?;
            }
        }
        Ok(())
    }
}

impl StoredNode<'_> {
    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Passes all rows of the checkpoint to `take`, in order and in pieces.
    pub(crate) fn read_rows(
        &self,
        take: impl FnMut(Vec<Row>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        self.directory.read_tables(0..=u8::MAX, take)
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = NodeId> {
        self.summary.voters.iter().chain(&self.summary.learners).copied()
    }

    pub(crate) fn log_end(&self) -> LogEnd {
        LogEnd { term: self.summary.last_term, index: self.summary.last }
    }

    /// Whether a converted node still has exactly the state that the conversion gave it.
    pub(crate) fn is_as_converted(&self) -> Result<bool, Error> {
        let mark = replace::mark(self.cluster, self.summary.last);
        Ok(self.log.entries.is_empty() && replace::has_mark(self.path(), &mark)?)
    }
}

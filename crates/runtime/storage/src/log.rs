//! `log-3.redb`: the Raft log, its hard state and small named values. Every commit is durable when
//! it returns.

use crate::{
    Error,
    area::Area,
    database::{File, FileSpec, Meta},
    record::{read_u64, seal, unseal},
};
use base::{LogIndex, LogRecord, LogWrite};
use redb::{ReadableTable, Table, TableDefinition, WriteTransaction};

pub(crate) const FILE: &str = "log-3.redb";
pub(crate) const FRESH_FILE: &str = "log-3.redb.new";
const SPEC: FileSpec = FileSpec { name: FILE, fresh: FRESH_FILE, cache_bytes: LOG_CACHE_BYTES };

/// Size of redb's page cache for the Raft log, in bytes. It is small, because the node reads
/// entries from its own copy in memory. Only the newest pages of the file are accessed again.
pub const LOG_CACHE_BYTES: usize = 16 << 20;

const ENTRIES: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("entries");
const HARD_STATE: &str = "hard_state";
const SNAPSHOT: &str = "snapshot";
const COMPACTED: &str = "compacted";
const SEQUENCE: &str = "sequence";
/// Prefix for the keys of named values (`Disk::set_value`), so that they cannot collide with
/// internal keys.
const NAMED: &str = "named/";

#[derive(Debug)]
pub(crate) struct Log {
    file: File,
    /// Number of transactions committed since the file was created.
    sequence: u64,
}

impl Log {
    pub(crate) fn open(area: &Area) -> Result<Self, Error> {
        let file = File::open(area, SPEC)?;
        let sequence = file.meta(SEQUENCE)?;
        let sequence = sequence.map_or(Ok(0), |bytes| read_u64(FILE, SEQUENCE, &bytes))?;
        Ok(Self { file, sequence })
    }

    /// Creates the log file for a restored backup, with the named `values` and the content of
    /// `write`. The file has a temporary name until it is complete.
    pub(crate) fn create(
        area: &Area,
        values: &[(&str, &[u8])],
        write: &LogWrite,
    ) -> Result<(), Error> {
        let mut log = Self { file: File::create(area, SPEC)?, sequence: 0 };
        for (name, bytes) in values {
            log.set_value(name, bytes)?;
        }
        log.append(std::slice::from_ref(write))?;
        drop(log);
        area.rename(SPEC.fresh, SPEC.name)
    }

    /// Applies all writes in one transaction (group commit).
    pub(crate) fn append(&mut self, writes: &[LogWrite]) -> Result<(), Error> {
        self.append_with(writes, None)
    }

    /// Applies all writes and stores a small named value, in one transaction.
    pub(crate) fn append_with(
        &mut self,
        writes: &[LogWrite],
        value: Option<(&str, &[u8])>,
    ) -> Result<(), Error> {
        let transaction = self.file.write()?;
        {
            let mut entries =
                transaction.open_table(ENTRIES).map_err(|error| self.file.convert_error(error))?;
            let mut meta = self.file.open_meta(&transaction)?;
            for write in writes {
                self.put(&mut entries, &mut meta, write)?;
            }
            // Store only the last hard state of the batch, because it replaces the earlier ones.
            if let Some(hard_state) =
                writes.iter().rev().find_map(|write| write.hard_state.as_ref())
            {
                self.file.put(&mut meta, HARD_STATE, hard_state)?;
            }
            if let Some((name, bytes)) = value {
                self.file.put(&mut meta, &format!("{NAMED}{name}"), bytes)?;
            }
        }
        self.commit(transaction)
    }

    fn commit(&mut self, transaction: WriteTransaction) -> Result<(), Error> {
        let sequence = self.sequence + 1;
        self.file.put_meta(&transaction, SEQUENCE, &sequence.to_le_bytes())?;
        self.file.commit(transaction)?;
        self.sequence = sequence;
        Ok(())
    }

    pub(crate) fn sequence(&self) -> u64 {
        self.sequence
    }

    fn put(
        &self,
        entries: &mut Table<'_, u64, &'static [u8]>,
        meta: &mut Meta<'_>,
        write: &LogWrite,
    ) -> Result<(), Error> {
        if let Some(LogIndex(from)) = write.truncate_from {
            self.truncate(entries, from)?;
        }
        for (LogIndex(index), bytes) in &write.entries {
            let sealed = seal(&index.to_le_bytes(), bytes);
            entries
                .insert(index, sealed.as_slice())
                .map_err(|error| self.file.convert_error(error))?;
        }
        if let Some((LogIndex(through), snapshot)) = &write.compact {
            self.compact(entries, *through)?;
            self.file.put(meta, SNAPSHOT, snapshot)?;
            self.file.put(meta, COMPACTED, &through.to_le_bytes())?;
        }
        Ok(())
    }

    fn truncate(
        &self,
        entries: &mut Table<'_, u64, &'static [u8]>,
        from: u64,
    ) -> Result<(), Error> {
        loop {
            let last = entries.last().map_err(|error| self.file.convert_error(error))?;
            let last = last.map(|(index, _)| index.value());
            match last {
                Some(index) if index >= from => {
                    entries.remove(index).map_err(|error| self.file.convert_error(error))?;
                }
                Some(_) | None => return Ok(()),
            }
        }
    }

    fn compact(
        &self,
        entries: &mut Table<'_, u64, &'static [u8]>,
        through: u64,
    ) -> Result<(), Error> {
        loop {
            let first = entries.first().map_err(|error| self.file.convert_error(error))?;
            let first = first.map(|(index, _)| index.value());
            match first {
                Some(index) if index <= through => {
                    entries.remove(index).map_err(|error| self.file.convert_error(error))?;
                }
                Some(_) | None => return Ok(()),
            }
        }
    }

    /// Deletes all entries after a snapshot from the leader was installed. The log then continues
    /// after the index `through`.
    pub(crate) fn restart_after(&mut self, through: u64, snapshot: &[u8]) -> Result<(), Error> {
        self.append(&[LogWrite {
            truncate_from: Some(LogIndex(0)),
            compact: Some((LogIndex(through), snapshot.to_vec())),
            ..LogWrite::default()
        }])
    }

    pub(crate) fn hard_state(&self) -> Result<Option<Vec<u8>>, Error> {
        self.file.meta(HARD_STATE)
    }

    pub(crate) fn snapshot(&self) -> Result<Option<Vec<u8>>, Error> {
        self.file.meta(SNAPSHOT)
    }

    /// Last compacted index, or 0.
    pub(crate) fn compacted(&self) -> Result<u64, Error> {
        let bytes = self.file.meta(COMPACTED)?;
        bytes.map_or(Ok(0), |bytes| read_u64(FILE, COMPACTED, &bytes))
    }

    pub(crate) fn entries(&self) -> Result<Vec<LogRecord>, Error> {
        let table = match self.file.read()?.open_table(ENTRIES) {
            Ok(table) => table,
            Err(redb::TableError::TableDoesNotExist(_)) => return Ok(Vec::new()),
            Err(error) => return Err(self.file.convert_error(error)),
        };
        let mut entries: Vec<LogRecord> = Vec::new();
        for row in table.iter().map_err(|error| self.file.convert_error(error))? {
            let (index, sealed) = row.map_err(|error| self.file.convert_error(error))?;
            let index = index.value();
            let before = match entries.last() {
                Some((last, _)) => last.0,
                None => self.compacted()?,
            };
            if index != before + 1 {
                return Err(Error::corrupt(FILE, format_args!("gap before log index {index}")));
            }
            let bytes = unseal(FILE, &index.to_le_bytes(), sealed.value())?;
            entries.push((LogIndex(index), bytes));
        }
        Ok(entries)
    }

    pub(crate) fn set_value(&mut self, name: &str, bytes: &[u8]) -> Result<(), Error> {
        let transaction = self.file.write()?;
        self.file.put_meta(&transaction, &format!("{NAMED}{name}"), bytes)?;
        self.commit(transaction)
    }

    pub(crate) fn value(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        self.file.meta(&format!("{NAMED}{name}"))
    }
}

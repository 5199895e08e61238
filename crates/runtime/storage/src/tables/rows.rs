//! Layout of the rows in redb.
//!
//! redb rounds the page of a large value up to a power of two, which can double its size. So such a
//! value is cut into *chunks* that fill their pages. They are in a table of their own, under the
//! row's key followed by their number. The row holds a [`Stub`].

use super::{Digest, FILE, Scan, full_key};
use crate::{
    Error,
    backend::FaultCell,
    database::{File, catch_panic, convert_error},
    record::{CHECKSUM_BYTES, checksum, seal, verified},
};
use base::Row;
use redb::{
    AccessGuard, ReadOnlyTable, ReadableTable, ReadableTableMetadata, TableDefinition, TableError,
    WriteTransaction,
};
use std::{borrow::Cow, ops::Bound, sync::Arc};

/// The smallest page of redb. Longer values are cut into chunks.
const PAGE_BYTES_MIN: usize = 4 << 10;
/// Larger pages would rarely fit into the gaps that deleted rows leave.
const PAGE_BYTES_MAX: usize = 64 << 10;
/// Room in a page for the header of redb and the number of the chunk.
const PAGE_HEADER_BYTES: usize = 32;

type Bytes = &'static [u8];

/// The tables of redb that hold one set of rows.
#[derive(Clone, Copy)]
pub(super) struct Generation {
    rows: TableDefinition<'static, Bytes, Bytes>,
    chunks: TableDefinition<'static, Bytes, Bytes>,
}

pub(super) const GENERATIONS: [Generation; 2] = [
    Generation { rows: TableDefinition::new("rows_0"), chunks: TableDefinition::new("chunks_0") },
    Generation { rows: TableDefinition::new("rows_1"), chunks: TableDefinition::new("chunks_1") },
];

impl Generation {
    /// Writes and deletes rows, and updates their digest. Returns the size of those that were
    /// replaced or deleted, in bytes.
    pub(super) fn put<'a>(
        self,
        write: &WriteTransaction,
        changes: impl IntoIterator<Item = &'a Row>,
        digest: &mut Digest,
    ) -> Result<u64, redb::Error> {
        let mut rows = write.open_table(self.rows)?;
        let mut chunks = write.open_table(self.chunks)?;
        let mut freed_bytes = 0;
        for row in changes {
            let key = full_key(row.table, &row.key);
            let mut parts = Vec::new();
            let old = match &row.value {
                None => rows.remove(key.as_slice())?,
                Some(value) if value.len() <= PAGE_BYTES_MIN => {
                    let sealed = seal(&key, value);
                    digest.add(stored_checksum(&key, &sealed));
                    rows.insert(key.as_slice(), sealed.as_slice())?
                }
                Some(value) => {
                    parts = split(key.len(), value);
                    let stub = Stub { checksum: checksum(&key, value), chunks: parts.len() as u32 };
                    digest.add(stub.checksum);
                    rows.insert(key.as_slice(), stub.encode(&key).as_slice())?
                }
            };
            if let Some(old) = old {
                digest.remove(stored_checksum(&key, old.value()));
                freed_bytes += key.len() + old.value().len();
                for number in 0..Stub::decode(&key, old.value()).map_or(0, |stub| stub.chunks) {
                    let chunk = chunks.remove(chunk_key(&key, number).as_slice())?;
                    freed_bytes += chunk.map_or(0, |chunk| chunk.value().len());
                }
            }
            for (number, part) in (0..).zip(parts) {
                chunks.insert(chunk_key(&key, number).as_slice(), part)?;
            }
        }
        Ok(freed_bytes as u64)
    }

    /// Deletes all rows.
    pub(super) fn delete(self, write: &WriteTransaction) -> Result<(), TableError> {
        write.delete_table(self.rows)?;
        write.delete_table(self.chunks)?;
        Ok(())
    }

    /// Opens a view, which holds a clone of `views` for as long as it exists.
    pub(super) fn view(self, file: &File, views: &Arc<()>) -> Result<View, Error> {
        let read = file.read()?;
        let open = |table| match read.open_table(table) {
            Ok(table) => Ok(Some(table)),
            Err(TableError::TableDoesNotExist(_)) => Ok(None),
            Err(error) => Err(file.convert_error(error)),
        };
        Ok(View {
            rows: open(self.rows)?,
            chunks: open(self.chunks)?,
            faults: file.faults.clone(),
            _counted: Arc::clone(views),
        })
    }
}

/// A consistent view of the rows. Its keys begin with the number of their table.
pub(crate) struct View {
    /// redb creates a table with the first write.
    rows: Option<ReadOnlyTable<Bytes, Bytes>>,
    chunks: Option<ReadOnlyTable<Bytes, Bytes>>,
    faults: FaultCell,
    /// The last field, so that the view counts until its tables are closed.
    _counted: Arc<()>,
}

impl View {
    pub(super) fn was_written(&self) -> bool {
        self.rows.is_some()
    }

    /// The rows between two keys.
    pub(crate) fn range<'a>(
        &'a self,
        from: Bound<&[u8]>,
        until: Bound<&[u8]>,
    ) -> Result<impl DoubleEndedIterator<Item = Result<StoredRow<'a>, Error>> + use<'a>, Error>
    {
        let found = self.rows.as_ref().map(|rows| rows.range::<&[u8]>((from, until)));
        let found = found.transpose().map_err(|error| self.convert_error(error))?;
        Ok(found.into_iter().flatten().map(move |row| {
            let (key, stored) = row.map_err(|error| self.convert_error(error))?;
            Ok(StoredRow { view: self, key, stored })
        }))
    }

    /// Computes the digest, and checks that a lookup finds every row. Values are verified only when
    /// they are read.
    pub(super) fn scan(&self) -> Result<Digest, Error> {
        let Some(rows) = &self.rows else { return Ok(Digest::default()) };
        let convert = |error| self.convert_error(error);
        catch_panic(FILE, || {
            let mut scan = Scan::default();
            for row in rows.iter().map_err(convert)? {
                let (key, stored) = row.map_err(convert)?;
                let key = key.value();
                scan.count(key, stored_checksum(key, stored.value()))?;
                if rows.get(key).map_err(convert)?.is_none() {
                    let key = key.escape_ascii();
                    return Err(Error::corrupt(FILE, format_args!("index of the record {key}")));
                }
            }
            // This also covers tables without a stored digest, because redb has always counted
            // their rows.
            scan.digest().check_count(rows.len().map_err(convert)?)?;
            Ok(scan.digest())
        })
    }

    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let Some(rows) = &self.rows else { return Ok(None) };
        let stored = rows.get(key).map_err(|error| self.convert_error(error))?;
        stored.map(|stored| self.value(key, stored.value()).map(Cow::into_owned)).transpose()
    }

    fn value<'a>(&self, key: &[u8], stored: &'a [u8]) -> Result<Cow<'a, [u8]>, Error> {
        let Some(stub) = Stub::decode(key, stored) else {
            return verified(FILE, key, stored).map(Cow::Borrowed);
        };
        let corrupt =
            || Error::corrupt(FILE, format_args!("chunks of the record {}", key.escape_ascii()));
        let chunks = self.chunks.as_ref().ok_or_else(corrupt)?;
        let mut value = Vec::new();
        for number in 0..stub.chunks {
            let chunk = chunks.get(chunk_key(key, number).as_slice());
            let chunk = chunk.map_err(|error| self.convert_error(error))?.ok_or_else(corrupt)?;
            value.extend_from_slice(chunk.value());
        }
        if checksum(key, &value) == stub.checksum { Ok(value.into()) } else { Err(corrupt()) }
    }

    fn convert_error(&self, error: redb::StorageError) -> Error {
        convert_error(FILE, &self.faults, error.into())
    }
}

/// A row within its page of redb.
pub(crate) struct StoredRow<'a> {
    view: &'a View,
    key: AccessGuard<'static, Bytes>,
    stored: AccessGuard<'static, Bytes>,
}

impl StoredRow<'_> {
    /// The key, which begins with the number of its table. Only [`Self::value`] verifies it.
    pub(crate) fn key(&self) -> &[u8] {
        self.key.value()
    }

    /// Verifies the row, and returns its value.
    pub(crate) fn value(&self) -> Result<Cow<'_, [u8]>, Error> {
        self.view.value(self.key(), self.stored.value())
    }

    /// The checksum that [`Self::value`] compares with.
    pub(crate) fn checksum(&self) -> [u8; CHECKSUM_BYTES] {
        stored_checksum(self.key(), self.stored.value())
    }
}

/// Stands for a value that is stored in chunks. It is sealed like a value, but with the bits of the
/// seal inverted, so that no value can be taken for a stub.
struct Stub {
    /// Checksum of the key and the whole value.
    checksum: [u8; CHECKSUM_BYTES],
    chunks: u32,
}

impl Stub {
    fn encode(&self, key: &[u8]) -> Vec<u8> {
        let body = [self.checksum, self.chunks.to_le_bytes()].concat();
        let inverted = checksum(key, &body).map(|byte| !byte);
        [inverted.as_slice(), &body].concat()
    }

    fn decode(key: &[u8], stored: &[u8]) -> Option<Self> {
        let (checksum, chunks) = stored.get(CHECKSUM_BYTES..)?.split_first_chunk()?;
        let stub =
            Self { checksum: *checksum, chunks: u32::from_le_bytes(chunks.try_into().ok()?) };
        (stub.encode(key) == stored).then_some(stub)
    }
}

/// The checksum of a row's key and whole value, as it was written.
fn stored_checksum(key: &[u8], stored: &[u8]) -> [u8; CHECKSUM_BYTES] {
    match Stub::decode(key, stored) {
        Some(stub) => stub.checksum,
        // Only a damaged row is shorter, and the digest then no longer matches.
        None => stored.first_chunk().copied().unwrap_or_default(),
    }
}

fn chunk_key(key: &[u8], number: u32) -> Vec<u8> {
    [key, &number.to_be_bytes()].concat()
}

/// Cuts a value into chunks that fill their pages, largest first.
fn split(key_len: usize, mut value: &[u8]) -> Vec<&[u8]> {
    let overhead = key_len + PAGE_HEADER_BYTES;
    let smallest = (2 * overhead).next_power_of_two().max(PAGE_BYTES_MIN);
    let mut chunks = Vec::new();
    while !value.is_empty() {
        let needed = (overhead + value.len()).next_multiple_of(smallest);
        let page = (1_usize << needed.ilog2()).min(PAGE_BYTES_MAX).max(smallest);
        let (chunk, rest) = value.split_at(value.len().min(page - overhead));
        chunks.push(chunk);
        value = rest;
    }
    chunks
}

//! `tables.redb`: the state tables of the replicated planes. They are durable at checkpoints only,
//! because the log can restore them.
//!
//! The file has two sets of rows, called generations. One generation is in use. A snapshot from the
//! leader is written into the other generation, and a single transaction then switches to it. So an
//! incomplete snapshot is never visible.

use crate::{
    Error,
    area::Area,
    database::{File, FileSpec},
    record::{read_u64, seal, unseal},
};
use base::Row;
use redb::{Durability, ReadTransaction, TableDefinition, WriteTransaction};
use std::ops::Bound;

pub(crate) const FILE: &str = "tables.redb";
pub(crate) const FRESH_FILE: &str = "tables.redb.new";
const SPEC: FileSpec = FileSpec { name: FILE, fresh: FRESH_FILE, cache_bytes: TABLES_CACHE_BYTES };

/// Size of the page cache for the state tables, in bytes. It serves history reads and searches; the
/// planes keep current data in memory.
pub const TABLES_CACHE_BYTES: usize = 64 << 20;

pub(crate) type Rows = TableDefinition<'static, &'static [u8], &'static [u8]>;

const GENERATIONS: [Rows; 2] = [TableDefinition::new("rows_0"), TableDefinition::new("rows_1")];
const APPLIED: &str = "applied";
const GENERATION: &str = "generation";
const INSTALLED: &str = "installed";

/// Selects a range of rows from one table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    /// Number of the table.
    pub table: u8,
    /// Lower bound of the keys.
    pub from: Bound<Vec<u8>>,
    /// Upper bound of the keys.
    pub until: Bound<Vec<u8>>,
    /// Maximum number of rows.
    pub limit: usize,
    /// Size of the values after which no further row is read.
    pub bytes: usize,
    /// Whether to start at the greatest key.
    pub reverse: bool,
}

impl Range {
    /// Selects a whole table, up to `limit` rows.
    #[must_use]
    pub fn all(table: u8, limit: usize) -> Self {
        let (from, until) = (Bound::Unbounded, Bound::Unbounded);
        Self { table, from, until, limit, bytes: usize::MAX, reverse: false }
    }
}

/// Key within the table, and value.
pub type KeyValue = (Vec<u8>, Vec<u8>);

type RowsView = redb::ReadOnlyTable<&'static [u8], &'static [u8]>;

/// The last snapshot from the leader that replaced the rows.
pub(crate) struct Installed {
    pub(crate) index: u64,
    pub(crate) snapshot: Vec<u8>,
}

#[derive(Debug)]
pub(crate) struct Tables {
    file: File,
    generation: usize,
}

impl Tables {
    pub(crate) fn open(area: &Area) -> Result<Self, Error> {
        let file = File::open(area, SPEC)?;
        let generation = match file.meta(GENERATION)?.as_deref() {
            None | Some([0]) => 0,
            Some([1]) => 1,
            Some(_) => return Err(Error::corrupt(FILE, "generation of rows")),
        };
        Ok(Self { file, generation })
    }

    /// Creates empty tables. They replace those of an interrupted restore.
    pub(crate) fn create(area: &Area) -> Result<Self, Error> {
        drop(File::create(area, SPEC)?);
        area.rename(SPEC.fresh, SPEC.name)?;
        Self::open(area)
    }

    pub(crate) fn applied(&self) -> Result<u64, Error> {
        let bytes = self.file.meta(APPLIED)?;
        bytes.map_or(Ok(0), |bytes| read_u64(FILE, APPLIED, &bytes))
    }

    pub(crate) fn apply<'a>(
        &self,
        applied: u64,
        rows: impl IntoIterator<Item = &'a Row>,
    ) -> Result<(), Error> {
        let mut write = self.begin(Durability::None)?;
        self.put_rows(&mut write, GENERATIONS[self.generation], rows)?;
        self.file.put_meta(&write, APPLIED, &applied.to_le_bytes())?;
        self.file.commit(write)
    }

    pub(crate) fn checkpoint(&self) -> Result<u64, Error> {
        let applied = self.applied()?;
        let write = self.begin(Durability::Immediate)?;
        self.file.put_meta(&write, APPLIED, &applied.to_le_bytes())?;
        self.file.commit(write)?;
        Ok(applied)
    }

    fn begin(&self, durability: Durability) -> Result<WriteTransaction, Error> {
        let mut write = self.file.write()?;
        write.set_durability(durability).expect("no savepoints exist");
        Ok(write)
    }

    fn put_rows<'a>(
        &self,
        write: &mut WriteTransaction,
        to: Rows,
        rows: impl IntoIterator<Item = &'a Row>,
    ) -> Result<(), Error> {
        let mut table = write.open_table(to).map_err(|error| self.file.convert_error(error))?;
        for row in rows {
            let key = full_key(row.table, &row.key);
            match &row.value {
                Some(value) => {
                    let sealed = seal(&key, value);
                    table
                        .insert(key.as_slice(), sealed.as_slice())
                        .map_err(|error| self.file.convert_error(error))?;
                }
                None => {
                    table.remove(key.as_slice()).map_err(|error| self.file.convert_error(error))?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn get(&self, table: u8, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let key = full_key(table, key);
        let Some(rows) = self.rows(&self.file.read()?)? else { return Ok(None) };
        match rows.get(key.as_slice()).map_err(|error| self.file.convert_error(error))? {
            Some(sealed) => unseal(FILE, &key, sealed.value()).map(Some),
            None => Ok(None),
        }
    }

    pub(crate) fn range(&self, range: &Range) -> Result<Vec<KeyValue>, Error> {
        let (from, until) = bounds(range);
        if is_empty(&from, &until) {
            return Ok(Vec::new());
        }
        let Some(rows) = self.rows(&self.file.read()?)? else { return Ok(Vec::new()) };
        let mut found = rows
            .range::<&[u8]>((from.as_ref().map(Vec::as_slice), until.as_ref().map(Vec::as_slice)))
            .map_err(|error| self.file.convert_error(error))?;
        let (mut answer, mut bytes) = (Vec::new(), 0);
        while answer.len() < range.limit && bytes < range.bytes {
            let next = if range.reverse { found.next_back() } else { found.next() };
            let Some(row) = next else { break };
            let (key, sealed) = row.map_err(|error| self.file.convert_error(error))?;
            let value = unseal(FILE, key.value(), sealed.value())?;
            bytes += value.len();
            answer.push((key.value()[1..].to_vec(), value));
        }
        Ok(answer)
    }

    fn rows(&self, read: &ReadTransaction) -> Result<Option<RowsView>, Error> {
        match read.open_table(GENERATIONS[self.generation]) {
            Ok(rows) => Ok(Some(rows)),
            Err(redb::TableError::TableDoesNotExist(_)) => Ok(None),
            Err(error) => Err(self.file.convert_error(error)),
        }
    }

    /// Opens a consistent view of the rows, together with its applied index.
    pub(crate) fn view(&self) -> Result<(ReadTransaction, u64, Rows), Error> {
        // The index matches the rows although they are read separately, because writes need
        // `&mut Disk` and so cannot happen in between.
        let applied = self.applied()?;
        Ok((self.file.read()?, applied, GENERATIONS[self.generation]))
    }

    pub(crate) fn discard_install(&self) -> Result<(), Error> {
        let write = self.begin(Durability::None)?;
        write.delete_table(self.other()).map_err(|error| self.file.convert_error(error))?;
        self.file.commit(write)
    }

    pub(crate) fn install_rows(&self, rows: &[Row]) -> Result<(), Error> {
        let mut write = self.begin(Durability::None)?;
        self.put_rows(&mut write, self.other(), rows)?;
        self.file.commit(write)
    }

    pub(crate) fn finish_install(&mut self, index: u64, snapshot: &[u8]) -> Result<(), Error> {
        let other = 1 - self.generation;
        let mut installed = index.to_le_bytes().to_vec();
        installed.extend(snapshot);
        let write = self.begin(Durability::Immediate)?;
        write
            .delete_table(GENERATIONS[self.generation])
            .map_err(|error| self.file.convert_error(error))?;
        self.file.put_meta(&write, GENERATION, &[other as u8])?;
        self.file.put_meta(&write, APPLIED, &index.to_le_bytes())?;
        self.file.put_meta(&write, INSTALLED, &installed)?;
        self.file.commit(write)?;
        self.generation = other;
        Ok(())
    }

    pub(crate) fn installed(&self) -> Result<Option<Installed>, Error> {
        let Some(bytes) = self.file.meta(INSTALLED)? else { return Ok(None) };
        let Some((index, snapshot)) = bytes.split_first_chunk() else {
            return Err(Error::corrupt(FILE, "length of the installed snapshot's record"));
        };
        Ok(Some(Installed { index: u64::from_le_bytes(*index), snapshot: snapshot.to_vec() }))
    }

    fn other(&self) -> Rows {
        GENERATIONS[1 - self.generation]
    }
}

pub(crate) fn full_key(table: u8, key: &[u8]) -> Vec<u8> {
    let mut full = Vec::with_capacity(1 + key.len());
    full.push(table);
    full.extend(key);
    full
}

fn bounds(range: &Range) -> (Bound<Vec<u8>>, Bound<Vec<u8>>) {
    let full = |key: &Vec<u8>| full_key(range.table, key);
    let from = match &range.from {
        Bound::Unbounded => Bound::Included(vec![range.table]),
        bound => bound.as_ref().map(full),
    };
    let until = match &range.until {
        Bound::Unbounded if range.table == u8::MAX => Bound::Unbounded,
        Bound::Unbounded => Bound::Excluded(vec![range.table + 1]),
        bound => bound.as_ref().map(full),
    };
    (from, until)
}

/// Whether the range is empty. Such a range is not passed to redb, which panics if a range ends
/// before it starts.
fn is_empty(from: &Bound<Vec<u8>>, until: &Bound<Vec<u8>>) -> bool {
    match (from, until) {
        (Bound::Unbounded, _) | (_, Bound::Unbounded) => false,
        (Bound::Included(from), Bound::Included(until)) => from > until,
        (
            Bound::Included(from) | Bound::Excluded(from),
            Bound::Included(until) | Bound::Excluded(until),
        ) => from >= until,
    }
}

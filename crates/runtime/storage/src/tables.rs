//! `tables.redb`: the state tables of the replicated planes. They are durable at checkpoints only,
//! because the log can restore them.
//!
//! The file has two sets of rows, called generations. One generation is in use. A snapshot from the
//! leader is written into the other generation, and a single transaction then switches to it. So an
//! incomplete snapshot is never visible.

mod digest;
mod rows;

use crate::{
    Damage, Error,
    area::{Area, RawFile, io_error},
    database::{File, FileSpec},
    record::read_u64,
};
use base::Row;
pub(crate) use digest::{Digest, Scan};
use redb::{Durability, WriteTransaction};
pub(crate) use rows::View;
use rows::{GENERATIONS, Generation};
use std::{ops::Bound, sync::Arc};

pub(crate) const FILE: &str = "tables.redb";
pub(crate) const FRESH_FILE: &str = "tables.redb.new";
const SPEC: FileSpec = FileSpec { name: FILE, fresh: FRESH_FILE, cache_bytes: TABLES_CACHE_BYTES };

/// Size of the page cache for the state tables, in bytes. It can be small: the planes keep current
/// data in memory, and the operating system caches the file, too.
pub const TABLES_CACHE_BYTES: usize = 8 << 20;

/// The file is compacted when its size divided by this number is free.
const COMPACT_AT: u64 = 4;
/// Measuring the free space reads the whole file. So it waits until rows of its size divided by
/// this number have been removed.
const MEASURE_AT: u64 = 16;
/// Less space than this is never worth measuring or compacting, in bytes. On a full disk, this much
/// always is.
const RECLAIMED_BYTES_MIN: u64 = 256 << 10;

const APPLIED: &str = "applied";
const GENERATION: &str = "generation";
const INSTALLED: &str = "installed";
/// The [`digest_stamp`], followed by the digest of the rows in use.
const DIGEST: &str = "digest";
/// The digest of the other generation.
const STAGED_DIGEST: &str = "staged digest";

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

/// The last snapshot from the leader that replaced the rows.
pub(crate) struct Installed {
    pub(crate) index: u64,
    pub(crate) snapshot: Vec<u8>,
}

#[derive(Debug)]
pub(crate) struct Tables {
    file: File,
    /// The same file, to read its size.
    raw: Box<dyn RawFile>,
    generation: usize,
    /// Digest of the rows in use, as they were written.
    digest: Digest,
    /// Size of the rows that were replaced or deleted since the free space was measured. `None` if
    /// it is unknown.
    freed_bytes: Option<u64>,
    /// Counts the open views through its reference count.
    views: Arc<()>,
}

impl Tables {
    /// Opens the tables, and verifies their pages and rows.
    pub(crate) fn open(area: &Area) -> Result<Self, Error> {
        Self::of_file(area, File::open(area, SPEC)?)?.verify_rows()
    }

    /// Computes the digest, and compares it with the stored one. The checksums of redb are not
    /// enough, because a write to a damaged page gives it a valid one.
    pub(crate) fn verify_rows(mut self) -> Result<Self, Error> {
        self.digest = self.view()?.scan()?;
        if let Some(written) = self.stored_digest()? {
            self.digest.check(written)?;
        }
        Ok(self)
    }

    /// Opens the tables in `raw`, and verifies their pages. Writes need [`Self::verify_rows`].
    pub(crate) fn preview(area: &Area, raw: Box<dyn RawFile>) -> Result<Self, Error> {
        Self::of_file(area, File::open_checked(area, raw, SPEC)?.refuse_older_format()?)
    }

    /// Opens the tables of any release in `raw` for reading, and verifies their pages and rows.
    /// Also returns their format version.
    pub(crate) fn of_any_release(area: &Area, raw: Box<dyn RawFile>) -> Result<(Self, u32), Error> {
        let tables = Self::of_file(area, File::open_checked(area, raw, SPEC)?)?;
        // A release without digests, after a rollback to it, has left that of earlier rows.
        let stamp = digest_stamp(tables.generation, tables.applied()?);
        let has_digest = tables.file.meta(DIGEST)?.is_some_and(|it| it.starts_with(&stamp));
        let format = tables.file.format()?;
        Ok((if has_digest { tables.verify_rows()? } else { tables }, format))
    }

    fn of_file(area: &Area, file: File) -> Result<Self, Error> {
        let generation = match file.meta(GENERATION)?.as_deref() {
            None | Some([0]) => 0,
            Some([1]) => 1,
            Some(_) => return Err(Error::corrupt(FILE, "generation of rows")),
        };
        Ok(Self {
            file,
            raw: area.file(FILE)?,
            generation,
            digest: Digest::default(),
            freed_bytes: None,
            views: Arc::default(),
        })
    }

    /// The digest in the file. `None` before the first write.
    fn stored_digest(&self) -> Result<Option<Digest>, Error> {
        let Some(record) = self.file.meta(DIGEST)? else { return Ok(None) };
        let stamp = digest_stamp(self.generation, self.applied()?);
        let digest = record.strip_prefix(stamp.as_slice());
        Digest::decode(digest.ok_or(Error::corrupt(FILE, "the digest is of other rows"))?).map(Some)
    }

    fn staged_digest(&self) -> Result<Digest, Error> {
        Digest::decode(&self.file.meta(STAGED_DIGEST)?.unwrap_or_default())
    }

    pub(crate) fn digest(&self) -> Digest {
        self.digest
    }

    /// Records the applied index of a generation, and the digest of its rows at that index.
    fn put_applied(
        &self,
        write: &WriteTransaction,
        generation: usize,
        applied: u64,
        digest: Digest,
    ) -> Result<(), Error> {
        self.file.put_meta(write, APPLIED, &applied.to_le_bytes())?;
        let record = [digest_stamp(generation, applied), digest.encode()].concat();
        self.file.put_meta(write, DIGEST, &record)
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
        &mut self,
        applied: u64,
        rows: impl IntoIterator<Item = &'a Row>,
    ) -> Result<(), Error> {
        let write = self.begin(Durability::None)?;
        let mut digest = self.digest;
        let freed = self.current().put(&write, rows, &mut digest);
        let freed = freed.map_err(|error| self.file.convert_error(error))?;
        self.freed_bytes = self.freed_bytes.map(|before| before + freed);
        self.put_applied(&write, self.generation, applied, digest)?;
        self.file.commit(write)?;
        self.digest = digest;
        Ok(())
    }

    pub(crate) fn checkpoint(&self) -> Result<u64, Error> {
        let applied = self.applied()?;
        let write = self.begin(Durability::Immediate)?;
        self.put_applied(&write, self.generation, applied, self.digest)?;
        self.file.commit(write)?;
        Ok(applied)
    }

    fn begin(&self, durability: Durability) -> Result<WriteTransaction, Error> {
        let mut write = self.file.write()?;
        write.set_durability(durability).expect("no savepoints exist");
        Ok(write)
    }

    /// See [`crate::TableStore::reclaim_space`].
    pub(crate) fn reclaim_space(&mut self, is_urgent: bool, damage: &Damage) -> Result<(), Error> {
        damage.check()?;
        let occupied = self.raw.occupied().map_err(|error| io_error(FILE, &error))?;
        let is_worthwhile = |bytes: u64, divisor: u64| {
            bytes >= RECLAIMED_BYTES_MIN && (is_urgent || bytes >= occupied / divisor)
        };
        let has_views = Arc::strong_count(&self.views) > 1;
        if has_views || !is_worthwhile(self.freed_bytes.unwrap_or(occupied), MEASURE_AT) {
            return Ok(());
        }
        // Measuring and compacting follow every page pointer, and compacting frees the pages that
        // they lead to.
        damage.watch(|| self.view()?.scan()?.check(self.digest))?;
        let free = occupied.saturating_sub(self.file.used_bytes()?);
        if is_worthwhile(free, COMPACT_AT) {
            self.file.compact()?;
        }
        self.freed_bytes = Some(0);
        Ok(())
    }

    pub(crate) fn get(&self, table: u8, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        self.view()?.get(&full_key(table, key))
    }

    pub(crate) fn range(&self, range: &Range) -> Result<Vec<KeyValue>, Error> {
        let (from, until) = bounds(range);
        if is_empty(&from, &until) {
            return Ok(Vec::new());
        }
        let view = self.view()?;
        let mut found =
            view.range(from.as_ref().map(Vec::as_slice), until.as_ref().map(Vec::as_slice))?;
        let (mut answer, mut bytes) = (Vec::new(), 0);
        while answer.len() < range.limit && bytes < range.bytes {
            let next = if range.reverse { found.next_back() } else { found.next() };
            let Some(row) = next else { break };
            let row = row?;
            let value = row.value()?.into_owned();
            bytes += value.len();
            // The first byte is the number of the table.
            answer.push((row.key()[1..].to_vec(), value));
        }
        Ok(answer)
    }

    pub(crate) fn view(&self) -> Result<View, Error> {
        self.current().view(&self.file, &self.views)
    }

    pub(crate) fn has_staged_rows(&self) -> Result<bool, Error> {
        Ok(self.other().view(&self.file, &self.views)?.was_written())
    }

    pub(crate) fn discard_install(&mut self) -> Result<(), Error> {
        self.freed_bytes = None;
        let write = self.begin(Durability::None)?;
        self.other().delete(&write).map_err(|error| self.file.convert_error(error))?;
        self.file.put_meta(&write, STAGED_DIGEST, &Digest::default().encode())?;
        self.file.commit(write)
    }

    pub(crate) fn install_rows(&self, rows: &[Row]) -> Result<(), Error> {
        let mut digest = self.staged_digest()?;
        let write = self.begin(Durability::None)?;
        self.other()
            .put(&write, rows, &mut digest)
            .map_err(|error| self.file.convert_error(error))?;
        self.file.put_meta(&write, STAGED_DIGEST, &digest.encode())?;
        self.file.commit(write)
    }

    pub(crate) fn finish_install(&mut self, index: u64, snapshot: &[u8]) -> Result<(), Error> {
        let digest = self.staged_digest()?;
        self.other().view(&self.file, &self.views)?.scan()?.check(digest)?;
        let other = 1 - self.generation;
        let mut installed = index.to_le_bytes().to_vec();
        installed.extend(snapshot);
        let write = self.begin(Durability::Immediate)?;
        self.current().delete(&write).map_err(|error| self.file.convert_error(error))?;
        self.file.put_meta(&write, GENERATION, &[other as u8])?;
        self.put_applied(&write, other, index, digest)?;
        self.file.put_meta(&write, INSTALLED, &installed)?;
        self.file.commit(write)?;
        self.generation = other;
        self.digest = digest;
        self.freed_bytes = None;
        Ok(())
    }

    pub(crate) fn installed(&self) -> Result<Option<Installed>, Error> {
        let Some(bytes) = self.file.meta(INSTALLED)? else { return Ok(None) };
        let Some((index, snapshot)) = bytes.split_first_chunk() else {
            return Err(Error::corrupt(FILE, "length of the installed snapshot's record"));
        };
        Ok(Some(Installed { index: u64::from_le_bytes(*index), snapshot: snapshot.to_vec() }))
    }

    fn current(&self) -> Generation {
        GENERATIONS[self.generation]
    }

    fn other(&self) -> Generation {
        GENERATIONS[1 - self.generation]
    }
}

/// Identifies the state that a stored digest describes.
fn digest_stamp(generation: usize, applied: u64) -> Vec<u8> {
    [&[generation as u8], applied.to_le_bytes().as_slice()].concat()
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

/// Changes rows without updating the stored digest.
#[cfg(test)]
pub(crate) fn apply_without_digest(sim: &crate::SimDisk, applied: u64, rows: &[Row]) {
    let area = Area::open(crate::Location::Simulated(sim.clone())).unwrap();
    let tables = Tables::open(&area).unwrap();
    let write = tables.file.write().unwrap();
    tables.current().put(&write, rows, &mut Digest::default()).unwrap();
    tables.file.put_meta(&write, APPLIED, &applied.to_le_bytes()).unwrap();
    tables.file.commit(write).unwrap();
}

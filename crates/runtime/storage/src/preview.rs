//! Reads the files of a node without changing them, so that they can be refused untouched.

use crate::{
    Error,
    area::{Area, RawFile, io_error},
    log::Log,
    tables::{self, Range, Tables},
};
use base::{LogIndex, RecoveredLog, Row};
use std::{
    io,
    sync::{Mutex, MutexGuard},
};

/// The last checkpoint and the log of a disk that is not open yet.
#[derive(Debug)]
pub struct Preview {
    area: Area,
    tables: Tables,
}

impl Preview {
    /// The log and the tables must exist.
    pub(crate) fn open(area: &Area) -> Result<Self, Error> {
        let file = Box::new(Overlay::new(area.file(tables::FILE)?)?);
        let tables = Tables::preview(area, file)?;
        Ok(Self { area: area.clone(), tables })
    }

    /// All rows of some small tables.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Io`].
    pub fn rows(&self, tables: &[u8]) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        for &table in tables {
            let found = self.tables.range(&Range::all(table, usize::MAX))?;
            rows.extend(found.into_iter().map(|(key, it)| Row { table, key, value: Some(it) }));
        }
        Ok(rows)
    }

    /// Reads the whole log.
    ///
    /// # Errors
    /// [`Error::Version`], [`Error::Corrupt`], [`Error::Io`].
    pub fn log(&self) -> Result<RecoveredLog, Error> {
        Log::read(&self.area, LogIndex(self.tables.applied()?))
    }
}

/// A file whose changes stay in memory. redb writes its header and its allocator state whenever it
/// opens a file, and its read-only mode rejects a file that was not closed.
#[derive(Debug)]
struct Overlay {
    file: Box<dyn RawFile>,
    changes: Mutex<Changes>,
}

#[derive(Debug)]
struct Changes {
    len: u64,
    /// Length of the part of the file that was never cut off.
    original_len: u64,
    /// Offsets and bytes, oldest first.
    writes: Vec<(u64, Vec<u8>)>,
}

impl Overlay {
    fn new(file: Box<dyn RawFile>) -> Result<Self, Error> {
        let len = file.len().map_err(|error| io_error(tables::FILE, &error))?;
        let changes = Changes { len, original_len: len, writes: Vec::new() };
        Ok(Self { file, changes: Mutex::new(changes) })
    }

    fn changes(&self) -> MutexGuard<'_, Changes> {
        self.changes.lock().expect("lock holders never panic")
    }
}

impl RawFile for Overlay {
    fn len(&self) -> io::Result<u64> {
        Ok(self.changes().len)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let changes = self.changes();
        let end = offset.saturating_add(out.len() as u64);
        if end > changes.len {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let stored_len = changes.original_len.clamp(offset, end) - offset;
        let (stored, added) = out.split_at_mut(stored_len as usize);
        if !stored.is_empty() {
            self.file.read(offset, stored)?;
        }
        added.fill(0);
        for (start, bytes) in &changes.writes {
            let from = offset.max(*start);
            let until = end.min(start + bytes.len() as u64);
            if from < until {
                let part = |base: u64| (from - base) as usize..(until - base) as usize;
                out[part(offset)].copy_from_slice(&bytes[part(*start)]);
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        let mut changes = self.changes();
        changes.len = len;
        changes.original_len = changes.original_len.min(len);
        for (start, bytes) in &mut changes.writes {
            bytes.truncate(len.saturating_sub(*start) as usize);
        }
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut changes = self.changes();
        changes.len = changes.len.max(offset + data.len() as u64);
        changes.writes.push((offset, data.to_vec()));
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::area::MemoryFile;
    use base::Rng;

    fn content(file: &dyn RawFile, from: u64) -> Vec<u8> {
        let mut bytes = vec![0xff; (file.len().unwrap() - from) as usize];
        file.read(from, &mut bytes).unwrap();
        bytes
    }

    #[test]
    fn overlay_reads_like_a_changed_copy() {
        let mut rng = Rng::from_seed([1; 32]);
        for _ in 0..100 {
            let [original, copy] = [(); 2].map(|()| MemoryFile::default());
            original.write(0, &[9; 20]).unwrap();
            copy.write(0, &[9; 20]).unwrap();
            let overlay = Overlay::new(Box::new(original.clone())).unwrap();
            for step in 1..9 {
                let at = rng.below(30);
                for file in [&overlay as &dyn RawFile, &copy] {
                    if step % 3 == 0 { file.set_len(at) } else { file.write(at, &[step; 5]) }
                        .unwrap();
                }
                let from = rng.below(at + 1);
                assert_eq!(content(&overlay, from), content(&copy, from));
            }
            assert_eq!(content(&original, 0), [9; 20]);
        }
    }
}

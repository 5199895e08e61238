//! Holds back the changes of a file until it is accepted.
//!
//! redb writes its header whenever it opens a file, and its read-only mode rejects a file that was
//! not closed. Opening the file a second time would verify all pages again.

use crate::{
    Error,
    area::{Area, RawFile, io_error},
    error::Fault,
    tables::FILE,
};
use std::{
    io,
    sync::{Arc, Mutex, MutexGuard},
};

/// The file of the tables. Its changes stay in memory until [`Self::write_through`]. Clones share
/// them.
#[derive(Clone, Debug)]
pub(crate) struct Overlay {
    file: Arc<dyn RawFile>,
    original_len: u64,
    /// Oldest first. `None` once changes go to the file.
    held: Arc<Mutex<Option<Vec<Change>>>>,
}

#[derive(Debug)]
enum Change {
    Length(u64),
    Write(u64, Vec<u8>),
    Sync,
}

impl Overlay {
    pub(crate) fn new(file: Box<dyn RawFile>) -> Result<Self, Error> {
        let original_len = file.len().map_err(|error| io_error(FILE, &error))?;
        Ok(Self { file: file.into(), original_len, held: Arc::new(Mutex::new(Some(Vec::new()))) })
    }

    /// Applies the held changes to the file, and from then on all others. It keeps their order and
    /// their fsyncs, so a crash leaves a state that redb expects. After an error, no further change
    /// reaches the file.
    pub(crate) fn write_through(&self, area: &Area) -> Result<(), Error> {
        let write = |change: &dyn Fn() -> io::Result<()>| {
            area.with_reserve(change).map_err(|error| io_error(FILE, &error))
        };
        let mut held = self.held();
        for change in held.iter().flatten() {
            match change {
                Change::Length(len) => write(&|| self.file.set_len(*len))?,
                Change::Write(offset, bytes) => write(&|| self.file.write(*offset, bytes))?,
                Change::Sync => {
                    self.file.sync().map_err(|error| Fault::Sync(error.to_string()).error(FILE))?;
                }
            }
        }
        *held = None;
        Ok(())
    }

    fn held(&self) -> MutexGuard<'_, Option<Vec<Change>>> {
        self.held.lock().expect("lock holders never panic")
    }

    fn len_after(&self, changes: &[Change]) -> u64 {
        changes.iter().fold(self.original_len, |len, change| match change {
            Change::Length(new) => *new,
            Change::Write(offset, bytes) => len.max(offset + bytes.len() as u64),
            Change::Sync => len,
        })
    }

    fn read_after(&self, changes: &[Change], offset: u64, out: &mut [u8]) -> io::Result<()> {
        let end = offset.saturating_add(out.len() as u64);
        if end > self.len_after(changes) {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let index = |position: u64| (position.clamp(offset, end) - offset) as usize;
        let (stored, added) = out.split_at_mut(index(self.original_len));
        if !stored.is_empty() {
            self.file.read(offset, stored)?;
        }
        added.fill(0);
        for change in changes {
            match change {
                Change::Length(len) => out[index(*len)..].fill(0),
                Change::Write(start, bytes) => {
                    let part = &mut out[index(*start)..index(start + bytes.len() as u64)];
                    let skipped = bytes.len().min(offset.saturating_sub(*start) as usize);
                    part.copy_from_slice(&bytes[skipped..skipped + part.len()]);
                }
                Change::Sync => {}
            }
        }
        Ok(())
    }
}

impl RawFile for Overlay {
    fn len(&self) -> io::Result<u64> {
        if let Some(changes) = &*self.held() {
            return Ok(self.len_after(changes));
        }
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        if let Some(changes) = &*self.held() {
            return self.read_after(changes, offset, out);
        }
        self.file.read(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        if let Some(changes) = &mut *self.held() {
            changes.push(Change::Length(len));
            return Ok(());
        }
        self.file.set_len(len)
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        if let Some(changes) = &mut *self.held() {
            changes.push(Change::Write(offset, data.to_vec()));
            return Ok(());
        }
        self.file.write(offset, data)
    }

    fn sync(&self) -> io::Result<()> {
        if let Some(changes) = &mut *self.held() {
            changes.push(Change::Sync);
            return Ok(());
        }
        self.file.sync()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Location, MemoryDisk, area::MemoryFile};
    use base::Rng;

    fn content(file: &dyn RawFile, from: u64) -> Vec<u8> {
        let mut bytes = vec![0xff; (file.len().unwrap() - from) as usize];
        file.read(from, &mut bytes).unwrap();
        bytes
    }

    #[test]
    fn overlay_reads_like_a_changed_copy() {
        let mut rng = Rng::from_seed([1; 32]);
        let area = Area::open(Location::Memory(MemoryDisk::default())).unwrap();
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
            overlay.write_through(&area).unwrap();
            assert_eq!(content(&original, 0), content(&copy, 0));
        }
    }
}

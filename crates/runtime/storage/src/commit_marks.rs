//! Commit marks: reveal acknowledged commits that are missing after a restart.
//!
//! redb keeps its last two commits, and a single bit in its header selects the current one. If this
//! bit flips, redb silently returns to the previous commit, as if the last one had been
//! interrupted. To detect this, the number of each acknowledged commit (its *mark*) is also written
//! to a separate file. A database that is older than its mark has lost data. The mark is written
//! without an fsync, so it survives a crash of the process, but may be outdated after a power
//! failure. Therefore a flip of this one bit together with a power failure can go undetected.
//!
//! The log needs no mark against flipped bits. Its mark reveals a segment that was cut short or
//! deleted.

use crate::{
    Error,
    area::{Area, RawFile},
    record::{CHECKSUM_BYTES, seal, unseal},
};
use std::sync::{Mutex, MutexGuard};

pub(crate) const FILE: &str = "witness";
const RECORD_BYTES: usize = CHECKSUM_BYTES + 16;

/// Latest acknowledged commits of the log and the tables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Marks {
    /// Number of acknowledged groups of the log.
    pub(crate) log: u64,
    /// Applied index of the last checkpoint.
    pub(crate) checkpoint: u64,
}

#[derive(Debug)]
pub(crate) struct CommitMarks {
    file: Box<dyn RawFile>,
    latest: Mutex<Marks>,
}

impl CommitMarks {
    /// Also returns the stored marks, unless they are missing or damaged.
    pub(crate) fn open(area: &Area) -> Result<(Self, Option<Marks>), Error> {
        let file = area.file(FILE)?;
        let stored = Self::read(&*file);
        Ok((Self { file, latest: Mutex::new(stored.unwrap_or_default()) }, stored))
    }

    pub(crate) fn get(&self) -> Marks {
        *self.lock()
    }

    fn lock(&self) -> MutexGuard<'_, Marks> {
        self.latest.lock().expect("lock holders never panic")
    }

    fn read(file: &dyn RawFile) -> Option<Marks> {
        let mut sealed = [0; RECORD_BYTES];
        file.read(0, &mut sealed).ok()?;
        let bytes = unseal(FILE, FILE.as_bytes(), &sealed).ok()?;
        let (log, checkpoint) = bytes.split_first_chunk()?;
        let checkpoint = checkpoint.try_into().ok()?;
        Some(Marks { log: u64::from_le_bytes(*log), checkpoint: u64::from_le_bytes(checkpoint) })
    }

    /// Changes a mark, after a commit and before its acknowledgement.
    ///
    /// Errors are ignored: with an outdated mark, a start can overlook a lost commit, but
    /// never reports one wrongly.
    pub(crate) fn update(&self, change: impl FnOnce(&mut Marks)) {
        let mut marks = self.lock();
        change(&mut marks);
        let bytes = [marks.log.to_le_bytes(), marks.checkpoint.to_le_bytes()].concat();
        let _ = self.file.write(0, &seal(FILE.as_bytes(), &bytes));
    }
}

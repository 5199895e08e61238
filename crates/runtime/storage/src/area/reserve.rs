//! A ballast file that sets space aside for the time when the disk is full.
//!
//! The file has two parts. A running node releases the larger one when a write finds the disk full,
//! and any program can then take that space. The rest is kept for later starts, because a node must
//! write to its log before it can serve even reads.
//!
//! The released space is meant for deletes and purges. But the cache's replicas, persistent
//! instances and, on a minority of nodes, the leader's entries can use it up. Deletes then time out
//! if a majority is full. A follower that stays full for five minutes needs a snapshot, and room
//! for a second copy of its tables.

use super::open_private;
use std::{
    fs, io,
    path::PathBuf,
    sync::{
        Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
};

/// Space that a running node releases when the disk is full. This happens before redb sees an
/// error, because redb stops working after any failed write. The reserve is usually enough for one
/// group commit and one checkpoint.
pub const RESERVE_BYTES: u64 = 16 << 20;
/// Space for one start: the log grows by up to half of it, and redb repairs its file.
const START_BYTES: u64 = 512 << 10;
/// Space for several starts, because a disk can stay full across them.
const KEPT_BYTES: u64 = 4 * START_BYTES;
const FILE_BYTES: u64 = RESERVE_BYTES + KEPT_BYTES;

#[derive(Debug)]
pub(super) struct ReserveFile {
    path: PathBuf,
    is_held: AtomicBool,
    /// Locked while the file grows or shrinks. An allocation that fails takes all free space for a
    /// moment, which must not fail a write of another thread.
    resizing: Mutex<()>,
}

impl ReserveFile {
    pub(super) fn new(path: PathBuf) -> Self {
        Self { path, is_held: AtomicBool::new(false), resizing: Mutex::default() }
    }

    /// Whether the whole file is allocated.
    pub(super) fn is_held(&self) -> bool {
        self.is_held.load(Ordering::SeqCst)
    }

    /// Allocates the whole file, if it fits.
    pub(super) fn hold(&self) {
        let _locked = self.lock();
        if self.is_held() {
            return;
        }
        let kept_bytes = self.bytes().min(KEPT_BYTES);
        match self.allocate() {
            Ok(()) => self.is_held.store(true, Ordering::SeqCst),
            // A partial reserve would only use up the space that an operator frees.
            Err(_) => self.shrink_to(kept_bytes),
        }
    }

    /// Releases [`RESERVE_BYTES`], unless another thread has done so, and runs a write.
    pub(super) fn release_for(&self, write: impl Fn() -> io::Result<()>) -> io::Result<()> {
        let _locked = self.lock();
        if self.is_held.swap(false, Ordering::SeqCst) {
            self.shrink_to(KEPT_BYTES);
        }
        write()
    }

    /// Releases the space for one start, unless the start can use [`Self::release_for`].
    pub(super) fn make_room_for_start(&self) {
        let _locked = self.lock();
        if !self.is_held() {
            self.shrink_to(self.bytes().saturating_sub(START_BYTES));
        }
    }

    /// Writes zeros, because a sparse file reserves no space.
    fn allocate(&self) -> io::Result<()> {
        const CHUNK_BYTES: usize = 1 << 20;
        let file = open_private(&self.path)?;
        let zeros = vec![0; CHUNK_BYTES];
        for offset in (file.metadata()?.len()..FILE_BYTES).step_by(CHUNK_BYTES) {
            let length = CHUNK_BYTES.min((FILE_BYTES - offset) as usize);
            files::write_all_at(&file, &zeros[..length], offset)?;
        }
        file.sync_data()
    }

    /// Removes a file that cannot be shortened.
    fn shrink_to(&self, bytes: u64) {
        let shrunk = open_private(&self.path)
            .and_then(|file| file.set_len(bytes.min(file.metadata()?.len())));
        if shrunk.is_err() {
            // If this fails too, the next write reports that the disk is full.
            let _ = fs::remove_file(&self.path);
        }
    }

    fn bytes(&self) -> u64 {
        fs::metadata(&self.path).map_or(0, |file| file.len())
    }

    fn lock(&self) -> MutexGuard<'_, ()> {
        self.resizing.lock().expect("lock holders never panic")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_starts_release_the_last_part() {
        let directory = tempfile::tempdir().unwrap();
        let reserve = ReserveFile::new(directory.path().join("reserve"));
        reserve.hold();
        reserve.make_room_for_start();
        assert_eq!(reserve.bytes(), FILE_BYTES);
        for starts in 0..3 {
            reserve.release_for(|| Ok(())).unwrap();
            assert_eq!(reserve.bytes(), KEPT_BYTES - starts * START_BYTES);
            reserve.make_room_for_start();
        }
        reserve.hold();
        assert_eq!(reserve.bytes(), FILE_BYTES);
    }
}

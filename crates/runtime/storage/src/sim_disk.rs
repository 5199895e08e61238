//! A simulated disk with the faults of real ones, reproducible from a seed.

use crate::area::{RawFile, read_at, set_len, write_at};
use base::Rng;
use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, MutexGuard},
};

/// Unit of atomic writes in bytes.
pub const SECTOR_BYTES: usize = 512;

/// A simulated disk. It outlives the nodes that use it. Clones share it.
///
/// A write is visible immediately, but only durable after an fsync of its file. A crash keeps an
/// arbitrary part of the writes that were not durable, down to any subset of the sectors of a
/// write.
#[derive(Clone, Debug)]
pub struct SimDisk(Arc<Mutex<State>>);

/// Selects which of the writes since the last fsync survive a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Survivors {
    /// No writes survive.
    None,
    /// All writes survive.
    All,
    /// All writes survive, but only the first sectors of the last one.
    TornLast,
    /// A random subset survives. A write may keep any subset of its sectors.
    Random,
}

#[derive(Debug)]
struct State {
    rng: Rng,
    files: BTreeMap<&'static str, SimFileState>,
    /// Grows whenever the disk is opened or crashes. File handles of earlier generations are
    /// invalid.
    generation: u64,
    in_use: bool,
    sync_failures: u32,
    syncs_lost: bool,
    full: bool,
    hard_full: bool,
    reserve_held: bool,
    /// Number of the operation after which no write finds space.
    full_after: Option<u64>,
    /// Number of the operation after which power is lost.
    crash_after: Option<u64>,
    operations: u64,
    syncs: u64,
    read_bytes: u64,
}

#[derive(Clone, Debug, Default)]
struct SimFileState {
    durable: Vec<u8>,
    visible: Vec<u8>,
    unsynced: Vec<Change>,
}

#[derive(Clone, Debug)]
enum Change {
    Length(u64),
    Write(u64, Vec<u8>),
}

impl Change {
    fn apply(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Length(len) => set_len(bytes, *len as usize),
            Self::Write(offset, data) => write_at(bytes, *offset, data),
        }
    }

    /// Applies a random subset of the change's sectors. Subsets of all sizes are equally likely.
    fn apply_some(&self, bytes: &mut Vec<u8>, rng: &mut Rng) {
        let Self::Write(offset, data) = self else { return self.apply(bytes) };
        let share = rng.next_u64();
        for (sector, at) in data.chunks(SECTOR_BYTES).zip((*offset..).step_by(SECTOR_BYTES)) {
            if rng.next_u64() < share {
                write_at(bytes, at, sector);
            }
        }
    }

    /// Returns the change with only its first `sectors` sectors.
    fn torn(&self, sectors: usize) -> Self {
        match self {
            Self::Length(len) => Self::Length(*len),
            Self::Write(offset, data) => {
                Self::Write(*offset, data[..data.len().min(sectors * SECTOR_BYTES)].to_vec())
            }
        }
    }

    fn sectors(&self) -> u64 {
        match self {
            Self::Length(_) => 1,
            Self::Write(_, data) => data.len().div_ceil(SECTOR_BYTES) as u64,
        }
    }
}

impl SimDisk {
    /// Creates an empty disk. `rng` decides which writes survive a crash.
    #[must_use]
    pub fn new(rng: Rng) -> Self {
        Self(Arc::new(Mutex::new(State {
            rng,
            files: BTreeMap::new(),
            generation: 0,
            in_use: false,
            sync_failures: 0,
            syncs_lost: false,
            full: false,
            hard_full: false,
            reserve_held: true,
            full_after: None,
            crash_after: None,
            operations: 0,
            syncs: 0,
            read_bytes: 0,
        })))
    }

    /// Simulates a power failure. Of the writes that were not durable, only `survivors` are kept.
    /// Open handles fail from now on.
    pub fn crash(&self, survivors: Survivors) {
        self.lock().crash(survivors);
    }

    /// Simulates a power failure after `operations` more writes, length changes, renames and
    /// fsyncs; later ones fail. Call [`Self::crash`] afterwards to select the surviving writes.
    pub fn crash_after(&self, operations: u64) {
        let mut state = self.lock();
        state.crash_after = Some(state.operations + operations);
    }

    /// Number of completed writes, length changes, renames and fsyncs.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.lock().operations
    }

    /// Number of fsyncs so far.
    #[must_use]
    pub fn syncs(&self) -> u64 {
        self.lock().syncs
    }

    /// Makes the next `count` fsyncs fail. The writes that they covered are lost at the next crash,
    /// even if a later fsync succeeds. Real kernels behave this way.
    pub fn fail_syncs(&self, count: u32) {
        self.lock().sync_failures = count;
    }

    /// While `lost` is true, fsyncs report success but make nothing durable, so a crash can still
    /// lose the synced writes. A crash also ends this mode.
    pub fn lose_syncs(&self, lost: bool) {
        self.lock().syncs_lost = lost;
    }

    /// Fills the disk. Writes fail until the node releases its reserve ([`crate::RESERVE_BYTES`]).
    pub fn fill(&self) {
        self.lock().full = true;
    }

    /// Fills the disk completely, including the reserve of the node ([`crate::RESERVE_BYTES`]).
    pub fn fill_with_reserve(&self) {
        let mut state = self.lock();
        state.full = true;
        state.hard_full = true;
        state.reserve_held = false;
    }

    /// Fills the disk completely after `operations` more writes, length changes, renames and
    /// fsyncs.
    pub fn fill_after(&self, operations: u64) {
        let mut state = self.lock();
        state.full_after = Some(state.operations + operations);
    }

    /// Frees space on the disk.
    pub fn free(&self) {
        let mut state = self.lock();
        state.full = false;
        state.hard_full = false;
        state.full_after = None;
    }

    /// Length of a file in bytes, or zero if it does not exist.
    #[must_use]
    pub fn len(&self, name: &str) -> u64 {
        self.lock().files.get(name).map_or(0, |file| file.visible.len() as u64)
    }

    /// Content of a file; empty if it does not exist.
    #[must_use]
    pub fn content(&self, name: &str) -> Vec<u8> {
        self.lock().files.get(name).map(|file| file.visible.clone()).unwrap_or_default()
    }

    /// Whether a file contains these bytes anywhere.
    #[must_use]
    pub fn contains(&self, name: &str, bytes: &[u8]) -> bool {
        let state = self.lock();
        let file = state.files.get(name);
        file.is_some_and(|file| file.visible.windows(bytes.len()).any(|part| part == bytes))
    }

    /// Whether a file is empty or missing.
    #[must_use]
    pub fn is_empty(&self, name: &str) -> bool {
        self.len(name) == 0
    }

    /// Flips one bit of a file, durably. Has no effect beyond the end of the file.
    pub fn flip_bit(&self, name: &str, offset: u64, bit: u8) {
        let mut state = self.lock();
        let Some(file) = state.files.get_mut(name) else { return };
        for bytes in [&mut file.durable, &mut file.visible] {
            if let Some(byte) = bytes.get_mut(offset as usize) {
                *byte ^= 1 << (bit % 8);
            }
        }
    }

    /// Number of bytes that were read from all files.
    #[must_use]
    pub fn read_bytes(&self) -> u64 {
        self.lock().read_bytes
    }

    /// Creates an independent disk with the same content, not in use.
    #[must_use]
    pub fn copy(&self) -> Self {
        let mut state = self.lock();
        let rng = state.rng.fork();
        let files = state.files.clone();
        drop(state);
        let copy = Self::new(rng);
        copy.lock().files = files;
        copy
    }

    pub(crate) fn open(&self) -> Option<u64> {
        let mut state = self.lock();
        if state.in_use {
            return None;
        }
        state.in_use = true;
        state.generation += 1;
        Some(state.generation)
    }

    pub(crate) fn close(&self, generation: u64) {
        let mut state = self.lock();
        if state.generation == generation {
            state.in_use = false;
        }
    }

    pub(crate) fn file(&self, name: &'static str, generation: u64) -> SimFile {
        self.lock().files.entry(name).or_default();
        SimFile { disk: self.clone(), name, generation }
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.lock().files.keys().map(|name| (*name).to_owned()).collect()
    }

    pub(crate) fn exists(&self, name: &str) -> bool {
        self.lock().files.contains_key(name)
    }

    /// Renames a file, atomically and durably.
    pub(crate) fn rename(&self, from: &str, to: &'static str, generation: u64) -> io::Result<()> {
        let mut state = self.lock();
        if state.generation != generation {
            return Err(io::Error::other("the disk handle is from before a crash"));
        }
        state.operation()?;
        let file = state.files.remove(from).ok_or(io::ErrorKind::NotFound)?;
        state.files.insert(to, file);
        Ok(())
    }

    pub(crate) fn release_reserve(&self) -> bool {
        let mut state = self.lock();
        std::mem::replace(&mut state.reserve_held, false)
    }

    pub(crate) fn hold_reserve(&self) {
        let mut state = self.lock();
        if !state.full {
            state.reserve_held = true;
        }
    }

    pub(crate) fn has_reserve(&self) -> bool {
        self.lock().reserve_held
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("lock holders never panic")
    }
}

impl State {
    fn crash(&mut self, survivors: Survivors) {
        for file in self.files.values_mut() {
            let count = file.unsynced.len();
            for (n, change) in std::mem::take(&mut file.unsynced).into_iter().enumerate() {
                let kept = match survivors {
                    Survivors::None => None,
                    Survivors::All => Some(change),
                    Survivors::TornLast if n + 1 == count => {
                        let sectors = self.rng.below(change.sectors().max(1)) as usize;
                        Some(change.torn(sectors))
                    }
                    Survivors::TornLast => Some(change),
                    Survivors::Random => match self.rng.below(4) {
                        0 => None,
                        1 => {
                            change.apply_some(&mut file.durable, &mut self.rng);
                            None
                        }
                        _ => Some(change),
                    },
                };
                if let Some(change) = kept {
                    change.apply(&mut file.durable);
                }
            }
            file.visible = file.durable.clone();
        }
        self.generation += 1;
        self.in_use = false;
        self.crash_after = None;
        self.sync_failures = 0;
        self.syncs_lost = false;
    }

    fn operation(&mut self) -> io::Result<()> {
        if self.crash_after.is_some_and(|last| self.operations >= last) {
            return Err(io::Error::other("simulated power failure"));
        }
        self.operations += 1;
        Ok(())
    }

    fn space(&self) -> io::Result<()> {
        let has_filled = self.full_after.is_some_and(|last| self.operations > last);
        if has_filled || self.full && (self.reserve_held || self.hard_full) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    fn change(&mut self, name: &'static str, change: Change) -> io::Result<()> {
        self.operation()?;
        self.space()?;
        let file = self.files.entry(name).or_default();
        change.apply(&mut file.visible);
        file.unsynced.push(change);
        Ok(())
    }
}

/// An open file of a [`SimDisk`].
#[derive(Clone, Debug)]
pub(crate) struct SimFile {
    disk: SimDisk,
    name: &'static str,
    generation: u64,
}

impl SimFile {
    fn state(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.disk.lock();
        if state.generation != self.generation {
            return Err(io::Error::other("the disk handle is from before a crash"));
        }
        Ok(state)
    }
}

impl RawFile for SimFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.state()?.files[self.name].visible.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let mut state = self.state()?;
        state.read_bytes += out.len() as u64;
        read_at(&state.files[self.name].visible, offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.state()?.change(self.name, Change::Length(len))
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.state()?.change(self.name, Change::Write(offset, data.to_vec()))
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.state()?;
        state.operation()?;
        state.syncs += 1;
        if state.syncs_lost {
            return Ok(());
        }
        let fails = state.sync_failures > 0;
        state.sync_failures = state.sync_failures.saturating_sub(1);
        let file = state.files.entry(self.name).or_default();
        let unsynced = std::mem::take(&mut file.unsynced);
        if fails {
            return Err(io::Error::other("simulated fsync failure"));
        }
        for change in &unsynced {
            change.apply(&mut file.durable);
        }
        Ok(())
    }
}

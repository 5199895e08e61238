//! A simulated directory that loses unsynced changes when the power fails.

use aof::{Directory, LogFile};
use base::Rng;
use std::{
    collections::BTreeMap,
    io::{self, ErrorKind, Read},
    sync::{Arc, Mutex, MutexGuard},
};

/// Unit of atomic writes in bytes.
const SECTOR_BYTES: usize = 64;

/// A simulated directory. Clones share it.
#[derive(Clone)]
pub struct SimDirectory(Arc<Mutex<State>>);

struct State {
    rng: Rng,
    files: Vec<FileState>,
    /// Files by name, as running programs see them.
    names: BTreeMap<String, usize>,
    durable_names: BTreeMap<String, usize>,
    /// Changes of directory entries that are not durable yet, oldest first.
    unsynced: Vec<(String, Option<usize>)>,
    operations: u64,
    syncs: u64,
    fault: Option<(u64, DirectoryFault)>,
    /// Number of the current run. Files that an earlier run has opened cannot be written any more.
    generation: u64,
    has_crashed: bool,
    is_full: bool,
    capacity: Option<usize>,
}

#[derive(Clone, Default)]
struct FileState {
    bytes: Vec<u8>,
    durable: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DirectoryFault {
    /// The power fails: this operation and all later ones fail.
    Crash,
    /// This operation fails. The bytes of a failed sync are not durable, unless a later sync
    /// succeeds.
    Error,
}

impl SimDirectory {
    pub fn new(rng: Rng) -> Self {
        Self(Arc::new(Mutex::new(State {
            rng,
            files: Vec::new(),
            names: BTreeMap::new(),
            durable_names: BTreeMap::new(),
            unsynced: Vec::new(),
            operations: 0,
            syncs: 0,
            fault: None,
            generation: 0,
            has_crashed: false,
            is_full: false,
            capacity: None,
        })))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no test panics while it holds the lock")
    }

    pub fn operations(&self) -> u64 {
        self.lock().operations
    }

    /// Number of fsyncs of files so far.
    pub(crate) fn syncs(&self) -> u64 {
        self.lock().syncs
    }

    /// Injects a fault at the operation with this number.
    pub fn fail_at(&self, operation: u64, fault: DirectoryFault) {
        self.lock().fault = Some((operation, fault));
    }

    pub(crate) fn set_full(&self, is_full: bool) {
        self.lock().is_full = is_full;
    }

    /// Makes writes fail that would take the files beyond this many bytes.
    pub fn set_capacity(&self, bytes: usize) {
        self.lock().capacity = Some(bytes);
    }

    /// Size of all files in bytes.
    pub fn size(&self) -> usize {
        self.lock().size()
    }

    pub fn has_crashed(&self) -> bool {
        self.lock().has_crashed
    }

    /// Restarts the machine. Durable data remains, and a random part of the unsynced data is lost.
    pub fn restart(&self) {
        let mut state = self.lock();
        let unsynced = state.unsynced.len() as u64;
        let kept = state.rng.below(unsynced + 1) as usize;
        let changes: Vec<_> = std::mem::take(&mut state.unsynced).into_iter().take(kept).collect();
        changes.into_iter().for_each(|change| apply(&mut state.durable_names, change));
        state.names = state.durable_names.clone();
        let State { files, rng, .. } = &mut *state;
        files.iter_mut().for_each(|file| lose_unsynced(file, rng));
        (state.generation, state.has_crashed, state.fault) = (state.generation + 1, false, None);
    }

    /// Changes a byte of a file.
    pub fn damage(&self, name: &str, position: usize) {
        let mut state = self.lock();
        let file = state.names[name];
        state.files[file].bytes[position] ^= 1;
    }

    /// Replaces a file, as another program does.
    pub fn write(&self, name: &str, bytes: &[u8]) {
        let mut state = self.lock();
        let file = state.names[name];
        state.files[file] = FileState { bytes: bytes.to_vec(), durable: bytes.len() };
    }

    pub fn read(&self, name: &str) -> Vec<u8> {
        let state = self.lock();
        state.files[state.names[name]].bytes.clone()
    }
}

fn apply(names: &mut BTreeMap<String, usize>, (name, file): (String, Option<usize>)) {
    match file {
        Some(file) => drop(names.insert(name, file)),
        None => drop(names.remove(&name)),
    }
}

/// Keeps a random prefix of the unsynced bytes. Some sectors of this prefix may also be lost; they
/// then contain zeros.
fn lose_unsynced(file: &mut FileState, rng: &mut Rng) {
    let tail = file.bytes.len() - file.durable;
    let kept = rng.below(tail as u64 + 1) as usize;
    file.bytes.truncate(file.durable + kept);
    if rng.below(2) == 0 {
        for sector in file.bytes[file.durable..].chunks_mut(SECTOR_BYTES) {
            if rng.below(3) == 0 {
                sector.fill(0);
            }
        }
    }
    file.durable = file.bytes.len();
}

impl State {
    /// Counts an operation that changes the disk. Fails if a fault is due, or if the power has
    /// failed.
    fn change(&mut self, generation: u64) -> io::Result<()> {
        if self.has_crashed || generation != self.generation {
            return Err(io::Error::other("the power has failed"));
        }
        self.operations += 1;
        match self.fault {
            Some((operation, fault)) if operation == self.operations => {
                self.has_crashed = fault == DirectoryFault::Crash;
                Err(io::Error::other("an injected fault"))
            }
            _ => Ok(()),
        }
    }

    fn link(&mut self, name: &str, file: Option<usize>) {
        let change = (name.to_owned(), file);
        apply(&mut self.names, change.clone());
        self.unsynced.push(change);
    }

    fn size(&self) -> usize {
        self.names.values().map(|file| self.files[*file].bytes.len()).sum()
    }

    fn find(&self, path: &str) -> io::Result<usize> {
        self.names.get(path).copied().ok_or(ErrorKind::NotFound.into())
    }
}

impl Directory for SimDirectory {
    fn open(&self, path: &str) -> io::Result<(Box<dyn Read + Send>, u64)> {
        let state = self.lock();
        let bytes = state.files[state.find(path)?].bytes.clone();
        let length = bytes.len() as u64;
        Ok((Box::new(io::Cursor::new(bytes)), length))
    }

    fn create(&self, path: &str) -> io::Result<Box<dyn LogFile>> {
        let mut state = self.lock();
        let generation = state.generation;
        state.change(generation)?;
        state.files.push(FileState::default());
        let file = state.files.len() - 1;
        state.link(path, Some(file));
        Ok(Box::new(SimFile { directory: self.clone(), file, generation }))
    }

    fn truncate(&self, path: &str, length: u64) -> io::Result<()> {
        let mut state = self.lock();
        let generation = state.generation;
        state.change(generation)?;
        let file = state.find(path)?;
        state.files[file].bytes.truncate(length as usize);
        state.files[file].durable = length as usize;
        Ok(())
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.lock();
        let generation = state.generation;
        state.change(generation)?;
        let file = state.find(from)?;
        state.link(to, Some(file));
        state.link(from, None);
        // The power can also fail between the renaming and the sync.
        state.change(generation)?;
        state.durable_names = state.names.clone();
        state.unsynced.clear();
        Ok(())
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        let mut state = self.lock();
        let generation = state.generation;
        state.change(generation)?;
        state.find(path)?;
        state.link(path, None);
        Ok(())
    }

    fn link(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.lock();
        let generation = state.generation;
        state.change(generation)?;
        if state.names.contains_key(to) {
            return Err(ErrorKind::AlreadyExists.into());
        }
        let file = state.find(from)?;
        state.link(to, Some(file));
        Ok(())
    }

    fn move_directory(&self, from: &str, to: &str) -> io::Result<()> {
        let names = self.names(from)?;
        let mut state = self.lock();
        let generation = state.generation;
        state.change(generation)?;
        for name in names {
            let file = state.names.remove(&format!("{from}/{name}")).expect("just listed");
            state.names.insert(format!("{to}/{name}"), file);
        }
        state.durable_names = state.names.clone();
        state.unsynced.clear();
        Ok(())
    }

    fn remove_directory(&self, path: &str) -> io::Result<()> {
        self.names(path)?.iter().try_for_each(|name| self.remove(&format!("{path}/{name}")))
    }

    fn names(&self, path: &str) -> io::Result<Vec<String>> {
        let state = self.lock();
        let prefix = format!("{path}/");
        let inside =
            state.names.keys().filter_map(|name| name.strip_prefix(&prefix)?.split('/').next());
        let mut names: Vec<String> = inside.map(str::to_owned).collect();
        names.dedup();
        Ok(names)
    }
}

struct SimFile {
    directory: SimDirectory,
    file: usize,
    generation: u64,
}

impl LogFile for SimFile {
    fn append(&self, bytes: &[u8]) -> io::Result<()> {
        let mut state = self.directory.lock();
        if state.is_full || state.capacity.is_some_and(|max| state.size() + bytes.len() > max) {
            return Err(ErrorKind::StorageFull.into());
        }
        let result = state.change(self.generation);
        // A failed write may still store a part of its bytes.
        let written = if result.is_ok() { bytes.len() } else { bytes.len() / 2 };
        if self.generation == state.generation {
            state.files[self.file].bytes.extend_from_slice(&bytes[..written]);
        }
        result
    }

    fn overwrite(&self, bytes: &[u8]) -> io::Result<()> {
        let mut state = self.directory.lock();
        state.change(self.generation)?;
        state.files[self.file] = FileState { bytes: bytes.to_vec(), durable: 0 };
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.directory.lock();
        state.change(self.generation)?;
        state.syncs += 1;
        let file = &mut state.files[self.file];
        file.durable = file.bytes.len();
        Ok(())
    }
}

//! Storage locations of a node's files: a directory, memory, or a simulated disk.

mod reserve;

use crate::{Error, SimDisk, error::is_full};
pub use reserve::RESERVE_BYTES;
use reserve::ReserveFile;
use std::{
    collections::BTreeMap,
    fmt,
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
};

pub(crate) const RESERVE_FILE: &str = "reserve";
pub(crate) const LOCK_FILE: &str = "lock";

/// Location of a node's data.
#[derive(Clone, Debug)]
pub enum Location {
    /// A directory of the file system, created if missing. Only one node can use it at a time.
    Directory(PathBuf),
    /// Memory: the data is lost with the last clone of this value and its [`crate::Disk`]
    /// (`--memory`).
    Memory(MemoryDisk),
    /// A simulated disk with faults.
    Simulated(SimDisk),
}

/// Files in memory. Clones share them, so a node can start again with the data of an earlier one.
#[derive(Clone, Debug, Default)]
pub struct MemoryDisk {
    files: Arc<Mutex<BTreeMap<&'static str, MemoryFile>>>,
    is_open: Arc<AtomicBool>,
}

impl MemoryDisk {
    fn files(&self) -> MutexGuard<'_, BTreeMap<&'static str, MemoryFile>> {
        self.files.lock().expect("lock holders never panic")
    }
}

impl Location {
    /// Whether a node has stored its log here. The log may still be unreadable.
    #[must_use]
    pub fn is_used(&self) -> bool {
        crate::LOG_FILES.into_iter().any(|name| match self {
            Self::Directory(path) => path.join(name).exists(),
            Self::Memory(disk) => disk.files().contains_key(name),
            Self::Simulated(disk) => disk.exists(name),
        })
    }

    /// Name of one file at this location that is not in `ignored`. `None` if there is no such file.
    pub(crate) fn other_file(&self, ignored: &[&str]) -> Result<Option<String>, Error> {
        let names = match self {
            Self::Directory(path) => names_in(path).map_err(|error| {
                let error = io::Error::new(error.kind(), format!("{}: {error}", path.display()));
                io_error("the data directory", &error)
            })?,
            Self::Memory(disk) => disk.files().keys().map(|name| (*name).to_owned()).collect(),
            Self::Simulated(disk) => disk.names(),
        };
        Ok(names.into_iter().find(|name| !ignored.contains(&name.as_str())))
    }
}

/// Names of the files in a directory; none if it does not exist.
fn names_in(path: &Path) -> io::Result<Vec<String>> {
    match fs::read_dir(path) {
        Ok(entries) => {
            entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// File operations, implemented for real, in-memory and simulated files. Offsets and lengths are in
/// bytes.
pub(crate) trait RawFile: fmt::Debug + Send + Sync {
    fn len(&self) -> io::Result<u64>;
    /// Disk space of the file. It is less than the length if the file is sparse.
    fn occupied(&self) -> io::Result<u64> {
        self.len()
    }
    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()>;
    fn set_len(&self, len: u64) -> io::Result<()>;
    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()>;
    fn sync(&self) -> io::Result<()>;
}

/// An opened [`Location`], through which files are accessed. Clones share it.
#[derive(Clone, Debug)]
pub(crate) enum Area {
    Directory(Arc<Directory>),
    Memory(Arc<MemoryArea>),
    Simulated(Arc<SimArea>),
}

#[derive(Debug)]
pub(crate) struct Directory {
    path: PathBuf,
    /// Stays open, so that a lack of file descriptors cannot look like a failed fsync.
    handle: File,
    reserve: ReserveFile,
    /// Holds the lock on the directory. The lock ends with the process, even after a crash.
    lock: File,
}

impl Drop for Directory {
    /// Closing the file is not enough: a child that another thread is starting shares it until its
    /// `exec`.
    fn drop(&mut self) {
        let _ = self.lock.unlock();
    }
}

/// An open disk in memory. The disk is in use until this value is dropped.
#[derive(Debug)]
pub(crate) struct MemoryArea(MemoryDisk);

impl Drop for MemoryArea {
    fn drop(&mut self) {
        self.0.is_open.store(false, Ordering::Release);
    }
}

/// An open simulated disk. The disk is in use until this value is dropped.
#[derive(Debug)]
pub(crate) struct SimArea {
    disk: SimDisk,
    generation: u64,
}

impl Drop for SimArea {
    fn drop(&mut self) {
        self.disk.close(self.generation);
    }
}

impl Area {
    pub(crate) fn open(place: Location) -> Result<Self, Error> {
        match place {
            Location::Directory(path) => {
                Directory::open(path).map(|d| Self::Directory(Arc::new(d)))
            }
            Location::Memory(disk) if disk.is_open.swap(true, Ordering::AcqRel) => {
                Err(Error::InUse { location: "the disk in memory".into() })
            }
            Location::Memory(disk) => Ok(Self::Memory(Arc::new(MemoryArea(disk)))),
            Location::Simulated(disk) => match disk.open() {
                Some(generation) => Ok(Self::Simulated(Arc::new(SimArea { disk, generation }))),
                None => Err(Error::InUse { location: "the simulated disk".into() }),
            },
        }
    }

    pub(crate) fn file(&self, name: &'static str) -> Result<Box<dyn RawFile>, Error> {
        match self {
            Self::Directory(directory) => directory.file(name),
            Self::Memory(area) => Ok(Box::new(area.0.files().entry(name).or_default().clone())),
            Self::Simulated(area) => Ok(Box::new(area.disk.file(name, area.generation))),
        }
    }

    /// Whether a file with this name exists.
    pub(crate) fn exists(&self, name: &'static str) -> bool {
        match self {
            Self::Directory(directory) => directory.path.join(name).exists(),
            Self::Memory(area) => area.0.files().contains_key(name),
            Self::Simulated(area) => area.disk.exists(name),
        }
    }

    /// Whether the restore of a backup was interrupted here. A restore creates the log file last,
    /// whereas a normal start creates it first. So state tables without a log mean an interrupted
    /// restore.
    pub(crate) fn is_half_restored(&self) -> bool {
        self.exists(crate::tables::FILE) && self.log_file().is_none()
    }

    /// The first existing file of the log.
    pub(crate) fn log_file(&self) -> Option<&'static str> {
        crate::LOG_FILES.into_iter().find(|name| self.exists(name))
    }

    /// Renames a complete file, atomically and durably.
    pub(crate) fn rename(&self, from: &'static str, to: &'static str) -> Result<(), Error> {
        match self {
            Self::Directory(directory) => {
                let path = &directory.path;
                fs::rename(path.join(from), path.join(to)).map_err(|error| io_error(to, &error))?;
                directory.sync_entry(to)
            }
            Self::Memory(area) => {
                let mut files = area.0.files();
                let file = files.remove(from).unwrap_or_default();
                files.insert(to, file);
                Ok(())
            }
            Self::Simulated(area) => {
                area.disk.rename(from, to, area.generation).map_err(|error| io_error(to, &error))
            }
        }
    }

    /// Runs a write. If the disk is full, releases the reserved space and repeats the write. Unlike
    /// an fsync, a write can safely be repeated.
    pub(crate) fn with_reserve(&self, write: impl Fn() -> io::Result<()>) -> io::Result<()> {
        let result = write();
        if !result.as_ref().is_err_and(is_full) {
            return result;
        }
        match self {
            Self::Directory(directory) => directory.reserve.release_for(write),
            Self::Memory(_) => result,
            Self::Simulated(area) => {
                if area.disk.release_reserve() {
                    write()
                } else {
                    result
                }
            }
        }
    }

    /// Whether the reserve ([`RESERVE_BYTES`]) exists.
    pub(crate) fn has_reserve(&self) -> bool {
        match self {
            Self::Directory(directory) => directory.reserve.is_held(),
            Self::Memory(_) => true,
            Self::Simulated(area) => area.disk.has_reserve(),
        }
    }

    /// Allocates the reserve, unless it exists already or too little space is free.
    pub(crate) fn hold_reserve(&self) {
        match self {
            Self::Directory(directory) => directory.reserve.hold(),
            Self::Memory(_) => {}
            Self::Simulated(area) => area.disk.hold_reserve(),
        }
    }

    /// Allocates the reserve. If it does not fit, frees the space that was kept for a start.
    pub(crate) fn prepare_start(&self) {
        self.hold_reserve();
        if let Self::Directory(directory) = self {
            directory.reserve.make_room_for_start();
        }
    }
}

pub(crate) fn io_error(file: &'static str, error: &io::Error) -> Error {
    if is_full(error) {
        return Error::Full { file };
    }
    Error::Io { file, why: error.to_string() }
}

impl Directory {
    fn open(path: PathBuf) -> Result<Self, Error> {
        let fail = |error: io::Error| {
            io_error(
                "the data directory",
                &io::Error::new(error.kind(), format!("{}: {error}", path.display())),
            )
        };
        files::check_data_directory_support().map_err(fail)?;
        // The files contain password hashes and signing keys.
        files::create_private_directory(&path).map_err(fail)?;
        let lock = open_private(&path.join(LOCK_FILE)).map_err(fail)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(Error::InUse { location: path.display().to_string() });
            }
            Err(TryLockError::Error(error)) => return Err(fail(error)),
        }
        // A mounted volume may belong to another user. The node can still use it.
        let _ = files::restrict_directory(&path);
        let handle = File::open(&path).map_err(fail)?;
        Ok(Self { reserve: ReserveFile::new(path.join(RESERVE_FILE)), path, handle, lock })
    }

    fn file(&self, name: &'static str) -> Result<Box<dyn RawFile>, Error> {
        let file = open_private(&self.path.join(name)).map_err(|error| io_error(name, &error))?;
        // The file may be new.
        self.sync_entry(name)?;
        Ok(Box::new(RealFile(file)))
    }

    /// Makes the name of a file durable.
    fn sync_entry(&self, file: &'static str) -> Result<(), Error> {
        self.handle.sync_all().map_err(|error| Error::SyncFailed { file, why: error.to_string() })
    }
}

/// Opens or creates a file that only its owner can read.
///
/// Root may run `trine` in a data directory that belongs to another user. Therefore links are not
/// followed, so that the directory's owner cannot make root overwrite other files. A new file is
/// given to the directory's owner, who could otherwise not open it.
fn open_private(path: &Path) -> io::Result<File> {
    let mut options = files::private_options();
    options.read(true).write(true);
    let file = match files::open_unlinked(path, options.clone().create_new(true)) {
        Ok(file) => {
            // Ignore the error if this process may not change a file's owner. The file then belongs
            // to the user who runs the process.
            let _ = path.parent().map(|directory| files::give_to_owner_of(directory, &file));
            file
        }
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            files::open_unlinked(path, &mut options)?
        }
        Err(error) => return Err(error),
    };
    // The node can still use a file that belongs to another user.
    let _ = files::restrict_file(&file);
    Ok(file)
}

#[derive(Debug)]
struct RealFile(File);

impl RawFile for RealFile {
    fn occupied(&self) -> io::Result<u64> {
        files::occupied_bytes(&self.0)
    }

    fn len(&self) -> io::Result<u64> {
        self.0.metadata().map(|meta| meta.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        files::read_exact_at(&self.0, out, offset)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        files::write_all_at(&self.0, data, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync_data()
    }
}

/// A file in memory. Clones share its bytes.
#[derive(Clone, Debug, Default)]
pub(crate) struct MemoryFile(Arc<Mutex<Vec<u8>>>);

impl MemoryFile {
    fn with<T>(&self, f: impl FnOnce(&mut Vec<u8>) -> T) -> T {
        f(&mut self.0.lock().expect("lock holders never panic"))
    }
}

impl RawFile for MemoryFile {
    fn len(&self) -> io::Result<u64> {
        Ok(self.with(|bytes| bytes.len() as u64))
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.with(|bytes| read_at(bytes, offset, out))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.with(|bytes| set_len(bytes, len as usize));
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.with(|bytes| write_at(bytes, offset, data));
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}

pub(crate) fn read_at(bytes: &[u8], offset: u64, out: &mut [u8]) -> io::Result<()> {
    let from = offset as usize;
    let part = bytes.get(from..from + out.len()).ok_or(io::ErrorKind::UnexpectedEof)?;
    out.copy_from_slice(part);
    Ok(())
}

/// Like `Vec::resize` with zeros, which an unoptimized build would write one by one.
pub(crate) fn set_len(bytes: &mut Vec<u8>, len: usize) {
    bytes.truncate(len);
    bytes.extend_from_slice(&vec![0; len - bytes.len()]);
}

pub(crate) fn write_at(bytes: &mut Vec<u8>, offset: u64, data: &[u8]) {
    let until = offset as usize + data.len();
    if bytes.len() < until {
        set_len(bytes, until);
    }
    bytes[offset as usize..until].copy_from_slice(data);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_is_free_while_a_child_has_its_lock_file() {
        let folder = tempfile::tempdir().expect("a directory");
        let directory = Directory::open(folder.path().to_owned()).expect("it is free");
        let _inherited = directory.lock.try_clone().expect("a descriptor");
        drop(directory);
        Directory::open(folder.path().to_owned()).expect("it is free again");
    }
}

//! Life cycle of a store's files: the keys are loaded first, then the files are open for writing.

use super::disk::{Disk, DiskContext};
use crate::{CachePersist, clock::Clock};
use aof::{Directory, Error, RealDirectory, Recovery};
use base::{Duration, Instant, Rng};
use host::Host;
use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
};
use store::Store;

/// Maximum time for which one turn reads files. Between these turns, the store answers clients with `LOADING` errors.
const LOAD_TIME: Duration = Duration::from_millis(20);

/// Settings for the files of a store: their directory, and the policy for syncing changes.
#[derive(Clone, Debug)]
pub(crate) struct FileSettings {
    /// Directory of the store.
    pub(crate) directory: PathBuf,
    pub(crate) persist: CachePersist,
}

pub(super) enum Files {
    /// The keys are only in memory.
    None,
    /// The keys are being read.
    Loading(Box<Loading>),
    Open(Disk),
}

pub(super) struct Loading {
    recovery: Recovery,
    context: DiskContext,
}

/// Reason why the files cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum FilesError {
    #[error("{}: {source}", path.display())]
    Directory { path: PathBuf, source: std::io::Error },
    #[error(transparent)]
    File(#[from] Error),
    #[error("cannot start a thread: {0}")]
    Thread(std::io::Error),
}

impl Files {
    /// Begins to read the keys, if the settings name a directory.
    pub(super) fn begin(
        settings: Option<&FileSettings>,
        clients: &mut Store,
        clock: Clock,
        rng: Rng,
        waker: Arc<mio::Waker>,
        host: Arc<Host>,
    ) -> Result<Self, FilesError> {
        let Some(FileSettings { directory, persist }) = settings else { return Ok(Self::None) };
        let Some(sync) = persist.sync() else { return Ok(Self::None) };
        let directory = open(directory)?;
        let recovery = Recovery::begin(directory.clone())?;
        clients.begin_loading(sync);
        let context = DiskContext { directory, persist: *persist, clock, rng, waker, host };
        Ok(Self::Loading(Box::new(Loading { recovery, context })))
    }

    /// Reads the next part of the files. Does nothing unless the store is loading.
    pub(super) fn load(&mut self, clients: &mut Store) -> Result<(), FilesError> {
        let Self::Loading(loading) = self else { return Ok(()) };
        let Loading { recovery, context } = &mut **loading;
        let until = context.clock.instant().after(LOAD_TIME);
        let mut has_more = true;
        while has_more && context.clock.instant() < until {
            clients.load(|store| {
                has_more = recovery.step(store)?;
                let progress = recovery.progress();
                Ok::<_, Error>((progress.done, progress.total))
            })?;
        }
        if !has_more && let Self::Loading(loading) = std::mem::replace(self, Self::None) {
            *self = Self::Open(loading.finish(clients)?);
        }
        Ok(())
    }

    pub(super) fn disk(&mut self) -> Option<&mut Disk> {
        if let Self::Open(disk) = self { Some(disk) } else { None }
    }

    /// Time at which the store must run its next turn, to continue loading or to retry after a disk error.
    pub(super) fn deadline(&self) -> Option<Instant> {
        match self {
            Self::None => None,
            Self::Loading(_) => Some(Instant::default()),
            Self::Open(disk) => disk.deadline(),
        }
    }
}

fn open(path: &Path) -> Result<Arc<dyn Directory>, FilesError> {
    let opened = RealDirectory::new(path);
    let directory =
        opened.map_err(|source| FilesError::Directory { path: path.to_owned(), source })?;
    Ok(Arc::new(directory))
}

impl Loading {
    fn finish(mut self, clients: &mut Store) -> Result<Disk, FilesError> {
        let cut_bytes = self.recovery.cut_bytes();
        if cut_bytes > 0 {
            tracing::warn!(
                cut_bytes,
                "the log of the cache ended within a command, as after a power failure: this end was removed"
            );
        }
        let read_bytes = self.recovery.progress().total;
        // An error here, such as a full disk, is not fatal: the cache serves the keys that it has
        // read, and refuses writes.
        let writer = self.recovery.finish(self.context.rng.next_u64() as u32);
        clients.end_loading();
        let keys = clients.status().keys;
        tracing::info!(keys, read_bytes, "keys of the cache read from disk");
        Disk::start(self.context, writer).map_err(FilesError::Thread)
    }
}

impl fmt::Debug for Files {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::None => "None",
            Self::Loading(_) => "Loading",
            Self::Open(_) => "Open",
        })
    }
}

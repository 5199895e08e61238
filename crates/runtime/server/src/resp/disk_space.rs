//! Divides the disk among the stores. Like their memory, their shares are equal, so that all can
//! rewrite their files at once.

use super::Mailbox;
use crate::{
    CacheCluster, Settings,
    machine::{disk_capacity, platform},
    tasks::phase::Phase,
};
use settings::stores::StoreNumber;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};
use store::DiskSpace;
use tokio::sync::watch;

/// The stores count their own writes, so only other files can surprise them within this time.
const INTERVAL: Duration = Duration::from_secs(1);
/// Sizes are rounded down to this unit, so that an idle store is rarely woken.
const MIB: u64 = 1 << 20;
/// A measurement is discarded if the stores' files have changed by more than this during it.
const DRIFT_BYTES_MAX: u64 = 4 * MIB;
/// A store needs room for a base, for logs of the same size, and for the next base.
const DISK_PER_MEMORY: u64 = 3;

/// The space of each store that could be measured, by its number.
pub(crate) type Shares = BTreeMap<u8, DiskSpace>;

/// The directories of the stores that keep files, by their numbers.
#[derive(Clone)]
pub(crate) struct StoreDirectories(BTreeMap<u8, PathBuf>);

impl StoreDirectories {
    /// `None` if the node keeps no keys on disk.
    pub(crate) fn of(settings: &Settings) -> Option<Self> {
        let cache = &settings.cache;
        let has_files = cache.cluster != CacheCluster::Off && cache.persist.policy().is_some();
        let data = std::path::absolute(settings.data.as_ref().filter(|_| has_files)?).ok()?;
        Some(Self(
            StoreNumber::all(cache.stores)
                .map(|store| (store.get(), store.directory(&data)))
                .collect(),
        ))
    }

    /// Publishes the shares until the node stops.
    pub(crate) async fn run(
        self,
        shares: watch::Sender<Shares>,
        mut phase: watch::Receiver<Phase>,
    ) {
        let report = async {
            loop {
                let directories = self.clone();
                // The call can hang with the disk.
                if let Ok(measured) =
                    tokio::task::spawn_blocking(move || directories.measure()).await
                    && measured != *shares.borrow()
                {
                    shares.send_modify(|shares| shares.extend(measured));
                }
                tokio::time::sleep(INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => {}
            () = report => {}
        }
    }

    /// A store can have a volume of its own. Its directory need not exist yet.
    fn measure(&self) -> Shares {
        let mut volumes: BTreeMap<u64, (&Path, Vec<u8>)> = BTreeMap::new();
        for (store, directory) in &self.0 {
            let existing =
                directory.ancestors().find_map(|path| Some((platform::volume_id(path)?, path)));
            if let Some((device, path)) = existing {
                volumes.entry(device).or_insert((path, Vec::new())).1.push(*store);
            }
        }
        volumes.values().filter_map(|(path, stores)| self.divide(path, stores)).flatten().collect()
    }

    fn divide(&self, volume: &Path, stores: &[u8]) -> Option<Shares> {
        let measure_files = || stores.iter().map(|store| file_bytes(&self.0[store]));
        let sizes: Vec<u64> = measure_files().collect();
        let total: u64 = sizes.iter().sum();
        let disk = disk_capacity::measure(volume)?;
        if total.abs_diff(measure_files().sum()) > DRIFT_BYTES_MAX {
            return None;
        }
        // A quarter more than the headroom, so that configs can still grow beside a full cache.
        let reserved = host::disk_headroom(disk.capacity_bytes) * 5 / 4;
        let share = disk.available_bytes.saturating_add(total).saturating_sub(reserved)
            / stores.len() as u64;
        let space = |own: u64| {
            let limit = disk.available_bytes.saturating_add(own);
            let quota = share.min(limit.saturating_sub(reserved));
            DiskSpace { quota_bytes: quota / MIB * MIB, limit_bytes: limit / MIB * MIB }
        };
        Some(stores.iter().copied().zip(sizes.into_iter().map(space)).collect())
    }
}

/// Tells a store its share, and each change of it.
pub(super) async fn pass_on(mut shares: watch::Receiver<Shares>, store: u8, mailbox: Mailbox) {
    shares.mark_changed();
    while shares.changed().await.is_ok() {
        if let Some(space) = shares.borrow().get(&store) {
            mailbox.input(store::Input::DiskSpace(*space));
        }
    }
}

/// Size of the append-only files of a store.
fn file_bytes(directory: &Path) -> u64 {
    let entries = directory.join("appendonlydir").read_dir().into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.metadata().ok()).map(|file| file.len()).sum()
}

/// A warning if the disk would be full before the memory.
pub(crate) fn shortage(settings: &Settings) -> Option<String> {
    let shares = StoreDirectories::of(settings)?.measure();
    let room = shares
        .values()
        .map(|space| space.quota_bytes)
        .min()?
        .saturating_mul(settings.cache.stores.into())
        / MIB;
    let memory = settings.cache_memory.bytes_max as u64 / MIB;
    // Before its first start, the node has not yet taken its reserve, nor the first space for its
    // log and tables.
    let advice = room.saturating_sub(2 * storage::RESERVE_BYTES / MIB) / DISK_PER_MEMORY;
    let needed = DISK_PER_MEMORY * memory;
    (room < needed).then(|| format!("cache.max_memory of {memory} MiB needs {needed} MiB of disk space, but the cache can have only {room} MiB, so it may reject \
             writes before its memory is full: enlarge the disk, or lower the limit to {advice}MiB"))
}

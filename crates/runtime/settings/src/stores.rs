//! Several stores on one node: their ports and directories.

use crate::{
    SettingsError,
    cache::{CacheCluster, CachePersist, CacheSettings},
};
use slots::NodesFile;
use std::{
    fmt,
    path::{Path, PathBuf},
};

/// File in the directory of a store that lists the nodes of its Redis Cluster.
pub const NODES_FILE: &str = "nodes.conf";

/// Maximum number of stores of a node. Each pair of stores keeps two connections.
const STORES_MAX: u16 = 64;
const SEE_MANUAL: &str = "See \"Change the cache's mode\" in the manual";

/// Number of a store on its node, starting at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreNumber(u16);

impl StoreNumber {
    /// Numbers of the stores of a node.
    pub fn all(stores: u16) -> impl Iterator<Item = Self> {
        (1..=stores).map(Self)
    }

    /// The number, from 1.
    pub fn get(self) -> u8 {
        u8::try_from(self.0).expect("a node has few stores")
    }

    /// Port of this store, where `first` is the port of the first store. If `first` is 0, each
    /// store takes a free port.
    pub fn port(self, first: u16) -> u16 {
        if first == 0 { 0 } else { first + (self.0 - 1) }
    }

    /// Directory for the keys and the nodes file of this store. The first store always uses
    /// `cache`, even if there are several.
    pub fn directory(self, data: &Path) -> PathBuf {
        if self.0 == 1 { data.join("cache") } else { data.join(format!("cache-{self}")) }
    }
}

impl fmt::Display for StoreNumber {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

/// # Errors
/// If the number of stores conflicts with other settings, or if the data directory has files of
/// more stores than are configured, or of another mode.
pub(super) fn check(cache: &CacheSettings, data: Option<&Path>) -> Result<(), SettingsError> {
    let invalid = |problem| Err(SettingsError::Value { name: "cache-stores", problem });
    let CacheSettings { stores, bus, .. } = cache;
    let max =
        if cache.cluster == CacheCluster::Auto { shards::STORES_MAX.into() } else { STORES_MAX };
    if !(1..=max).contains(stores) {
        return invalid(format!("it is out of range: choose 1 to {max}"));
    }
    if *stores > 1 && !matches!(cache.cluster, CacheCluster::Manual | CacheCluster::Auto) {
        return invalid(
            "several stores share the keys only in a sharded cache: set --cache-cluster auto"
                .to_owned(),
        );
    }
    let listen = cache.listen.map(|listen| listen.port());
    let ports = [listen, Some(bus.port), bus.announced_port, bus.announced_bus_port];
    if let Some(port) =
        ports.into_iter().flatten().find(|port| port.checked_add(stores - 1).is_none())
    {
        return invalid(format!("{stores} ports from {port} on exceed 65535: choose a lower port"));
    }
    data.filter(|_| cache.cluster != CacheCluster::Off)
        .map_or(Ok(()), |data| check_files(cache, data))
}

/// Refuses settings that would leave keys in the data directory unread. The node later compares the
/// settings with the cluster.
fn check_files(cache: &CacheSettings, data: &Path) -> Result<(), SettingsError> {
    let refuse = |name, problem: String| {
        Err(SettingsError::Value { name, problem: format!("{problem}. {SEE_MANUAL}") })
    };
    for store in (1..=STORES_MAX).rev().map(StoreNumber) {
        let directory = store.directory(data);
        let nodes_file = directory.join(NODES_FILE);
        let path = directory.display();
        if store.0 > cache.stores && (nodes_file.exists() || aof::has_writes(&directory)) {
            return refuse(
                "cache-stores",
                format!(
                    "{path} has the files of store {store}, whose keys would be missing: run {store} stores in the former mode, \
                     or delete this directory once other stores have its slots"
                ),
            );
        }
        let members = redis_cluster_size(&nodes_file);
        if members > 0 && cache.has_map() || members > 1 && cache.cluster == CacheCluster::Single {
            return refuse(
                "cache-cluster",
                format!(
                    "{path} belongs to a Redis Cluster, whose keys this mode would not keep: choose manual, and run `trine cache adopt`"
                ),
            );
        }
        if cache.persist == CachePersist::Never && aof::has_writes(&directory) {
            return refuse(
                "cache-persist",
                format!(
                    "{path} has keys, which `never` would not read: keep the former value, or move the keys' files away"
                ),
            );
        }
    }
    Ok(())
}

/// # Errors
/// If a node without a disk is given a data directory whose cache it would not read.
pub(super) fn check_unused_directory(data: &Path) -> Result<(), SettingsError> {
    let Some(store) = last_written(data) else { return Ok(()) };
    let problem = format!(
        "{} has keys, which a node in memory would not read: remove either --memory or --data. {SEE_MANUAL}",
        store.directory(data).display()
    );
    Err(SettingsError::Value { name: "memory", problem })
}

/// The highest-numbered store whose files contain any write.
pub fn last_written(data: &Path) -> Option<StoreNumber> {
    (1..=STORES_MAX).map(StoreNumber).rfind(|store| aof::has_writes(&store.directory(data)))
}

/// Number of members of the Redis Cluster that this file describes. 0 unless its bus assigns slots.
fn redis_cluster_size(nodes_file: &Path) -> usize {
    let file = files::read_unlinked(nodes_file).ok().and_then(|it| NodesFile::parse(&it).ok());
    file.filter(|it| it.sealed.is_none() && it.nodes.iter().any(|node| !node.slots.is_empty()))
        .map_or(0, |file| file.nodes.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Flags, Settings};

    fn resolve(stores: u16, cluster: CacheCluster, flags: Flags) -> Result<Settings, String> {
        let flags = Flags { cache_stores: Some(stores), cache_cluster: Some(cluster), ..flags };
        Settings::resolve(flags, None).map_err(|error| error.to_string())
    }

    fn in_memory() -> Flags {
        Flags { memory: Some(true), ..Flags::default() }
    }

    #[test]
    fn each_store_has_next_ports_and_equal_memory() {
        let mut settings = resolve(4, CacheCluster::Manual, in_memory()).expect("valid");
        settings.cache.bus.announced_port = Some(7000);
        let bus = settings.cache.bus.of_store(StoreNumber(3));
        assert_eq!(
            (bus.port, bus.announced_port, bus.announced_bus_port),
            (16381, Some(7002), None)
        );
        assert_eq!(StoreNumber(3).port(0), 0);
        assert_eq!(settings.cache_memory.share(4).bytes_max, 128 << 20);
    }

    #[test]
    fn unusable_number_of_stores_is_refused() {
        let high_port = Flags { listen_redis: Some("127.0.0.1:55535".to_owned()), ..in_memory() };
        let little_memory = Flags { cache_max_memory: Some("1MiB".to_owned()), ..in_memory() };
        for (stores, cluster, flags, expected) in [
            (0, CacheCluster::Manual, in_memory(), "choose 1 to 64"),
            (2, CacheCluster::Single, in_memory(), "set --cache-cluster auto"),
            (2, CacheCluster::Manual, high_port, "2 ports from 65535 on"),
            (2, CacheCluster::Manual, little_memory, "cache-max-memory"),
        ] {
            let error = resolve(stores, cluster, flags).expect_err(expected);
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn files_of_dropped_store_are_refused() {
        let data = tempfile::tempdir().expect("a directory");
        let flags = || Flags { data: Some(data.path().to_owned()), ..Flags::default() };
        std::fs::create_dir(data.path().join("cache-3")).expect("created");
        assert!(resolve(2, CacheCluster::Manual, flags()).is_ok(), "the directory is empty");
        std::fs::write(data.path().join("cache-3/nodes.conf"), "").expect("written");
        for (stores, cluster) in [(2, CacheCluster::Manual), (1, CacheCluster::Single)] {
            let error = resolve(stores, cluster, flags()).expect_err("store 3 is dropped");
            assert!(error.contains("cache-3 has the files of store 3"), "{error}");
        }
        assert!(resolve(3, CacheCluster::Manual, flags()).is_ok());
    }
}

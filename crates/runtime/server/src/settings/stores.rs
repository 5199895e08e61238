//! Several stores on one node: their ports and directories.

use super::{
    SettingsError,
    cache::{CacheCluster, CacheSettings},
};
use slots::NodesFile;
use std::{
    fmt,
    path::{Path, PathBuf},
};

/// Maximum number of stores of a node. Each pair of stores keeps two connections.
const STORES_MAX: u16 = 64;

/// Number of a store on its node, starting at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StoreNumber(u16);

impl StoreNumber {
    /// Numbers of the stores of a node.
    pub(crate) fn all(stores: u16) -> impl Iterator<Item = Self> {
        (1..=stores).map(Self)
    }

    pub(crate) fn get(self) -> u8 {
        u8::try_from(self.0).expect("a node has few stores")
    }

    /// Port of this store, where `first` is the port of the first store. If `first` is 0, each store takes a free port.
    pub(crate) fn port(self, first: u16) -> u16 {
        if first == 0 { 0 } else { first + (self.0 - 1) }
    }

    /// Directory for the keys and the nodes file of this store. The first store always uses `cache`, even if there are several.
    pub(crate) fn directory(self, data: &Path) -> PathBuf {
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
    let data = data.filter(|_| cache.cluster != CacheCluster::Off);
    if let Some((store, directory)) = data.and_then(|data| last_dropped(*stores, data)) {
        return invalid(format!(
            "{} has the files of store {store}, whose keys would be missing: run {store} stores in the former mode, \
             or delete this directory once other stores have its slots",
            directory.display()
        ));
    }
    let directories =
        data.into_iter().flat_map(|data| StoreNumber::all(*stores).map(|it| it.directory(data)));
    let mut nodes_files = directories.map(|directory| directory.join(crate::resp::NODES_FILE));
    if let Some(path) = nodes_files.find(|path| cache.has_map() && is_in_redis_cluster(path)) {
        let problem = format!(
            "{} belongs to a Redis Cluster, whose keys this mode would not keep: choose manual, and run `trine cache adopt`",
            path.display()
        );
        return Err(SettingsError::Value { name: "cache-cluster", problem });
    }
    Ok(())
}

fn is_in_redis_cluster(nodes_file: &Path) -> bool {
    let file = files::read_unlinked(nodes_file).ok().and_then(|it| NodesFile::parse(&it).ok());
    file.is_some_and(|it| it.sealed.is_none() && it.nodes.iter().any(|node| !node.slots.is_empty()))
}

/// Finds the highest-numbered store above `stores` that still has files in the data directory.
fn last_dropped(stores: u16, data: &Path) -> Option<(StoreNumber, PathBuf)> {
    let dropped = (stores + 1..=STORES_MAX).rev().map(StoreNumber);
    dropped
        .map(|store| (store, store.directory(data)))
        .find(|(_, directory)| directory.read_dir().is_ok_and(|mut files| files.next().is_some()))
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

//! Settings of the cache.

use super::{
    SettingsError, bus::BusSettings, cluster::ClusterSettings, file::FileCache, flags::Flags,
    limit_table::parse_size, stores,
};
use keyspace::EvictionPolicy;
use serde::Deserialize;
use std::{net::SocketAddr, path::Path};

/// Default listen address for Redis clients, with the standard Redis port.
const REDIS_ADDRESS: &str = "0.0.0.0:6379";

/// Lowest allowed memory limit per store. An empty store already needs half a megabyte.
const MEMORY_BYTES_MIN: u64 = 1 << 20;
const MEMORY_BYTES_MAX: u64 = 1 << 40;

/// Mode of the cache: off, on a single node, or in a Redis Cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum CacheCluster {
    /// There is no cache.
    #[default]
    Off,
    /// This node owns all slots. One node of a cluster can run such a cache.
    Single,
    /// This node is a member of a Redis Cluster, which may contain servers of Redis and Valkey. Operators assign the
    /// slots, for example with `redis-cli --cluster`.
    Manual,
}

/// Policy that decides when writes to the cache become durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum CachePersist {
    /// Never: the keys are gone after a restart.
    #[default]
    Never,
    /// Within a second.
    Everysec,
    /// Before the reply is sent.
    Always,
}

/// Memory limit for keys and values, and the eviction policy that applies at the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CacheMemory {
    /// Limit of all stores of the node together, in bytes.
    pub bytes_max: usize,
    /// Policy that chooses the keys to evict at the limit.
    pub eviction: EvictionPolicy,
}

impl Default for CacheMemory {
    fn default() -> Self {
        Self { bytes_max: 512 << 20, eviction: EvictionPolicy::VolatileLru }
    }
}

impl CacheMemory {
    /// # Errors
    /// If a value is unknown or out of range.
    pub(super) fn resolve(
        flags: &Flags,
        file: &FileCache,
        stores: u16,
    ) -> Result<Self, SettingsError> {
        let bytes_max = flags.cache_max_memory.as_ref().or(file.max_memory.as_ref());
        let eviction = flags.cache_eviction.as_ref().or(file.eviction.as_ref());
        let default = Self::default();
        let bytes_max = bytes_max.map_or(Ok(default.bytes_max), |text| {
            let size = parse_size(text, MEMORY_BYTES_MIN * u64::from(stores)..=MEMORY_BYTES_MAX);
            size.map(|bytes| bytes as usize)
        });
        let bytes_max = bytes_max
            .map_err(|problem| SettingsError::Value { name: "cache-max-memory", problem })?;
        let eviction = eviction.map_or(Some(default.eviction), |name| EvictionPolicy::parse(name));
        let eviction = eviction.ok_or_else(|| SettingsError::Value {
            name: "cache-eviction",
            problem: format!(
                "there is no such policy: choose one of {}",
                EvictionPolicy::names().collect::<Vec<_>>().join(", ")
            ),
        })?;
        Ok(Self { bytes_max, eviction })
    }

    /// Memory settings for one of `stores` stores, which get equal shares. The shares are fixed,
    /// because borrowing memory would make the stores wait for each other.
    pub(crate) fn share(self, stores: u16) -> Self {
        Self { bytes_max: self.bytes_max / usize::from(stores), ..self }
    }
}

/// # Errors
/// If the time limit is not a time.
pub(super) fn resolve_scripts(
    flags: &Flags,
    file: &FileCache,
) -> Result<store::ScriptSettings, SettingsError> {
    let default = store::ScriptSettings::default();
    let time_limit = flags.cache_script_time_limit.as_ref().or(file.script_time_limit.as_ref());
    let time_limit = match time_limit.map(String::as_str) {
        None => default.time_limit,
        Some("0" | "0s") => std::time::Duration::ZERO,
        Some(text) => super::limit_table::parse_time(text)
            .map_err(|problem| SettingsError::Value { name: "cache-script-time-limit", problem })?,
    };
    let are_enabled = flags.cache_scripts.or(file.scripts).unwrap_or(default.are_enabled);
    Ok(store::ScriptSettings { are_enabled, time_limit })
}

/// Checked settings of the cache.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CacheSettings {
    /// Mode of the cache, which decides who owns the hash slots.
    pub cluster: CacheCluster,
    /// Number of stores, at least 1. The stores use consecutive port numbers.
    pub stores: u16,
    /// Policy that decides when writes to the cache become durable.
    pub persist: CachePersist,
    /// Listen address of the first store for Redis clients. `None` means closed.
    pub listen: Option<SocketAddr>,
    /// User and password with which the cache logs in to its primary, if it is a replica.
    pub primary_login: Option<(String, String)>,
    /// Whether the node starts without a cache if the address cannot be opened. Otherwise the start
    /// fails.
    pub is_optional: bool,
    /// Settings of the cluster bus. Only used with `CacheCluster::Manual`.
    pub bus: BusSettings,
}

impl Default for CacheSettings {
    fn default() -> Self {
        Self {
            cluster: CacheCluster::default(),
            stores: 1,
            persist: CachePersist::default(),
            listen: None,
            primary_login: None,
            is_optional: false,
            bus: BusSettings::default(),
        }
    }
}

impl CachePersist {
    /// `None` if the keys are only in memory.
    pub(crate) fn policy(self) -> Option<store::Persist> {
        match self {
            Self::Never => None,
            Self::Everysec => Some(store::Persist::Everysec),
            Self::Always => Some(store::Persist::Always),
        }
    }
}

/// Reads the user and password with which a replica logs in to its primary. The user is `default` unless one is set.
///
/// # Errors
/// If the password file cannot be read or is empty, or if a user is set without a password file.
fn read_primary_login(
    flags: &Flags,
    file: &FileCache,
) -> Result<Option<(String, String)>, SettingsError> {
    let invalid = |problem| SettingsError::Value { name: "cache-primary-password-file", problem };
    let user = flags.cache_primary_user.as_ref().or(file.primary_user.as_ref());
    let path = flags.cache_primary_password_file.as_ref().or(file.primary_password_file.as_ref());
    let Some(path) = path else {
        let problem = || invalid("the user of cache-primary-user needs a password".to_owned());
        return user.map_or(Ok(None), |_| Err(problem()));
    };
    let text =
        files::read_to_string(path).map_err(|e| invalid(format!("{}: {e}", path.display())))?;
    let password = text.trim_end_matches(['\r', '\n']);
    if password.is_empty() {
        return Err(invalid(format!("{}: the file is empty", path.display())));
    }
    let user = user.map_or(store::DEFAULT_USER, String::as_str);
    Ok(Some((user.to_owned(), password.to_owned())))
}

/// Refuses a setting that has no effect in the chosen mode, because the operator probably expects another mode.
fn check_effect(mode: CacheCluster, flags: &Flags, file: &FileCache) -> Result<(), SettingsError> {
    let of_every_cache = [
        ("cache.stores", flags.cache_stores.or(file.stores).is_some()),
        ("cache.persist", flags.cache_persist.or(file.persist).is_some()),
        ("cache.max_memory", flags.cache_max_memory.is_some() || file.max_memory.is_some()),
        ("cache.eviction", flags.cache_eviction.is_some() || file.eviction.is_some()),
        ("cache.scripts", flags.cache_scripts.or(file.scripts).is_some()),
        (
            "cache.script_time_limit",
            flags.cache_script_time_limit.is_some() || file.script_time_limit.is_some(),
        ),
        ("cache.primary_user", flags.cache_primary_user.is_some() || file.primary_user.is_some()),
        (
            "cache.primary_password_file",
            flags.cache_primary_password_file.is_some() || file.primary_password_file.is_some(),
        ),
    ];
    let of_bus = [
        ("cache.node_timeout", flags.cache_node_timeout.is_some() || file.node_timeout.is_some()),
        ("cache.bus_port", file.bus_port.is_some()),
        ("cache.bus_allow", file.bus_allow.is_some()),
        ("cache.announce_ip", file.announce_ip.is_some()),
        ("cache.announce_hostname", file.announce_hostname.is_some()),
        ("cache.announce_port", file.announce_port.is_some()),
        ("cache.announce_bus_port", file.announce_bus_port.is_some()),
        ("cache.endpoint", file.endpoint.is_some()),
    ];
    let given = |keys: &[(&'static str, bool)]| keys.iter().find(|key| key.1).map(|key| key.0);
    match (given(&of_bus), given(&of_every_cache)) {
        (Some(key), _) if mode != CacheCluster::Manual => Err(no_effect(key, "manual")),
        (_, Some(key)) if mode == CacheCluster::Off => Err(no_effect(key, "single or manual")),
        _ => Ok(()),
    }
}

/// Error for a setting that has an effect only in other modes of the cache.
fn no_effect(key: &str, modes: &str) -> SettingsError {
    let problem =
        format!("`{key}` has no effect in this mode: choose {modes}, or remove the setting");
    SettingsError::Value { name: "cache-cluster", problem }
}

impl CacheSettings {
    /// # Errors
    /// If persistence is requested although the node has no data directory, or if another setting
    /// is invalid.
    pub(super) fn resolve(
        flags: &Flags,
        file: &FileCache,
        listen: Option<&str>,
        data: Option<&Path>,
        node: &ClusterSettings,
    ) -> Result<Self, SettingsError> {
        let cluster = flags.cache_cluster.or(file.cluster).unwrap_or_default();
        check_effect(cluster, flags, file)?;
        if cluster == CacheCluster::Off && listen.is_some_and(|text| !text.is_empty()) {
            return Err(no_effect("listen.redis", "single or manual"));
        }
        let listen = super::address("listen-redis", listen.unwrap_or(REDIS_ADDRESS))?;
        let has_data = data.is_some();
        let persist = match flags.cache_persist.or(file.persist) {
            Some(CachePersist::Everysec | CachePersist::Always) if !has_data => {
                return Err(SettingsError::Value {
                    name: "cache-persist",
                    problem: "the cache needs a data directory to keep its keys: set --data"
                        .to_owned(),
                });
            }
            None if has_data => CachePersist::Everysec,
            chosen => chosen.unwrap_or_default(),
        };
        let mut settings = Self {
            cluster,
            stores: flags.cache_stores.or(file.stores).unwrap_or(1),
            persist,
            listen,
            primary_login: read_primary_login(flags, file)?,
            ..Self::default()
        };
        settings.bus =
            BusSettings::resolve(&settings, flags.cache_node_timeout.clone(), file, node)?;
        stores::check(&settings, data)?;
        Ok(settings)
    }
}

#[cfg(test)]
mod tests {
    use crate::{Flags, Settings};

    fn resolve(text: &str) -> Result<Settings, String> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), format!("memory = true\n{text}")).expect("written");
        Settings::resolve(Flags::default(), Some(file.path())).map_err(|error| error.to_string())
    }

    #[test]
    fn setting_without_effect_in_the_mode_is_refused() {
        for (text, key) in [
            ("[cache]\nmax_memory = '1GiB'", "cache.max_memory"),
            ("[listen]\nredis = '127.0.0.1:6379'", "listen.redis"),
            ("[cache]\ncluster = 'single'\nbus_allow = ['10.0.0.0/8']", "cache.bus_allow"),
            ("[cache]\ncluster = 'single'\nannounce_ip = '10.0.0.1'", "cache.announce_ip"),
        ] {
            let error = resolve(text).expect_err(text);
            assert!(error.contains(&format!("`{key}` has no effect")), "{error}");
        }
        resolve("[listen]\nredis = ''").expect("a closed port");
        resolve("[cache]\ncluster = 'single'\nmax_memory = '1GiB'").expect("it has an effect");
    }

    #[test]
    fn store_announces_its_specific_listen_address() {
        let announced = |advertise: &str, listen: &str| {
            let text =
                format!("{advertise}\n[listen]\nredis = '{listen}'\n[cache]\ncluster = 'manual'");
            resolve(&text).expect("valid").cache.bus.announced_ip.map(|ip| ip.to_string())
        };
        assert_eq!(announced("", "127.0.0.2:6379").as_deref(), Some("127.0.0.2"));
        assert_eq!(announced("advertise = 'a'", "10.0.0.2:6379").as_deref(), Some("10.0.0.2"));
        assert_eq!(announced("advertise = '10.0.0.9'", "10.0.0.2:1").as_deref(), Some("10.0.0.9"));
        assert_eq!(announced("", "0.0.0.0:6379"), None);
    }
}

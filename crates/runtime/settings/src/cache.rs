//! Settings of the cache.

use crate::{
    Flags, SettingsError,
    bus::BusSettings,
    cluster::ClusterSettings,
    limit_table::parse_size,
    row::Needs,
    shards::{ShardSettings, check_linearizable},
    stores,
    table::ROWS,
    time,
};
use keyspace::EvictionPolicy;
use serde::Deserialize;
use shards::Policy;
use std::{net::SocketAddr, ops::RangeInclusive, path::Path};

/// Lowest allowed memory limit per store. An empty store already needs half a megabyte.
const MEMORY_BYTES_MIN: u64 = 1 << 20;
const MEMORY_BYTES_MAX: u64 = 1 << 40;
/// Range of the key length limit. It ends at the length that Redis allows.
const KEY_BYTES: RangeInclusive<u64> = 1 << 10..=512 << 20;

/// Mode of the cache: off, on a single node, or in a Redis Cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum CacheCluster {
    /// There is no cache.
    #[default]
    Off,
    /// One store has all keys, for clients without cluster support. With --cache-replicas, other
    /// nodes can take over.
    Single,
    /// The stores of all nodes share the slots. Trine places the shards and their replicas, and
    /// fails over.
    Auto,
    /// This node is a member of a Redis Cluster, which may contain servers of Redis and Valkey.
    /// Operators assign the slots, for example with `redis-cli --cluster`.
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
    /// Maximum length of a key that clients write.
    pub key_bytes_max: usize,
}

impl Default for CacheMemory {
    fn default() -> Self {
        Self::resolve(&Flags::default(), 1).expect("the defaults are valid")
    }
}

impl CacheMemory {
    /// # Errors
    /// If a value is unknown or out of range.
    pub(super) fn resolve(flags: &Flags, stores: u16) -> Result<Self, SettingsError> {
        let range = MEMORY_BYTES_MIN * u64::from(stores)..=MEMORY_BYTES_MAX;
        let bytes_max = parse_size(&flags.cache_max_memory(), range)
            .map_err(|problem| SettingsError::Value { name: "cache-max-memory", problem })?;
        let eviction = EvictionPolicy::parse(&flags.cache_eviction());
        let eviction = eviction.ok_or_else(|| SettingsError::Value {
            name: "cache-eviction",
            problem: format!(
                "there is no such policy: choose one of {}",
                EvictionPolicy::names().collect::<Vec<_>>().join(", ")
            ),
        })?;
        let key_bytes_max = parse_size(&flags.cache_max_key_size(), KEY_BYTES)
            .map_err(|problem| SettingsError::Value { name: "cache-max-key-size", problem })?;
        Ok(Self { bytes_max: bytes_max as usize, eviction, key_bytes_max: key_bytes_max as usize })
    }

    /// Memory settings for one of `stores` stores, which get equal shares. The shares are fixed,
    /// because borrowing memory would make the stores wait for each other.
    pub fn share(self, stores: u16) -> Self {
        Self { bytes_max: self.bytes_max / usize::from(stores), ..self }
    }
}

/// # Errors
/// If the time limit is not a time.
pub(super) fn resolve_scripts(flags: &Flags) -> Result<store::ScriptSettings, SettingsError> {
    let limit = flags.cache_script_time_limit.as_deref();
    let time_limit = limit.map(|it| time("cache-script-time-limit", it)).transpose()?;
    Ok(store::ScriptSettings { are_enabled: flags.cache_scripts(), time_limit })
}

/// # Errors
/// If a value is not a network.
pub(super) fn resolve_anonymous_from(flags: &Flags) -> Result<Vec<base::Network>, SettingsError> {
    crate::parse_all("cache-anonymous-from", flags.cache_anonymous_from.iter().flatten())
}

/// # Errors
/// If a value is not a network, or if the node has no primary endpoint.
pub(super) fn resolve_proxy_protocol_from(
    flags: &Flags,
) -> Result<Vec<base::Network>, SettingsError> {
    let name = "cache-proxy-protocol-from";
    let networks = crate::parse_all(name, flags.cache_proxy_protocol_from.iter().flatten())?;
    if !networks.is_empty() && flags.listen_redis_primary().is_empty() {
        let problem = "only the primary endpoint reads the header: set --listen-redis-primary";
        return Err(SettingsError::Value { name, problem: problem.to_owned() });
    }
    Ok(networks)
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
    /// Listen address of the primary endpoint. `None` means closed.
    pub listen_primary: Option<SocketAddr>,
    /// User and password with which the cache logs in to its primary, if it is a replica.
    pub primary_login: Option<(String, String)>,
    /// The account behind the user `default`, if one is set.
    pub default_user: Option<String>,
    /// Lines of `redis.conf` that each store applies at its start.
    pub config: Vec<String>,
    /// Whether the mode `single` describes itself as a Redis Cluster.
    pub answers_as_cluster: bool,
    /// Whether the node starts without a cache if the address cannot be opened. Otherwise the start
    /// fails.
    pub is_optional: bool,
    /// Settings of the cluster bus. `CacheCluster::Auto` uses only the announced addresses.
    pub bus: BusSettings,
    /// Only used if the cache has a map of shards, or after an adoption.
    pub shards: ShardSettings,
}

impl Default for CacheSettings {
    fn default() -> Self {
        Self {
            cluster: CacheCluster::default(),
            stores: 1,
            persist: CachePersist::default(),
            listen: None,
            listen_primary: None,
            primary_login: None,
            default_user: None,
            config: Vec::new(),
            answers_as_cluster: false,
            is_optional: false,
            bus: BusSettings::default(),
            shards: ShardSettings::default(),
        }
    }
}

impl CachePersist {
    /// `None` if the keys are only in memory.
    pub fn policy(self) -> Option<store::Persist> {
        match self {
            Self::Never => None,
            Self::Everysec => Some(store::Persist::Everysec),
            Self::Always => Some(store::Persist::Always),
        }
    }
}

/// Reads the user and password with which a replica logs in to its primary. The user is `default`
/// unless one is set.
///
/// # Errors
/// If the password file cannot be read or is empty, or if a user is set without a password file.
fn read_primary_login(flags: &Flags) -> Result<Option<(String, String)>, SettingsError> {
    let invalid = |problem| SettingsError::Value { name: "cache-primary-password-file", problem };
    let Some(path) = &flags.cache_primary_password_file else {
        let problem = || invalid("the user of cache-primary-user needs a password".to_owned());
        return flags.cache_primary_user.as_ref().map_or(Ok(None), |_| Err(problem()));
    };
    let text =
        files::read_to_string(path).map_err(|e| invalid(format!("{}: {e}", path.display())))?;
    let password = text.trim_end_matches(['\r', '\n']);
    if password.is_empty() {
        return Err(invalid(format!("{}: the file is empty", path.display())));
    }
    Ok(Some((flags.cache_primary_user(), password.to_owned())))
}

/// # Errors
/// If no account can have the name.
fn default_user(flags: &Flags) -> Result<Option<String>, SettingsError> {
    access::check_user_name(&flags.cache_default_user())
        .map_err(|problem| SettingsError::Value { name: "cache-default-user", problem })?;
    Ok(flags.cache_default_user.clone())
}

/// # Errors
/// If a store would refuse one of the lines.
fn config_lines(flags: &Flags) -> Result<Vec<String>, SettingsError> {
    let events = flags
        .cache_events
        .iter()
        .map(|it| ("cache-events", format!("notify-keyspace-events \"{it}\"")));
    let role = flags.cache_replica_of.iter().map(|address| {
        let (host, port) = address.rsplit_once(':').unwrap_or((address, "6379"));
        ("cache-replica-of", format!("replicaof {} {port}", base::bare_host(host)))
    });
    let others = flags.cache_config.iter().flatten().map(|line| ("cache.config", line.clone()));
    let check = |(name, line): (_, String)| match store::check_config(&line) {
        Ok(()) => Ok(line),
        Err(why) => Err(SettingsError::Value { name, problem: format!("`{line}`: {why}") }),
    };
    others.chain(events).chain(role).map(check).collect()
}

/// Refuses a setting that has no effect in the chosen mode, because the operator probably expects
/// another mode.
fn check_effect(mode: CacheCluster, flags: &Flags) -> Result<(), SettingsError> {
    let given = |needs| {
        let row = ROWS.iter().find(|row| row.needs == Some(needs) && (row.is_given)(flags))?;
        let (section, key) = row.key();
        Some(format!("{section}.{key}"))
    };
    // The map can adopt a cache in the mode `manual`.
    let is_manual = mode == CacheCluster::Manual;
    let has_map = is_manual || has_map(mode, flags.replicas());
    let rules = [
        (Needs::RedisCluster, is_manual, "manual"),
        (Needs::Auto, is_manual || mode == CacheCluster::Auto, "auto"),
        (Needs::Shards, has_map, "auto, manual, or single with replicas"),
        (Needs::Standalone, mode == CacheCluster::Single && !has_map, "single without replicas"),
        (Needs::Cache, mode != CacheCluster::Off, "single, auto or manual"),
    ];
    let mut broken = rules.into_iter().filter(|(_, has_effect, _)| !has_effect);
    broken.find_map(|(needs, _, modes)| Some(no_effect(&given(needs)?, modes))).map_or(Ok(()), Err)
}

/// The address of the primary endpoint. `store` is that of the node's store.
fn primary_endpoint(
    flags: &Flags,
    store: Option<SocketAddr>,
) -> Result<Option<SocketAddr>, SettingsError> {
    let name = "listen-redis-primary";
    let Some(address) = crate::address(name, &flags.listen_redis_primary())? else {
        return Ok(None);
    };
    if flags.cache_cluster() != CacheCluster::Single || flags.replicas() == 0 {
        return Err(no_effect("listen.redis_primary", "single with replicas"));
    }
    if store.is_none_or(|store| store == address && store.port() != 0) {
        let problem =
            "the node's store needs a port of its own: set --listen-redis to another address";
        return Err(SettingsError::Value { name, problem: problem.to_owned() });
    }
    Ok(Some(address))
}

fn has_map(mode: CacheCluster, replicas: u8) -> bool {
    mode == CacheCluster::Auto || mode == CacheCluster::Single && replicas > 0
}

/// Error for a setting that has an effect only in other modes of the cache.
fn no_effect(key: &str, modes: &str) -> SettingsError {
    let problem =
        format!("`{key}` has no effect in this mode: choose {modes}, or remove the setting");
    SettingsError::Value { name: "cache-cluster", problem }
}

impl CacheSettings {
    /// Whether the plane `shards` gives the stores their roles.
    #[must_use]
    pub fn has_map(&self) -> bool {
        let Policy { is_single, replicas, .. } = self.shards.policy;
        has_map(self.cluster, if is_single { replicas } else { 0 })
    }

    /// # Errors
    /// If persistence is requested although the node has no data directory, or if another setting
    /// is invalid.
    pub(super) fn resolve(
        flags: &Flags,
        data: Option<&Path>,
        node: &ClusterSettings,
    ) -> Result<Self, SettingsError> {
        let cluster = flags.cache_cluster();
        if flags.is_cache_linearizable() {
            check_linearizable(flags, data.is_some())?;
        }
        check_effect(cluster, flags)?;
        if cluster == CacheCluster::Off
            && flags.listen_redis.as_ref().is_some_and(|text| !text.is_empty())
        {
            return Err(no_effect("listen.redis", "single, auto or manual"));
        }
        let listen = crate::address("listen-redis", &flags.listen_redis())?;
        let has_data = data.is_some();
        let persist = match flags.cache_persist {
            Some(CachePersist::Everysec | CachePersist::Always) if !has_data => {
                return Err(SettingsError::Value {
                    name: "cache-persist",
                    problem: "the cache needs a data directory to keep its keys: set --data"
                        .to_owned(),
                });
            }
            None if flags.is_cache_linearizable() => CachePersist::Always,
            None if has_data => CachePersist::Everysec,
            chosen => chosen.unwrap_or_default(),
        };
        let mut settings = Self {
            cluster,
            stores: flags.cache_stores.unwrap_or(if cluster == CacheCluster::Auto { 2 } else { 1 }),
            shards: ShardSettings::resolve(flags)?,
            persist,
            listen,
            listen_primary: primary_endpoint(flags, listen)?,
            primary_login: read_primary_login(flags)?,
            default_user: default_user(flags)?,
            config: config_lines(flags)?,
            answers_as_cluster: flags.cache_answer_as_cluster(),
            ..Self::default()
        };
        settings.bus = BusSettings::resolve(&settings, flags, node)?;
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
    fn proxy_protocol_without_an_endpoint_is_refused() {
        let resolved = resolve("[cache]\ncluster = 'single'\nproxy_protocol_from = ['10.0.0.1']");
        assert!(resolved.is_err_and(|it| it.contains("set --listen-redis-primary")));
    }

    #[test]
    fn setting_without_effect_in_the_mode_is_refused() {
        for (text, key) in [
            ("[cache]\nmax_memory = '1GiB'", "cache.max_memory"),
            ("[cache]\nanonymous_from = ['10.0.0.0/8']", "cache.anonymous_from"),
            ("[listen]\nredis = '127.0.0.1:6379'", "listen.redis"),
            ("[cache]\ncluster = 'single'\nbus_allow = ['10.0.0.0/8']", "cache.bus_allow"),
            ("[cache]\ncluster = 'single'\nname = 'a'", "cache.name"),
            ("[cache]\ncluster = 'single'\nannounce_ip = '10.0.0.1'", "cache.announce_ip"),
        ] {
            let error = resolve(text).expect_err(text);
            assert!(error.contains(&format!("`{key}` has no effect")), "{error}");
        }
        resolve("[listen]\nredis = ''").expect("a closed port");
        resolve("[cache]\ncluster = 'single'\nmax_memory = '1GiB'").expect("it has an effect");
    }

    #[test]
    fn primary_endpoint_needs_a_replicated_single_store() {
        let with =
            |text: &str| resolve(&format!("[listen]\nredis_primary = '0.0.0.0:6380'\n{text}"));
        let replicated = "[cache]\ncluster = 'single'\nreplicas = 1";
        assert!(with(replicated).expect("valid").cache.listen_primary.is_some());
        for text in ["", "[cache]\ncluster = 'single'", "[cache]\ncluster = 'auto'"] {
            assert!(with(text).expect_err(text).contains("choose single with replicas"));
        }
        for store in ["", "0.0.0.0:6380"] {
            let error = with(&format!("redis = '{store}'\n{replicated}")).expect_err(store);
            assert!(error.contains("a port of its own"), "{error}");
        }
    }

    #[test]
    fn linearizable_implies_settings_and_rejects_others() {
        let directory = tempfile::tempdir().expect("a directory");
        let resolve = |text: &str| {
            let file = directory.path().join("trine.toml");
            let text = format!("[cache]\nconsistency = 'linearizable'\n{text}");
            std::fs::write(&file, text).expect("written");
            let flags = Flags { data: Some(directory.path().join("data")), ..Flags::default() };
            Settings::resolve(flags, Some(&file)).map_err(|error| error.to_string())
        };
        for text in ["cluster = 'single'", "cluster = 'auto'\nacks = 'replica'"] {
            let cache = resolve(text).expect(text).cache;
            assert!(cache.has_map() && cache.shards.keeps_replicas);
            assert_eq!(cache.persist, super::CachePersist::Always);
            assert_eq!(cache.shards.policy.acks, shards::Acks::Durable);
            assert_eq!(cache.shards.policy.replicas, 2);
        }
        for (text, advice) in [
            ("cluster = 'manual'", "set --cache-cluster"),
            ("cluster = 'single'\nreplicas = 0", "remove --cache-replicas"),
            ("cluster = 'auto'\nacks = 'primary'", "remove --cache-acks"),
            ("cluster = 'auto'\npersist = 'everysec'", "remove --cache-persist"),
            ("cluster = 'auto'\neviction = 'allkeys-lru'", "remove --cache-eviction"),
            ("cluster = 'auto'\nconfig = ['maxmemory-policy allkeys-lru']", "from cache.config"),
        ] {
            let error = resolve(text).expect_err(text);
            assert!(error.contains(advice), "{error}");
        }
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

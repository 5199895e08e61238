//! Settings for the cache in the mode `auto`.

use crate::{
    Flags, SettingsError,
    cache::{CacheCluster, CachePersist},
    time,
};
use serde::Deserialize;
use shards::{Acks, Balance, Policy};
use std::sync::Arc;

/// Longest name of a cache. It travels in the gossip record of the node.
const NAME_BYTES_MAX: usize = 16;
const REPLICAS_MAX: u8 = 8;
/// With two replicas, a linearizable cache keeps serving while one node is down.
const LINEARIZABLE_REPLICAS: u8 = 2;

/// The guarantee that the cache gives its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum CacheConsistency {
    /// As in Redis: a failover can undo writes that clients have seen.
    Eventual,
    /// Clients see only writes that are on the disks of at least two nodes.
    Linearizable,
}

impl Flags {
    /// Whether the cache is set to be linearizable.
    #[must_use]
    pub fn is_cache_linearizable(&self) -> bool {
        self.cache_consistency() == CacheConsistency::Linearizable
    }

    /// Number of replicas of each shard of a new cache.
    pub(super) fn replicas(&self) -> u8 {
        match self.cache_replicas {
            Some(replicas) => replicas,
            None if self.is_cache_linearizable() => LINEARIZABLE_REPLICAS,
            None => (self.cache_cluster() != CacheCluster::Single).into(),
        }
    }
}

/// Rejects the settings that contradict a linearizable cache.
pub(super) fn check_linearizable(flags: &Flags, has_data: bool) -> Result<(), SettingsError> {
    let evicts = |line: &String| {
        let line = line.to_lowercase();
        line.contains("maxmemory-policy") && !line.contains("noeviction")
    };
    let need = if matches!(flags.cache_cluster(), CacheCluster::Off | CacheCluster::Manual) {
        "Trine's own failover: set --cache-cluster to auto or single"
    } else if !has_data {
        "a data directory: set --data"
    } else if flags.replicas() == 0 {
        "a replica: remove --cache-replicas, or raise it"
    } else if flags.cache_acks == Some(CacheAcks::Primary) {
        "each write on a replica: remove --cache-acks"
    } else if flags.cache_persist.is_some_and(|persist| persist != CachePersist::Always) {
        "each write on disk: remove --cache-persist"
    } else if !flags.cache_eviction().eq_ignore_ascii_case("noeviction") {
        "to keep all keys: remove --cache-eviction"
    } else if flags.cache_config.iter().flatten().any(evicts) {
        "to keep all keys: remove `maxmemory-policy` from cache.config"
    } else {
        return Ok(());
    };
    let problem = format!("a linearizable cache needs {need}");
    Err(SettingsError::Value { name: "cache-consistency", problem })
}

/// Who must have a write to the cache before it is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum CacheAcks {
    /// The primary: a failover can lose the last writes.
    Primary,
    /// Also the replicas that are in sync: the loss of one store loses no write.
    Replica,
}

/// What the cache evens out by moving slots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum CacheBalance {
    /// CPU time and memory, and the numbers of slots when nodes join or leave.
    Load,
    /// Memory, and the numbers of slots when nodes join or leave.
    Memory,
    /// Only the numbers of slots, when nodes join or leave.
    Slots,
    /// Nothing: the stores of new nodes stay spares.
    Off,
}

/// Checked settings of the mode `auto`, and of `single` with replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardSettings {
    /// Nodes with the same name form one cache.
    pub name: Arc<str>,
    /// The settings that all nodes of the cache should share.
    pub policy: Policy,
    /// Whether an existing cache keeps its number of replicas.
    pub keeps_replicas: bool,
}

impl Default for ShardSettings {
    fn default() -> Self {
        let name = Flags::default().cache_name().into();
        Self { name, policy: Policy::default(), keeps_replicas: false }
    }
}

impl ShardSettings {
    /// # Errors
    /// If a value is malformed, or writes could never be acknowledged.
    pub(super) fn resolve(flags: &Flags) -> Result<Self, SettingsError> {
        let acks = match flags.cache_acks() {
            _ if flags.is_cache_linearizable() => Acks::Durable,
            CacheAcks::Primary => Acks::Primary,
            CacheAcks::Replica => Acks::Replica,
        };
        let is_single = flags.cache_cluster() == CacheCluster::Single;
        let replicas = flags.replicas();
        let least = u8::from(acks.needs_replica());
        if !(least..=REPLICAS_MAX).contains(&replicas) {
            let problem = format!(
                "it is out of range for this --cache-acks: choose {least} to {REPLICAS_MAX}"
            );
            return Err(SettingsError::Value { name: "cache-replicas", problem });
        }
        let balance = match flags.cache_balance() {
            CacheBalance::Load => Balance::Load,
            CacheBalance::Memory => Balance::Memory,
            CacheBalance::Slots => Balance::Slots,
            CacheBalance::Off => Balance::Off,
        };
        let replace_after = time("cache-replace-after", &flags.cache_replace_after())?;
        Ok(Self {
            name: label("cache-name", &flags.cache_name(), NAME_BYTES_MAX)?,
            policy: Policy { replicas, acks, replace_after, balance, is_single },
            keeps_replicas: flags.is_cache_linearizable() && flags.cache_replicas.is_none(),
        })
    }
}

pub(super) fn label(
    name: &'static str,
    text: &str,
    bytes_max: usize,
) -> Result<Arc<str>, SettingsError> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if is_plain && (1..=bytes_max).contains(&text.len()) {
        return Ok(text.into());
    }
    let problem = format!("it is no name: use 1 to {bytes_max} letters, digits, `-`, `_` and `.`");
    Err(SettingsError::Value { name, problem })
}

//! Settings for the cache in the mode `auto`.

use super::{Flags, SettingsError, cache::CacheCluster, time};
use serde::Deserialize;
use shards::{Acks, Balance, Policy};
use std::sync::Arc;

/// Longest name of a cache, and of a zone. Both travel in the gossip record of the node.
const NAME_BYTES_MAX: usize = 16;
const ZONE_BYTES_MAX: usize = 32;
const REPLICAS_MAX: u8 = 8;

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
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardSettings {
    /// Nodes with the same name form one cache.
    pub name: Arc<str>,
    /// Nodes of one zone can fail together. May be empty.
    pub zone: Arc<str>,
    /// The settings that all nodes of the cache should share.
    pub policy: Policy,
}

impl ShardSettings {
    /// # Errors
    /// If a value is malformed, or writes could never be acknowledged.
    pub(super) fn resolve(flags: &Flags) -> Result<Self, SettingsError> {
        let acks = match flags.cache_acks() {
            CacheAcks::Primary => Acks::Primary,
            CacheAcks::Replica => Acks::Replica,
        };
        let is_single = flags.cache_cluster() == CacheCluster::Single;
        let replicas = flags.cache_replicas.unwrap_or((!is_single).into());
        let least = u8::from(acks == Acks::Replica);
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
        let replace_after = time("cache.replace_after", &flags.cache_replace_after())?;
        let zone = flags.cache_zone.as_ref().map(|zone| label("cache-zone", zone, ZONE_BYTES_MAX));
        Ok(Self {
            name: label("cache.name", &flags.cache_name(), NAME_BYTES_MAX)?,
            zone: zone.transpose()?.unwrap_or_default(),
            policy: Policy { replicas, acks, replace_after, balance, is_single },
        })
    }
}

fn label(name: &'static str, text: &str, bytes_max: usize) -> Result<Arc<str>, SettingsError> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if is_plain && (1..=bytes_max).contains(&text.len()) {
        return Ok(text.into());
    }
    let problem = format!("it is no name: use 1 to {bytes_max} letters, digits, `-`, `_` and `.`");
    Err(SettingsError::Value { name, problem })
}

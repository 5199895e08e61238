//! Changes of a running cache between the modes `manual` and `auto`.

use super::store_name;
use membership::Names;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use shards::{Cancellation, Map};

/// Changes of the mode, as one node knows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheSwitches {
    /// Log index of the last change of the map.
    pub version: u64,
    /// The newest attempt. Absent if there was none, and in the response that begins one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<CacheSwitch>,
}

/// One attempt to change the mode of a cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CacheSwitch {
    /// Log index of the entry that has begun it.
    pub index: u64,
    /// Name of the cache.
    pub cache: String,
    /// The wanted mode.
    #[schemars(extend("enum" = ["auto", "manual"]))]
    pub mode: String,
    /// Whether it has succeeded or was cancelled.
    pub ended: bool,
    /// Why it was cancelled, in words. Absent unless it was.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancelled: Option<String>,
}

impl CacheSwitches {
    /// Describes a map.
    pub fn of(map: &Map, names: &Names) -> Self {
        let describe = |Cancellation { store, veto }| match store {
            Some(store) => format!("store {}: {veto}", store_name(names, store)),
            None => veto.to_string(),
        };
        let last = map.switches.last.as_ref().map(|switch| CacheSwitch {
            index: switch.id.0,
            cache: switch.cache.to_string(),
            mode: if switch.is_adoption { "auto" } else { "manual" }.to_owned(),
            ended: switch.outcome.is_some(),
            cancelled: switch.outcome.and_then(Result::err).map(describe),
        });
        Self { version: map.version.0, last }
    }
}

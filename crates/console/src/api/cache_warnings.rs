//! Conditions of a Redis Cluster that need the attention of an operator.

use super::{CacheStore, StoreHealth, StoreNumbers, Warning};

/// Number of hash slots.
const SLOTS: usize = 16384;

impl Warning {
    /// Returns the warnings for a Redis Cluster that consists of these stores.
    #[must_use]
    pub fn of_stores(stores: &[CacheStore]) -> Vec<Self> {
        let mut found = Vec::new();
        let unassigned = SLOTS.saturating_sub(stores.iter().map(CacheStore::slots_len).sum());
        if unassigned > 0 {
            let text = format!("the cache has no owner for {unassigned} of its {SLOTS} slots");
            found.push(Self::of_cache("slots-unassigned", &[], text, "trine cache slots"));
        }
        found.extend(stores.iter().filter_map(Self::of_silent_store));
        let matching = |condition: fn(&StoreNumbers) -> bool| {
            stores.iter().filter(move |store| store.numbers.as_ref().is_some_and(condition))
        };
        let down: Vec<&CacheStore> = matching(|numbers| numbers.cluster_down).collect();
        if !down.is_empty() {
            let names: Vec<&str> = down.iter().map(|store| store.name.as_str()).collect();
            let text =
                format!("clients of the cache receive CLUSTERDOWN from {}", names.join(", "));
            found.push(Self::of_cache("cache-down", &down, text, "trine cache slots"));
        }
        for store in matching(|numbers| numbers.link_up == Some(false)) {
            let text = format!("replica {} receives no changes from its primary", store.name);
            found.push(Self::of_cache("replica-link-down", &[store], text, "trine cache info"));
        }
        found
    }

    /// Warning about a store that does not answer. A store that is only suspected gets a warning
    /// too, because a cluster that has lost its majority never declares a store failed.
    fn of_silent_store(store: &CacheStore) -> Option<Self> {
        let state = match store.health {
            StoreHealth::Ok => return None,
            StoreHealth::Suspect => "does not answer on the cluster bus",
            StoreHealth::Failed => "has failed",
        };
        let text = format!("store {} {state}", store.name);
        let (text, command) = match store.slots.first() {
            Some([first, _]) => (
                format!("{text}, and still owns {} of the slots", store.slots_len()),
                format!("trine explain slot {first}"),
            ),
            None => (text, "trine cache info".to_owned()),
        };
        Some(Self::of_cache("store-down", &[store], text, &command))
    }

    fn of_cache(kind: &str, stores: &[&CacheStore], text: String, command: &str) -> Self {
        let mut nodes: Vec<String> = stores.iter().filter_map(|store| store.node.clone()).collect();
        nodes.sort_unstable();
        nodes.dedup();
        Self { kind: kind.to_owned(), nodes, service: None, text, command: command.to_owned() }
    }
}

//! Merges what several stores know about the members of their Redis Cluster.

use crate::operation::Context;
use api_types::{
    CacheStore, DatabaseKeys, KeyAmount, MovingKeys, StoreHealth, StoreNumbers, StoreRole,
    store_name,
};
use base::Instant;
use data_encoding::HEXLOWER;
use edge::{CacheDisk, CacheStatus, StoreDescription, StoreOverview};
use std::collections::{BTreeMap, btree_map::Entry};

/// Number of hash slots.
pub(super) const SLOTS: u16 = 16384;

/// Describes a store of this node, followed by the other stores that it knows from the cluster bus.
pub(super) fn known_to(cx: &Context<'_>, name: String, state: StoreOverview) -> Vec<CacheStore> {
    let StoreOverview {
        status,
        databases,
        link_failure,
        slow_writer,
        ignored_files,
        mut myself,
        others,
        progress,
    } = state;
    let names = cx.names();
    add_host(cx, &mut myself);
    let numbers =
        StoreNumbers {
            databases: databases
                .into_iter()
                .map(|(db, keys)| DatabaseKeys { db: db.index(), keys })
                .collect(),
            link_failure,
            slow_writer,
            ignored_files,
            lag_bytes: progress
                .lags
                .into_iter()
                .map(|(store, lag)| (store_name(&names, store), lag))
                .collect(),
            moving: progress.moving.map(|edge::MovingKeys { id, is_target, keys, bytes }| {
                MovingKeys { index: id.0, target: is_target, amount: KeyAmount { keys, bytes } }
            }),
            ..numbers(&status, cx.now.instant)
        };
    let node = Some(cx.node_name());
    let myself = CacheStore { name, node, numbers: Some(numbers), ..describe(myself) };
    let mut stores: Vec<_> = [myself].into_iter().chain(others.into_iter().map(describe)).collect();
    if cx.views.shards().nodes.contains_key(&cx.facts.connection.node) {
        add_map_facts(cx, &mut stores);
    }
    stores
}

/// The statistics that follow from the status of a store.
pub(crate) fn numbers(status: &CacheStatus, now: Instant) -> StoreNumbers {
    let lease = status.lease_end.filter(|_| status.slots > 0);
    StoreNumbers {
        keys: status.keys,
        memory_bytes: status.memory_bytes,
        memory_bytes_max: Some(status.memory_bytes_max).filter(|limit| *limit > 0),
        full_percent: status.full_percent(),
        eviction: Some(status.eviction.to_owned()),
        out_of_memory: status.is_full(now),
        disk_problem: (!matches!(status.disk, CacheDisk::Ok | CacheDisk::Off))
            .then(|| status.disk.name().to_owned()),
        offset: status.offset,
        cluster_down: status.is_cluster_down,
        lease_ms: lease.map(|end| end.since(now).as_millis() as u64),
        link_up: status.is_link_up,
        ..StoreNumbers::default()
    }
}

/// Adds the facts of the mode `auto` that Redis Cluster cannot express: names of other stores, and
/// spares.
fn add_map_facts(cx: &Context<'_>, stores: &mut [CacheStore]) {
    let (view, names) = (cx.views.shards(), cx.names());
    let placed = view.map.shards.values().flat_map(|shard| &shard.stores);
    let placed: BTreeMap<String, _> =
        placed.map(|store| (HEXLOWER.encode(&store.id()), *store)).collect();
    for store in stores {
        let name = store.id.as_ref().and_then(|id| placed.get(id)).copied();
        match name {
            Some(name) => store.name = store_name(&names, name),
            None => store.role = StoreRole::Spare,
        }
        // Spares and the stores of a new shard wait like replicas, but have no primary to be linked
        // to.
        if name.is_none_or(|name| view.awaits_first_primary(name))
            && let Some(numbers) = &mut store.numbers
        {
            numbers.link_up = None;
            numbers.link_failure = None;
        }
    }
}

/// If the store's address has no host (`:6379`), inserts the host that this node advertises.
pub(super) fn add_host(cx: &Context<'_>, store: &mut StoreDescription) {
    let Some(cluster) = cx.views.cluster().filter(|_| store.address.starts_with(':')) else {
        return;
    };
    let api = cluster.members.iter().find(|member| member.is_self).and_then(|it| it.api.as_ref());
    if let Some((host, _)) = api.and_then(|api| api.as_str().rsplit_once(':')) {
        store.address.insert_str(0, host);
    }
}

fn describe(store: StoreDescription) -> CacheStore {
    CacheStore {
        name: store.address.clone(),
        node: None,
        id: store.id,
        address: store.address,
        role: if store.is_replica { StoreRole::Replica } else { StoreRole::Primary },
        primary: store.primary,
        epoch: store.epoch,
        health: match store.health {
            edge::StoreHealth::Ok => StoreHealth::Ok,
            edge::StoreHealth::Suspect => StoreHealth::Suspect,
            edge::StoreHealth::Failed => StoreHealth::Failed,
        },
        slots: store.slots.into_iter().map(Into::into).collect(),
        numbers: None,
    }
}

/// Whether the keys of a store count toward the total. Call it after `merge`. A replica's keys do
/// not count, because they are copies. Neither do the keys of a replaced primary, which has lost
/// its slots in `merge` but still reports a write lease.
pub(super) fn has_own_keys(store: &CacheStore) -> bool {
    let claims_slots = store.numbers.as_ref().is_some_and(|numbers| numbers.lease_ms.is_some());
    store.role == StoreRole::Primary && !(claims_slots && store.slots.is_empty())
}

/// Keeps one description of each store: the one from the store itself, or else the one with the
/// highest epoch. Stores that belong to a node are sorted first.
pub(super) fn merge(descriptions: impl IntoIterator<Item = CacheStore>) -> Vec<CacheStore> {
    let mut by_id = BTreeMap::new();
    for store in descriptions {
        match by_id.entry(store.id.clone().unwrap_or_else(|| store.name.clone())) {
            Entry::Vacant(entry) => drop(entry.insert(store)),
            Entry::Occupied(entry) => update(entry.into_mut(), store),
        }
    }
    let mut stores: Vec<CacheStore> = by_id.into_values().collect();
    stores.sort_by_cached_key(|store| (store.node.is_none(), store.name.len(), store.name.clone()));
    resolve_claims(&mut stores);
    stores
}

/// Withdraws the health `Ok` of stores that did not answer themselves, unless they are certainly
/// servers outside of Trine. The cluster bus notices a dead store only after its node timeout, and
/// never one without an address. Call it after `merge`, with the nodes and stores that did not
/// answer.
pub(super) fn mark_unknown(cx: &Context<'_>, stores: &mut [CacheStore], silent: &[String]) {
    let cluster = cx.views.cluster();
    let mut members = cluster.iter().flat_map(|view| &view.members);
    // Stopped nodes are not asked, so they are not silent.
    let is_incomplete = !silent.is_empty() || members.any(|it| it.state == membership::State::Left);
    for store in stores.iter_mut().filter(|store| store.node.is_none()) {
        if is_incomplete || store.id.as_ref() == Some(&store.address) {
            store.health = store.health.max(StoreHealth::Unknown);
        }
    }
}

fn update(known: &mut CacheStore, other: CacheStore) {
    let health = known.health.max(other.health);
    if (other.node.is_some(), other.epoch) > (known.node.is_some(), known.epoch) {
        *known = other;
    }
    // A store that is cut off suspects all others, so its suspicion does not count against a store
    // that has answered.
    let is_refuted = health == StoreHealth::Suspect && known.node.is_some();
    known.health = if is_refuted { StoreHealth::Ok } else { health };
}

/// Gives each slot to the claim with the highest epoch, because a store that is cut off still
/// claims its former slots.
fn resolve_claims(stores: &mut [CacheStore]) {
    let mut order: Vec<usize> = (0..stores.len()).collect();
    order.sort_by_key(|position| (stores[*position].epoch, stores[*position].node.is_some()));
    let mut owners = vec![None; usize::from(SLOTS)];
    for position in order {
        for [first, last] in std::mem::take(&mut stores[position].slots) {
            if let Some(range) = owners.get_mut(usize::from(first)..=usize::from(last)) {
                range.fill(Some(position));
            }
        }
    }
    let mut first = 0;
    for range in owners.chunk_by(|one, next| one == next) {
        let end = first + range.len() as u16;
        if let Some(owner) = range[0] {
            stores[owner].slots.push([first, end - 1]);
        }
        first = end;
    }
}

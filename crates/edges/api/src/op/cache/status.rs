//! GET /v1/cache: statistics of the cache, and its stores.

use super::{
    Cache, NodeResponses, StoreReplies, client_rights, is_auto, nodes_with_stores, stores,
};
use crate::{
    all_nodes::Responses,
    operation::{Context, HttpRequest, Plan, json, relay},
    problem::Problem,
    warnings,
};
use access::{Action, Resource};
use api_types::{CacheStatus, CacheStore, DatabaseKeys, StoreMemory, Warning, Warnings};
use edge::{CacheDisk, NodeResponse, Right, StoreOverview, ask};
use std::{collections::BTreeMap, sync::Arc};

pub(crate) const PATH: &str = "/v1/cache";

/// Disk states in order of priority. The whole cache reports the first state in this list that any
/// store is in.
const DISK_STATES: [CacheDisk; 5] =
    [CacheDisk::Failing, CacheDisk::Full, CacheDisk::Loading, CacheDisk::Ok, CacheDisk::Off];

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(super::read(
        request,
        Right::To(Action::Read, Resource::Server),
        |_| Ok(ask::cache::Status {}),
        |cx, stores| json(&of_node(cx, stores)),
        |cx, responses| of_cluster(cx, responses).map_or_else(relay, |status| json(&status)),
    ))
}

/// The request for the status that [`of_responses`] needs from all nodes.
pub(crate) fn uri(cx: &Context<'_>) -> Arc<str> {
    let name = cx.cache.and_then(|cache| cache.forwarded_name(cx.views));
    // Names need no percent-encoding.
    name.map_or(PATH.into(), |name| format!("{PATH}?cache={name}").into())
}

pub(super) fn of_node(
    cx: &Context<'_>,
    StoreReplies { replies, silent }: StoreReplies<Box<StoreOverview>>,
) -> CacheStatus {
    let parts = replies.into_iter().map(|(name, state)| of_store(cx, name, *state));
    sum(cx, parts, silent)
}

pub(super) fn of_cluster(
    cx: &Context<'_>,
    responses: NodeResponses,
) -> Result<CacheStatus, NodeResponse> {
    let (parts, silent) = responses.parts()?;
    let mut status = sum(cx, parts, silent);
    stores::mark_unknown(cx, &mut status.stores, &status.silent);
    Ok(status)
}

/// Merges the responses of the chosen cache's nodes to `GET /v1/cache`. `Ok(None)` if no node is
/// known to run a store, and `Err` with the names of the nodes that do if none of their stores has
/// answered.
pub(crate) fn of_responses(
    cx: &Context<'_>,
    responses: Responses,
) -> Result<Option<CacheStatus>, Vec<String>> {
    let Ok(responses) = NodeResponses::new(cx, responses) else {
        let nodes = cx.names().of_all(&nodes_with_stores(cx));
        return if nodes.is_empty() { Ok(None) } else { Err(nodes) };
    };
    let nodes = cx.names().of_all(responses.responses.iter().map(|(node, _)| node));
    of_cluster(cx, responses).map(Some).map_err(|_| nodes)
}

/// Whether one store serves a cluster on loopback, as in `trine dev`. No layout would survive the
/// loss of that machine.
fn is_local_trial(cx: &Context<'_>, status: &CacheStatus) -> bool {
    let is_local = |member: &membership::Member| {
        let peer = member.peer.as_ref().and_then(|peer| peer.as_str().parse().ok());
        peer.is_some_and(|peer: std::net::SocketAddr| peer.ip().is_loopback())
    };
    status.stores.len() == 1
        && cx.views.cluster().is_some_and(|view| view.members.iter().all(is_local))
}

/// Adds the warnings about each cache. `responses` are the responses of all nodes to
/// `GET /v1/cache`.
pub(crate) fn add_warnings(cx: &Context<'_>, responses: Responses, warnings: &mut Warnings) {
    warnings.silent.extend(cx.names().of_all(&responses.silent));
    match &Cache::all(cx.views)[..] {
        caches @ ([] | [_]) => {
            let found =
                warnings_of(&cx.with_cache(caches.first()), responses, &mut warnings.silent);
            warnings.items.extend(found);
        }
        caches => {
            for cache in caches {
                let cx = cx.with_cache(Some(cache));
                let found = warnings_of(&cx, responses.clone(), &mut warnings.silent);
                warnings.items.extend(found.into_iter().map(|it| name_cache(it, &cache.name)));
            }
        }
    }
    warnings.silent.sort_unstable();
    warnings.silent.dedup();
}

/// The warnings about the chosen cache. Adds its stores that did not answer to `silent`.
fn warnings_of(cx: &Context<'_>, responses: Responses, silent: &mut Vec<String>) -> Vec<Warning> {
    let status = match of_responses(cx, responses) {
        Ok(Some(status)) => status,
        Ok(None) => return Vec::new(),
        Err(nodes) => return vec![warnings::cache::cache_silent(nodes)],
    };
    let mut found = warnings::cache::of_cache(&status);
    let has_peers = cx.views.cluster().is_some_and(|view| view.members.len() > 1);
    // A store without a node runs outside this cluster, so on another machine.
    let is_spread = has_peers || status.stores.iter().any(|store| store.node.is_none());
    // The mode `auto` has other rules: see `warnings::shards::of_shards`.
    if is_spread && !is_auto(cx) && !is_local_trial(cx, &status) {
        found.extend(warnings::cache_layout::of_layout(&status.stores));
    }
    silent.extend(status.silent);
    found
}

/// Makes a warning, and its command, name one of several caches.
fn name_cache(mut warning: Warning, name: &str) -> Warning {
    const COMMANDS: [&str; 2] = ["trine cache ", "trine explain slot "];
    warning.text = format!("{} (cache {name})", warning.text);
    if COMMANDS.iter().any(|opening| warning.command.starts_with(opening)) {
        warning.command = format!("{} --cache {name}", warning.command);
    }
    warning.with("cache", name)
}

fn of_store(cx: &Context<'_>, name: String, mut state: StoreOverview) -> CacheStatus {
    if !client_rights(cx).is_ok_and(|rights| rights.allow_reading_all_keys(b"scan")) {
        state.databases.clear();
    }
    let status = state.status;
    CacheStatus {
        node: cx.node_name(),
        keys: status.keys,
        databases: Vec::new(),
        fullest: None,
        memory_bytes: status.memory_bytes,
        memory_bytes_max: status.memory_bytes_max,
        eviction: status.eviction.to_owned(),
        disk: status.disk.name().to_owned(),
        disk_bytes: status.disk_bytes,
        hits: status.hits,
        misses: status.misses,
        expired: status.expired,
        evicted: status.evicted,
        commands: status.commands,
        connections: status.connections,
        stores: stores::known_to(cx, name, state),
        silent: Vec::new(),
    }
}

fn sum(
    cx: &Context<'_>,
    parts: impl IntoIterator<Item = CacheStatus>,
    silent: Vec<String>,
) -> CacheStatus {
    let mut total = parts.into_iter().reduce(add).expect("a store has answered");
    total.node = cx.node_name();
    total.stores = stores::merge(total.stores);
    let owners: Vec<_> = total.stores.iter().filter(|store| stores::has_own_keys(store)).collect();
    total.keys = owners.iter().filter_map(|store| store.numbers.as_ref()).map(|it| it.keys).sum();
    total.databases = databases(&owners);
    total.fullest = fullest(&owners);
    total.silent.extend(silent);
    total
}

fn databases(primaries: &[&CacheStore]) -> Vec<DatabaseKeys> {
    let mut sums = BTreeMap::new();
    for numbers in primaries.iter().filter_map(|store| store.numbers.as_ref()) {
        for DatabaseKeys { db, keys } in &numbers.databases {
            *sums.entry(*db).or_default() += keys;
        }
    }
    sums.into_iter().map(|(db, keys)| DatabaseKeys { db, keys }).collect()
}

/// `None` if a primary that has answered names no limit.
fn fullest(primaries: &[&CacheStore]) -> Option<StoreMemory> {
    let mut all = Vec::new();
    for store in primaries {
        let Some(numbers) = &store.numbers else { continue };
        all.push(StoreMemory {
            store: store.name.clone(),
            memory_bytes: numbers.memory_bytes,
            memory_bytes_max: numbers.memory_bytes_max?,
        });
    }
    let share = |it: &StoreMemory| {
        (u128::from(it.memory_bytes) << 64).checked_div(it.memory_bytes_max.into())
    };
    all.into_iter().max_by_key(share)
}

fn add(one: CacheStatus, other: CacheStatus) -> CacheStatus {
    let limits = [one.memory_bytes_max, other.memory_bytes_max];
    let mut disks = DISK_STATES.into_iter().map(CacheDisk::name);
    let disk = disks.find(|name| one.disk == *name || other.disk == *name);
    let mut policies: Vec<&str> =
        one.eviction.split(", ").chain(other.eviction.split(", ")).collect();
    policies.sort_unstable();
    policies.dedup();
    CacheStatus {
        node: one.node,
        keys: one.keys + other.keys,
        databases: Vec::new(),
        fullest: None,
        memory_bytes: one.memory_bytes + other.memory_bytes,
        memory_bytes_max: if limits.contains(&0) { 0 } else { limits[0].saturating_add(limits[1]) },
        eviction: policies.join(", "),
        disk: disk.map_or(one.disk, str::to_owned),
        disk_bytes: one.disk_bytes + other.disk_bytes,
        hits: one.hits + other.hits,
        misses: one.misses + other.misses,
        expired: one.expired + other.expired,
        evicted: one.evicted + other.evicted,
        commands: one.commands + other.commands,
        connections: one.connections + other.connections,
        stores: one.stores.into_iter().chain(other.stores).collect(),
        silent: [one.silent, other.silent].concat(),
    }
}

//! Metrics of the cache. The series of a store have its number as label.

use super::page::{Family, Page};
use crate::{endpoint::Endpoint, resp::CacheMetrics};
use base::{Instant, NodeId};
use edge::{CacheDisk, CacheStatus};
use shards::{Shard, ShardId};
use std::sync::Arc;

/// The value of the `store` label and the current status, for each store.
struct Stores(Vec<(String, CacheStatus)>);

impl Stores {
    fn add(&self, family: &mut Family, value: impl Fn(&CacheStatus) -> u64) {
        for (store, status) in &self.0 {
            family.add(&[("store", store)], value(status));
        }
    }
}

/// Name of the cache that these stores belong to.
pub(super) fn name(metrics: &[Arc<CacheMetrics>]) -> &str {
    metrics.first().map_or("default", |store| &store.cache)
}

/// Number and status of each store that runs.
pub(super) fn running(metrics: &[Arc<CacheMetrics>]) -> Vec<(u8, CacheStatus)> {
    let numbered = (1..=u8::MAX).zip(metrics);
    numbered.filter_map(|(number, it)| Some((number, it.running_status()?))).collect()
}

pub(super) fn write(page: &mut Page, metrics: &[Arc<CacheMetrics>], now: Instant) {
    if metrics.is_empty() {
        return;
    }
    let numbered = || (1..).map(|number: usize| number.to_string()).zip(metrics);
    let stores = Stores(numbered().map(|(store, metrics)| (store, metrics.status())).collect());
    write_keys(page, &stores);
    let turns = page.histogram(
        "trine_cache_turn_duration_seconds",
        "Time in which the cache answers all clients that have sent commands; others wait meanwhile",
    );
    numbered().for_each(|(store, it)| turns.add_histogram(&[("store", &store)], &it.turns()));
    let restarts = page.counter("trine_cache_restarts", "Restarts of the cache because of a bug");
    numbered().for_each(|(store, it)| restarts.add(&[("store", &store)], it.restarts()));
    let busy = page.gauge(
        "trine_cache_busy_seconds",
        "Time for which a command, a script or the disk has kept the store from its clients",
    );
    for (store, metrics) in numbered() {
        let seconds = metrics.busy_since().map_or(0.0, |since| now.since(since).as_secs_f64());
        busy.add(&[("store", &store)], seconds);
    }
    write_slots(page, &stores, now);
}

/// Every node reports the shards of all caches, because all stores of a shard may be down. Until a
/// cache is placed, the series have the name of the node's `own` cache.
pub(super) fn write_shards(page: &mut Page, view: &shards::View, own: &str) {
    let mut caches: Vec<&str> = view.map.caches.keys().map(|name| &**name).collect();
    if caches.is_empty() {
        caches.push(own);
    }
    let add = |family: &mut Family, matches: &dyn Fn(ShardId, &Shard) -> bool| {
        for cache in &caches {
            let with_slots = view.map.shards_of(cache).filter(|(_, it)| !it.slots.is_empty());
            family.add(&[("cache", cache)], with_slots.filter(|(id, it)| matches(*id, it)).count());
        }
    };
    let is_up = |it: shards::Primary| view.nodes.get(&it.store.node).is_some_and(|node| node.is_up);
    let down = page.gauge(
        "trine_cache_shards_down",
        "Shards without a working primary, as this node sees them",
    );
    // After a quorum loss, too few voters remain to report a primary as failed.
    add(down, &|id, shard| view.has_failed(id) || !shard.primary.is_some_and(is_up));
    let rejecting = page.gauge(
        "trine_cache_shards_without_replica",
        "Shards that reject commands, because they need an in-sync replica and have none",
    );
    add(rejecting, &|_, it| view.map.policy(it).acks.needs_replica() && it.in_sync.is_empty());
    let losses = page.gauge(
        "trine_cache_unacknowledged_losses",
        "Promotions with possible data loss that no operator has acknowledged",
    );
    // The loss of a shard that has been removed since must still be counted somewhere.
    let cache_of = |id| view.map.shards.get(&id).map_or(caches[0], |shard| &*shard.cache);
    for cache in &caches {
        let own = view.map.open_losses().filter(|loss| cache_of(loss.shard) == *cache);
        losses.add(&[("cache", cache)], own.count());
    }
}

pub(super) fn write_endpoint(page: &mut Page, endpoint: Option<&Endpoint>) {
    page.gauge("trine_cache_endpoint_down", "1 if /primaryz returns 503")
        .set(endpoint.is_some_and(|it| !it.is_up()));
    page.gauge(
        "trine_cache_endpoint_connections",
        "Open connections to the primary endpoint of this node",
    )
    .set(endpoint.map_or(0, Endpoint::connections) as u64);
}

fn write_keys(page: &mut Page, stores: &Stores) {
    stores.add(page.gauge("trine_cache_keys", "Keys of the cache"), |it| it.keys);
    let memory = page.gauge("trine_cache_memory_bytes", "Memory of keys and values");
    stores.add(memory, |it| it.memory_bytes);
    let limit = page.gauge("trine_cache_memory_limit_bytes", "Limit of this memory; 0 means none");
    stores.add(limit, |it| it.memory_bytes_max);
    let disk = page.gauge("trine_cache_disk_bytes", "Size of the files with the keys");
    stores.add(disk, |it| it.disk_bytes);
    let failing = page.gauge(
        "trine_cache_disk_failing",
        "1 while writes are refused, because the disk has failed or has no room left for the store",
    );
    stores.add(failing, |it| matches!(it.disk, CacheDisk::Failing | CacheDisk::Full).into());
    let lookups = page.counter("trine_cache_lookups", "Keys that commands have read, by result");
    for (store, status) in &stores.0 {
        lookups.add(&[("store", store), ("result", "hit")], status.hits);
        lookups.add(&[("store", store), ("result", "miss")], status.misses);
    }
    let removed = page.counter("trine_cache_removed_keys", "Keys removed by the cache, by reason");
    for (store, status) in &stores.0 {
        removed.add(&[("store", store), ("reason", "expired")], status.expired);
        removed.add(&[("store", store), ("reason", "evicted")], status.evicted);
    }
    stores.add(page.counter("trine_cache_commands", "Commands of Redis clients"), |it| it.commands);
    let connections = page.gauge("trine_cache_connections", "Open connections of Redis clients");
    stores.add(connections, |it| it.connections);
}

fn write_slots(page: &mut Page, stores: &Stores, now: Instant) {
    stores.add(page.gauge("trine_cache_slots", "Hash slots that the store owns"), |it| it.slots);
    let down = page.gauge(
        "trine_cache_cluster_down",
        "1 while the store considers its Redis Cluster down, or its own shard without a serving primary",
    );
    stores.add(down, |it| it.is_cluster_down.into());
    let lease = page.gauge(
        "trine_cache_lease_missing",
        "1 while the store owns slots but has no write lease, so that commands that change keys are refused",
    );
    stores.add(lease, |it| (it.slots > 0 && !it.has_lease(now)).into());
}

/// A store that is stopped, or that has no primary to wait for, has no series.
pub(super) fn write_replication(
    page: &mut Page,
    running: &[(u8, CacheStatus)],
    view: &shards::View,
    node: NodeId,
) {
    let is_unassigned = |number| {
        let store = shards::StoreName { node, number };
        let is_placed = view.map.shards.values().any(|shard| shard.stores.contains(&store));
        view.nodes.contains_key(&node) && (!is_placed || view.awaits_first_primary(store))
    };
    let assigned = running
        .iter()
        .filter(|(number, it)| it.is_link_up != Some(false) || !is_unassigned(*number));
    let stores = Stores(assigned.map(|(number, it)| (number.to_string(), *it)).collect());
    let replica = page.gauge("trine_cache_replica", "1 if the store follows a primary");
    stores.add(replica, |it| it.is_link_up.is_some().into());
    let link = page.gauge(
        "trine_cache_primary_link_down",
        "1 while a replica does not receive the changes of its primary",
    );
    stores.add(link, |it| (it.is_link_up == Some(false)).into());
    let offset = page.gauge(
        "trine_cache_replication_offset_bytes",
        "Offset up to which a primary has written the replication stream, or a replica has applied it",
    );
    stores.add(offset, |it| it.offset);
}

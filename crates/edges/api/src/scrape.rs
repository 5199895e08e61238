//! The warnings of one node as series of the gauge `trine_warnings`.
//!
//! All nodes that see a fault must give it the same labels, so that it becomes one alert.

use crate::{
    op::cache::stores,
    warnings::{self, Observer},
};
use api_types::{
    AlertSubject, AlertTrigger, CacheStore, StoreHealth, StoreRole, Warning, WarningKind as Kind,
};
use base::Now;
use edge::{CacheStatus, HealthState, Views};
use naming::ServiceKey;
use shards::StoreName;
use std::collections::BTreeMap;

/// What a node knows without waiting for another node or a store.
pub struct Scrape<'a> {
    /// The present time.
    pub now: Now,
    /// Status of the node.
    pub status: &'a edge::Status,
    /// Views of the node.
    pub views: &'a dyn Views,
    /// Name of the cache that the stores belong to.
    pub cache: &'a str,
    /// Number and last published status of each store that runs.
    pub stores: &'a [(u8, CacheStatus)],
    /// Returns the number of subscribers that each service has on this node.
    pub count_subscribers: &'a dyn Fn(&[ServiceKey]) -> Vec<usize>,
}

/// Identifies a series. It names no service, config or key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WarningSeries {
    kind: Kind,
    /// The node with the condition, which need not be the one that reports it.
    node: Option<String>,
    limit: Option<String>,
    cache: Option<String>,
}

impl WarningSeries {
    /// Names and values of the labels.
    #[must_use]
    pub fn labels(&self) -> Vec<(&'static str, String)> {
        let alerting = self.kind.alerting();
        let mut labels = vec![("kind", self.kind.to_string())];
        labels.extend(self.node.clone().map(|node| ("node", node)));
        labels.extend(self.limit.clone().map(|limit| ("limit", limit)));
        labels.push(("severity", alerting.severity.label().to_owned()));
        if let AlertTrigger::Gauge(delay, _) = alerting.trigger {
            labels.push(("delay", delay.label().to_owned()));
        }
        labels.push(("runbook", alerting.runbook.to_owned()));
        labels.extend(self.cache.clone().map(|cache| ("cache", cache)));
        labels
    }

    fn of(warning: &Warning) -> Vec<Self> {
        let series = |node| Self {
            kind: warning.kind.clone(),
            node,
            limit: warning.values.get("limit").cloned(),
            cache: warning.values.get("cache").cloned(),
        };
        let subject = match warning.kind.alerting().trigger {
            AlertTrigger::Gauge(_, subject) => subject,
            AlertTrigger::Rule(_) => AlertSubject::Node,
            AlertTrigger::Never | AlertTrigger::Unscraped => AlertSubject::Cluster,
        };
        match subject {
            AlertSubject::Pair => vec![series(Some(warning.nodes.join(", ")))],
            AlertSubject::Node if !warning.nodes.is_empty() => {
                warning.nodes.iter().cloned().map(Some).map(series).collect()
            }
            AlertSubject::Node | AlertSubject::Cluster => vec![series(None)],
        }
    }
}

impl Scrape<'_> {
    /// The number of warnings in each series. Series without a warning are absent.
    #[must_use]
    pub fn count_warnings(&self) -> BTreeMap<WarningSeries, usize> {
        let mut counts = BTreeMap::new();
        for series in self.warnings().iter().flat_map(WarningSeries::of) {
            *counts.entry(series).or_default() += 1;
        }
        counts
    }

    fn warnings(&self) -> Vec<Warning> {
        let observer = Observer { views: self.views, reader: None };
        let mut found = observer.of_node(self.status, self.now);
        found.extend(observer.of_shared_caches());
        let of_stores = warnings::cache::of_store_numbers(&self.own_stores());
        found.extend(of_stores.into_iter().map(|warning| warning.with("cache", self.cache)));
        let (unhealthy, disabled) = observer.of_services();
        found.extend(unhealthy);
        if !disabled.is_empty() {
            let keys: Vec<ServiceKey> = disabled.iter().map(|view| view.key.clone()).collect();
            found.extend(warnings::of_disabled(&disabled, (self.count_subscribers)(&keys)));
        }
        self.remove_misleading(&mut found);
        found
    }

    /// Removes the warnings that would raise a false alert, or a second one for the same fault.
    fn remove_misleading(&self, found: &mut Vec<Warning>) {
        // Such a node takes shards for down that may work for all others. Its own stores still
        // report that they reject commands.
        if self.is_cut_off() {
            remove(found, &[Kind::ShardDown, Kind::ShardReadOnly, Kind::ReplicasLacking]);
        }
        // With a shard map, spares have no link either, and `ReplicasLacking` covers the replicas.
        if self.views.shards().nodes.contains_key(&self.status.node) {
            remove(found, &[Kind::ReplicaLinkDown]);
        }
        let is_own = |it: &Warning| it.values.get("cache").is_some_and(|it| it == self.cache);
        if found.iter().any(|it| it.kind == Kind::ShardDown && is_own(it)) {
            remove(found, &[Kind::CacheDown, Kind::LeaseMissing]);
        }
        if self.status.disk_full || self.status.tables_damaged {
            remove(found, &[Kind::NodeLagging]);
        }
        // The link to a silent node stays open, but nothing that it carries arrives.
        let is_silence =
            |it: &&Warning| [Kind::NodeDown, Kind::LargePacketsLost].contains(&it.kind);
        let silent: Vec<String> =
            found.iter().filter(is_silence).flat_map(|it| it.nodes.clone()).collect();
        found.retain(|it| {
            it.kind != Kind::RegistryDiffers || !it.nodes.iter().any(|node| silent.contains(node))
        });
    }

    fn is_cut_off(&self) -> bool {
        let health = self.views.health();
        health.is_in_minority
            || health.state == HealthState::Starting && self.status.leader.is_none()
    }

    /// This node's stores, with only the facts that [`warnings::cache::of_store_numbers`] reads.
    fn own_stores(&self) -> Vec<CacheStore> {
        let (node, names) = (self.status.node, &self.status.cluster.names);
        let describe = |(number, status): &(u8, CacheStatus)| CacheStore {
            name: api_types::store_name(names, StoreName { node, number: *number }),
            node: Some(names.of(node)),
            numbers: Some(stores::numbers(status, self.now.instant)),
            id: None,
            address: String::new(),
            role: status.is_link_up.map_or(StoreRole::Primary, |_| StoreRole::Replica),
            primary: None,
            epoch: 0,
            health: StoreHealth::Ok,
            slots: Vec::new(),
        };
        self.stores.iter().map(describe).collect()
    }
}

fn remove(warnings: &mut Vec<Warning>, kinds: &[Kind]) {
    warnings.retain(|it| !kinds.contains(&it.kind));
}

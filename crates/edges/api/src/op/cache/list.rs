//! GET /v1/caches: the caches of the cluster, and the nodes of each.

use crate::{
    operation::{HttpRequest, Plan, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::List;
use base::NodeId;
use edge::{CacheUse, DATABASES, Right, Views};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Name of a cache whose settings give none.
pub(super) const DEFAULT_NAME: &str = "default";

/// A cache, as this node knows it.
#[derive(Clone, Debug)]
pub(crate) struct Cache {
    pub(crate) name: Arc<str>,
    pub(super) mode: Mode,
    /// The nodes that run its stores. They may be down.
    pub(crate) nodes: BTreeSet<NodeId>,
    /// Whether the cluster has no other cache.
    pub(super) is_alone: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// `single` without replicas. It has no map.
    Standalone,
    /// `single` with replicas.
    Single,
    Auto,
    Manual,
}

impl Mode {
    fn of(policy: &shards::Policy) -> Self {
        if policy.is_single { Self::Single } else { Self::Auto }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Standalone | Self::Single => "single",
            Self::Auto => "auto",
            Self::Manual => "manual",
        }
    }
}

impl Cache {
    /// All caches, by name.
    pub(crate) fn all(views: &dyn Views) -> Vec<Self> {
        let (cluster, view) = (views.cluster(), views.shards());
        let only = |name, mode, nodes| vec![Self { name, mode, nodes, is_alone: true }];
        // No other cache is created while a node has this claim.
        if let Some(owner) = cluster.as_ref().and_then(|it| it.cache) {
            let name = view.nodes.get(&owner).map(|node| Arc::clone(&node.stores.cache));
            return only(name.unwrap_or(DEFAULT_NAME.into()), Mode::Standalone, [owner].into());
        }
        let mut found: BTreeMap<&Arc<str>, (Mode, BTreeSet<NodeId>)> = BTreeMap::new();
        let mut add = |name, mode, node: Option<NodeId>| {
            found.entry(name).or_insert((mode, BTreeSet::new())).1.extend(node);
        };
        for (name, policy) in &view.map.caches {
            add(name, Mode::of(policy), None);
        }
        for (id, node) in &view.nodes {
            add(&node.stores.cache, Mode::of(&node.stores.policy), Some(*id));
        }
        for (id, name) in &view.manual {
            add(name, Mode::Manual, Some(*id));
        }
        // Gossip forgets a node that has been down for long, but the map does not.
        let is_announced = |id| view.nodes.contains_key(id) || view.manual.contains_key(id);
        for shard in view.map.shards.values() {
            for store in shard.stores.iter().filter(|store| !is_announced(&store.node)) {
                add(&shard.cache, Mode::of(&view.map.policy(shard)), Some(store.node));
            }
        }
        let with_stores = cluster.map(|it| it.with_stores.clone()).unwrap_or_default();
        if found.is_empty() && !with_stores.is_empty() {
            return only(DEFAULT_NAME.into(), Mode::Manual, with_stores);
        }
        let is_alone = found.len() == 1;
        let caches = found.into_iter();
        caches
            .map(|(name, (mode, nodes))| Self { name: Arc::clone(name), mode, nodes, is_alone })
            .collect()
    }

    /// The cache in which a node runs its stores, if it has any.
    pub(crate) fn of_node(views: &dyn Views, node: NodeId) -> Option<Self> {
        Self::all(views).into_iter().find(|cache| cache.includes(node))
    }

    /// Whether the stores of a node, if it has any, belong to this cache.
    pub(super) fn includes(&self, node: NodeId) -> bool {
        self.is_alone || self.nodes.contains(&node)
    }

    /// Whether requests without a name use this cache.
    pub(super) fn is_default(&self) -> bool {
        self.is_alone || &*self.name == DEFAULT_NAME
    }

    /// Whether the replicated map places its stores.
    pub(super) fn has_map(&self) -> bool {
        matches!(self.mode, Mode::Single | Mode::Auto)
    }

    pub(super) fn databases(&self) -> usize {
        if matches!(self.mode, Mode::Standalone | Mode::Single) { DATABASES } else { 1 }
    }
}

pub(crate) fn parse(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), |cx| {
        let access = cx.views.access();
        let describe = |cache: &Cache| api_types::Cache {
            name: cache.name.to_string(),
            mode: cache.mode.name().to_owned(),
            nodes: api_types::sorted(cx.names().of_all(&cache.nodes)),
            default: cache.is_default(),
            databases: cache.databases(),
            readable: CacheUse::ListOwn.check_in(&cache.name, &access, cx.principal).is_ok(),
        };
        let items: Vec<_> = Cache::all(cx.views).iter().map(describe).collect();
        json(&List { count: items.len(), offset: 0, items })
    }))
}

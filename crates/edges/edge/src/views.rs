//! Read access without a request.

use crate::{Health, OutputBudget, ServerInfo};
use access::PasswordDigest;
use base::{Consistency, Freshness, LogIndex, Now};
use bytes::Bytes;
use config::ConfigKey;
use naming::{ClusterNames, ServiceKey, ServiceView};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Whether a node answers the clients that reach it. [`Health`] says whether they should be sent
/// there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodePhase {
    /// The node does not serve clients yet. Sessions answer "not ready", never "not found".
    Starting,
    /// The node serves clients.
    Ready,
    /// The node is about to stop.
    Draining,
}

/// Encoding of a service list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// `serviceInfo` of gRPC, with the plain service name.
    Grpc,
    /// List for HTTP and UDP, with the service name as `group@@name`.
    Http,
    /// Array of the instances that callers see, for the client API of v3.
    V3Client,
    /// Array of all instances with their true health status, for the admin API of v3.
    V3Admin,
}

/// One page of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page<T> {
    /// Number of entries on all pages.
    pub count: usize,
    /// Entries of this page, in order.
    pub items: Vec<T>,
}

/// The result of comparing two configs without their own keys.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Folding {
    /// Whether no difference is left.
    pub is_folded: bool,
    /// Share of a request's budget that the comparison takes.
    pub cost: f64,
}

/// Immutable views that a session reads on its own thread. They include everything that a reply has
/// reported. Implemented by `host`. `services` and `configs` read their lists in pieces, so that a
/// search delays writers only briefly. The entries of one list can therefore be from different
/// moments.
pub trait Views {
    /// Whether the node serves clients.
    fn state(&self) -> NodePhase;
    /// Whether the replicated state has been up to date at least once since the start. Until then,
    /// a config that is missing here may exist on other nodes, so a session must not answer "not
    /// found".
    fn is_caught_up(&self) -> bool;

    /// The users of the listed HTTP instances of one service, or of all.
    fn http_registrations(&self, service: Option<&ServiceKey>) -> Vec<crate::HttpRegistration>;
    /// Health of the node. Does not take the node's lock, because probes matter most when a node is
    /// in trouble.
    fn health(&self) -> Arc<Health>;
    /// Facts about the server.
    fn server(&self) -> ServerInfo;
    /// The budget against which sessions count their output.
    fn output(&self) -> &OutputBudget;

    /// A service, if it exists.
    fn service(&self, key: &ServiceKey) -> Option<Arc<ServiceView>>;
    /// Whether the cluster has just been restored, so that providers may not have registered again
    /// yet.
    fn awaits_providers(&self) -> bool;
    /// Whether a caller must keep its list of these cluster names, because ours is empty and
    /// providers are still expected.
    fn withholds_list(&self, key: &ServiceKey, clusters: &ClusterNames) -> bool {
        if !self.awaits_providers() {
            return false;
        }
        let Some(view) = self.service(key) else { return true };
        !view.instances.iter().any(|it| clusters.is_empty() || clusters.contains(&it.cluster_name))
    }
    /// A service as this node listed it at a past time, in Unix milliseconds. Fails with the oldest
    /// known time if the requested one is older.
    fn service_at(&self, key: &ServiceKey, at_ms: u64) -> Result<Option<Arc<ServiceView>>, u64>;
    /// The names of a group's services in order, from `offset` (0-based), at most `limit`.
    fn service_names(
        &self,
        namespace: &str,
        group: &str,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<str>>;
    /// One page of the matching services in a namespace (`None`: in all namespaces), ordered by
    /// namespace, group and name.
    fn services(
        &self,
        namespace: Option<&str>,
        matches: &dyn Fn(&ServiceView) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<ServiceView>>;
    /// The switches of the registry.
    fn switches(&self) -> naming::Switches;
    /// Largest version of all service lists so far. The empty list of an unknown service has this
    /// version, because SDKs ignore a list that is older than their current list.
    fn last_version(&self) -> u64;
    /// Encoded service list. `make` is called if it is not cached.
    fn rendered(
        &self,
        view: &Arc<ServiceView>,
        format: Format,
        clusters: &ClusterNames,
        make: &mut dyn FnMut() -> Bytes,
    ) -> Bytes;

    /// A config, if it exists.
    fn config(&self, key: &ConfigKey) -> Option<Arc<config::Entry>>;
    /// Whether a version of this config may ever have been deleted.
    fn was_config_deleted(&self, key: &ConfigKey) -> bool;
    /// Whether the cluster has never seen this config. A client that has it must not be told that
    /// it was deleted.
    fn is_config_unknown(&self, key: &ConfigKey) -> bool {
        // A deletion is published before the removal, so it must be read last.
        self.config(key).is_none() && self.grays(key).is_none() && !self.was_config_deleted(key)
    }
    /// The gray versions of a config, if there are any.
    fn grays(&self, key: &ConfigKey) -> Option<Arc<config::Grays>>;
    /// The gray versions of all configs that have any.
    fn all_grays(&self) -> Vec<Arc<config::Grays>>;
    /// One page of the matching configs in a namespace (`None`: in all namespaces), ordered by
    /// namespace, group and data id.
    fn configs(
        &self,
        namespace: Option<&str>,
        matches: &dyn Fn(&config::Entry) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<config::Entry>>;
    /// The result for a config in a source and in a target namespace. `compare` is called if it is
    /// not cached.
    fn folding(&self, _pair: [&Arc<config::Entry>; 2], compare: &dyn Fn() -> Folding) -> Folding {
        compare()
    }
    /// Limits of the config history.
    fn config_retention(&self) -> config::Retention;
    /// Number of configs in a namespace.
    fn config_count(&self, namespace: &str) -> usize;
    /// Ids of the namespaces that contain a config or a service.
    fn occupied_namespaces(&self) -> BTreeSet<Arc<str>>;
    /// The namespaces that lists show besides the default one: those that were created, and those
    /// that have content. The latter have no properties.
    fn listed_namespaces(&self) -> BTreeMap<Arc<str>, Option<access::Namespace>> {
        let created = self.access().namespaces.clone().into_iter();
        let mut listed: BTreeMap<_, _> = created.map(|(id, known)| (id, Some(known))).collect();
        let mut others = self.occupied_namespaces();
        others.retain(|id| **id != *access::PUBLIC_NAMESPACE && !listed.contains_key(id));
        listed.extend(others.into_iter().map(|id| (id, None)));
        listed
    }

    /// A lock, if a client holds it.
    fn lock(&self, key: &str) -> Option<Arc<lock::View>>;
    /// Held locks whose key matches, ordered by key.
    fn locks(
        &self,
        matches: &dyn Fn(&str) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<lock::View>>;

    /// Users, roles, permissions, namespaces.
    fn access(&self) -> Arc<access::View>;
    /// Keyed digest of a password that a client sent for this user. It also depends on the
    /// stored hash, so earlier digests become invalid when the user gets a new password.
    fn password_digest(&self, user: &str, password: &str) -> PasswordDigest;
    /// Whether this node is configured to use the identity provider.
    fn has_provider(&self, _provider: access::Provider) -> bool {
        false
    }
    /// Whether each identity provider has passed its last probe.
    fn provider_probes(&self) -> BTreeMap<access::Provider, bool> {
        BTreeMap::new()
    }

    /// The members of the cluster; `None` while the node starts.
    fn cluster(&self) -> Option<Arc<membership::View>>;
    /// The caches of the mode `auto`.
    fn shards(&self) -> Arc<shards::View>;
    /// Freshness of the views for a client that has read up to `seen`, or `None` if the requested
    /// level needs a [`crate::Request::Fresh`]. The level `Stale` never needs that request.
    fn freshness(&self, now: Now, wanted: Consistency, seen: LogIndex) -> Option<Freshness>;
    /// Freshness of the registry's views. In a cluster of several nodes, it is at best stale.
    fn registry_freshness(&self) -> Freshness;
}

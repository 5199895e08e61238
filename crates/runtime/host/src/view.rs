//! Store of the views that sessions read without the node's lock. Each view is immutable and
//! replaced as a whole. The store's own locks are held only briefly: to copy a pointer, or to read
//! one batch of entries during a search.

mod audit;
mod credentials;
mod dns_registry;
mod foldings;
mod freshness;
mod http_users;
mod past_lists;
mod rendered;
mod server_facts;
mod tokens;

pub(crate) use credentials::Credentials;
pub(crate) use server_facts::ServerFacts;

use crate::{
    Limits, NamespaceCounts,
    mutex::{Mutex, RwLock, lock, rank, read, write},
};
use access::{PasswordDigest, Provider, View as AccessView};
use base::{Budget, Consistency, Duration, Freshness, HybridTime, LogIndex, NodeId, Now};
use bytes::Bytes;
use config::{ConfigKey, Entry, Grays};
use edge::{Folding, Format, Health, NodePhase, OutputBudget, Page, ServerInfo, Views};
use membership::Introduction;
use naming::{ClusterNames, ServiceKey, ServiceView, Switches};
use node::{ReadStatus, ViewUpdate};
use past_lists::PastLists;
use rendered::{RenderedBytes, Rendering};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, btree_map},
    ops::Bound,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

/// Number of entries that a search reads before it releases the lock, so that views can be
/// replaced.
const SEARCH_PIECE_ENTRIES_MAX: usize = 512;

type ServiceNames = BTreeMap<(Arc<str>, Arc<str>), BTreeSet<Arc<str>>>;

/// All data that can be read without the node's lock.
pub struct ViewStore {
    node: NodeId,
    planes: PlaneViews,
    read_status: RwLock<ReadStatus>,
    health: RwLock<Arc<Health>>,
    draining: AtomicBool,
    last_version: AtomicU64,
    rendered: RenderedBytes,
    foldings: foldings::Foldings,
    output: OutputBudget,
    credentials: Credentials,
    pub(crate) http_users: http_users::HttpUsers,
    server: ServerFacts,
}

/// The views that the planes have published. All are empty at the start.
#[derive(Default)]
struct PlaneViews {
    services: RwLock<BTreeMap<ServiceKey, Arc<ServiceView>>>,
    /// Past changes of `services`. This lock is taken before that of `services`, so that a reader
    /// sees changes and current lists that are consistent with each other.
    past_lists: Mutex<PastLists, { rank::TABLE }>,
    names: RwLock<ServiceNames>,
    switches: RwLock<Switches>,
    configs: RwLock<BTreeMap<ConfigKey, Arc<Entry>>>,
    config_counts: RwLock<BTreeMap<Arc<str>, usize>>,
    grays: RwLock<BTreeMap<ConfigKey, Arc<Grays>>>,
    retention: RwLock<config::Retention>,
    deleted_names: RwLock<config::DeletedNames>,
    access: RwLock<Arc<AccessView>>,
    cluster: RwLock<Option<Arc<membership::View>>>,
    shards: RwLock<Arc<shards::View>>,
    locks: RwLock<BTreeMap<Arc<str>, Arc<lock::View>>>,
}

impl ViewStore {
    pub(crate) fn new(
        node: NodeId,
        boot: HybridTime,
        credentials: Credentials,
        limits: &Limits,
        server: ServerFacts,
    ) -> Self {
        let read_status = ReadStatus::default();
        Self {
            node,
            planes: PlaneViews::default(),
            read_status: RwLock::new(read_status),
            health: RwLock::default(),
            draining: AtomicBool::new(false),
            // Starts at the boot time, which exceeds all list versions of earlier runs. This is
            // necessary because an SDK ignores a service list whose version is older than that of
            // its current list.
            last_version: AtomicU64::new(boot.unix_ms()),
            rendered: RenderedBytes::new(limits.rendered_bytes_max),
            foldings: foldings::Foldings::default(),
            output: OutputBudget::new(limits.streams.all_bytes_max),
            credentials,
            http_users: http_users::HttpUsers::default(),
            server,
        }
    }

    /// Updates a view. The caller holds the node's lock, so updates happen in the order in which
    /// the node published them.
    pub(crate) fn update(&self, now: Now, update: ViewUpdate) {
        match update {
            ViewUpdate::Naming(update) => self.update_naming(self.agreed(now), update),
            ViewUpdate::Config(update) => self.update_config(update),
            ViewUpdate::Access(view) => *write(&self.planes.access) = view,
            ViewUpdate::Cluster(view) => *write(&self.planes.cluster) = Some(view),
            ViewUpdate::Shards(view) => *write(&self.planes.shards) = view,
            ViewUpdate::Lock(lock::ViewUpdate::Held(view)) => {
                write(&self.planes.locks).insert(view.key.clone(), view);
            }
            ViewUpdate::Lock(lock::ViewUpdate::Free(key)) => {
                write(&self.planes.locks).remove(&key);
            }
            ViewUpdate::Audit(never) | ViewUpdate::Webhooks(never) => match never {},
            ViewUpdate::Health(health) => *write(&self.health) = health,
            ViewUpdate::ReadStatus(read_status) => {
                *write(&self.read_status) = read_status;
                if read_status.ready {
                    lock(&self.planes.past_lists).begin(read_status.clock.correct(now).unix_ms);
                }
            }
        }
    }

    fn update_naming(&self, now: Now, update: naming::ViewUpdate) {
        match update {
            naming::ViewUpdate::Service(view) => self.swap_service(now, view),
            naming::ViewUpdate::ServiceRemoved(key) => {
                let mut past = lock(&self.planes.past_lists);
                let former = write(&self.planes.services).remove(&key);
                past.record(now.unix_ms, &key, former, None);
                drop(past);
                self.rendered.forget(&key);
                let mut names = write(&self.planes.names);
                let group = (key.namespace, key.group);
                if let Some(set) = names.get_mut(&group) {
                    set.remove(&key.name);
                    if set.is_empty() {
                        names.remove(&group);
                    }
                }
            }
            naming::ViewUpdate::Switches(switches) => *write(&self.planes.switches) = switches,
        }
    }

    fn update_config(&self, update: config::ViewUpdate) {
        match update {
            config::ViewUpdate::Entry(entry) => {
                let key = entry.key.clone();
                let namespace = key.namespace.clone();
                if write(&self.planes.configs).insert(key, entry).is_none() {
                    *write(&self.planes.config_counts).entry(namespace).or_default() += 1;
                }
            }
            config::ViewUpdate::Removed(key) => {
                let existed = write(&self.planes.configs).remove(&key).is_some();
                if existed
                    && let btree_map::Entry::Occupied(mut count) =
                        write(&self.planes.config_counts).entry(key.namespace)
                {
                    *count.get_mut() -= 1;
                    if *count.get() == 0 {
                        count.remove();
                    }
                }
            }
            config::ViewUpdate::DeletedNames(names) => *write(&self.planes.deleted_names) = names,
            config::ViewUpdate::Retention(retention) => *write(&self.planes.retention) = retention,
            config::ViewUpdate::Grays(grays) if grays.versions.is_empty() => {
                write(&self.planes.grays).remove(&grays.key);
            }
            config::ViewUpdate::Grays(grays) => {
                write(&self.planes.grays).insert(grays.key.clone(), grays);
            }
        }
    }

    fn swap_service(&self, now: Now, view: Arc<ServiceView>) {
        self.last_version.fetch_max(view.version, Ordering::Relaxed);
        let key = view.key.clone();
        let mut past = lock(&self.planes.past_lists);
        let former = write(&self.planes.services).insert(key.clone(), Arc::clone(&view));
        let is_new = former.is_none();
        past.record(now.unix_ms, &key, former, Some(&view));
        drop(past);
        if is_new {
            let group = (key.namespace, key.group);
            write(&self.planes.names).entry(group).or_default().insert(key.name);
        }
    }

    /// Drops the oldest past lists that exceed their limit. The caller must not hold the node's
    /// lock, because a list may be the last owner of thousands of instances.
    pub(crate) fn trim_past_lists(&self) {
        std::iter::from_fn(|| lock(&self.planes.past_lists).pop_excess()).for_each(drop);
    }

    /// Current view of the cluster; `None` before the node has published one. A change raises
    /// `Links::signal`.
    #[must_use]
    pub fn cluster(&self) -> Option<Arc<membership::View>> {
        read(&self.planes.cluster).clone()
    }

    /// Introduction that this node sends on every link; `None` before it has read its disk.
    #[must_use]
    pub fn introduction(&self) -> Option<Introduction> {
        Some(self.cluster()?.me.clone())
    }

    /// Names of the nodes. A change raises `Lifecycle::signal`.
    #[must_use]
    pub fn names(&self) -> membership::Names {
        self.cluster().map(|view| view.names.clone()).unwrap_or_default()
    }

    /// The caches of the mode `auto`, as this node sees them.
    #[must_use]
    pub fn shards(&self) -> Arc<shards::View> {
        read(&self.planes.shards).clone()
    }

    /// The budget for output that clients have not read, on all ports.
    #[must_use]
    pub fn output_budget(&self) -> &Budget {
        self.output().budget()
    }

    /// The content with this md5 among the formal and gray versions of a config.
    pub(crate) fn published_content(&self, key: &ConfigKey, md5: &str) -> Option<Arc<str>> {
        let (formal, grays) = (self.config(key), self.grays(key));
        let grays = grays.iter().flat_map(|grays| grays.versions.values());
        let mut entries = formal.as_deref().into_iter().chain(grays.map(|gray| &gray.entry));
        entries.find(|entry| *entry.md5 == *md5).map(|entry| Arc::clone(&entry.content))
    }

    pub(crate) fn drain(&self) {
        self.draining.store(true, Ordering::Relaxed);
    }

    /// The time that sessions use. It follows the other nodes if the clock here is wrong, so that a
    /// token is valid on all.
    pub(crate) fn agreed(&self, now: Now) -> Now {
        read(&self.read_status).clock.correct(now)
    }

    pub(crate) fn read_status(&self) -> ReadStatus {
        *read(&self.read_status)
    }

    /// Numbers of services, instances and configs by namespace. Only `len_max` namespaces are
    /// listed separately: existing ones before deleted ones, and then the largest. The rest are
    /// combined under the name `other`. The services are read in batches, and the lock is released
    /// in between, so that views can be replaced.
    pub(crate) fn namespaces(&self, len_max: usize) -> BTreeMap<Arc<str>, NamespaceCounts> {
        let mut all: BTreeMap<Arc<str>, NamespaceCounts> = BTreeMap::new();
        for (namespace, configs) in read(&self.planes.config_counts).iter() {
            all.entry(namespace.clone()).or_default().configs = *configs;
        }
        let mut from = Bound::Unbounded;
        loop {
            let piece: Vec<Arc<ServiceView>> = {
                let services = read(&self.planes.services);
                let views = services.range((from, Bound::Unbounded)).map(|(_, view)| view);
                views.take(SEARCH_PIECE_ENTRIES_MAX).cloned().collect()
            };
            let Some(last) = piece.last() else { break };
            from = Bound::Excluded(last.key.clone());
            for view in piece {
                let counts = all.entry(view.key.namespace.clone()).or_default();
                let healthy = view.instances.healthy_len();
                counts.services += 1;
                counts.healthy += healthy;
                counts.unhealthy += view.instances.len() - healthy;
            }
        }
        // A namespace can be named `other`, too.
        let mut others = all.remove("other").unwrap_or_default();
        let access = self.access();
        let mut ranked = Vec::from_iter(all);
        ranked.sort_by_cached_key(|(id, counts)| {
            let exists = **id == *access::PUBLIC_NAMESPACE || access.namespaces.contains_key(id);
            Reverse((exists, counts.healthy + counts.unhealthy + counts.configs))
        });
        for (_, counts) in ranked.drain(len_max.min(ranked.len())..) {
            others.services += counts.services;
            others.healthy += counts.healthy;
            others.unhealthy += counts.unhealthy;
            others.configs += counts.configs;
        }
        if others != NamespaceCounts::default() {
            ranked.push(("other".into(), others));
        }
        ranked.into_iter().collect()
    }

    /// All configs, in key order.
    pub(crate) fn all_configs(&self) -> Vec<Arc<Entry>> {
        read(&self.planes.configs).values().cloned().collect()
    }

    /// Number of configs in all namespaces.
    pub(crate) fn configs_len(&self) -> usize {
        read(&self.planes.configs).len()
    }
}

impl Views for ViewStore {
    fn state(&self) -> NodePhase {
        if self.draining.load(Ordering::Relaxed) {
            NodePhase::Draining
        } else if self.read_status().ready {
            NodePhase::Ready
        } else {
            NodePhase::Starting
        }
    }

    fn http_registrations(&self, service: Option<&ServiceKey>) -> Vec<edge::HttpRegistration> {
        self.http_users.list(self, service)
    }

    fn awaits_providers(&self) -> bool {
        self.read_status().awaits_providers
    }

    fn was_config_deleted(&self, key: &ConfigKey) -> bool {
        read(&self.planes.deleted_names).may_contain(key)
    }

    fn is_caught_up(&self) -> bool {
        self.read_status().caught_up
    }

    fn health(&self) -> Arc<Health> {
        let health = read(&self.health).clone();
        // The health is published before the read status, and must not invite requests that would
        // be refused.
        if health.is_ready && !self.read_status().ready {
            return Arc::new(Health { is_ready: false, ..Health::clone(&health) });
        }
        health
    }

    fn lock(&self, key: &str) -> Option<Arc<lock::View>> {
        read(&self.planes.locks).get(key).cloned()
    }

    fn locks(
        &self,
        matches: &dyn Fn(&str) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<lock::View>> {
        let locks = read(&self.planes.locks);
        let matching = locks.iter().filter(|(key, _)| matches(key)).map(|(_, view)| view);
        page(matching, offset, limit)
    }

    fn server(&self) -> ServerInfo {
        self.server.info(self.configs_len())
    }

    fn service(&self, key: &ServiceKey) -> Option<Arc<ServiceView>> {
        read(&self.planes.services).get(key).cloned()
    }

    fn service_at(&self, key: &ServiceKey, at_ms: u64) -> Result<Option<Arc<ServiceView>>, u64> {
        let past = lock(&self.planes.past_lists);
        past.find(key, self.service(key), at_ms)
    }

    fn service_names(
        &self,
        namespace: &str,
        group: &str,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<str>> {
        let names = read(&self.planes.names);
        let Some(set) = names.get(&(Arc::from(namespace), Arc::from(group))) else {
            return Page::default();
        };
        Page { count: set.len(), items: set.iter().skip(offset).take(limit).cloned().collect() }
    }

    fn services(
        &self,
        namespace: Option<&str>,
        matches: &dyn Fn(&ServiceView) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<ServiceView>> {
        let mut page = Page { count: 0, items: Vec::new() };
        let none = || Arc::from("");
        let first = ServiceKey {
            namespace: namespace.map_or_else(none, Arc::from),
            group: none(),
            name: none(),
        };
        let mut from = Bound::Included(first);
        loop {
            let piece: Vec<Arc<ServiceView>> = {
                let services = read(&self.planes.services);
                let views = services.range((from, Bound::Unbounded)).map(|(_, view)| view);
                views.take(SEARCH_PIECE_ENTRIES_MAX).cloned().collect()
            };
            let Some(last) = piece.last() else { return page };
            from = Bound::Excluded(last.key.clone());
            for view in piece {
                if namespace.is_some_and(|namespace| *view.key.namespace != *namespace) {
                    return page;
                }
                if matches(&view) {
                    page.count += 1;
                    if page.count > offset && page.items.len() < limit {
                        page.items.push(view);
                    }
                }
            }
        }
    }

    fn switches(&self) -> Switches {
        *read(&self.planes.switches)
    }

    fn config_retention(&self) -> config::Retention {
        *read(&self.planes.retention)
    }

    fn config(&self, key: &ConfigKey) -> Option<Arc<Entry>> {
        read(&self.planes.configs).get(key).cloned()
    }

    fn configs(
        &self,
        namespace: Option<&str>,
        matches: &dyn Fn(&Entry) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<Entry>> {
        let mut page = Page { count: 0, items: Vec::new() };
        let none = || Arc::from("");
        let first = ConfigKey {
            namespace: namespace.map_or_else(none, Arc::from),
            group: none(),
            data_id: none(),
        };
        let mut from = Bound::Included(first);
        loop {
            let piece: Vec<Arc<Entry>> = {
                let configs = read(&self.planes.configs);
                let entries = configs.range((from, Bound::Unbounded)).map(|(_, entry)| entry);
                entries.take(SEARCH_PIECE_ENTRIES_MAX).cloned().collect()
            };
            let Some(last) = piece.last() else { return page };
            from = Bound::Excluded(last.key.clone());
            for entry in piece {
                if namespace.is_some_and(|namespace| *entry.key.namespace != *namespace) {
                    return page;
                }
                if matches(&entry) {
                    page.count += 1;
                    if page.count > offset && page.items.len() < limit {
                        page.items.push(entry);
                    }
                }
            }
        }
    }

    fn folding(&self, pair: [&Arc<Entry>; 2], compare: &dyn Fn() -> Folding) -> Folding {
        self.foldings.get(pair, compare)
    }

    fn grays(&self, key: &ConfigKey) -> Option<Arc<Grays>> {
        read(&self.planes.grays).get(key).cloned()
    }

    fn all_grays(&self) -> Vec<Arc<Grays>> {
        read(&self.planes.grays).values().cloned().collect()
    }

    fn config_count(&self, namespace: &str) -> usize {
        read(&self.planes.config_counts).get(namespace).copied().unwrap_or(0)
    }

    fn occupied_namespaces(&self) -> BTreeSet<Arc<str>> {
        let mut occupied: BTreeSet<_> = read(&self.planes.config_counts).keys().cloned().collect();
        occupied.extend(read(&self.planes.grays).keys().map(|key| key.namespace.clone()));
        occupied.extend(read(&self.planes.names).keys().map(|(namespace, _)| namespace.clone()));
        occupied
    }

    fn access(&self) -> Arc<AccessView> {
        read(&self.planes.access).clone()
    }

    fn shards(&self) -> Arc<shards::View> {
        Self::shards(self)
    }

    fn cluster(&self) -> Option<Arc<membership::View>> {
        Self::cluster(self)
    }

    fn freshness(&self, now: Now, wanted: Consistency, seen: LogIndex) -> Option<Freshness> {
        let ReadStatus { sole_voter, applied, confirmed, .. } = self.read_status();
        let (level, staleness) = if sole_voter {
            (Consistency::Linearizable, Some(Duration::ZERO))
        } else {
            (Consistency::Stale, confirmed.map(|at| now.instant.since(at)))
        };
        Freshness { level, staleness, applied, served_by: self.node, unconfirmed: None }
            .satisfy(wanted, seen)
    }

    fn registry_freshness(&self) -> Freshness {
        let others = |view: Arc<membership::View>| {
            let mut others = view.members.iter().filter(|member| !member.is_self);
            others.any(|member| member.state != membership::State::Left)
        };
        let (level, staleness) = if Self::cluster(self).is_none_or(others) {
            (Consistency::Stale, None)
        } else {
            (Consistency::Linearizable, Some(Duration::ZERO))
        };
        let applied = self.read_status().applied;
        Freshness { level, staleness, applied, served_by: self.node, unconfirmed: None }
    }

    fn password_digest(&self, user: &str, password: &str) -> PasswordDigest {
        let access = self.access();
        self.credentials.digest(access.login_hash(user), user, password)
    }

    fn has_provider(&self, provider: Provider) -> bool {
        self.server.has_provider(provider)
    }

    fn provider_probes(&self) -> BTreeMap<Provider, bool> {
        self.server.provider_probes()
    }

    fn output(&self) -> &OutputBudget {
        &self.output
    }

    fn rendered(
        &self,
        view: &Arc<ServiceView>,
        format: Format,
        clusters: &ClusterNames,
        make: &mut dyn FnMut() -> Bytes,
    ) -> Bytes {
        self.rendered.get(view, Rendering::List(format), clusters, make)
    }

    fn last_version(&self) -> u64 {
        self.last_version.load(Ordering::Relaxed)
    }
}

/// One page of the matching items, with the total number of matches.
fn page<'a, T: 'a>(
    matching: impl Iterator<Item = &'a Arc<T>>,
    offset: usize,
    limit: usize,
) -> Page<Arc<T>> {
    let mut page = Page { count: 0, items: Vec::new() };
    for item in matching {
        page.count += 1;
        if page.count > offset && page.items.len() < limit {
            page.items.push(item.clone());
        }
    }
    page
}

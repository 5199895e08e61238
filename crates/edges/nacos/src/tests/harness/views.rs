//! Test implementation of the views. The test scripts set their content.

use crate::tests::*;

pub(in crate::tests) struct TestViews {
    pub(in crate::tests) state: NodePhase,
    pub(in crate::tests) caught_up: bool,
    /// Whether missing configs and instances were lost in a restore.
    pub(in crate::tests) is_restored: bool,
    pub(in crate::tests) is_in_minority: bool,
    pub(in crate::tests) services: BTreeMap<ServiceKey, Arc<ServiceView>>,
    pub(in crate::tests) configs: BTreeMap<ConfigKey, Arc<Entry>>,
    pub(in crate::tests) grays: BTreeMap<ConfigKey, Arc<config::Grays>>,
    pub(in crate::tests) access: View,
    pub(in crate::tests) switches: ::naming::Switches,
    pub(in crate::tests) cluster: Option<Arc<membership::View>>,
    /// Whether the views satisfy every consistency level immediately, so that reads do not wait.
    pub(in crate::tests) fresh: bool,
    pub(in crate::tests) verified_passwords: Vec<(String, String)>,
    /// Formats of the service lists that the session has requested from the cache of encoded lists.
    pub(in crate::tests) cached_formats: RefCell<Vec<Format>>,
    pub(in crate::tests) output: edge::OutputBudget,
    /// Number of reads of a whole table.
    pub(in crate::tests) scans: std::cell::Cell<usize>,
}

impl TestViews {
    pub(in crate::tests) fn is_verified(&self, password: access::PasswordDigest) -> bool {
        self.verified_passwords.iter().any(|(user, right)| digest(user, right) == password)
    }

    pub(in crate::tests) fn new() -> Self {
        Self {
            state: NodePhase::Ready,
            caught_up: true,
            is_restored: false,
            is_in_minority: false,
            services: BTreeMap::new(),
            configs: BTreeMap::new(),
            grays: BTreeMap::new(),
            access: View {
                revision: base::Revision(0),
                token_key: Some(access::Secret::new(vec![7; 32])),
                retired_keys: access::RetiredKeys::default(),
                last_backup_ms: None,
                continuous_backup: access::ContinuousBackup::default(),
                users: BTreeMap::new(),
                roles: BTreeMap::new(),
                permissions: BTreeMap::new(),
                namespaces: BTreeMap::new(),
                config_consistency: BTreeMap::new(),
                origins: BTreeMap::new(),
                ended_sessions: BTreeMap::new(),
                review: access::ReviewTables::default(),
            },
            switches: ::naming::Switches::default(),
            cluster: None,
            fresh: true,
            verified_passwords: Vec::new(),
            cached_formats: RefCell::default(),
            output: edge::OutputBudget::default(),
            scans: 0.into(),
        }
    }

    pub(in crate::tests) fn user(&mut self, name: &str, role: &str) {
        let user = access::User::new(format!("hash-of-{name}").into());
        self.access.users.insert(name.into(), user);
        self.access.roles.entry(name.into()).or_default().insert(role.into());
    }
}

/// Simple, non-cryptographic digest of a user name and password. It only has to tell the test
/// passwords apart.
pub(in crate::tests) fn digest(user: &str, password: &str) -> access::PasswordDigest {
    let mut digest = [0; 16];
    for (at, byte) in [user, password].join(":").bytes().enumerate() {
        digest[at % 16] ^= byte;
    }
    access::PasswordDigest(digest)
}

pub(in crate::tests) fn freshness(level: Consistency) -> Freshness {
    let staleness = (level == Consistency::Linearizable).then_some(Duration::ZERO);
    Freshness { level, staleness, applied: LogIndex(7), served_by: NodeId(1), unconfirmed: None }
}

impl Views for TestViews {
    fn state(&self) -> NodePhase {
        self.state
    }
    fn http_registrations(&self, _: Option<&ServiceKey>) -> Vec<edge::HttpRegistration> {
        Vec::new()
    }

    fn awaits_providers(&self) -> bool {
        self.is_restored
    }
    fn was_config_deleted(&self, _: &ConfigKey) -> bool {
        !self.is_restored
    }
    fn is_caught_up(&self) -> bool {
        self.caught_up
    }
    fn health(&self) -> Arc<Health> {
        let (state, detail) = match self.state {
            NodePhase::Starting => (HealthState::Starting, "the node is starting"),
            NodePhase::Ready => (HealthState::Serving, "ready"),
            NodePhase::Draining => (HealthState::Stopping, "the node is stopping"),
        };
        let is_ready = state == HealthState::Serving;
        let checks = vec![HealthCheck { name: "state", passed: is_ready, detail }];
        let is_in_minority = self.is_in_minority;
        Arc::new(Health { state, is_ready, is_in_minority, checks, ..Health::default() })
    }
    fn server(&self) -> ServerInfo {
        unreachable!("this edge shows nothing of it")
    }
    fn lock(&self, _: &str) -> Option<Arc<lock::View>> {
        None
    }
    fn locks(&self, _: &dyn Fn(&str) -> bool, _: usize, _: usize) -> Page<Arc<lock::View>> {
        Page { count: 0, items: Vec::new() }
    }
    fn service(&self, key: &ServiceKey) -> Option<Arc<ServiceView>> {
        self.services.get(key).cloned()
    }
    fn service_at(&self, _: &ServiceKey, _: u64) -> Result<Option<Arc<ServiceView>>, u64> {
        unreachable!("this edge shows no past state")
    }
    fn service_names(
        &self,
        namespace: &str,
        group: &str,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<str>> {
        let all: Vec<Arc<str>> = self
            .services
            .keys()
            .filter(|key| *key.namespace == *namespace && *key.group == *group)
            .map(|key| key.name.clone())
            .collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }
    fn services(
        &self,
        namespace: Option<&str>,
        wanted: &dyn Fn(&ServiceView) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<ServiceView>> {
        self.scans.update(|scans| scans + 1);
        let all = self.services.values();
        let all = all.filter(|v| namespace.is_none_or(|n| *v.key.namespace == *n) && wanted(v));
        let all: Vec<Arc<ServiceView>> = all.cloned().collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }
    fn switches(&self) -> ::naming::Switches {
        self.switches
    }
    fn config_retention(&self) -> config::Retention {
        config::Retention::default()
    }

    fn config(&self, key: &ConfigKey) -> Option<Arc<Entry>> {
        self.configs.get(key).cloned()
    }
    fn configs(
        &self,
        namespace: Option<&str>,
        wanted: &dyn Fn(&Entry) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<Entry>> {
        self.scans.update(|scans| scans + 1);
        let all = self.configs.values();
        let all = all.filter(|e| namespace.is_none_or(|n| *e.key.namespace == *n) && wanted(e));
        let all: Vec<Arc<Entry>> = all.cloned().collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }
    fn grays(&self, key: &ConfigKey) -> Option<Arc<config::Grays>> {
        self.grays.get(key).cloned()
    }
    fn all_grays(&self) -> Vec<Arc<config::Grays>> {
        self.scans.update(|scans| scans + 1);
        self.grays.values().cloned().collect()
    }
    fn config_count(&self, namespace: &str) -> usize {
        let first = ConfigKey { namespace: namespace.into(), group: "".into(), data_id: "".into() };
        self.configs.range(first..).take_while(|(key, _)| *key.namespace == *namespace).count()
    }
    fn occupied_namespaces(&self) -> std::collections::BTreeSet<Arc<str>> {
        let services = self.services.keys().map(|key| key.namespace.clone());
        services.chain(self.configs.keys().map(|key| key.namespace.clone())).collect()
    }
    fn access(&self) -> Arc<View> {
        Arc::new(self.access.clone())
    }
    fn shards(&self) -> Arc<shards::View> {
        Arc::default()
    }

    fn cluster(&self) -> Option<Arc<membership::View>> {
        self.cluster.clone()
    }
    fn freshness(&self, _: Now, wanted: Consistency, seen: LogIndex) -> Option<Freshness> {
        if self.fresh {
            return Some(freshness(wanted));
        }
        let staleness = Some(Duration::from_millis(1_500));
        Freshness { staleness, ..freshness(Consistency::Stale) }.satisfy(wanted, seen)
    }
    fn registry_freshness(&self) -> Freshness {
        freshness(Consistency::Stale)
    }
    fn password_digest(&self, user: &str, password: &str) -> access::PasswordDigest {
        digest(user, password)
    }
    fn output(&self) -> &edge::OutputBudget {
        &self.output
    }

    fn rendered(
        &self,
        _: &Arc<ServiceView>,
        format: Format,
        _: &ClusterNames,
        make: &mut dyn FnMut() -> Bytes,
    ) -> Bytes {
        self.cached_formats.borrow_mut().push(format);
        make()
    }
    fn last_version(&self) -> u64 {
        self.services.values().map(|view| view.version).max().unwrap_or(1)
    }
}

//! Fake views of a node with one service and one config.

use access::{ADMINISTRATOR, ADMINISTRATOR_ROLE, Namespace, Permission, Secret, User, View};
use api_types::{NodeList, ProvidedInstance, ProvidedInstances, Subscriber, Subscribers};
use base::{
    ConnectionId, Consistency, Duration, Freshness, HybridTime, LogIndex, NodeId, Now, Revision,
};
use bytes::Bytes;
use config::{ConfigKey, Details, Entry, HistoryRow, Operation};
use edge::{
    Format, Health, HealthCheck, HealthState, ListenAddress, ListenerKind, NodePhase, Page,
    ServerInfo, Views,
};
use journal::{Cause, Event, EventId, Kind, Subject};
use naming::{ClusterNames, Instance, ServiceKey, ServiceView};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub(super) const CONNECTION: ConnectionId =
    ConnectionId { node: NodeId(1), boot: HybridTime(0xb007), counter: 7 };

pub(super) struct Fake {
    pub(super) state: NodePhase,
    pub(super) output: edge::OutputBudget,
    pub(super) service: Option<Arc<ServiceView>>,
    /// The same service at a past time.
    pub(super) past_service: Option<Arc<ServiceView>>,
    pub(super) lock: Option<Arc<lock::View>>,
    pub(super) config: Option<Arc<Entry>>,
    grays: Option<Arc<config::Grays>>,
    pub(super) access: Arc<View>,
    pub(super) cluster: Option<Arc<membership::View>>,
    pub(super) shards: Arc<shards::View>,
    /// Whether a linearizable read needs a request to the node.
    pub(super) needs_waiting: bool,
    pub(super) caught_up: bool,
    /// Number of reads of a whole table.
    pub(super) scans: std::cell::Cell<usize>,
}

pub(super) fn key() -> ConfigKey {
    ConfigKey { namespace: "public".into(), group: "DEFAULT_GROUP".into(), data_id: "app".into() }
}

impl Fake {
    /// Users: `nacos` is administrator, `dev` may read and write in group `dev`, `guest` has no
    /// rights.
    pub(super) fn new() -> Self {
        let user = || User::new("$2b$10$hash".into());
        let permission = Permission { resource: "public:dev:*".into(), action: "rw".into() };
        let roles = |role: &str| BTreeSet::from([Arc::from(role)]);
        let access = View {
            revision: Revision(1),
            token_key: Some(Secret::new(vec![7; 32])),
            retired_keys: access::RetiredKeys::default(),
            last_backup_ms: None,
            continuous_backup: access::ContinuousBackup::default(),
            users: [ADMINISTRATOR, "dev", "guest"].map(|name| (name.into(), user())).into(),
            roles: [
                (ADMINISTRATOR.into(), roles(ADMINISTRATOR_ROLE)),
                ("dev".into(), roles("developer")),
            ]
            .into(),
            permissions: [("developer".into(), BTreeSet::from([permission]))].into(),
            namespaces: BTreeMap::new(),
            config_consistency: BTreeMap::new(),
            origins: BTreeMap::new(),
            ended_sessions: BTreeMap::new(),
            review: access::ReviewTables::default(),
        };
        Self {
            state: NodePhase::Ready,
            scans: 0.into(),
            output: edge::OutputBudget::default(),
            service: None,
            past_service: None,
            lock: None,
            config: None,
            grays: None,
            access: Arc::new(access),
            cluster: None,
            shards: Arc::default(),
            needs_waiting: false,
            caught_up: true,
        }
    }

    pub(super) fn take_rights(&mut self, user: &str) {
        let mut access = View::clone(&self.access);
        access.users.remove(user);
        self.access = Arc::new(access);
    }

    pub(super) fn put_namespace(&mut self, id: &str) {
        let mut access = View::clone(&self.access);
        let namespace = Namespace { name: id.into(), description: "".into() };
        access.namespaces.insert(id.into(), namespace);
        access.revision = access.revision.next();
        self.access = Arc::new(access);
    }

    pub(super) fn put_service(&mut self, version: u64, addresses: &[&str]) -> Arc<ServiceView> {
        let view = service(version, addresses);
        self.service = Some(Arc::clone(&view));
        view
    }

    /// Makes all instances of the service persistent.
    pub(super) fn persist_instances(&mut self) {
        let view = Arc::make_mut(self.service.as_mut().expect("a service"));
        let persist = |it: &Arc<Instance>| Instance { ephemeral: false, ..(**it).clone() };
        view.instances = view.instances.iter().map(persist).map(Arc::new).collect();
    }

    /// Sets the lock `job`, held by `alice`.
    pub(super) fn put_lock(&mut self) {
        let requester = lock::Requester { connection: CONNECTION, id: base::RequestId(1) };
        let lease = lock::Lease {
            holds: 0,
            owner: "alice".into(),
            token: lock::Token(41),
            renewed: LogIndex(43),
            ttl_ms: 10_000,
            requester,
            granted_ms: 1_795_232_690_000,
            renewed_ms: 1_795_232_691_000,
        };
        self.lock = Some(Arc::new(lock::View { key: "job".into(), lease, waiters: 2 }));
    }

    /// Sets the versions `beta` and `tag_blue` of the config `app`.
    pub(super) fn put_grays(&mut self, content: &str) {
        use config::GrayRule::{Beta, Tag};
        let version = |rule: config::GrayRule| {
            (rule.name(), Arc::new(config::Gray { rule, entry: entry(11, content) }))
        };
        let versions = [Beta("10.0.0.1,10.0.0.2".into()), Tag("blue".into())].map(version).into();
        self.grays = Some(Arc::new(config::Grays { key: key(), versions }));
    }

    pub(super) fn remove_grays(&mut self) {
        self.grays = None;
    }

    /// Sets the config `app`, and returns its md5.
    pub(super) fn put_config(&mut self, revision: u64, content: &str) -> Arc<str> {
        let md5: Arc<str> = config::md5_hex(content).into();
        self.config = Some(Arc::new(entry(revision, content)));
        md5
    }
}

/// The service `web` with instances at these addresses. `!` marks an unhealthy one, `-` a disabled
/// one.
pub(super) fn service(version: u64, addresses: &[&str]) -> Arc<ServiceView> {
    let instance = |text: &&str| {
        let (host, port) = text.trim_start_matches(['!', '-']).split_once(':').expect("an address");
        Arc::new(Instance {
            ip: host.into(),
            port: port.parse().expect("a port"),
            cluster_name: "DEFAULT".into(),
            weight: 1.0,
            healthy: !text.starts_with('!'),
            enabled: !text.starts_with('-'),
            ephemeral: true,
            metadata: BTreeMap::new().into(),
            instance_id: None,
        })
    };
    Arc::new(ServiceView {
        key: ServiceKey {
            namespace: "public".into(),
            group: "DEFAULT_GROUP".into(),
            name: "web".into(),
        },
        version,
        instances: addresses.iter().map(instance).collect(),
        protect_threshold: 0.0,
        metadata: None,
    })
}

/// Three listeners: an application with an old content, one with the gray version `blue`, and a
/// watch of this API.
pub(super) fn listeners() -> Vec<config::KeyListener> {
    let listener = |address: &str, tag: Option<&str>, content: &str, is_current| {
        let audience = config::Audience {
            addresses: Some(address.into()).filter(|_| !address.is_empty()).into_iter().collect(),
            tag: tag.map(Into::into),
            labels: config::Labels::default(),
            agent: "Go:2".into(),
            application: "shop".into(),
        };
        let (connection, md5) = (CONNECTION, config::md5_hex(content).into());
        config::KeyListener { connection, audience: audience.into(), md5, is_current }
    };
    vec![
        listener("10.0.0.7", None, "old", false),
        listener("10.0.0.8", Some("blue"), "a: 2", true),
        listener("", None, "old", false),
    ]
}

/// Cluster of three nodes with a valid join token. This node is the leader, the second is suspect,
/// and the third is down and unknown to gossip.
pub(super) fn three_nodes() -> membership::View {
    use membership::{
        Address, Cluster, ClusterId, Formation, Identity, Member, Role, Secret, Settings, State,
        Token, TokenId,
    };
    let address = |text: &str| Address::new(text).expect("plain");
    let member = |number: u64, state, role| Member {
        node: NodeId(number),
        peer: (number < 3).then(|| address(&format!("10.0.0.{number}:7848"))),
        api: (number < 3).then(|| address(&format!("10.0.0.{number}:8848"))),
        generation: (number < 3).then(|| HybridTime::from_unix_ms(1_795_232_660_000)),
        started_ms: (number < 3).then_some(1_795_232_600_000),
        version: (number < 3).then(|| "0.1.0".into()),
        state,
        role,
        is_self: number == 1,
        is_leader: number == 1,
        is_linked: number == 1,
        unreachable: Vec::new(),
        stalled: Vec::new(),
        never_votes: false,
        announcement: Vec::new(),
    };
    let settings = Settings::alone(Identity::fresh(NodeId(1)), address("10.0.0.1:7848"));
    let rng = base::Rng::from_seed([1; 32]);
    let plane = Cluster::new(settings, Now::START, HybridTime(0), rng).expect("alone");
    let mut view = membership::View::clone(plane.view());
    view.formation = Formation::Formed { cluster: ClusterId(0xc1), founders: Vec::new() };
    view.members = vec![
        member(1, State::Alive, Role::Voter),
        member(2, State::Suspect, Role::Voter),
        member(3, State::Down, Role::Learner),
    ];
    view.cache = Some(NodeId(1));
    view.lacks_seeds = true;
    view.strangers = [("10.0.0.9:7848".to_owned(), membership::Stranger::OtherCluster)].into();
    let key = Secret::new(&[7; 32]).expect("long enough");
    view.tokens = [(
        TokenId(5),
        Token { key, expires_ms: 1_795_236_295_824, admits: membership::Admission::First },
    )]
    .into();
    view
}

pub(crate) fn entry(revision: u64, content: &str) -> Entry {
    Entry {
        key: key(),
        content: content.into(),
        md5: config::md5_hex(content).into(),
        details: Details { content_type: "text".into(), ..Details::default() },
        revision: Revision(revision),
        created: Revision(7),
        created_ms: 1_795_232_600_000,
        modified_ms: 1_795_232_690_000,
        author: config::Author { user: "nacos".into(), address: "10.0.0.9".into() },
    }
}

pub(super) fn rows() -> Vec<HistoryRow> {
    let row = |revision, operation, content| HistoryRow {
        revision: Revision(revision),
        operation,
        entry: entry(revision, content),
        gray: None,
        note: "".into(),
        review: None,
        batch_size: None,
    };
    vec![row(12, Operation::Update, "b"), row(7, Operation::Insert, "a")]
}

/// The newest change in [`rows`].
pub(super) fn changes() -> config::Reply {
    let change = config::RecordedChange {
        key: key().into(),
        revision: Revision(12),
        at_ms: 1_795_232_690_000,
        operation: Operation::Update,
        gray: None,
        batch_size: Some(1),
        previous: Some(Revision(7)),
        is_superseded: false,
        latest: Revision(12),
    };
    config::Reply::Changes(Box::new(config::ChangePage { changes: vec![change], next: None }))
}

/// Rollout of the config `app` in its second step. One instance of `web` has become unhealthy.
pub(super) fn rollout() -> config::Rollout {
    let author = config::Author { user: "nacos".into(), address: "10.0.0.9".into() };
    let service = config::GuardedService {
        namespace: "public".into(),
        group: "DEFAULT_GROUP".into(),
        name: "web".into(),
    };
    let guard = Some(config::RolloutGuard { service, max_unhealthy: 1 });
    config::Rollout {
        key: key(),
        plan: config::RolloutPlan { steps: vec![10, 50, 100], interval_ms: 60_000, guard },
        md5: config::md5_hex("a: 2").into(),
        started: Revision(11),
        started_ms: 1_795_232_600_000,
        started_by: author.clone(),
        state: config::RolloutState::Step(1),
        changed: Revision(14),
        changed_ms: 1_795_232_661_000,
        changed_by: author,
        baseline: config::Baseline::default(),
        unhealthy: BTreeSet::from(["10.0.0.1:8080".into()]),
    }
}

pub(super) fn event(seconds_ago: u64, cause: Cause, kind: Kind, subject: Subject) -> Event {
    let unix_ms = 1_795_232_695_824 - seconds_ago * 1_000;
    let id = EventId { at: HybridTime::from_unix_ms(unix_ms), node: NodeId(1) };
    Event { id, unix_ms, cause, kind, subject }
}

pub(super) fn subject() -> Subject {
    Subject::Instance {
        namespace: "public".into(),
        service: "DEFAULT_GROUP@@web".into(),
        address: "10.0.0.1:8080".into(),
    }
}

pub(super) fn events() -> Vec<Event> {
    let by = Cause::Connection(CONNECTION);
    vec![
        event(60, Cause::Start, Kind::Started, Subject::Node),
        event(30, by, Kind::Registered, subject()),
        event(3, by, Kind::ConnectionLost, subject()),
        event(3, by, Kind::Closed("reset by peer".into()), Subject::Connection(CONNECTION)),
    ]
}

pub(super) fn anonymous_clients() -> Vec<edge::AnonymousClient> {
    let client = |address: &str, agent: &str, why, uses: &[&'static str]| edge::AnonymousClient {
        address: address.into(),
        agent: agent.into(),
        user: "".into(),
        why,
        uses: uses.iter().copied().collect(),
        requests: 3,
        last_ms: 1_795_232_600_000,
    };
    vec![
        client(
            "10.0.0.1",
            "Nacos-Java-Client:v2.5.1",
            access::Denial::NoCredential,
            &["read configs"],
        ),
        client("10.0.0.2", "", access::Denial::NoRight, &["write services", "read services"]),
    ]
}

/// Placeholder for the parts of a backup. The test script supplies the actual parts.
#[derive(Debug)]
pub(super) struct Parts;

impl edge::BackupParts for Parts {
    fn next_part(&self) -> Option<Bytes> {
        unreachable!("the host reads them")
    }
}

impl Views for Fake {
    fn state(&self) -> NodePhase {
        self.state
    }

    fn http_registrations(&self, _: Option<&ServiceKey>) -> Vec<edge::HttpRegistration> {
        Vec::new()
    }

    fn awaits_providers(&self) -> bool {
        false
    }

    fn was_config_deleted(&self, _: &ConfigKey) -> bool {
        true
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
        Arc::new(Health { state, is_ready, checks, ..Health::default() })
    }

    fn server(&self) -> ServerInfo {
        ServerInfo {
            configs: 4,
            connections: 3,
            memory_bytes: Some(25_165_824),
            listen: vec![ListenAddress {
                kind: ListenerKind::Api,
                address: ([127, 0, 0, 1], 8848).into(),
            }],
            disk_kept: true,
            cache_anonymous_from: Vec::new(),
            restarted: false,
            auth: true,
            version: "0.1.0",
        }
    }

    fn service_names(&self, _: &str, _: &str, _: usize, _: usize) -> Page<Arc<str>> {
        unreachable!("this edge lists services by their views")
    }

    fn switches(&self) -> naming::Switches {
        naming::Switches::default()
    }

    fn last_version(&self) -> u64 {
        self.service.as_ref().map_or(1, |view| view.version)
    }

    fn output(&self) -> &edge::OutputBudget {
        &self.output
    }

    fn rendered(
        &self,
        _: &Arc<ServiceView>,
        _: Format,
        _: &ClusterNames,
        make: &mut dyn FnMut() -> Bytes,
    ) -> Bytes {
        make()
    }

    fn grays(&self, key: &ConfigKey) -> Option<Arc<config::Grays>> {
        self.grays.clone().filter(|grays| grays.key == *key)
    }

    fn all_grays(&self) -> Vec<Arc<config::Grays>> {
        self.scans.update(|scans| scans + 1);
        Vec::from_iter(self.grays.clone())
    }

    fn config_count(&self, _: &str) -> usize {
        usize::from(self.config.is_some())
    }

    fn occupied_namespaces(&self) -> BTreeSet<Arc<str>> {
        self.config.iter().map(|entry| entry.key.namespace.clone()).collect()
    }

    fn service(&self, key: &ServiceKey) -> Option<Arc<ServiceView>> {
        self.service.clone().filter(|view| view.key == *key)
    }

    fn service_at(&self, key: &ServiceKey, at_ms: u64) -> Result<Option<Arc<ServiceView>>, u64> {
        let oldest_ms = 1_795_232_600_000;
        if at_ms < oldest_ms {
            return Err(oldest_ms);
        }
        Ok(self.past_service.clone().filter(|view| view.key == *key))
    }

    fn services(
        &self,
        namespace: Option<&str>,
        matches: &dyn Fn(&ServiceView) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<ServiceView>> {
        self.scans.update(|scans| scans + 1);
        let wanted = |view: &&Arc<ServiceView>| {
            namespace.is_none_or(|namespace| &*view.key.namespace == namespace) && matches(view)
        };
        let all: Vec<_> = self.service.iter().filter(wanted).cloned().collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }

    fn config_retention(&self) -> config::Retention {
        config::Retention::default()
    }

    fn config(&self, key: &ConfigKey) -> Option<Arc<Entry>> {
        self.config.clone().filter(|entry| entry.key == *key)
    }

    fn configs(
        &self,
        namespace: Option<&str>,
        matches: &dyn Fn(&Entry) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<Entry>> {
        self.scans.update(|scans| scans + 1);
        let wanted = |entry: &&Arc<Entry>| {
            namespace.is_none_or(|namespace| &*entry.key.namespace == namespace) && matches(entry)
        };
        let all: Vec<_> = self.config.iter().filter(wanted).cloned().collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }

    fn lock(&self, key: &str) -> Option<Arc<lock::View>> {
        self.lock.clone().filter(|view| &*view.key == key)
    }

    fn locks(
        &self,
        matches: &dyn Fn(&str) -> bool,
        offset: usize,
        limit: usize,
    ) -> Page<Arc<lock::View>> {
        self.scans.update(|scans| scans + 1);
        let all: Vec<_> = self.lock.iter().filter(|view| matches(&view.key)).cloned().collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }

    fn access(&self) -> Arc<View> {
        Arc::clone(&self.access)
    }

    fn shards(&self) -> Arc<shards::View> {
        Arc::clone(&self.shards)
    }

    fn cluster(&self) -> Option<Arc<membership::View>> {
        self.cluster.clone()
    }

    fn freshness(&self, _now: Now, wanted: Consistency, seen: LogIndex) -> Option<Freshness> {
        let served_by = NodeId(1);
        let (level, staleness) = if self.needs_waiting {
            (Consistency::Stale, Some(Duration::from_millis(1_500)))
        } else {
            (wanted, Some(Duration::ZERO))
        };
        Freshness { level, staleness, applied: LogIndex(9), served_by, unconfirmed: None }
            .satisfy(wanted, seen)
    }

    fn registry_freshness(&self) -> Freshness {
        let (level, served_by) = (Consistency::Stale, NodeId(1));
        Freshness { level, staleness: None, applied: LogIndex(9), served_by, unconfirmed: None }
    }

    fn password_digest(&self, _user: &str, _password: &str) -> access::PasswordDigest {
        access::PasswordDigest([0; 16])
    }
}

/// Result of a comparison: one service differs on n2, and there are more pages.
pub(super) fn verified() -> naming::VerifyReport {
    let service = |name: &str| ServiceKey {
        namespace: "public".into(),
        group: "DEFAULT_GROUP".into(),
        name: name.into(),
    };
    let place = naming::InstanceAddress {
        ip: "10.0.0.1".into(),
        port: 8080,
        cluster_name: "DEFAULT".into(),
    };
    naming::VerifyReport {
        services: 1000,
        differences: vec![naming::Difference {
            peer: NodeId(2),
            service: service("web"),
            addresses_count: 1,
            addresses: vec![place],
        }],
        more_differences: false,
        answered: vec![NodeId(2)],
        silent: vec![NodeId(3)],
        last: Some(service("z@1")),
    }
}

/// Response of a node that has one subscriber. The newest list of the service has version 5.
pub(super) fn subscribers(node: u64, confirmed: u64, contains: Option<bool>) -> String {
    let node = format!("n{node}");
    let subscriber = Subscriber {
        application: "shop".into(),
        address: "10.0.0.7:5".into(),
        sdk: "Go:2".into(),
        node: node.clone(),
        connection: format!("{node}-1"),
        by: "connection".to_owned(),
        version: confirmed,
        current: confirmed >= 5,
    };
    let list = NodeList { node, version: 5, contains, restarted: false };
    let (items, lists) = (vec![subscriber], vec![list]);
    let found = Subscribers { count: 1, items, lists, silent: Vec::new() };
    serde_json::to_string(&found).expect("texts and numbers")
}

/// Clients of two instances of `web`: a connection of this node, and an HTTP client.
pub(super) fn providers() -> Vec<naming::Provider> {
    let provider = |ip: &str, client, silent| naming::Provider {
        address: naming::InstanceAddress {
            ip: ip.into(),
            port: 8080,
            cluster_name: "DEFAULT".into(),
        },
        client,
        owner: NodeId(1),
        since_ms: 1_795_232_600_000,
        silent,
    };
    let connection = naming::ClientName::Connection(CONNECTION);
    let address = naming::ClientName::Address { ip: "10.0.0.2".into(), port: 8080 };
    vec![
        provider("10.0.0.1", connection, None),
        provider("10.0.0.2", address, Some(Duration::from_secs(3))),
    ]
}

/// Client that belongs to the connection in `providers`.
pub(super) fn client() -> edge::ConnectedClient {
    edge::ConnectedClient {
        users: vec!["nacos".into()],
        instances: Default::default(),
        connection: CONNECTION,
        name: "1".to_owned(),
        agent: "Go:2".into(),
        application: "shop".into(),
        remote: ([10, 0, 0, 1], 4711).into(),
        local: ([10, 0, 0, 9], 8848).into(),
        since_ms: 1_795_232_600_000,
    }
}

/// Response of a node that lists one instance of `web`. Only the owner knows the SDK.
pub(super) fn provided(node: u64, owner: &str) -> String {
    let node = format!("n{node}");
    let provider = api_types::Provider {
        user: None,
        owner: owner.to_owned(),
        since: "2026-11-21T03:43:20.000Z".to_owned(),
        connection: Some("2-b007-7".to_owned()),
        sdk: (node == owner).then(|| "Go:2".into()),
        application: (node == owner).then(|| "shop".into()),
        last_beat_at: None,
    };
    let instance = api_types::Instance {
        ip: "10.0.0.1".into(),
        port: 8080,
        cluster: "DEFAULT".into(),
        weight: 1.0,
        healthy: true,
        fallback: false,
        enabled: true,
        ephemeral: true,
        metadata: Arc::default(),
    };
    let item = ProvidedInstance { instance, listed_by: vec![node], provider: Some(provider) };
    let found = ProvidedInstances { items: vec![item], silent: Vec::new() };
    serde_json::to_string(&found).expect("texts and numbers")
}

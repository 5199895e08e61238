//! Tests that run a script of inputs and compare the exact transcript of the session's outputs.
//!
//! `members STATE[*][-] …` sets the members, starting with this node as n1. `*` marks the leader, `-` a member
//! without a known address for clients.
//!
//! Commands: `http METHOD TARGET [header=value …] [| body]`, `unary TYPE JSON`, `stream TYPE JSON`, `open`, `closed`,
//! `drop CALL`, `answer ID WHAT`, `push …`, `notify …`, `exists KEY`, `gone KEY`, `wait MS` (followed by a wake),
//! `drain`. Further commands set the content of the views: `service …`, `config …`, `gray RULE …` (`beta:ADDRESSES`,
//! `tag:TAG` or `labels:NAME/PRIORITY/EXPRESSION`, then as `config`), `state …`, `user …`, `namespace ID`. A `#` starts a comment.

mod ai;
mod apis;
mod auth;
mod bad_input;
mod catalog;
mod config_info;
mod config_watch;
mod configs;
mod details_access;
mod details_config;
mod details_naming;
mod forms;
mod freshness;
mod http_v2;
mod http_v3;
mod locks;
mod members;
mod naming;
mod prometheus;
mod random_input;
mod registry;
mod scripts;
mod search;
mod service_watch;
mod transfer;
mod udp;

use super::*;
use ::naming::{ClusterNames, Instance, ServiceKey, ServiceView};
use access::View;
use base::{Consistency, Duration, Freshness, HybridTime, LogIndex, NodeId, Now, RequestId};
use bytes::Bytes;
use config::{ConfigKey, Entry};
use edge::{
    Archive, CallId, ConnectedClient, Format, HostPort, Login, NodeState, Notification, Page,
    ReadinessCheck, ServerInfo, Session as _, SessionEvent, Unavailable, Views, pack,
};
use std::{cell::Cell, collections::BTreeMap, fmt::Write, sync::Arc};

struct TestViews {
    state: NodeState,
    caught_up: bool,
    services: BTreeMap<ServiceKey, Arc<ServiceView>>,
    configs: BTreeMap<ConfigKey, Arc<Entry>>,
    grays: BTreeMap<ConfigKey, Arc<config::Grays>>,
    /// State of every lock.
    lock: Option<Arc<lock::View>>,
    access: View,
    switches: ::naming::Switches,
    cluster: Option<Arc<cluster::View>>,
    /// Whether the views are fresh without waiting.
    fresh: bool,
    verified_passwords: Vec<(String, String)>,
    encodings: Cell<usize>,
}

impl TestViews {
    fn new() -> Self {
        Self {
            state: NodeState::Ready,
            caught_up: true,
            services: BTreeMap::new(),
            configs: BTreeMap::new(),
            grays: BTreeMap::new(),
            lock: None,
            access: View {
                revision: base::Revision(0),
                token_key: Some(access::Secret::new(vec![7; 32])),
                users: BTreeMap::new(),
                roles: BTreeMap::new(),
                permissions: BTreeMap::new(),
                namespaces: BTreeMap::new(),
            },
            switches: ::naming::Switches::default(),
            cluster: None,
            fresh: true,
            verified_passwords: Vec::new(),
            encodings: Cell::new(0),
        }
    }

    fn user(&mut self, name: &str, role: &str) {
        let user = access::User { password_hash: format!("hash-of-{name}").into() };
        self.access.users.insert(name.into(), user);
        self.access.roles.entry(name.into()).or_default().insert(role.into());
    }
}

/// Digest that distinguishes the passwords in the scripts.
fn digest(user: &str, password: &str) -> access::PasswordDigest {
    let mut digest = [0; 16];
    for (at, byte) in [user, password].join(":").bytes().enumerate() {
        digest[at % 16] ^= byte;
    }
    access::PasswordDigest(digest)
}

fn freshness(level: Consistency) -> Freshness {
    let staleness = (level == Consistency::Linearizable).then_some(Duration::ZERO);
    Freshness { level, staleness, applied: LogIndex(7), served_by: NodeId(1) }
}

impl Views for TestViews {
    fn state(&self) -> NodeState {
        self.state
    }
    fn is_caught_up(&self) -> bool {
        self.caught_up
    }
    fn readiness(&self) -> Vec<ReadinessCheck> {
        let detail = match self.state {
            NodeState::Starting => "the node is starting",
            NodeState::Ready => "ready",
            NodeState::Draining => "the node is stopping",
        };
        let passed = self.state == NodeState::Ready;
        vec![ReadinessCheck { name: "state", passed, detail: detail.to_owned() }]
    }
    fn server(&self) -> ServerInfo {
        unreachable!("this edge shows nothing of it")
    }
    fn lock(&self, _: &str) -> Option<Arc<lock::View>> {
        self.lock.clone()
    }
    fn locks(&self, _: &str, _: usize, _: usize) -> Page<Arc<lock::View>> {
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
        let all = self.services.values();
        let all = all.filter(|v| namespace.is_none_or(|n| *v.key.namespace == *n) && wanted(v));
        let all: Vec<Arc<ServiceView>> = all.cloned().collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }
    fn switches(&self) -> ::naming::Switches {
        self.switches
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
        let all = self.configs.values();
        let all = all.filter(|e| namespace.is_none_or(|n| *e.key.namespace == *n) && wanted(e));
        let all: Vec<Arc<Entry>> = all.cloned().collect();
        Page { count: all.len(), items: all.into_iter().skip(offset).take(limit).collect() }
    }
    fn grays(&self, key: &ConfigKey) -> Option<Arc<config::Grays>> {
        self.grays.get(key).cloned()
    }
    fn config_count(&self, namespace: &str) -> usize {
        self.configs.keys().filter(|key| *key.namespace == *namespace).count()
    }
    fn access(&self) -> Arc<View> {
        Arc::new(self.access.clone())
    }
    fn cluster(&self) -> Option<Arc<cluster::View>> {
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
    fn is_verified(&self, password: &access::PasswordDigest) -> bool {
        self.verified_passwords.iter().any(|(u, p)| digest(u, p) == *password)
    }
    fn rendered(
        &self,
        _: &Arc<ServiceView>,
        _: Format,
        _: &ClusterNames,
        make: &mut dyn FnMut() -> Bytes,
    ) -> Bytes {
        self.encodings.set(self.encodings.get() + 1);
        make()
    }
    fn last_version(&self) -> u64 {
        self.services.values().map(|view| view.version).max().unwrap_or(1)
    }
}

/// Session under test, with its views and its clock.
struct TestSession {
    session: Session,
    views: TestViews,
    now: Now,
    calls: u64,
}

fn facts(login: Login) -> Facts {
    Facts {
        connection: base::ConnectionId { node: NodeId(1), boot: HybridTime(0), counter: 4 },
        remote: "10.0.0.9:5000".parse().unwrap(),
        local: "10.0.0.1:8848".parse().unwrap(),
        login,
        limits: Limits::default(),
    }
}

/// Start time of every script, which also appears in the expected texts.
const BEGIN: Now = Now { instant: base::Instant::START, unix_ms: 1_795_232_693_996 };

impl TestSession {
    fn new(login: Login) -> Self {
        let session = Session::new(BEGIN, facts(login));
        Self { session, views: TestViews::new(), now: BEGIN, calls: 0 }
    }

    fn step(&mut self, input: impl Into<Input>) {
        self.session.step(self.now, &self.views, input.into());
    }

    fn notify(&mut self, notification: Notification) {
        self.step(SessionEvent::Notification(notification));
    }

    fn next_call(&mut self) -> CallId {
        self.calls += 1;
        CallId(self.calls)
    }

    fn command(&mut self, line: &str) {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        match word {
            "http" => {
                let call = self.next_call();
                self.step(Input::Http { call, forwarded: None, request: request(rest) });
            }
            "unary" => {
                let call = self.next_call();
                self.step(Input::Unary { call, forwarded: None, payload: payload(rest) });
            }
            "stream" => self.step(Input::StreamPayload(payload(rest))),
            "open" => self.step(Input::StreamOpened),
            "closed" => self.step(Input::StreamClosed),
            "drop" => self.step(SessionEvent::Dropped(CallId(rest.parse().unwrap()))),
            "drain" => self.step(SessionEvent::Drain),
            "move" => self.step(Input::Move(HostPort::parse(rest))),
            "members" => self.views.cluster = Some(members(rest).into()),
            "answer" => {
                let (id, what) = rest.split_once(' ').unwrap();
                let id = RequestId(id.trim_start_matches('q').parse().unwrap());
                self.step(SessionEvent::Reply { id, reply: parse_reply(what) });
            }
            "wait" => {
                self.now = self.now.after(Duration::from_millis(rest.parse().unwrap()));
                self.step(SessionEvent::Wake);
            }
            "setup" => {
                self.step(Input::StreamOpened);
                let setup = "ConnectionSetupRequest {\"clientVersion\":\"Test:1\"}";
                self.step(Input::StreamPayload(payload(setup)));
                while self.session.poll().is_some() {}
            }
            "service" => {
                let view = Arc::new(service(rest));
                self.views.services.insert(view.key.clone(), view);
            }
            "push" => {
                let view = Arc::new(service(rest));
                self.views.services.insert(view.key.clone(), view.clone());
                self.notify(Notification::Service { clusters: Arc::from([]), view });
            }
            "config" => {
                let entry = Arc::new(entry(rest));
                self.views.configs.insert(entry.key.clone(), entry);
            }
            "gray" => {
                let (rule, rest) = rest.split_once(' ').unwrap();
                let gray = config::Gray { rule: gray_rule(rule), entry: entry(rest) };
                let key = gray.entry.key.clone();
                let none = || config::Grays { key: key.clone(), versions: BTreeMap::new() };
                let grays = self.views.grays.entry(key.clone()).or_insert_with(|| none().into());
                Arc::make_mut(grays).versions.insert(gray.rule.name(), gray.into());
            }
            "notify" => {
                let words: Vec<&str> = rest.split(' ').collect();
                let (listener, key) = (words[0].parse().unwrap(), config_key(words[1]));
                self.notify(Notification::Config { listener, key });
            }
            "exists" => {
                self.command(&format!("config {rest} 1 text x"));
                self.notify(Notification::ConfigExistence { key: config_key(rest), exists: true });
            }
            "gone" => {
                self.views.configs.remove(&config_key(rest));
                self.notify(Notification::ConfigExistence { key: config_key(rest), exists: false });
            }
            "state" => {
                self.views.state = match rest {
                    "behind" => {
                        self.views.caught_up = false;
                        NodeState::Ready
                    }
                    "starting" => NodeState::Starting,
                    "ready" => NodeState::Ready,
                    _ => NodeState::Draining,
                }
            }
            "user" => {
                let (name, role) = rest.split_once(' ').unwrap();
                self.views.user(name, role);
            }
            "namespace" => {
                let namespace = access::Namespace { name: rest.into(), description: "".into() };
                self.views.access.namespaces.insert(rest.into(), namespace);
            }
            "remember" => {
                let (user, password) = rest.split_once(' ').unwrap();
                self.views.verified_passwords.push((user.into(), password.into()));
            }
            "fresh" => self.views.fresh = rest == "yes",
            other => panic!("unknown command {other}"),
        }
    }
}

/// Runs a script in a session that requires no login.
fn run(script: &str) -> String {
    run_script(&mut TestSession::new(Login::Open), script)
}

/// Runs a script in a session that requires a login.
fn run_with_login(script: &str) -> String {
    run_script(&mut TestSession::new(Login::Required), script)
}

fn run_script(test: &mut TestSession, script: &str) -> String {
    let steps = script.lines().map(str::trim).filter(|l| !l.is_empty() && !l.starts_with('#'));
    steps.map(|step| testkit::run(test, step)).collect()
}

/// Compares a transcript with the expected one, line by line.
fn check(transcript: &str, expected: &str) {
    let expected: Vec<&str> = expected.lines().map(str::trim).filter(|l| !l.is_empty()).collect();
    let got: Vec<&str> = transcript.lines().collect();
    for (got, expected) in got.iter().zip(&expected) {
        assert_eq!(got, expected, "\nwhole transcript:\n{transcript}");
    }
    assert_eq!(got.len(), expected.len(), "\nwhole transcript:\n{transcript}");
}

fn format_output(output: &Output) -> String {
    match output {
        Output::Http { call, response } => {
            let header = |name| response.headers().get(name).map(|v| v.to_str().unwrap());
            let kind = header("content-type").unwrap_or("-");
            let body = String::from_utf8_lossy(response.body()).replace('\n', "\\n");
            let mut text = format!("http {} {} {kind}", call.0, response.status().as_u16());
            if let Some(level) = header("x-trine-consistency") {
                write!(text, " {level}@{}", header("x-trine-index").unwrap()).unwrap();
            }
            if let Some(nodes) = header("x-trine-silent") {
                write!(text, " silent={nodes}").unwrap();
            }
            if !body.is_empty() {
                write!(text, " | {body}").unwrap();
            }
            text
        }
        Output::Unary { call, payload } => format!("unary {} {}", call.0, format_payload(payload)),
        Output::Stream(payload) => format!("stream {}", format_payload(payload)),
        Output::Request { id, request } => format!("ask {id} {}", format_request(request)),
        Output::Close(why) => format!("close {why}"),
        Output::Opened { .. }
        | Output::Activity
        | Output::Moving
        | Output::Acknowledged { .. }
        | Output::SubscribeUdp(_) => format!("tell {output:?}"),
    }
}

fn format_request(ask: &edge::Request) -> String {
    let text = match ask {
        edge::Request::Host(ask) => format!("{ask:?}"),
        ask => format!("{ask:?}"),
    };
    text.replace(
        "Connection(ConnectionId { node: NodeId(1), boot: HybridTime(0), counter: 4 })",
        "me",
    )
}

fn format_payload(payload: &Payload) -> String {
    let body = &payload.body.as_ref().unwrap().value;
    format!("{} {}", grpc::kind(payload), std::str::from_utf8(body).unwrap())
}

/// Parses `TYPE JSON`, with optional `@name=value` headers in between.
fn payload(text: &str) -> Payload {
    let (kind, mut json) = text.split_once(' ').unwrap_or((text, ""));
    let mut headers = BTreeMap::new();
    while let Some(rest) = json.strip_prefix('@') {
        let (header, after) = rest.split_once(' ').unwrap();
        let (name, value) = header.split_once('=').unwrap();
        headers.insert(name.to_owned(), value.to_owned());
        json = after;
    }
    let metadata = Metadata { r#type: kind.into(), headers, client_ip: String::new() };
    let value = Bytes::copy_from_slice(json.as_bytes());
    Payload { metadata: Some(metadata), body: Some(Any { type_url: String::new(), value }) }
}

fn request(text: &str) -> http::Request<Bytes> {
    let (head, body) = text.split_once(" | ").unwrap_or((text, ""));
    let mut words = head.split(' ');
    let mut builder =
        http::Request::builder().method(words.next().unwrap()).uri(words.next().unwrap());
    if !body.is_empty() {
        builder = builder.header("content-type", "application/x-www-form-urlencoded");
    }
    for header in words {
        let (name, value) = header.split_once('=').unwrap();
        builder = builder.header(name, value.replacen("Bearer_", "Bearer ", 1));
    }
    builder.body(Bytes::copy_from_slice(body.as_bytes())).unwrap()
}

/// Parses `NAME@VERSION [threshold=0.5] [key=value] [ip:port[/cluster][!|-|°]…]`. `!` means unhealthy, `-` disabled,
/// `°` persistent. A service with metadata also gets a label selector.
fn service(text: &str) -> ServiceView {
    let mut words = text.split(' ');
    let (name, version) = words.next().unwrap().split_once('@').unwrap();
    let key =
        ServiceKey { namespace: "public".into(), group: "DEFAULT_GROUP".into(), name: name.into() };
    let (mut instances, mut protect_threshold) = (Vec::new(), 0.0);
    let mut metadata = None;
    for word in words {
        if let Some(threshold) = word.strip_prefix("threshold=") {
            protect_threshold = threshold.parse().unwrap();
            continue;
        }
        if let Some((key, value)) = word.split_once('=') {
            let service_metadata = ::naming::ServiceMetadata {
                protect_threshold,
                metadata: BTreeMap::from([(key.into(), value.into())]),
                selector: ::naming::Selector {
                    kind: "label".into(),
                    expression: Some("CONSUMER.label.A=PROVIDER.label.A".into()),
                },
                kind: None,
            };
            metadata = Some(Arc::new(service_metadata));
            continue;
        }
        let address = word.trim_end_matches(['!', '-', '°']);
        let (address, cluster) = address.split_once('/').unwrap_or((address, "DEFAULT"));
        let (ip, port) = address.split_once(':').unwrap();
        instances.push(Arc::new(Instance {
            ip: ip.into(),
            port: port.parse().unwrap(),
            cluster_name: cluster.into(),
            weight: 8.0,
            healthy: !word.contains('!'),
            enabled: !word.contains('-'),
            ephemeral: !word.contains('°'),
            metadata: BTreeMap::new(),
            instance_id: None,
        }));
    }
    ServiceView {
        key,
        version: version.parse().unwrap(),
        instances: instances.into(),
        protect_threshold,
        metadata,
    }
}

/// Parses member states such as `alive suspect down left`. `*` marks the leader, `-` a member without a known address
/// for clients.
fn members(text: &str) -> cluster::View {
    use cluster::{Address, Cluster, Identity, Member, Role, Settings, State};
    let address = |text: String| Address::new(&text).unwrap();
    let settings = Settings::alone(Identity::fresh(NodeId(1)), address("10.0.0.1:7848".into()));
    let rng = base::Rng::from_seed([1; 32]);
    let plane = Cluster::new(settings, BEGIN, HybridTime(0), rng).unwrap();
    let mut view = cluster::View::clone(plane.view());
    let member = |(at, word): (usize, &str)| Member {
        node: NodeId(at as u64 + 1),
        peer: Some(address(format!("10.0.0.{}:7848", at + 1))),
        api: (!word.ends_with('-')).then(|| address(format!("10.0.0.{}:8848", at + 1))),
        generation: None,
        started_ms: None,
        state: match word.trim_end_matches(['*', '-']) {
            "alive" => State::Alive,
            "suspect" => State::Suspect,
            "down" => State::Down,
            "left" => State::Left,
            other => panic!("unknown state {other}"),
        },
        role: Role::Voter,
        is_self: at == 0,
        is_leader: word.contains('*'),
        is_linked: at < 2,
    };
    view.members = text.split(' ').enumerate().map(member).collect();
    view
}

fn config_key(text: &str) -> ConfigKey {
    let parts: Vec<&str> = text.split('/').collect();
    ConfigKey { namespace: parts[0].into(), group: parts[1].into(), data_id: parts[2].into() }
}

/// Parses `[#ID] NAMESPACE/GROUP/DATAID MD5 TYPE CONTENT`.
fn entry(text: &str) -> Entry {
    let (created, text) = match text.strip_prefix('#').and_then(|text| text.split_once(' ')) {
        Some((id, rest)) => (id.parse().unwrap(), rest),
        None => (9, text),
    };
    let words: Vec<&str> = text.splitn(4, ' ').collect();
    Entry {
        key: config_key(words[0]),
        content: words[3].into(),
        md5: words[1].into(),
        details: config::Details { content_type: words[2].into(), ..config::Details::default() },
        revision: base::Revision(9),
        created: base::Revision(created),
        created_ms: BEGIN.unix_ms,
        modified_ms: BEGIN.unix_ms,
        author: config::Author::default(),
    }
}

fn gray_rule(text: &str) -> config::GrayRule {
    match text.split_once(':').unwrap() {
        ("beta", addresses) => config::GrayRule::Beta(addresses.into()),
        ("labels", rule) => {
            let [name, priority, expression] = rule.split('/').collect::<Vec<_>>()[..] else {
                panic!("not NAME/PRIORITY/EXPRESSION: {rule}")
            };
            let (name, version, expression) = (name.into(), "1.1.0".into(), expression.into());
            let priority = priority.parse().unwrap();
            config::GrayRule::Labels(
                config::LabelRule { name, version, expression, priority }.into(),
            )
        }
        (_, tag) => config::GrayRule::Tag(tag.into()),
    }
}

/// Parses history rows, separated by `;`. The fields of a row are separated by `|`: `I`, `U` or `D`, the revision, an
/// optional gray rule, the entry as in `config`, and an optional message.
fn history(text: &str) -> Vec<config::HistoryRow> {
    let row = |text: &str| {
        let words: Vec<&str> = text.split('|').collect();
        config::HistoryRow {
            revision: base::Revision(words[1].parse().unwrap()),
            operation: match words[0] {
                "I" => config::Operation::Insert,
                "U" => config::Operation::Update,
                _ => config::Operation::Delete,
            },
            entry: entry(words[3]),
            gray: Some(words[2]).filter(|rule| !rule.is_empty()).map(gray_rule),
            message: words.get(4).copied().unwrap_or_default().into(),
        }
    };
    text.split(';').filter(|text| !text.is_empty()).map(row).collect()
}

/// Parses `ip:port/cluster`.
fn instance_address(text: &str) -> ::naming::InstanceAddress {
    let (address, cluster) = text.split_once('/').unwrap_or((text, "DEFAULT"));
    let (ip, port) = address.split_once(':').unwrap();
    ::naming::InstanceAddress {
        ip: ip.into(),
        port: port.parse().unwrap(),
        cluster_name: cluster.into(),
    }
}

fn connected_client(name: &str) -> ConnectedClient {
    let Facts { connection, remote, local, .. } = facts(Login::Open);
    let (agent, since_ms) = ("Nacos-Java-Client:v2.5.1".into(), BEGIN.unix_ms);
    ConnectedClient {
        connection,
        name: name.into(),
        agent,
        application: "shop".into(),
        remote,
        local,
        since_ms,
    }
}

fn refused_outcome(refusal: ::naming::Refusal) -> edge::Reply {
    edge::Reply::Naming(::naming::Reply::Outcome(::naming::Outcome::Refused(refusal)))
}

fn lock_reply(outcome: lock::Outcome) -> edge::Reply {
    edge::Reply::Lock(lock::Reply::Outcome(outcome))
}

/// Parses client counts per node: `1=8` is node 1 with 8 clients, `1=8*` adds the load of its machine, and `1` is a
/// node that does not reply.
fn client_counts(text: &str) -> (Vec<cluster::ClientCount>, Vec<NodeId>) {
    let node = |text: &str| NodeId(text.parse().unwrap());
    let (replied, silent): (Vec<&str>, _) =
        text.split_whitespace().partition(|part| part.contains('='));
    let count = |part: &str| {
        let (name, count) = part.split_once('=').unwrap();
        let streams = count.trim_end_matches('*').parse().unwrap();
        let busy = count.ends_with('*').then_some(cluster::MachineLoad { load: 651, cpu: 0 });
        cluster::ClientCount {
            node: node(name),
            connections: streams + 3,
            streams,
            http_clients: 0,
            subscriptions: 0,
            serves: true,
            busy,
        }
    };
    let silent: Vec<&str> = silent;
    (replied.into_iter().map(count).collect(), silent.into_iter().map(node).collect())
}

/// Parses the responses of nodes: `1=BODY` is the response of node 1, and `1` is a node that does not reply.
fn node_responses(text: &str) -> edge::Reply {
    let (mut responses, mut silent) = (Vec::new(), Vec::new());
    for part in text.split(' ') {
        let (node, body) = part.split_once('=').unwrap_or((part, ""));
        let (node, body) = (NodeId(node.parse().unwrap()), body.to_owned());
        if body.is_empty() {
            silent.push(node);
        } else {
            responses.push((node, edge::NodeResponse { status: 200, headers: Vec::new(), body }));
        }
    }
    edge::Reply::Responses { responses, silent }
}

fn parse_reply(text: &str) -> edge::Reply {
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    let keys = || rest.split(' ').filter(|k| !k.is_empty()).map(config_key).collect();
    match word {
        "granted" => lock_reply(lock::Outcome::Granted { token: lock::Token(4), ttl_ms: 1 }),
        "holds" => {
            lock_reply(lock::Outcome::Holds { token: lock::Token(4), count: rest.parse().unwrap() })
        }
        "renewed" => lock_reply(lock::Outcome::Renewed { token: lock::Token(4), ttl_ms: 1 }),
        "timed-out" => lock_reply(lock::Outcome::TimedOut),
        "lock-held" => lock_reply(lock::Outcome::Held { owner: "x".into(), token: lock::Token(4) }),
        "released" => lock_reply(lock::Outcome::Released),
        "not-held" => lock_reply(lock::Outcome::NotHeld { current: None }),
        "locks-full" => lock_reply(lock::Outcome::Full { what: "locks", limit: 100_000 }),
        "lock-unknown" => edge::Reply::Lock(lock::Reply::Unknown),
        "lock-refused" => {
            edge::Reply::Lock(lock::Reply::Refused(lock::Refusal::Empty { what: "key" }))
        }
        "done" => edge::Reply::Naming(::naming::Reply::Done),
        "known" => edge::Reply::Naming(::naming::Reply::Beat {
            known: rest == "yes",
            interval: Duration::from_secs(5),
        }),
        "clusters" => {
            let names = rest.split(' ').filter(|name| !name.is_empty());
            let settings = |name: &str| ::naming::ClusterSettings {
                checker: match name.trim_start_matches(char::is_alphanumeric) {
                    "!" => ::naming::Checker::None,
                    "/" => ::naming::Checker::Http {
                        path: "/alive".into(),
                        headers: "".into(),
                        expected_code: 204,
                    },
                    _ => ::naming::Checker::Tcp,
                },
                ..::naming::ClusterSettings::default()
            };
            let all =
                names.map(|name| (name.trim_end_matches(['!', '/']).into(), settings(name).into()));
            edge::Reply::Naming(::naming::Reply::Clusters(all.collect()))
        }
        "health-checked" => refused_outcome(::naming::Refusal::HealthIsChecked {
            service: rest.into(),
            cluster_name: "DEFAULT".into(),
        }),
        "no-such-instance" => refused_outcome(::naming::Refusal::NoSuchInstance),
        "counts" => edge::Reply::Naming(::naming::Reply::Counts(::naming::Counts {
            services: 3,
            ..::naming::Counts::default()
        })),
        "agreed" => edge::Reply::Naming(::naming::Reply::Outcome(::naming::Outcome::Done)),
        "edited" => edge::Reply::Naming(::naming::Reply::Outcome(::naming::Outcome::Edited(
            rest.split(' ').filter(|word| !word.is_empty()).map(instance_address).collect(),
        ))),
        "persistent-service" => refused_outcome(::naming::Refusal::PersistentService(rest.into())),
        "ephemeral-service" => edge::Reply::Naming(::naming::Reply::Refused(
            ::naming::Refusal::EphemeralService(rest.into()),
        )),
        "service-exists" => refused_outcome(::naming::Refusal::ServiceExists(rest.into())),
        "service-unknown" => refused_outcome(::naming::Refusal::ServiceUnknown(rest.into())),
        "no-such-service" => refused_outcome(::naming::Refusal::NoSuchService(ServiceKey {
            namespace: "public".into(),
            group: "DEFAULT_GROUP".into(),
            name: rest.into(),
        })),
        "full" => refused_outcome(::naming::Refusal::Full { what: "edited instances", limit: 9 }),
        "not-empty" => edge::Reply::Naming(::naming::Reply::Refused(
            ::naming::Refusal::ServiceNotEmpty(rest.into()),
        )),
        "listening" => edge::Reply::Config(config::Reply::Listening(keys())),
        "watching" => edge::Reply::Config(config::Reply::Watching),
        "too-many-patterns" => {
            let refusal = config::Refusal::TooManyPatterns { limit: 20 };
            edge::Reply::Config(config::Reply::Refused(refusal))
        }
        "published" => edge::Reply::Config(config::Reply::Outcome(config::Outcome::Published(
            base::Revision(9),
        ))),
        "removed" => {
            edge::Reply::Config(config::Reply::Outcome(config::Outcome::Removed { existed: true }))
        }
        "conflict" => edge::Reply::Config(config::Reply::Outcome(config::Outcome::CasConflict {
            current_md5: "x".into(),
        })),
        "conflicts" => {
            edge::Reply::Config(config::Reply::Outcome(config::Outcome::Conflicts(Vec::new())))
        }
        "invalid-label-rule" => {
            let error = config::LabelRuleError::Expression("no value");
            edge::Reply::Config(config::Reply::Refused(config::Refusal::InvalidLabelRule(error)))
        }
        "responses" => node_responses(rest),
        "history" => edge::Reply::Config(config::Reply::History(history(rest))),
        "page" => {
            let (count, rest) = rest.split_once(' ').unwrap();
            let (count, rows) = (count.parse().unwrap(), history(rest));
            edge::Reply::Config(config::Reply::HistoryPage { count, rows })
        }
        "listeners" => {
            let listener = |text: &str| {
                let parts: Vec<&str> = text.split('=').collect();
                let counter = parts[0].parse().unwrap();
                let connection =
                    base::ConnectionId { node: NodeId(1), boot: HybridTime(0), counter };
                let addresses = vec![parts[1].into()];
                let audience = config::Audience { addresses, ..config::Audience::default() };
                config::KeyListener {
                    connection,
                    audience: audience.into(),
                    md5: parts[2].into(),
                    is_current: true,
                }
            };
            let listeners = rest.split(' ').map(listener).collect();
            edge::Reply::Config(config::Reply::Listeners(listeners))
        }
        "held" => {
            let held = rest.split(' ').map(|text| {
                let (key, md5) = text.split_once('=').unwrap();
                (config_key(key), md5.into())
            });
            edge::Reply::Config(config::Reply::ListenersAt(held.collect()))
        }
        "unknown-account" => {
            let outcome = access::Outcome::Unknown("user");
            edge::Reply::Access(access::Reply::Outcome(outcome))
        }
        "too-many-versions" => {
            let outcome = config::Outcome::TooManyVersions { limit: 10 };
            edge::Reply::Config(config::Reply::Outcome(outcome))
        }
        "too-large" => {
            edge::Reply::Config(config::Reply::Refused(config::Refusal::ContentTooLarge {
                bytes: 11,
                bytes_max: 10,
            }))
        }
        "no-leader" => edge::Reply::Unavailable(Unavailable::NoLeader),
        "unknown-outcome" => edge::Reply::Unavailable(Unavailable::OutcomeUnknown),
        "fresh" => edge::Reply::Fresh(freshness(Consistency::Linearizable)),
        "stale" => edge::Reply::Fresh(freshness(Consistency::Stale)),
        "proceed" => edge::Reply::Access(access::Reply::Proceed),
        "wait" => edge::Reply::Access(access::Reply::TooManyFailures {
            retry_after: Duration::from_millis(1500),
        }),
        "noted" => edge::Reply::Access(access::Reply::Noted),
        "clients" => edge::Reply::Host(edge::HostReply::Clients(
            rest.split(' ').map(connected_client).collect(),
        )),
        "crowds" => {
            let (counts, silent) = client_counts(rest);
            edge::Reply::ClientCounts { counts, silent }
        }
        "shifted" => edge::Reply::Moved { clients: 1, silent: client_counts(rest).1 },
        "moved" => edge::Reply::Host(edge::HostReply::Moved(rest.parse().unwrap())),
        "new-id" => edge::Reply::Host(edge::HostReply::NewId(rest.into())),
        "changed" => edge::Reply::Access(access::Reply::Outcome(access::Outcome::Changed)),
        "exists" => {
            edge::Reply::Access(access::Reply::Outcome(access::Outcome::Exists("namespace")))
        }
        "verified" => edge::Reply::Host(edge::HostReply::Verified(rest == "yes")),
        "packed" => {
            edge::Reply::Host(edge::HostReply::Packed(Bytes::copy_from_slice(rest.as_bytes())))
        }
        "hashed" => edge::Reply::Host(edge::HostReply::Hashed("hash".into())),
        other => panic!("unknown answer {other}"),
    }
}

//! Runs the scripts in `tests/scripts` against one registry.

use crate::*;
use base::{ConnectionId, Duration, HybridClock, HybridTime, NodeId, Now, RequestId};
use std::{collections::BTreeMap, fmt::Write, sync::Arc};
use testkit::{Subject, Tables, Wait, duration};

pub(super) struct Conversation {
    pub(super) naming: Naming,
    pub(super) now: Now,
    boot: HybridTime,
    /// The warm-start snapshot.
    disk: Vec<Vec<u8>>,
    /// A new warm-start snapshot that is not complete yet.
    fresh: Option<Vec<Vec<u8>>>,
    /// The state tables.
    pub(super) tables: Tables,
    log: u64,
    /// Commands that wait to be applied while the script holds back the Raft log.
    held: Option<Vec<(bool, Command)>>,
    requests: u64,
    /// Whether journal events are included in the output.
    events: bool,
    /// Views that readers have.
    pub(super) views: BTreeMap<ServiceKey, Arc<ServiceView>>,
    /// Views that were pushed to each subscriber, oldest first.
    pub(super) pushed: BTreeMap<(ConnectionId, ServiceKey), Vec<Arc<ServiceView>>>,
}

fn naming(now: Now, clock: HybridClock) -> Naming {
    Naming::new(Settings::default(), now, NodeId(1), clock)
}

/// Parses `[namespace/][group@]name`.
pub(super) fn service(name: &str) -> ServiceKey {
    let (namespace, name) = name.split_once('/').unwrap_or(("public", name));
    let (group, name) = name.split_once('@').unwrap_or(("g", name));
    ServiceKey { namespace: namespace.into(), group: group.into(), name: name.into() }
}

/// Parses words of the form `key=value`.
fn metadata(words: &[&str]) -> BTreeMap<Arc<str>, Arc<str>> {
    let pairs = words.iter().filter_map(|word| word.split_once('='));
    let own = pairs.filter(|(key, _)| !matches!(*key, "weight" | "enabled" | "threshold" | "kind"));
    own.map(|(key, value)| (key.into(), value.into())).collect()
}

fn value<'a>(words: &[&'a str], name: &str) -> Option<&'a str> {
    words.iter().filter_map(|word| word.split_once('=')).find(|(key, _)| *key == name).map(|p| p.1)
}

/// Parses `threshold=0.5`, `kind=persistent`, and metadata.
fn described(words: &[&str]) -> ServiceMetadata {
    ServiceMetadata {
        protect_threshold: value(words, "threshold").map_or(0.0, |text| text.parse().unwrap()),
        metadata: metadata(words),
        selector: Selector::default(),
        kind: value(words, "kind").map(|kind| match kind {
            "persistent" => ServiceKind::Persistent,
            _ => ServiceKind::Ephemeral,
        }),
    }
}

/// Parses `replace`, `patch`, `keep-disabled`, `add` or `remove`, followed by the values.
fn edit(words: &[&str]) -> Edit {
    let enabled = value(words, "enabled").map(|text| text == "true");
    let weight = value(words, "weight").map(|text| text.parse().expect("a weight"));
    let metadata = metadata(words);
    match words[0] {
        "replace" => Edit::Replace {
            enabled: enabled.unwrap_or(true),
            weight: weight.unwrap_or(1.0),
            metadata,
        },
        "patch" => {
            let metadata = Some(metadata).filter(|metadata| !metadata.is_empty());
            Edit::Patch { enabled, weight, metadata }
        }
        "keep-disabled" => Edit::DisableUntilEnabled,
        "add" => Edit::AddMetadata(metadata),
        "remove" => Edit::RemoveMetadata(words[1..].iter().map(|key| (*key).into()).collect()),
        other => panic!("unknown edit {other}"),
    }
}

/// Parses `ip:port` or `ip:port/cluster`, followed by `key=value` for metadata, `weight=`,
/// `enabled=` or `persistent`.
pub(super) fn instance(words: &[&str]) -> Instance {
    let (address, cluster) = words[0].split_once('/').unwrap_or((words[0], "DEFAULT"));
    let (ip, port) = address.rsplit_once(':').expect("ip:port");
    let mut instance = Instance {
        ip: ip.into(),
        port: port.parse().expect("a port"),
        cluster_name: cluster.into(),
        weight: 1.0,
        healthy: true,
        enabled: true,
        ephemeral: true,
        metadata: BTreeMap::new().into(),
        instance_id: None,
    };
    for word in &words[1..] {
        match word.split_once('=') {
            Some(("weight", weight)) => instance.weight = weight.parse().expect("a weight"),
            Some(("enabled", enabled)) => instance.enabled = enabled == "true",
            Some((key, value)) => {
                drop(Arc::make_mut(&mut instance.metadata).insert(key.into(), value.into()))
            }
            None => instance.ephemeral = *word != "persistent",
        }
    }
    instance
}

pub(super) fn show(instances: &InstanceList) -> String {
    let mut text = String::new();
    for instance in instances.iter() {
        let cluster = match &*instance.cluster_name {
            "DEFAULT" => String::new(),
            other => format!("/{other}"),
        };
        let unhealthy = if instance.healthy { "" } else { "!" };
        let weight =
            if instance.weight == 1.0 { String::new() } else { format!("×{}", instance.weight) };
        let kind = if instance.ephemeral { "" } else { "°" };
        let disabled = if instance.enabled { "" } else { "-" };
        write!(
            text,
            " {}:{}{cluster}{weight}{unhealthy}{disabled}{kind}",
            instance.ip, instance.port
        )
        .expect("a string takes all");
        let own = instance.metadata.iter().filter(|(key, _)| !key.starts_with("preserved."));
        for (key, value) in own {
            write!(text, ",{key}={value}").expect("a string takes all");
        }
    }
    if text.is_empty() { " (empty)".into() } else { text }
}

impl Subject for Conversation {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            ["freeze", time] => {
                self.now = self.now.after(duration(time));
                return String::new();
            }
            ["wake"] => self.input(Input::Wake),
            ["hold"] => self.held = Some(Vec::new()),
            ["release"] => return self.release(),
            ["tables"] => {
                return self
                    .tables
                    .0
                    .keys()
                    .map(|(table, key)| format!("{table} {}\n", key.escape_ascii()))
                    .collect();
            }
            ["spoil", table, key, value] => {
                let value = Some(value).filter(|value| *value != "-");
                let value = value.map(|value| vec![value.parse().expect("a byte")]);
                let table = table.parse().expect("a table");
                self.input(Input::Restore(vec![base::Row { table, key: key.into(), value }]));
            }
            ["reset"] => self.input(Input::Reset),
            ["restore"] => self.restore(),
            ["restored"] => self.input(Input::Restored),
            ["lose", table] => {
                let table: u8 = table.parse().expect("a table");
                self.tables.0.retain(|(one, _), _| *one != table);
            }
            ["events"] => self.events = true,
            ["restart"] => self.restart(),
            ["open", name] => self.input(Input::Opened(self.connection(name))),
            ["close", name] => self.input(Input::Closed(self.connection(name))),
            ["ack", name, key, version] => self.input(Input::Acknowledged {
                connection: self.connection(name),
                service: service(key),
                version: version.parse().expect("a version"),
            }),
            ["acked", name, key] => {
                let subscribed = self
                    .naming
                    .views
                    .get(&service(key))
                    .and_then(|known| known.subscribers.get(&self.connection(name)));
                let version = subscribed.map(|subscription| subscription.acknowledged);
                return format!("{version:?}\n");
            }
            _ => {
                let (from, request) = self.request(words);
                self.requests += 1;
                let id = RequestId(self.requests);
                self.input(Input::Request { from, id, request });
            }
        }
        self.output()
    }

    fn run_for(&mut self, time: Duration) -> String {
        let mut output = String::new();
        let mut wait = Wait::new(self.now, time);
        while wait.next(self.naming.deadline(), &mut self.now) {
            self.input(Input::Wake);
            let lines = self.output();
            if !lines.is_empty() {
                output += &format!("{}\n{lines}", self.now.instant);
            }
        }
        output
    }
}

impl Conversation {
    pub(super) fn new() -> Self {
        let now = Now::START;
        let naming = naming(now, HybridClock::default());
        Self {
            naming,
            now,
            boot: HybridTime(0),
            disk: Vec::new(),
            fresh: None,
            tables: Tables::default(),
            log: 0,
            held: None,
            requests: 0,
            events: false,
            views: BTreeMap::new(),
            pushed: BTreeMap::new(),
        }
    }

    pub(super) fn connection(&self, name: &str) -> ConnectionId {
        let counter = name.trim_start_matches('c').parse().expect("c and a number");
        ConnectionId { node: NodeId(1), boot: self.boot, counter }
    }

    fn client(&self, name: &str, instance: &Instance) -> ClientId {
        match name {
            "http" => ClientId::Address { ip: instance.ip.clone(), port: instance.port },
            name => ClientId::Connection(self.connection(name)),
        }
    }

    /// Runs one step of a script.
    pub(super) fn command(&mut self, step: &str) -> String {
        testkit::run(self, step)
    }

    /// Requests of operators.
    fn operator_request(&self, words: &[&str]) -> Option<Request> {
        let named = || service(words[2]);
        let on = |word: &str| word == "on";
        Some(match words {
            ["cluster", _, _, name, checker, pairs @ ..] => Request::UpdateCluster {
                service: named(),
                cluster_name: (*name).into(),
                settings: ClusterSettings {
                    checker: match *checker {
                        "none" => Checker::None,
                        "tcp" => Checker::Tcp,
                        path => Checker::Http {
                            path: path.into(),
                            headers: "".into(),
                            expected_code: 200,
                        },
                    },
                    metadata: metadata(pairs),
                    ..ClusterSettings::default()
                },
            },
            ["clusters", ..] => Request::Clusters { service: named() },
            ["health", _, _, at, healthy] => Request::SetHealth {
                service: named(),
                address: InstanceAddress::of(&instance(&[*at])),
                healthy: *healthy == "up",
            },
            ["switch", _, name, to] => Request::Switch(match *name {
                "status" => Switch::Status(on(to).then_some(ServerStatus::Down)),
                "push" => Switch::Push(on(to)),
                "health_check" => Switch::HealthCheck(on(to)),
                "auto" => Switch::AutoChangeHealthCheck(on(to)),
                "light" => Switch::LightBeat(on(to)),
                _ => Switch::BeatInterval(to.parse().expect("milliseconds")),
            }),
            ["clients", ..] => {
                Request::Clients { after: words.get(2).map(|name| self.client_name(name)) }
            }
            ["published", _, client, after @ ..] => Request::PublishedBy {
                client: self.client_name(client),
                after: after.first().map(|name| service(name)),
            },
            ["subscribed", _, client] => Request::SubscribedBy { client: self.client_name(client) },
            ["publishers", ..] => Request::PublishersOf { service: named() },
            ["subscribing", ..] => Request::SubscribingClients { service: named() },
            ["providers", ..] => Request::Providers { service: named(), after: None },
            [verb @ ("watch" | "unwatch"), _, pattern] => {
                let (group, name) = pattern.split_once('@').expect("group@name");
                let pattern =
                    Pattern { namespace: "public".into(), group: group.into(), name: name.into() };
                match *verb {
                    "watch" => Request::Watch { pattern },
                    _ => Request::Unwatch { pattern },
                }
            }
            _ => return None,
        })
    }

    /// Parses `c1`, `ip:port` or `ip:port°`.
    fn client_name(&self, name: &str) -> ClientName {
        let Some((ip, port)) = name.trim_end_matches('°').rsplit_once(':') else {
            return ClientName::Connection(self.connection(name));
        };
        let (ip, port) = (ip.into(), port.parse().expect("a port"));
        if name.ends_with('°') {
            ClientName::Persistent { ip, port }
        } else {
            ClientName::Address { ip, port }
        }
    }

    fn request(&self, words: &[&str]) -> (ConnectionId, Request) {
        let from = match words[1] {
            "http" => self.connection("c0"),
            name => self.connection(name),
        };
        if let Some(request) = self.operator_request(words) {
            return (from, request);
        }
        let service = service(words.get(2).copied().unwrap_or_default());
        let last = words
            .get(3)
            .filter(|_| !matches!(words[0], "subscribe" | "batch" | "create" | "update" | "edit"));
        let instance = last.map(|_| instance(&words[3..]));
        let client = |instance: &Instance| self.client(words[1], instance);
        let request = match (words[0], instance) {
            ("register", Some(instance)) if !instance.ephemeral => {
                Request::RegisterPersistent { service, instance }
            }
            ("register", Some(instance)) => {
                Request::Register { client: client(&instance), service, instance }
            }
            ("batch", None) => Request::RegisterBatch {
                client: ClientId::Connection(from),
                service,
                instances: words[3..].iter().map(|word| self::instance(&[*word])).collect(),
            },
            ("deregister", Some(Instance { ip, port, ephemeral: false, .. })) => {
                Request::DeregisterPersistent { service, ip, port }
            }
            ("deregister", Some(Instance { ip, port, cluster_name, .. })) => {
                let client = self.client(words[1], &self::instance(&words[3..]));
                Request::Deregister { client, service, ip, port, cluster_name }
            }
            (beat @ ("beat" | "fullbeat"), Some(instance)) => Request::Beat {
                client: client(&instance),
                service,
                ip: instance.ip.clone(),
                port: instance.port,
                cluster_name: instance.cluster_name.clone(),
                full: (beat == "fullbeat").then_some(instance),
            },
            ("edit", None) => Request::EditInstances {
                service,
                addresses: words[3]
                    .split(',')
                    .map(|one| InstanceAddress::of(&self::instance(&[one])))
                    .collect(),
                edit: edit(&words[4..]),
            },
            ("subscribe", None) => Request::Subscribe {
                service,
                clusters: words[3..].iter().map(|word| (*word).into()).collect(),
                subscriber: Subscriber { address: words[1].into(), ..Subscriber::default() },
            },
            ("unsubscribe", None) => Request::Unsubscribe { service },
            ("create", None) => {
                Request::CreateService { service, metadata: described(&words[3..]) }
            }
            ("update", None) => {
                Request::UpdateService { service, metadata: described(&words[3..]) }
            }
            ("remove", None) => Request::RemoveService { service },
            ("subscribers", None) => Request::Subscribers { service },
            ("count", None) => Request::Count,
            _ => testkit::unknown(words),
        };
        (from, request)
    }

    pub(super) fn input(&mut self, input: Input) {
        self.naming.step(self.now, input);
    }

    fn restart(&mut self) {
        let snapshot = self.disk.clone();
        self.fresh = None;
        let mut clock = HybridClock::default();
        if let Some(high_water) = warm_start_high_water(&snapshot) {
            clock.raise(high_water);
        }
        self.boot = clock.tick(self.now);
        self.naming = naming(self.now, clock);
        self.held = None;
        self.restore();
        self.input(Input::Restored);
        self.views.clear();
        self.pushed.clear();
        if !snapshot.is_empty() {
            self.input(Input::WarmStart(snapshot));
        }
    }

    /// Stores a piece of the snapshot as a disk would.
    fn store(&mut self, piece: WarmStartPiece) {
        if piece.begins {
            self.fresh = Some(Vec::new());
        }
        self.fresh.as_mut().unwrap_or(&mut self.disk).push(piece.bytes);
        if piece.completes {
            self.disk = self.fresh.take().expect("it began");
        }
    }

    fn restore(&mut self) {
        // Rows are restored in pieces, as from a disk.
        for piece in self.tables.rows().chunks(2) {
            self.input(Input::Restore(piece.to_vec()));
        }
    }

    /// Applies a command, or keeps it while the log is held.
    fn apply(&mut self, is_requested: bool, command: Command) -> String {
        if let Some(held) = &mut self.held {
            held.push((is_requested, command));
            return "held\n".into();
        }
        self.log += 1;
        let applied = self.naming.apply(base::LogIndex(self.log), command);
        self.tables.write(applied.rows);
        let mut text = self.output();
        match applied.outcome {
            Outcome::Done if is_requested => text += "done\n",
            Outcome::Edited(addresses) => {
                let addresses =
                    addresses.iter().map(|address| format!(" {}:{}", address.ip, address.port));
                text += &format!("edited{}\n", addresses.collect::<String>());
            }
            Outcome::Done => text += "applied\n",
            Outcome::Unchanged => text += "unchanged\n",
            Outcome::Refused(refusal) => text += &format!("refused: {refusal}\n"),
        }
        text
    }

    fn release(&mut self) -> String {
        let held = self.held.take().unwrap_or_default();
        held.into_iter().map(|(is_requested, command)| self.apply(is_requested, command)).collect()
    }

    fn record(&mut self, output: &Output) {
        match output {
            Output::Publish(ViewUpdate::Service(view)) => {
                let former = self.views.insert(view.key.clone(), view.clone());
                assert!(former.is_none_or(|former| former.version < view.version), "{view:?}");
            }
            Output::Publish(ViewUpdate::ServiceRemoved(key)) => {
                let former = self.views.remove(key).expect("only what was published is retired");
                assert!(former.instances.is_empty(), "{key} was retired with instances");
            }
            Output::Effect(Effect::Push { to, view, .. }) => {
                let pushed = self.pushed.entry((*to, view.key.clone())).or_default();
                pushed.push(view.clone());
            }
            Output::Reply { .. }
            | Output::Publish(ViewUpdate::Switches(_))
            | Output::Effect(Effect::Watched { .. })
            | Output::Propose { .. }
            | Output::ProposeInternal(_)
            | Output::Effect(Effect::Peer { .. })
            | Output::Effect(Effect::Check(_))
            | Output::Effect(Effect::WarmStart(_))
            | Output::Halt(_)
            | Output::Effect(Effect::Left | Effect::Compare(_))
            | Output::Event(..) => {}
        }
    }

    pub(super) fn output(&mut self) -> String {
        let mut text = String::new();
        while let Some(output) = self.naming.poll() {
            self.record(&output);
            let line = match output {
                Output::Publish(ViewUpdate::Service(view)) => {
                    let metadata = view.metadata.as_ref().map_or_else(String::new, |service| {
                        let pairs =
                            service.metadata.iter().map(|(key, value)| format!(" {key}={value}"));
                        format!(" [{}{}]", service.protect_threshold, pairs.collect::<String>())
                    });
                    assert_eq!(
                        view.protect_threshold,
                        view.metadata.as_ref().map_or(0.0, |service| service.protect_threshold)
                    );
                    let shown = show(&view.instances);
                    format!("publish {} v{}{metadata}{shown}", view.key.name, view.version)
                }
                Output::Publish(ViewUpdate::ServiceRemoved(key)) => format!("retire {}", key.name),
                Output::Effect(Effect::Push { to, clusters, view }) => format!(
                    "push c{} {}{} v{}{}",
                    to.counter,
                    view.key.name,
                    clusters.iter().map(|name| format!("/{name}")).collect::<String>(),
                    view.version,
                    show(&view.instances)
                ),
                Output::Publish(ViewUpdate::Switches(switches)) => format!("{switches:?}"),
                Output::Effect(Effect::Watched { to, service }) => {
                    let listed = self.views.contains_key(&service);
                    let is = if listed { "there" } else { "gone" };
                    format!("c{} watches {}: {is}", to.counter, service.grouped_name())
                }
                Output::Reply { reply, .. } => show_reply(reply),
                Output::Propose { command, .. } => {
                    text += &self.apply(true, command);
                    continue;
                }
                Output::ProposeInternal(command) => {
                    text += &self.apply(false, command);
                    continue;
                }
                Output::Effect(Effect::Peer { to, .. }) => format!("to {to}"),
                Output::Effect(Effect::Check(Check { id, ip, port, checker, timeout })) => {
                    format!("check {id}: {checker:?} {ip}:{port} within {timeout:?}")
                }
                Output::Halt(reason) => format!("halt: {reason}"),
                Output::Effect(Effect::Left) => "left".to_owned(),
                Output::Effect(Effect::Compare(_)) => unreachable!("scripts have no peers"),
                Output::Effect(Effect::WarmStart(piece)) => {
                    let is_shown = piece.begins || warm_start::has_services(&piece.bytes);
                    self.store(piece);
                    if !is_shown {
                        continue;
                    }
                    "snapshot".into()
                }
                Output::Event(..) if !self.events => continue,
                Output::Event(kind, subject) => format!("· {kind:?} {subject}"),
            };
            writeln!(text, "{line}").expect("a string takes all");
        }
        text
    }
}

fn show_reply(reply: Reply) -> String {
    match reply {
        Reply::Done => "done".into(),
        Reply::Outcome(outcome) => unreachable!("{outcome:?}: the node reports outcomes"),
        Reply::Beat { known: true, interval } => format!("beat again in {interval:?}"),
        Reply::Beat { known: false, .. } => "unknown: register again".into(),
        Reply::Preserved(preserved) => format!("{preserved:?}"),
        Reply::Drains { drains, .. } => format!("{drains:?}"),
        Reply::Counts(counts) => format!("{counts:?}"),
        Reply::Subscribers(subscribers) => {
            format!("subscribers {:?}", subscribers.iter().map(|s| &*s.address).collect::<Vec<_>>())
        }
        Reply::Clusters(clusters) => format!("{clusters:?}"),
        Reply::Clients { clients, more } => {
            let clients: Vec<String> = clients.iter().map(show_client).collect();
            format!("clients {}{}", clients.join(" "), if more { " …" } else { "" })
        }
        Reply::Published { registrations, last } => {
            let registrations = registrations.iter().map(|(service, address)| {
                format!(
                    " {}={}:{}/{}",
                    service.name, address.ip, address.port, address.cluster_name
                )
            });
            let more = last.map_or_else(String::new, |last| format!(" … {}", last.name));
            format!("published{}{more}", registrations.collect::<String>())
        }
        Reply::SubscribedBy(services) => {
            let services =
                services.iter().map(|(service, who)| format!(" {}:{}", service.name, who.address));
            format!("subscribed{}", services.collect::<String>())
        }
        Reply::Publishers(clients) => {
            let clients = clients.iter().map(|(client, address)| {
                format!(" {}={}:{}", show_client(client), address.ip, address.port)
            });
            format!("publishers{}", clients.collect::<String>())
        }
        Reply::SubscribingClients(SubscribingClients { clients, changed_at, .. }) => {
            let clients = clients.iter().map(|client| {
                let is_current = client.acknowledged >= changed_at;
                let state = if is_current { "" } else { " (old list)" };
                format!(" c{}={}{state}", client.connection.counter, client.subscriber.address)
            });
            format!("subscribing{}", clients.collect::<String>())
        }
        Reply::Responsible(node) => format!("responsible {node}"),
        Reply::SubscriberCounts(counts) => format!("{counts:?}"),
        Reply::Providers(providers) => {
            let providers = providers.iter().map(|one| {
                let silent = one.silent.map(|silent| format!(" silent for {silent:?}"));
                format!(
                    " {}:{}={} at {} since {}{}",
                    one.address.ip,
                    one.address.port,
                    show_client(&one.client),
                    one.owner,
                    one.since_ms,
                    silent.unwrap_or_default()
                )
            });
            format!("providers{}", providers.collect::<String>())
        }
        Reply::Digests { services, more } => {
            let services =
                services.iter().map(|one| format!(" {}×{}", one.service.name, one.instances));
            format!("digests{}{}", services.collect::<String>(), if more { " …" } else { "" })
        }
        Reply::VerifyReport(found) => format!("{found:?}"),
        Reply::Digest(instances) => format!("digest of {}", instances.len()),
        Reply::Refused(refusal) => format!("refused: {refusal}"),
    }
}

fn show_client(client: &ClientName) -> String {
    match client {
        ClientName::Connection(id) => format!("c{}", id.counter),
        ClientName::Address { ip, port } => format!("{ip}:{port}"),
        ClientName::Persistent { ip, port } => format!("{ip}:{port}°"),
    }
}

testkit::scripts! {
    Conversation::new() => {
        registration_is_pushed_until_connection_closes
        short_disconnect_empties_no_list
        pushes_conflate
        deregistration_needs_no_cluster_name
        subscriptions_end
        one_registration_per_connection_and_service
        one_instance_per_address
        beats
        beat_times_from_metadata
        open_connections_never_expire
        late_wake_expires_no_instance
        pause_before_deadline_expires_no_instance
        grpc_client_adopts_orphan_after_restart
        light_beat_adopts_orphan_after_restart
        orphans_without_clients_are_hidden_after_restart
        pause_after_restart_extends_orphans
        second_restart_extends_orphans
        deregistration_of_address_ends_orphan
        empty_services_are_retired
        create_and_remove_services
        refusals
        refused_registrations
        counts
        acknowledgements
        persistent_instances
        service_has_instances_of_one_kind
        concurrent_registrations_mix_both_kinds
        overrides_take_precedence_over_registrations
        overrides_end_with_their_instance
        overrides_hold_only_changed_fields
        lasting_override_ends_when_enabled
        services_with_metadata
        snapshot_replaces_replicated_state
        unreadable_rows_halt_node
        health_checker_settings_of_cluster_names
        switches
        lists_of_clients
        watches
    }
}

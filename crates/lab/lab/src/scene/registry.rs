//! Distro: instances of one service that register and beat over HTTP, their callers, and the
//! records of the nodes.

use super::cluster::{Cluster, Timer, escaped, http_request, json};
use crate::{
    recorder::{CallResult, Label, Weight},
    story::{Detail, Operation, Resilience},
    trace::{Client, EventKind, Listing, Node, Outcome, Protocol, Record, Role, Time, Version},
};
use base::{Duration, Instant};
use http::{Method, StatusCode};
use std::collections::{BTreeMap, BTreeSet};

const SERVICE: &str = "DEFAULT_GROUP@@web";
const PORT: u16 = 8080;
/// As in the SDKs of Nacos 1.
const BEAT_INTERVAL: Duration = Duration::from_secs(5);
/// Code in the reply to a beat of an instance that the node does not know.
const UNKNOWN_INSTANCE: u64 = 20404;
/// Time for which a circuit breaker avoids an instance.
const BREAKER_TIME: Duration = Duration::from_secs(30);
/// Divisor that scales a hash to four digits.
const HASH_SCALE: u64 = u64::MAX / 10_000 + 1;

#[derive(Default)]
pub(super) struct Registry {
    /// Names of the instances, by their IPs.
    pub(super) instances: BTreeMap<String, String>,
    /// Registrations that send beats, by the ids of their calls.
    beating: BTreeMap<usize, Registration>,
    dead: BTreeSet<String>,
    /// Wall clock at the start of the story.
    start_unix_ms: u64,
    callers: BTreeMap<String, Caller>,
}

impl Registry {
    pub(super) fn new(start_unix_ms: u64) -> Self {
        Self { start_unix_ms, ..Self::default() }
    }

    /// Converts the timestamp in a version to the time of the story.
    pub(super) fn version(&self, version: distro::Version) -> Version {
        let since_ms = version.incarnation.at.unix_ms().saturating_sub(self.start_unix_ms);
        Version { since: Time(Duration::from_millis(since_ms)), seq: version.seq }
    }
}

#[derive(Clone)]
struct Registration {
    client: Client,
    instance: String,
    value: Option<String>,
}

/// Instances by name, each with its value.
type List = BTreeMap<String, Option<String>>;

/// An application that calls the instances in turn.
#[derive(Default)]
struct Caller {
    cached: Option<List>,
    calls: usize,
    /// Instances that the circuit breaker avoids, until these times.
    avoided: BTreeMap<String, Instant>,
}

impl Caller {
    fn call(
        &mut self,
        now: Instant,
        list: Option<List>,
        means: Resilience,
        dead: &BTreeSet<String>,
    ) -> CallResult {
        self.cached = list.or(self.cached.take().filter(|_| means.cache));
        let Some(list) = &self.cached else { return CallResult::new(Outcome::Refused, "no list") };
        self.avoided.retain(|_, until| *until > now);
        let mut candidates: Vec<&String> =
            list.keys().filter(|it| !self.avoided.contains_key(*it)).collect();
        let first = self.calls.checked_rem(candidates.len()).unwrap_or(0);
        self.calls += 1;
        candidates.rotate_left(first);
        candidates.truncate(if means.retry { candidates.len() } else { 1 });
        let dead_tried = candidates.iter().take_while(|instance| dead.contains(**instance)).count();
        let (failed, rest) = candidates.split_at(dead_tried);
        if means.breaker {
            self.avoided.extend(failed.iter().map(|it| ((*it).clone(), now.after(BREAKER_TIME))));
        }
        let answer = match (rest.first(), failed.first()) {
            (Some(instance), None) => CallResult::new(Outcome::Ok, *instance),
            (Some(instance), Some(failed)) => {
                CallResult::new(Outcome::Ok, format!("{failed} ✗ → {instance}"))
            }
            (None, Some(failed)) => CallResult::new(Outcome::Refused, format!("{failed} ✗")),
            (None, None) => CallResult::new(Outcome::Refused, "no instance"),
        };
        CallResult { dead_tried, ..answer }
    }
}

impl Cluster {
    pub(super) fn send_to_registry(
        &mut self,
        client: &Client,
        operation: &Operation,
        routine: bool,
    ) {
        match operation.clone() {
            Operation::Register { instance, value } => {
                self.register(client, instance, value, routine)
            }
            Operation::Write(changes) => {
                changes
                    .into_iter()
                    .for_each(|(key, value)| self.register(client, key, value, routine));
            }
            Operation::Deregister(instance) => {
                self.registry.beating.retain(|_, it| it.instance != instance);
                let path = self.instance_path("", &instance);
                self.change_instance(
                    client,
                    format!("deregister {instance}"),
                    None,
                    (Method::DELETE, path),
                    routine,
                );
            }
            Operation::Crash(instance) => {
                self.registry.beating.retain(|_, it| it.instance != instance);
                self.recorder.record(None, EventKind::Crash { key: instance.clone() }, false);
                self.registry.dead.insert(instance);
            }
            Operation::List => {
                self.look_up(client, "list".to_owned(), routine, |_, list| listed(list, None))
            }
            Operation::Read { key, .. } => {
                self.look_up(client, format!("read {key}"), routine, move |_, list| {
                    listed(list, Some(&key))
                });
            }
            Operation::Call(means) => {
                let name = client.id.clone();
                self.look_up(client, "call".to_owned(), routine, move |this, list| {
                    let Registry { callers, dead, .. } = &mut this.registry;
                    callers.entry(name).or_default().call(this.world.now(), list, means, dead)
                });
            }
            Operation::Announce
            | Operation::Assign(_)
            | Operation::Move { .. }
            | Operation::Load { .. } => {
                unreachable!("a registry has no such step")
            }
        }
    }

    /// The IP of an instance. The hash of the first instance names `n1` as its responsible node,
    /// that of the second `n2`, and so on, whatever the seed.
    fn ip_of(&mut self, instance: &str) -> String {
        if let Some((ip, _)) = self.registry.instances.iter().find(|(_, name)| *name == instance) {
            return ip.clone();
        }
        let number = self.registry.instances.len();
        let wanted = Node::new(number % self.setup.founders);
        let mut ips = (0..=u16::MAX).map(|low| format!("10.9.{}.{}", low >> 8, low & 255));
        let ip = ips.find(|ip| {
            let node =
                distro::responsible(format!("{ip}:{PORT}").as_bytes(), self.names.keys().copied());
            node.is_some_and(|node| self.names[&node] == wanted)
                && !self.registry.instances.contains_key(ip)
        });
        let ip = ip.expect("a story has far fewer instances than there are addresses");
        self.registry.instances.insert(ip.clone(), instance.to_owned());
        ip
    }

    fn instance_path(&mut self, suffix: &str, instance: &str) -> String {
        let ip = self.ip_of(instance);
        format!("/nacos/v1/ns/instance{suffix}?serviceName={SERVICE}&ip={ip}&port={PORT}")
    }

    fn registration_path(&mut self, Registration { instance, value, .. }: &Registration) -> String {
        let metadata = |value| {
            format!("&metadata={}", escaped(&serde_json::json!({ "value": value }).to_string()))
        };
        self.instance_path("", instance) + &value.as_ref().map(metadata).unwrap_or_default()
    }

    fn register(
        &mut self,
        client: &Client,
        instance: String,
        value: Option<String>,
        routine: bool,
    ) {
        let text = format!("register {}", describe(&instance, value.as_ref()));
        let registration = Registration { client: client.clone(), instance, value };
        let (path, value) = (self.registration_path(&registration), registration.value.clone());
        let id = self.change_instance(client, text, value, (Method::POST, path), routine);
        self.registry.dead.remove(&registration.instance);
        self.registry
            .beating
            .retain(|_, it| (&it.client, &it.instance) != (client, &registration.instance));
        self.registry.beating.insert(id, registration);
        self.timers.push(self.world.now().after(BEAT_INTERVAL), Timer::Beat(id));
    }

    fn change_instance(
        &mut self,
        client: &Client,
        text: String,
        value: Option<String>,
        (method, path): (Method, String),
        routine: bool,
    ) -> usize {
        let server = self.server_of(client);
        let id = self.recorder.request(server.as_ref().unwrap_or(client), text, value, routine);
        let Some(server) = server else {
            self.recorder.answer(id, CallResult::no_node());
            return id;
        };
        self.call(
            server.node,
            http_request(method, &path, String::new()),
            move |this, response| {
                let answer = match response.map(|response| response.status()) {
                    Some(StatusCode::OK) => CallResult::new(Outcome::Ok, ""),
                    Some(status) => CallResult::new(Outcome::Refused, status.as_str()),
                    None => CallResult::new(Outcome::Unknown, ""),
                };
                this.recorder.answer(id, answer);
            },
        );
        id
    }

    /// Sends a beat, and registers again if the node does not know the instance, as the SDKs do.
    pub(super) fn beat(&mut self, id: usize) {
        let Some(registration) = self.registry.beating.get(&id).cloned() else { return };
        self.timers.push(self.world.now().after(BEAT_INTERVAL), Timer::Beat(id));
        let Some(Client { node, .. }) = self.server_of(&registration.client) else { return };
        let path = self.instance_path("/beat", &registration.instance);
        self.call(node, http_request(Method::PUT, &path, String::new()), move |this, response| {
            let is_unknown = response.is_some_and(|it| json(&it)["code"] == UNKNOWN_INSTANCE);
            if is_unknown && this.registry.beating.contains_key(&id) {
                let path = this.registration_path(&registration);
                this.call(node, http_request(Method::POST, &path, String::new()), |_, _| {});
            }
        });
    }

    /// Asks for the healthy instances. `answer` gets no list if no node gives one.
    fn look_up(
        &mut self,
        client: &Client,
        text: String,
        routine: bool,
        answer: impl FnOnce(&mut Self, Option<List>) -> CallResult + 'static,
    ) {
        let server = self.server_of(client);
        let id = self.recorder.request(server.as_ref().unwrap_or(client), text, None, routine);
        let finish = move |this: &mut Self, response: Option<http::Response<_>>| {
            let body = response.filter(|it| it.status() == StatusCode::OK).map(|it| json(&it));
            let instance = |host: &serde_json::Value| {
                let name = this.registry.instances.get(host["ip"].as_str()?)?;
                Some((name.clone(), host["metadata"]["value"].as_str().map(str::to_owned)))
            };
            let list =
                body.and_then(|body| body["hosts"].as_array()?.iter().map(instance).collect());
            let answer = answer(this, list);
            this.recorder.answer(id, answer);
        };
        let path = format!("/nacos/v1/ns/instance/list?serviceName={SERVICE}&healthyOnly=true");
        match server {
            Some(server) => {
                self.call(server.node, http_request(Method::GET, &path, String::new()), finish)
            }
            None => finish(self, None),
        }
    }

    fn observe_hashes(&mut self) {
        for (ip, key) in &self.registry.instances {
            for (id, node) in &self.names {
                let address = format!("{ip}:{PORT}");
                let hash = distro::rendezvous_hash(address.as_bytes(), *id) / HASH_SCALE;
                self.recorder.update(
                    *node,
                    EventKind::Hash { key: key.clone(), address, hash },
                    true,
                );
            }
        }
    }

    pub(super) fn observe_records(&mut self, node: Node, registry: &naming::Inspection) {
        if self.setup.detail == Detail::High {
            self.observe_hashes();
        }
        if self.setup.protocol == Protocol::Distro {
            self.recorder.update(node, EventKind::Role(Role::new("peer", None)), true);
        }
        let shown = &self.recorder.states[&node];
        let gone = |(key, record): (&String, &Record)| {
            (key.clone(), Record { state: Listing::Gone, ..record.clone() })
        };
        let mut records: BTreeMap<String, Record> = shown.records.iter().map(gone).collect();
        let mut digests: BTreeMap<Node, Option<String>> =
            shown.digests.keys().map(|it| (*it, None)).collect();
        for naming::InspectedRecord { instance, version, is_listed } in &registry.records {
            let key = self.registry.instances[&*instance.ip].clone();
            let state = if *is_listed { Listing::Listed } else { Listing::Hidden };
            let value = instance.metadata.get("value").map(|value| value.to_string());
            let owner = self.names[&version.incarnation.node];
            let version = self.registry.version(*version);
            records.insert(key.clone(), Record { key, owner, version, state, value });
        }
        for digest in &registry.digests {
            digests.insert(self.names[&digest.owner], Some(format!("{:04x}", digest.sum as u16)));
        }
        for record in records.into_values() {
            let routine = self.recorder.is_loaded && record.state == Listing::Listed;
            self.recorder.update(node, EventKind::Record(record), routine);
        }
        for (owner, sum) in digests {
            self.recorder.update(node, EventKind::Digest { owner, sum }, true);
        }
    }

    pub(super) fn label_registry(&self, message: &naming::InspectedMessage) -> Option<Label> {
        let naming::InspectedMessage { name, ips, .. } = message;
        let instances: Vec<String> =
            ips.iter().map(|ip| self.registry.instances[&**ip].clone()).collect();
        Some(match *name {
            "Delta" | "Fetch" | "Forward" => Label::new(name, Weight::Notable).carrying(&instances),
            "Reply" => Label::reply(name, Weight::Routine).carrying(&instances),
            _ if self.setup.protocol != Protocol::Distro => return None,
            "Digest" | "Beat" => Label::new(name, Weight::Periodic),
            "DeltaAck" | "HandoffAck" => Label::reply(name, Weight::Routine),
            _ => Label::new(name, Weight::Notable),
        })
    }
}

fn describe(instance: &str, value: Option<&String>) -> String {
    value.map_or_else(|| instance.to_owned(), |value| format!("{instance}={value}"))
}

/// The answer for a reader of all instances, or of one.
fn listed(list: Option<List>, only: Option<&String>) -> CallResult {
    let Some(mut list) = list else { return CallResult::new(Outcome::Refused, "no list") };
    list.retain(|instance, _| only.is_none_or(|only| only == instance));
    let words: Vec<String> =
        list.iter().map(|(instance, value)| describe(instance, value.as_ref())).collect();
    let text = if words.is_empty() { "nothing".to_owned() } else { words.join(" ") };
    CallResult {
        found: only.and_then(|only| list.remove(only)?),
        ..CallResult::new(Outcome::Ok, text)
    }
}

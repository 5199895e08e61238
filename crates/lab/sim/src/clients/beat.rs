//! A registry client over HTTP v1, like SDKs before 2.0: it keeps its instances alive with beats.

use crate::{
    clients::{
        grpc_connection::{CALL_TIMEOUT, ClientInput, ClientOutput},
        naming::parse_list,
        persistent::DesiredState,
        placement::{cluster_name_of, ip_and_port, service_query},
        servers::Servers,
        udp::UDP_PORT,
    },
    history::{ClientEvent, Instance, InstanceEnd},
};
use base::{Duration, Instant, Rng};
use bytes::Bytes;
use edge::CallId;
use http::Method;
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

const BEAT_INTERVAL: Duration = Duration::from_secs(5);
const RECONNECT_DELAY: Duration = Duration::from_millis(200);
/// Interval at which the client reads all lists after the faults.
const FINAL_READ_INTERVAL: Duration = Duration::from_secs(5);
/// Result code of an accepted beat.
const BEAT_ACCEPTED: u16 = 10_200;

#[derive(Clone, Debug)]
pub struct BeatWorkload {
    /// Services in which the client may register an ephemeral instance, at most one per service.
    pub services: Vec<String>,
    /// Services in which the client may register a persistent instance, at most one per service.
    pub persistent: Vec<String>,
    /// Mean time between two actions.
    pub pause: Duration,
}

#[derive(Debug)]
pub(crate) enum Op {
    Register(Instance),
    Beat(Instance),
    /// With whether a beat of the instance was under way, which can register it again.
    Deregister(Instance, bool),
    List {
        service: String,
        requested: Instant,
    },
    /// Register or deregister a persistent instance.
    Persistent {
        instance: Instance,
        registered: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Down { retry: Instant },
    Connecting { since: Instant },
    Up,
    Ended,
}

#[derive(Debug)]
pub(crate) struct BeatClient {
    servers: Servers,
    pub(crate) ip: String,
    cluster_name: &'static str,
    pub(crate) rng: Rng,
    pub(crate) workload: BeatWorkload,
    state: State,
    calls: u64,
    pub(crate) in_flight: BTreeMap<CallId, (Instant, Op)>,
    next_port: u16,
    /// Ephemeral instances: whether the server has acknowledged them, and the time of the next
    /// beat.
    instances: BTreeMap<Instance, (bool, Instant)>,
    pub(crate) persistent_states: BTreeMap<Instance, DesiredState>,
    /// Newest version of each service and its arrival time. Datagrams and replies can arrive out of
    /// order.
    pub(crate) versions: BTreeMap<String, (u64, Instant)>,
    next_action: Instant,
    faults_ended: bool,
    pub(crate) outputs: VecDeque<ClientOutput>,
    pub(crate) events: VecDeque<ClientEvent>,
}

impl BeatClient {
    pub(crate) fn new(
        index: usize,
        now: Instant,
        rng: Rng,
        servers: Servers,
        workload: BeatWorkload,
    ) -> Self {
        Self {
            servers,
            ip: format!("10.0.{index}.1"),
            cluster_name: cluster_name_of(index),
            rng,
            workload,
            state: State::Down { retry: now },
            calls: 0,
            in_flight: BTreeMap::new(),
            next_port: 8000,
            instances: BTreeMap::new(),
            persistent_states: BTreeMap::new(),
            versions: BTreeMap::new(),
            next_action: now,
            faults_ended: false,
            outputs: VecDeque::new(),
            events: VecDeque::new(),
        }
    }

    pub(crate) fn next_output(&mut self) -> Option<ClientOutput> {
        self.outputs.pop_front()
    }

    pub(crate) fn next_event(&mut self) -> Option<ClientEvent> {
        self.events.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        match self.state {
            State::Ended => None,
            State::Down { retry } => Some(retry),
            State::Connecting { since } => Some(since.after(CALL_TIMEOUT)),
            State::Up => {
                let beats = self.instances.values().map(|(_, due)| *due);
                let calls = self.in_flight.values().map(|(due, _)| *due);
                beats.chain(calls).chain(self.persistent_due()).chain([self.next_action]).min()
            }
        }
    }

    /// Stops registering and deregistering. From now on the client only reads.
    pub(crate) fn faults_ended(&mut self, now: Instant) {
        self.faults_ended = true;
        self.next_action = now;
    }

    /// Ends the client. The server notices this only by missing beats, not by the closed
    /// connection.
    pub(crate) fn die(&mut self, silent: bool) {
        for instance in std::mem::take(&mut self.instances).into_keys() {
            self.events.push_back(ClientEvent::Leaving(instance.clone()));
            self.events.push_back(ClientEvent::Ended(instance, InstanceEnd::NoBeats));
        }
        if !silent && self.state != State::Ended {
            self.outputs.push_back(ClientOutput::Disconnect);
        }
        self.state = State::Ended;
    }

    pub(crate) fn unrecovered(&self) -> Option<String> {
        let unconfirmed = self.instances.iter().find(|(_, (acknowledged, _))| !acknowledged);
        let unconfirmed =
            unconfirmed.map(|(instance, _)| instance).or_else(|| self.unconfirmed_persistent());
        unconfirmed.map(|instance| format!("{instance:?} is not confirmed; {:?}", self.state))
    }

    pub(crate) fn acknowledged_instances(&self) -> impl Iterator<Item = &Instance> {
        let acknowledged = self.instances.iter().filter(|(_, (acknowledged, _))| *acknowledged);
        acknowledged.map(|(instance, _)| instance).chain(self.registered_persistent())
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        match self.state {
            State::Ended => {}
            State::Down { retry } => {
                if retry <= now {
                    self.state = State::Connecting { since: now };
                    let machine = self.servers.current();
                    self.outputs.push_back(ClientOutput::Connect { machine });
                }
            }
            State::Connecting { since } => {
                if since.after(CALL_TIMEOUT) <= now {
                    self.outputs.push_back(ClientOutput::Disconnect);
                    self.disconnect(now);
                }
            }
            State::Up => {
                if self.in_flight.values().any(|(due, _)| *due <= now) {
                    self.outputs.push_back(ClientOutput::Disconnect);
                    return self.disconnect(now);
                }
                let due: Vec<Instance> = self
                    .instances
                    .iter()
                    .filter(|(_, (_, due))| *due <= now)
                    .map(|(instance, _)| instance.clone())
                    .collect();
                for instance in due {
                    self.beat(now, instance);
                }
                self.send_persistent(now);
                if self.next_action <= now {
                    self.act(now);
                }
            }
        }
    }

    pub(crate) fn receive(&mut self, now: Instant, input: ClientInput) {
        match (self.state, input) {
            (State::Connecting { .. }, ClientInput::Connected) => self.state = State::Up,
            (State::Connecting { .. } | State::Up, ClientInput::Closed) => self.disconnect(now),
            (State::Up, ClientInput::Http { call, response }) => self.reply(now, call, &response),
            _ => {}
        }
    }

    fn disconnect(&mut self, now: Instant) {
        self.servers.next();
        let jitter = self.rng.below(RECONNECT_DELAY.as_nanos() as u64);
        self.state =
            State::Down { retry: now.after(RECONNECT_DELAY + Duration::from_nanos(jitter)) };
        for (_, op) in std::mem::take(&mut self.in_flight).into_values() {
            self.request_failed(now, op);
        }
    }

    /// Handles a failed request, or one with unknown outcome.
    fn request_failed(&mut self, now: Instant, op: Op) {
        match op {
            Op::Deregister(instance, _) => {
                self.events.push_back(ClientEvent::Ended(instance, InstanceEnd::NoBeats))
            }
            Op::Persistent { instance, registered } => {
                self.persistent_replied(now, instance, registered, false)
            }
            Op::Register(_) | Op::Beat(_) | Op::List { .. } => {}
        }
    }

    fn act(&mut self, now: Instant) {
        if self.faults_ended {
            for service in self.services() {
                self.request_list(now, service);
            }
            self.next_action = now.after(FINAL_READ_INTERVAL);
            return;
        }
        let pause = self.workload.pause.as_nanos() as u64;
        self.next_action = now.after(Duration::from_nanos(1 + self.rng.below(2 * pause)));
        let all = self.services();
        let service = all[self.rng.below(all.len() as u64) as usize].clone();
        if self.workload.persistent.contains(&service) {
            return match self.rng.below(3) {
                0 => self.toggle_persistent(now),
                _ => self.request_list(now, service),
            };
        }
        let own = self.instances.keys().find(|instance| instance.service == service).cloned();
        match (self.rng.below(10), own) {
            (0..=3, None) => self.register(now, service),
            (0..=1, Some(instance)) if self.instances[&instance].0 => {
                self.deregister(now, instance)
            }
            _ => self.request_list(now, service),
        }
    }

    fn services(&self) -> Vec<String> {
        self.workload.services.iter().chain(&self.workload.persistent).cloned().collect()
    }

    fn register(&mut self, now: Instant, service: String) {
        self.next_port += 1;
        let address = format!("{}:{}", self.ip, self.next_port);
        let instance = Instance { service, address };
        self.instances.insert(instance.clone(), (false, now.after(BEAT_INTERVAL)));
        self.send_registration(now, instance);
    }

    fn send_registration(&mut self, now: Instant, instance: Instance) {
        self.events.push_back(ClientEvent::RegisterSent(instance.clone()));
        let query = format!("{}&ephemeral=true", self.instance_query(&instance));
        self.request(now, Method::POST, "/nacos/v1/ns/instance", &query, Op::Register(instance));
    }

    fn deregister(&mut self, now: Instant, instance: Instance) {
        self.instances.remove(&instance);
        self.events.push_back(ClientEvent::Leaving(instance.clone()));
        let is_beat = |op: &Op| matches!(op, Op::Beat(other) if *other == instance);
        let overlaps_beat = self.in_flight.values().any(|(_, op)| is_beat(op));
        let query = format!("{}&ephemeral=true", self.instance_query(&instance));
        self.request(
            now,
            Method::DELETE,
            "/nacos/v1/ns/instance",
            &query,
            Op::Deregister(instance, overlaps_beat),
        );
    }

    /// Sends a beat with all data of the instance, so the server can register the instance again if
    /// it is missing.
    fn beat(&mut self, now: Instant, instance: Instance) {
        self.instances.get_mut(&instance).expect("only registered instances have beats").1 =
            now.after(BEAT_INTERVAL);
        self.events.push_back(ClientEvent::RegisterSent(instance.clone()));
        let (ip, port) = ip_and_port(&instance);
        let beat = json!({
            "cluster": self.cluster_name, "ip": ip, "port": port, "metadata": {},
            "scheduled": false, "serviceName": format!("DEFAULT_GROUP@@{}", instance.service),
            "weight": 1,
        });
        let escaped: String = beat.to_string().bytes().map(|byte| format!("%{byte:02X}")).collect();
        let query = format!("{}&beat={escaped}", self.instance_query(&instance));
        self.request(now, Method::PUT, "/nacos/v1/ns/instance/beat", &query, Op::Beat(instance));
    }

    fn request_list(&mut self, now: Instant, service: String) {
        let query = format!(
            "{}&healthyOnly=false&udpPort={UDP_PORT}&clientIP={}",
            service_query(&service),
            self.ip
        );
        let op = Op::List { service, requested: now };
        self.request(now, Method::GET, "/nacos/v1/ns/instance/list", &query, op);
    }

    pub(crate) fn instance_query(&self, instance: &Instance) -> String {
        let (ip, port) = ip_and_port(instance);
        let service = service_query(&instance.service);
        format!("{service}&ip={ip}&port={port}&clusterName={}", self.cluster_name)
    }

    pub(crate) fn request(
        &mut self,
        now: Instant,
        method: Method,
        path: &str,
        query: &str,
        op: Op,
    ) {
        self.calls += 1;
        let call = CallId(self.calls);
        let request = http::Request::builder()
            .method(method)
            .uri(format!("{path}?{query}"))
            .header("user-agent", "Nacos-Java-Client:v1.4.8")
            .body(Bytes::new())
            .expect("path and query are plain");
        self.in_flight.insert(call, (now.after(CALL_TIMEOUT), op));
        self.outputs.push_back(ClientOutput::Http { call, request });
    }

    fn reply(&mut self, now: Instant, call: CallId, response: &http::Response<Bytes>) {
        let Some((_, op)) = self.in_flight.remove(&call) else { return };
        if !response.status().is_success() {
            return self.request_failed(now, op);
        }
        let body: Value = serde_json::from_slice(response.body()).unwrap_or(Value::Null);
        match op {
            Op::Register(instance) => self.acknowledged(instance),
            Op::Beat(instance) if body["code"] == BEAT_ACCEPTED => self.acknowledged(instance),
            Op::Beat(instance) => {
                if self.instances.contains_key(&instance) {
                    self.send_registration(now, instance);
                }
            }
            Op::Deregister(instance, overlaps_beat) => {
                let end =
                    if overlaps_beat { InstanceEnd::NoBeats } else { InstanceEnd::Deregistered };
                self.events.push_back(ClientEvent::Ended(instance, end));
            }
            Op::Persistent { instance, registered } => {
                self.persistent_replied(now, instance, registered, true)
            }
            Op::List { service, requested } => {
                let mut list = parse_list(&body).expect("a list has hosts and a version");
                assert_eq!(list.service, format!("DEFAULT_GROUP@@{service}"), "another service");
                list.service = service;
                let (version, at) = self.versions.get(&list.service).copied().unwrap_or_default();
                if list.version >= version || at < requested {
                    self.versions.insert(list.service.clone(), (list.version.max(version), now));
                    self.events.push_back(ClientEvent::Listed(requested, list));
                }
            }
        }
    }

    fn acknowledged(&mut self, instance: Instance) {
        if let Some((acknowledged, _)) = self.instances.get_mut(&instance) {
            *acknowledged = true;
            self.events.push_back(ClientEvent::Registered(instance));
        }
    }
}

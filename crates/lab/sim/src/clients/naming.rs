//! A registry client over gRPC. After a lost connection it registers and subscribes again, as SDKs
//! do.

use crate::{
    clients::{
        grpc_connection::{ClientInput, ClientOutput, ConnectionEvent, GrpcConnection},
        payload::{json, kind, text},
        placement::{cluster_name_of, ip_and_port, namespace_of},
        servers::Servers,
    },
    history::{ClientEvent, Instance, InstanceEnd, ServiceList},
};
use base::{Duration, Instant, Rng};
use edge::CallId;
use nacos::Payload;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Interval at which the client reads all lists after the faults.
const FINAL_READ_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
enum Op {
    Register(Instance),
    Deregister(Instance),
    Subscribe { service: String, requested: Instant },
    List { service: String, requested: Instant },
}

#[derive(Clone, Debug)]
pub struct NamingWorkload {
    /// Services in which the client registers instances.
    pub services: Vec<String>,
    /// Services that the client only reads.
    pub watched: Vec<String>,
    /// Mean time between two actions.
    pub pause: Duration,
    /// Whether the client acts only when a scenario calls it.
    pub manual: bool,
}

#[derive(Debug)]
pub(crate) struct NamingClient {
    ip: String,
    cluster_name: &'static str,
    rng: Rng,
    connection: GrpcConnection,
    workload: NamingWorkload,
    next_port: u16,
    /// The client's instances, and whether the server has acknowledged them on this connection. At
    /// most one per service, because a second registration would replace the first.
    instances: BTreeMap<Instance, bool>,
    subscriptions: BTreeSet<String>,
    in_flight: BTreeMap<CallId, Op>,
    lists: BTreeMap<String, ServiceList>,
    next_action: Option<Instant>,
    faults_ended: bool,
    events: VecDeque<ClientEvent>,
}

impl NamingClient {
    pub(crate) fn new(
        index: usize,
        now: Instant,
        mut rng: Rng,
        servers: Servers,
        workload: NamingWorkload,
    ) -> Self {
        let connection = GrpcConnection::new(format!("naming{index}"), now, rng.fork(), servers);
        Self {
            ip: format!("10.0.{index}.1"),
            cluster_name: if workload.manual { "DEFAULT" } else { cluster_name_of(index) },
            rng,
            connection,
            workload,
            next_port: 8000,
            instances: BTreeMap::new(),
            subscriptions: BTreeSet::new(),
            in_flight: BTreeMap::new(),
            lists: BTreeMap::new(),
            next_action: None,
            faults_ended: false,
            events: VecDeque::new(),
        }
    }

    /// Drops all lists, as if the client had restarted. New lists can look older than the dropped
    /// lists, because the restored disk has lost the latest time of the server's hybrid clock. See
    /// "Wrong clocks" in `docs/reference/guarantees.md`.
    pub(crate) fn disk_restored(&mut self) {
        self.lists.clear();
    }

    pub(crate) fn next_output(&mut self) -> Option<ClientOutput> {
        self.connection.next_output()
    }

    pub(crate) fn next_event(&mut self) -> Option<ClientEvent> {
        self.events.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let next_action = self.next_action.filter(|_| self.connection.is_up());
        [self.connection.deadline(), next_action].into_iter().flatten().min()
    }

    pub(crate) fn receive(&mut self, now: Instant, input: ClientInput) {
        self.connection.receive(now, input);
        self.handle_events(now);
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        self.connection.wake(now);
        if self.connection.is_up() && self.next_action.is_some_and(|at| at <= now) {
            self.act(now);
        }
        self.handle_events(now);
    }

    /// Stops registering and deregistering. From now on the client only reads.
    pub(crate) fn faults_ended(&mut self, now: Instant) {
        self.faults_ended = true;
        self.next_action = Some(now);
    }

    pub(crate) fn die(&mut self, silent: bool) {
        let end = if silent { InstanceEnd::Silent } else { InstanceEnd::Disconnected };
        for instance in std::mem::take(&mut self.instances).into_keys() {
            self.events.push_back(ClientEvent::Leaving(instance.clone()));
            self.events.push_back(ClientEvent::Ended(instance, end));
        }
        self.connection.close(silent);
        self.next_action = None;
    }

    /// Registers an instance of this service, now or once the connection is up.
    pub(crate) fn register(&mut self, now: Instant, service: &str) {
        self.next_port += 1;
        let address = format!("{}:{}", self.ip, self.next_port);
        self.register_instance(now, Instance { service: service.to_owned(), address });
    }

    pub(crate) fn register_instance(&mut self, now: Instant, instance: Instance) {
        self.instances.insert(instance.clone(), false);
        if self.connection.is_up() {
            self.send_registration(now, instance);
        }
    }

    /// Description of what has not recovered: an instance that the server has not acknowledged, or
    /// a lost connection.
    pub(crate) fn unrecovered(&self) -> Option<String> {
        if let Some((instance, _)) = self.instances.iter().find(|(_, acknowledged)| !**acknowledged)
        {
            let (service, address) = (&instance.service, &instance.address);
            return Some(format!(
                "{} waits to register {address} in {service}; connection {}",
                self.ip,
                self.connection.status()
            ));
        }
        (!self.connection.is_up())
            .then(|| format!("{} is not connected: {}", self.ip, self.connection.status()))
    }

    pub(crate) fn lists(&self) -> &BTreeMap<String, ServiceList> {
        &self.lists
    }

    pub(crate) fn acknowledged_instances(&self) -> impl Iterator<Item = &Instance> {
        self.instances
            .iter()
            .filter(|(_, acknowledged)| **acknowledged)
            .map(|(instance, _)| instance)
    }

    fn act(&mut self, now: Instant) {
        if self.workload.manual {
            self.next_action = None;
            return;
        }
        if self.faults_ended {
            for service in [&self.workload.services[..], &self.workload.watched].concat() {
                self.request_list(now, service);
            }
            self.next_action = Some(now.after(FINAL_READ_INTERVAL));
            return;
        }
        let pause = self.workload.pause.as_nanos() as u64;
        self.next_action = Some(now.after(Duration::from_nanos(1 + self.rng.below(2 * pause))));
        let service = self.random_service();
        let watched = self.workload.watched.len() as u64;
        let target = match self.rng.below(4) {
            0 if watched > 0 => self.workload.watched[self.rng.below(watched) as usize].clone(),
            _ => service.clone(),
        };
        match self.rng.below(10) {
            0..=2 if !self.instances.keys().any(|instance| instance.service == service) => {
                self.register(now, &service);
            }
            3..=4 => self.deregister_random(now),
            5..=6 => self.subscribe(now, target),
            _ => self.request_list(now, target),
        }
    }

    fn random_service(&mut self) -> String {
        let index = self.rng.below(self.workload.services.len() as u64) as usize;
        self.workload.services[index].clone()
    }

    fn deregister_random(&mut self, now: Instant) {
        let acknowledged: Vec<Instance> = self.acknowledged_instances().cloned().collect();
        if acknowledged.is_empty() {
            return;
        }
        let instance = acknowledged[self.rng.below(acknowledged.len() as u64) as usize].clone();
        self.deregister(now, instance);
    }

    pub(crate) fn deregister_all(&mut self, now: Instant) {
        let acknowledged: Vec<Instance> = self.acknowledged_instances().cloned().collect();
        acknowledged.into_iter().for_each(|instance| self.deregister(now, instance));
    }

    fn deregister(&mut self, now: Instant, instance: Instance) {
        self.instances.remove(&instance);
        self.events.push_back(ClientEvent::Leaving(instance.clone()));
        let body = self.instance_request(&instance, "deregisterInstance");
        let call = self.connection.request(now, "InstanceRequest", body);
        self.in_flight.insert(call, Op::Deregister(instance));
    }

    fn send_registration(&mut self, now: Instant, instance: Instance) {
        self.events.push_back(ClientEvent::RegisterSent(instance.clone()));
        let body = self.instance_request(&instance, "registerInstance");
        let call = self.connection.request(now, "InstanceRequest", body);
        self.in_flight.insert(call, Op::Register(instance));
    }

    fn instance_request(&self, instance: &Instance, kind: &str) -> Value {
        let (ip, port) = ip_and_port(instance);
        json!({
            "namespace": namespace_of(&instance.service), "serviceName": instance.service,
            "groupName": "DEFAULT_GROUP", "type": kind,
            "instance": {
                "ip": ip, "port": port, "weight": 1.0, "healthy": true, "enabled": true,
                "ephemeral": true, "clusterName": self.cluster_name, "metadata": {},
            },
        })
    }

    pub(crate) fn subscribe(&mut self, now: Instant, service: String) {
        self.subscriptions.insert(service.clone());
        if !self.connection.is_up() {
            return;
        }
        let body = json!({
            "namespace": namespace_of(&service), "serviceName": service,
            "groupName": "DEFAULT_GROUP", "clusters": "", "subscribe": true,
        });
        let call = self.connection.request(now, "SubscribeServiceRequest", body);
        self.in_flight.insert(call, Op::Subscribe { service, requested: now });
    }

    pub(crate) fn request_list(&mut self, now: Instant, service: String) {
        let body = json!({
            "namespace": namespace_of(&service), "serviceName": service,
            "groupName": "DEFAULT_GROUP", "cluster": "", "healthyOnly": false, "udpPort": 0,
        });
        let call = self.connection.request(now, "ServiceQueryRequest", body);
        self.in_flight.insert(call, Op::List { service, requested: now });
    }

    fn handle_events(&mut self, now: Instant) {
        while let Some(event) = self.connection.next_event() {
            match event {
                ConnectionEvent::Up => {
                    for instance in self.instances.keys().cloned().collect::<Vec<_>>() {
                        self.send_registration(now, instance);
                    }
                    for service in self.subscriptions.clone() {
                        self.subscribe(now, service);
                    }
                    self.next_action.get_or_insert(now);
                }
                ConnectionEvent::Lost => {
                    for acknowledged in self.instances.values_mut() {
                        *acknowledged = false;
                    }
                    for op in std::mem::take(&mut self.in_flight).into_values() {
                        if let Op::Deregister(instance) = op {
                            // The client does not register this instance again on the next
                            // connection.
                            self.events
                                .push_back(ClientEvent::Ended(instance, InstanceEnd::Silent));
                        }
                    }
                }
                ConnectionEvent::Reply { call, payload } => self.reply(now, call, &payload),
                ConnectionEvent::Push(payload) => {
                    let body = json(&payload);
                    if kind(&payload) == "NotifySubscriberRequest"
                        && let Some(list) = parse_list(&body["serviceInfo"])
                    {
                        self.events.push_back(ClientEvent::Pushed(list.clone()));
                        self.keep_newest(list);
                    }
                }
            }
        }
    }

    fn keep_newest(&mut self, list: ServiceList) {
        let known = self.lists.get(&list.service);
        if known.is_none_or(|known| known.version <= list.version) {
            self.lists.insert(list.service.clone(), list);
        }
    }

    fn reply(&mut self, now: Instant, call: CallId, payload: &Payload) {
        let Some(op) = self.in_flight.remove(&call) else { return };
        let body = json(payload);
        let success = body["success"] == true;
        match op {
            Op::Register(instance) => {
                if success {
                    if let Some(acknowledged) = self.instances.get_mut(&instance) {
                        *acknowledged = true;
                        self.events.push_back(ClientEvent::Registered(instance));
                    }
                } else if self.connection.is_up() && self.instances.contains_key(&instance) {
                    self.send_registration(now, instance);
                }
            }
            Op::Deregister(instance) => {
                let end = if success { InstanceEnd::Deregistered } else { InstanceEnd::Silent };
                self.events.push_back(ClientEvent::Ended(instance, end));
            }
            Op::Subscribe { service, requested } => match parse_list(&body["serviceInfo"]) {
                Some(list) if success => {
                    self.events.push_back(ClientEvent::Listed(requested, list.clone()));
                    self.keep_newest(list);
                }
                Some(_) | None if self.connection.is_up() => self.subscribe(now, service),
                Some(_) | None => {}
            },
            Op::List { service, requested } => {
                if let Some(list) = parse_list(&body["serviceInfo"]).filter(|_| success) {
                    assert_eq!(list.service, service, "the list of another service");
                    self.events.push_back(ClientEvent::Listed(requested, list));
                }
            }
        }
    }
}

/// Reads the `serviceInfo` of a message.
pub(crate) fn parse_list(info: &Value) -> Option<ServiceList> {
    let addresses = info["hosts"]
        .as_array()?
        .iter()
        .map(|host| format!("{}:{}", text(host, "ip"), host["port"]))
        .collect();
    let version = info["lastRefTime"].as_u64()?;
    Some(ServiceList { service: text(info, "name").to_owned(), version, addresses })
}

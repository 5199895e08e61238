//! A config client over gRPC. It writes, reads, and keeps a copy of each key up to date by
//! listening.

use crate::{
    clients::{
        grpc_connection::{ClientInput, ClientOutput, ConnectionEvent, GrpcConnection},
        payload::{json, kind, text},
        servers::Servers,
    },
    history::{ClientEvent, ConfigOp, Outcome},
};
use base::{Duration, Instant, Rng};
use data_encoding::HEXLOWER;
use edge::CallId;
use md5::{Digest, Md5};
use nacos::Payload;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Interval at which the client reads all keys after the faults.
const FINAL_READ_INTERVAL: Duration = Duration::from_secs(15);
const GROUP: &str = "DEFAULT_GROUP";

#[derive(Clone, Debug)]
pub struct ConfigWorkload {
    pub keys: Vec<String>,
    /// Mean time between two actions.
    pub pause: Duration,
    /// Maximum size of published content, in bytes.
    pub content_bytes_max: u64,
    /// Maximum number of writes and reads. After that, the client only listens.
    pub requests_max: u64,
    /// Whether the client only publishes, one config after the other.
    pub only_publishes: bool,
}

#[derive(Debug)]
enum Op {
    /// `number` identifies the request in the history.
    Config { number: u64, key: String, op: ConfigOp },
    /// `number` identifies the request in the history.
    Listen { number: u64 },
}

#[derive(Debug)]
pub(crate) struct ConfigClient {
    index: usize,
    rng: Rng,
    connection: GrpcConnection,
    workload: ConfigWorkload,
    requests: u64,
    listens: u64,
    /// Number of writes and reads so far. Reads after a notification do not count.
    actions: u64,
    in_flight: BTreeMap<CallId, Op>,
    /// md5 of the copy of each key; empty if the config does not exist.
    copies: BTreeMap<String, String>,
    /// Keys to read because they changed.
    outdated: BTreeSet<String>,
    next_action: Option<Instant>,
    faults_ended: bool,
    /// Whether the disk has returned to an earlier state, which may lack configs.
    is_disk_restored: bool,
    events: VecDeque<ClientEvent>,
}

impl ConfigClient {
    pub(crate) fn new(
        index: usize,
        now: Instant,
        mut rng: Rng,
        servers: Servers,
        workload: ConfigWorkload,
    ) -> Self {
        Self {
            index,
            connection: GrpcConnection::new(format!("config{index}"), now, rng.fork(), servers),
            rng,
            workload,
            requests: 0,
            listens: 0,
            actions: 0,
            in_flight: BTreeMap::new(),
            copies: BTreeMap::new(),
            outdated: BTreeSet::new(),
            next_action: None,
            faults_ended: false,
            is_disk_restored: false,
            events: VecDeque::new(),
        }
    }

    pub(crate) fn next_output(&mut self) -> Option<ClientOutput> {
        self.connection.next_output()
    }

    pub(crate) fn next_event(&mut self) -> Option<ClientEvent> {
        self.events.pop_front()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let next_action = self.next_action.filter(|_| self.connection.is_up() && !self.is_busy());
        [self.connection.deadline(), next_action].into_iter().flatten().min()
    }

    pub(crate) fn receive(&mut self, now: Instant, input: ClientInput) {
        self.connection.receive(now, input);
        self.handle_events(now);
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        self.connection.wake(now);
        if self.connection.is_up()
            && !self.is_busy()
            && self.next_action.is_some_and(|at| at <= now)
        {
            self.act(now);
        }
        self.handle_events(now);
    }

    /// Stops writing. From now on the client only reads.
    pub(crate) fn faults_ended(&mut self, now: Instant) {
        self.faults_ended = true;
        self.next_action = Some(now);
    }

    /// From now on the client takes "never seen" (M9) for "absent", which the checkers verify like
    /// any other read. The node would otherwise refuse the read until somebody writes the config.
    pub(crate) fn disk_restored(&mut self) {
        self.is_disk_restored = true;
    }

    pub(crate) fn die(&mut self, silent: bool) {
        self.connection.close(silent);
        self.fail_pending_calls();
        self.events.push_back(ClientEvent::Disconnected);
        self.next_action = None;
    }

    pub(crate) fn unrecovered(&self) -> Option<String> {
        if !self.connection.is_up() {
            return Some(format!("config{}: {}", self.index, self.connection.status()));
        }
        (!self.outdated.is_empty())
            .then(|| format!("config{} waits to read {:?}", self.index, self.outdated))
    }

    /// Whether all writes and reads are complete.
    pub(crate) fn is_finished(&self) -> bool {
        self.actions >= self.workload.requests_max && !self.is_busy()
    }

    /// md5 of the client's copy of each key.
    pub(crate) fn copies(&self) -> &BTreeMap<String, String> {
        &self.copies
    }

    fn is_busy(&self) -> bool {
        self.in_flight.values().any(|op| matches!(op, Op::Config { .. }))
    }

    fn act(&mut self, now: Instant) {
        let pause = self.workload.pause.as_nanos() as u64;
        self.next_action = Some(now.after(Duration::from_nanos(1 + self.rng.below(2 * pause))));
        if let Some(key) = self.outdated.pop_first() {
            return self.request(now, key, ConfigOp::Query);
        }
        if self.faults_ended {
            for key in self.workload.keys.clone() {
                self.request(now, key, ConfigOp::Query);
            }
            self.next_action = Some(now.after(FINAL_READ_INTERVAL));
            return;
        }
        if self.actions >= self.workload.requests_max {
            self.next_action = None;
            return;
        }
        self.actions += 1;
        let key =
            self.workload.keys[self.rng.below(self.workload.keys.len() as u64) as usize].clone();
        let random = if self.workload.only_publishes { 0 } else { self.rng.below(20) };
        let op = match random {
            0..=8 => ConfigOp::Publish { content: self.content(), cas: None },
            9..=12 => {
                let current = self.copies.get(&key).filter(|md5| !md5.is_empty()).cloned();
                let stale = self.rng.below(4) == 0;
                let cas = current.map(|md5| if stale { md5_of("never published") } else { md5 });
                ConfigOp::Publish { content: self.content(), cas }
            }
            13 => ConfigOp::Remove,
            _ => ConfigOp::Query,
        };
        self.request(now, key, op);
    }

    /// New content, unique in the run, so that a read identifies the write that it returns.
    fn content(&mut self) -> String {
        let mut content = format!("c{}-{} ", self.index, self.requests + 1);
        let bytes = self.rng.below(self.workload.content_bytes_max.max(1)) as usize;
        content.extend(std::iter::repeat_n('.', bytes));
        content
    }

    fn request(&mut self, now: Instant, key: String, op: ConfigOp) {
        self.requests += 1;
        let number = self.requests;
        let mut body = json!({ "dataId": key, "group": GROUP, "tenant": "" });
        let kind = match &op {
            ConfigOp::Publish { content, cas } => {
                body["content"] = content.as_str().into();
                if let Some(md5) = cas {
                    body["casMd5"] = md5.as_str().into();
                }
                "ConfigPublishRequest"
            }
            ConfigOp::Remove => "ConfigRemoveRequest",
            ConfigOp::Query => "ConfigQueryRequest",
        };
        self.events.push_back(ClientEvent::ConfigSent { number, key: key.clone(), op: op.clone() });
        let call = self.connection.request(now, kind, body);
        self.in_flight.insert(call, Op::Config { number, key, op });
    }

    /// Listens to these keys, with the md5 of each copy.
    fn listen(&mut self, now: Instant, keys: &[String]) {
        let md5_of = |key: &String| self.copies.get(key).cloned().unwrap_or_default();
        let copies: Vec<_> = keys.iter().map(|key| (key.clone(), md5_of(key))).collect();
        let context = |(key, md5): &(String, String)| json!({ "dataId": key, "group": GROUP, "tenant": "", "md5": md5 });
        let contexts: Vec<Value> = copies.iter().map(context).collect();
        self.listens += 1;
        let number = self.listens;
        self.events.push_back(ClientEvent::ListenSent { number, copies });
        let body = json!({ "listen": true, "configListenContexts": contexts });
        let call = self.connection.request(now, "ConfigBatchListenRequest", body);
        self.in_flight.insert(call, Op::Listen { number });
    }

    fn handle_events(&mut self, now: Instant) {
        while let Some(event) = self.connection.next_event() {
            match event {
                ConnectionEvent::Up => {
                    let keys = self.workload.keys.clone();
                    if !self.workload.only_publishes {
                        self.listen(now, &keys);
                    }
                    self.next_action.get_or_insert(now);
                }
                ConnectionEvent::Lost => {
                    self.fail_pending_calls();
                    self.events.push_back(ClientEvent::Disconnected);
                }
                ConnectionEvent::Reply { call, payload } => self.reply(now, call, &payload),
                ConnectionEvent::Push(payload) => {
                    if kind(&payload) == "ConfigChangeNotifyRequest" {
                        let key = text(&json(&payload), "dataId").to_owned();
                        self.mark_outdated(now, &key);
                        self.events.push_back(ClientEvent::Notified { key });
                    }
                }
            }
        }
    }

    fn fail_pending_calls(&mut self) {
        for op in std::mem::take(&mut self.in_flight).into_values() {
            match op {
                Op::Config { number, .. } => {
                    self.events.push_back(ClientEvent::ConfigReplied {
                        number,
                        outcome: Outcome::Unknown,
                    });
                }
                Op::Listen { .. } => {}
            }
        }
    }

    fn mark_outdated(&mut self, now: Instant, key: &str) {
        self.outdated.insert(key.to_owned());
        self.next_action = Some(now);
    }

    fn reply(&mut self, now: Instant, call: CallId, payload: &Payload) {
        let Some(op) = self.in_flight.remove(&call) else { return };
        let body = json(payload);
        match op {
            Op::Listen { number } => {
                if body["success"] != true {
                    if self.connection.is_up() {
                        let keys = self.workload.keys.clone();
                        self.listen(now, &keys);
                    }
                    return;
                }
                let changed = body["changedConfigs"].as_array().into_iter().flatten();
                let changed: Vec<String> =
                    changed.map(|changed| text(changed, "dataId").to_owned()).collect();
                for key in &changed {
                    self.mark_outdated(now, key);
                }
                let stale = is_stale(payload);
                self.events.push_back(ClientEvent::ListenReplied { number, changed, stale });
            }
            Op::Config { number, key, op } => {
                let outcome = outcome(&op, &body, is_stale(payload), self.is_disk_restored);
                if let Outcome::Found(content) | Outcome::FoundStale(content) = &outcome {
                    let md5 = content.as_deref().map(md5_of).unwrap_or_default();
                    if md5 != text(&body, "md5") {
                        self.events.push_back(ClientEvent::Contradiction(format!(
                            "{key}: the md5 does not match the content"
                        )));
                    }
                    self.copies.insert(key.clone(), md5);
                    if !self.workload.only_publishes {
                        self.listen(now, &[key]);
                    }
                } else if op == ConfigOp::Query {
                    self.mark_outdated(now, &key);
                }
                self.events.push_back(ClientEvent::ConfigReplied { number, outcome });
            }
        }
    }
}

fn is_stale(payload: &Payload) -> bool {
    let headers = payload.metadata.as_ref().map(|metadata| &metadata.headers);
    headers
        .and_then(|headers| headers.get("x-trine-consistency"))
        .is_some_and(|level| level == "stale")
}

/// Derives the outcome of a request from its reply. An error counts as a rejection only if its
/// message guarantees that nothing changed.
fn outcome(op: &ConfigOp, body: &Value, stale: bool, is_disk_restored: bool) -> Outcome {
    let found =
        |content| if stale { Outcome::FoundStale(content) } else { Outcome::Found(content) };
    let message = text(body, "message");
    if body["success"] == true {
        return match op {
            ConfigOp::Query => found(Some(text(body, "content").to_owned())),
            ConfigOp::Publish { .. } | ConfigOp::Remove => Outcome::Done,
        };
    }
    let absent =
        *op == ConfigOp::Query && body["errorCode"] == 300 && message.contains("not exist");
    if absent || (is_disk_restored && message.contains("never seen")) {
        found(None)
    } else if message.starts_with("Cas publish fail") {
        Outcome::Conflict
    } else if ["nothing was", "starting", "unregistered", "Unknown", "not found", "Not Found"]
        .iter()
        .any(|words| message.contains(words))
    {
        Outcome::Refused(message.to_owned())
    } else {
        Outcome::Unknown
    }
}

pub(crate) fn md5_of(content: &str) -> String {
    HEXLOWER.encode(&Md5::digest(content.as_bytes()))
}

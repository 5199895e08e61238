//! One SDK connection: server check, stream, setup, keep-alive, and reconnecting after a loss.

use crate::clients::{
    payload::{build, json, kind, text},
    servers::Servers,
};
use base::{Duration, Instant, Rng};
use bytes::Bytes;
use edge::CallId;
use nacos::Payload;
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

/// Timeout of a call. After it, the connection counts as lost.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(3);
const HEALTH_INTERVAL: Duration = Duration::from_secs(5);
/// Minimum delay before reconnecting. The maximum is twice as long.
const RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// Message from a client to the network.
#[derive(Debug)]
pub(crate) enum ClientOutput {
    Connect { machine: usize },
    Disconnect,
    Unary { call: CallId, payload: Payload },
    OpenStream,
    Stream(Payload),
    Http { call: CallId, request: http::Request<Bytes> },
    Datagram(Bytes),
}

/// Message from the network to a client.
#[derive(Debug)]
pub(crate) enum ClientInput {
    Connected,
    Closed,
    Unary { call: CallId, payload: Payload },
    Stream(Payload),
    Http { call: CallId, response: http::Response<Bytes> },
}

/// Event of the connection, for the client that owns it.
#[derive(Debug)]
pub(crate) enum ConnectionEvent {
    /// The client can send requests. The server does not remember what the client registered on
    /// earlier connections.
    Up,
    /// The connection is lost. The outcome of all calls in flight is unknown.
    Lost,
    Reply {
        call: CallId,
        payload: Payload,
    },
    /// Request of the server, already acknowledged.
    Push(Payload),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Down {
        retry: Instant,
    },
    Connecting {
        since: Instant,
    },
    Checking {
        since: Instant,
    },
    SettingUp {
        since: Instant,
    },
    Up,
    /// Closed for good.
    Closed,
}

#[derive(Debug)]
pub(crate) struct GrpcConnection {
    name: String,
    servers: Servers,
    rng: Rng,
    state: State,
    calls: u64,
    /// Calls in flight, with their deadlines.
    pending: BTreeMap<CallId, Instant>,
    health_check: Option<CallId>,
    next_health_check: Instant,
    outputs: VecDeque<ClientOutput>,
    events: VecDeque<ConnectionEvent>,
}

impl GrpcConnection {
    pub(crate) fn new(name: String, now: Instant, rng: Rng, servers: Servers) -> Self {
        Self {
            name,
            servers,
            rng,
            state: State::Down { retry: now },
            calls: 0,
            pending: BTreeMap::new(),
            health_check: None,
            next_health_check: now,
            outputs: VecDeque::new(),
            events: VecDeque::new(),
        }
    }

    pub(crate) fn is_up(&self) -> bool {
        self.state == State::Up
    }

    pub(crate) fn next_output(&mut self) -> Option<ClientOutput> {
        self.outputs.pop_front()
    }

    pub(crate) fn next_event(&mut self) -> Option<ConnectionEvent> {
        self.events.pop_front()
    }

    /// Description of the current state, for reports.
    pub(crate) fn status(&self) -> String {
        format!("{:?}, {} calls in flight", self.state, self.pending.len())
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        match self.state {
            State::Closed => None,
            State::Down { retry } => Some(retry),
            State::Connecting { since }
            | State::Checking { since }
            | State::SettingUp { since } => Some(since.after(CALL_TIMEOUT)),
            State::Up => self.pending.values().copied().chain([self.next_health_check]).min(),
        }
    }

    /// Sends a request. Call it only while the connection is up.
    pub(crate) fn request(&mut self, now: Instant, kind: &str, mut body: Value) -> CallId {
        self.calls += 1;
        let call = CallId(self.calls);
        body["requestId"] = self.calls.to_string().into();
        self.pending.insert(call, now.after(CALL_TIMEOUT));
        self.outputs.push_back(ClientOutput::Unary { call, payload: build(kind, &body) });
        call
    }

    /// Closes the connection for good. With `silent`, the server is not notified.
    pub(crate) fn close(&mut self, silent: bool) {
        if !silent && self.state != State::Closed {
            self.outputs.push_back(ClientOutput::Disconnect);
        }
        self.state = State::Closed;
        self.pending.clear();
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        match self.state {
            State::Closed => {}
            State::Down { retry } => {
                if retry <= now {
                    self.state = State::Connecting { since: now };
                    let machine = self.servers.current();
                    self.outputs.push_back(ClientOutput::Connect { machine });
                }
            }
            State::Connecting { since }
            | State::Checking { since }
            | State::SettingUp { since } => {
                if since.after(CALL_TIMEOUT) <= now {
                    self.disconnect(now, true);
                }
            }
            State::Up => {
                if self.pending.values().any(|due| *due <= now) {
                    self.disconnect(now, true);
                } else if self.next_health_check <= now {
                    self.next_health_check = now.after(HEALTH_INTERVAL);
                    if self.health_check.is_none() {
                        self.health_check =
                            Some(self.request(now, "HealthCheckRequest", json!({})));
                    }
                }
            }
        }
    }

    pub(crate) fn receive(&mut self, now: Instant, input: ClientInput) {
        match (self.state, input) {
            (State::Closed | State::Down { .. }, _) => {}
            (_, ClientInput::Closed) => self.disconnect(now, false),
            (State::Connecting { .. }, ClientInput::Connected) => {
                self.state = State::Checking { since: now };
                self.request(now, "ServerCheckRequest", json!({}));
            }
            (_, ClientInput::Connected) => {}
            (State::Checking { .. }, ClientInput::Unary { call, payload }) => {
                self.pending.remove(&call);
                if kind(&payload) == "ServerCheckResponse" && json(&payload)["success"] == true {
                    self.state = State::SettingUp { since: now };
                    self.outputs.push_back(ClientOutput::OpenStream);
                    let setup = json!({
                        "clientVersion": format!("Trine-Sim:{}", self.name),
                        "labels": { "source": "sdk", "AppName": self.name },
                        "tenant": "",
                        "abilityTable": {},
                    });
                    self.outputs
                        .push_back(ClientOutput::Stream(build("ConnectionSetupRequest", &setup)));
                } else {
                    self.disconnect(now, true);
                }
            }
            (_, ClientInput::Unary { call, payload }) => self.reply(now, call, payload),
            (_, ClientInput::Stream(payload)) => self.stream(now, payload),
            (_, ClientInput::Http { .. }) => unreachable!("this client sends no HTTP requests"),
        }
    }

    fn reply(&mut self, now: Instant, call: CallId, payload: Payload) {
        if self.pending.remove(&call).is_none() {
            return;
        }
        // Error 301: the server does not know this connection.
        let unregistered = json(&payload)["errorCode"] == 301;
        if self.health_check == Some(call) {
            self.health_check = None;
        } else {
            self.events.push_back(ConnectionEvent::Reply { call, payload });
        }
        if unregistered {
            self.disconnect(now, true);
        }
    }

    fn stream(&mut self, now: Instant, payload: Payload) {
        let reply_kind = match kind(&payload) {
            "SetupAckRequest" => "SetupAckResponse",
            "ClientDetectionRequest" => "ClientDetectionResponse",
            "NotifySubscriberRequest" => "NotifySubscriberResponse",
            "ConfigChangeNotifyRequest" => "ConfigChangeNotifyResponse",
            "ConnectResetRequest" => return self.disconnect(now, true),
            _ => return,
        };
        let request = json(&payload);
        let body = json!({
            "requestId": text(&request, "requestId"), "resultCode": 200, "success": true,
        });
        self.outputs.push_back(ClientOutput::Stream(build(reply_kind, &body)));
        if reply_kind == "SetupAckResponse" {
            if !self.is_up() {
                self.state = State::Up;
                self.next_health_check = now.after(HEALTH_INTERVAL);
                self.events.push_back(ConnectionEvent::Up);
            }
        } else if reply_kind != "ClientDetectionResponse" {
            self.events.push_back(ConnectionEvent::Push(payload));
        }
    }

    fn disconnect(&mut self, now: Instant, notify_server: bool) {
        let was_up = self.is_up();
        if notify_server {
            self.outputs.push_back(ClientOutput::Disconnect);
        }
        self.servers.next();
        self.pending.clear();
        self.health_check = None;
        let jitter = self.rng.below(RECONNECT_DELAY.as_nanos() as u64);
        let delay = RECONNECT_DELAY + Duration::from_nanos(jitter);
        self.state = State::Down { retry: now.after(delay) };
        if was_up {
            self.events.push_back(ConnectionEvent::Lost);
        }
    }
}

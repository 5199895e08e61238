//! A lock client over Trine's own API. It acquires and renews a lock, and writes with the fencing
//! token to a register that remembers the greatest token. Then it releases the lock, or stops
//! renewing it like a process that hangs.

use crate::{
    clients::{
        grpc_connection::{CALL_TIMEOUT, ClientInput, ClientOutput},
        servers::Servers,
    },
    history::{ClientEvent, LockEvent},
};
use base::{Duration, Instant, Rng};
use bytes::Bytes;
use edge::CallId;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

const RECONNECT_DELAY: Duration = Duration::from_millis(300);
/// Maximum time that an acquire request waits for the lock. It is shorter than `CALL_TIMEOUT`, so
/// that the reply arrives in time.
const WAIT: Duration = Duration::from_millis(1_500);
const WRITE_INTERVAL: Duration = Duration::from_millis(400);

#[derive(Clone, Debug)]
pub struct LockWorkload {
    /// Locks that the client uses, one at a time.
    pub keys: Vec<String>,
    /// Mean time between two actions.
    pub pause: Duration,
    pub ttl: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Op {
    Acquire,
    Renew,
    Release,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Down { retry: Instant },
    Connecting { since: Instant },
    Up,
    Ended,
}

/// A lock that the client holds.
#[derive(Clone, Copy, Debug)]
struct Grant {
    token: u64,
    /// End of the lease, as the client counts it: from the time of its request.
    until: Instant,
    next_write: Instant,
    /// Time of the next renewal; `None` if the client simulates a hang. It then stops renewing, but
    /// continues to write.
    next_renewal: Option<Instant>,
    /// Time at which the client releases the lock.
    release_at: Instant,
}

#[derive(Debug)]
pub(crate) struct LockClient {
    index: usize,
    servers: Servers,
    rng: Rng,
    workload: LockWorkload,
    state: State,
    calls: u64,
    in_flight: BTreeMap<CallId, (Instant, Instant, Op)>,
    /// Lock of the current action.
    key: String,
    grant: Option<Grant>,
    /// Number of releases. It is part of the owner's name, so that a late release cannot end a
    /// later grant.
    releases: u64,
    next_action: Instant,
    faults_ended: bool,
    /// True from the end of the faults until the client has received its lock again.
    must_acquire: bool,
    outputs: VecDeque<ClientOutput>,
    events: VecDeque<ClientEvent>,
}

impl LockClient {
    pub(crate) fn new(
        index: usize,
        now: Instant,
        rng: Rng,
        servers: Servers,
        workload: LockWorkload,
    ) -> Self {
        let key = workload.keys[0].clone();
        Self {
            index,
            servers,
            rng,
            workload,
            state: State::Down { retry: now },
            calls: 0,
            in_flight: BTreeMap::new(),
            key,
            grant: None,
            releases: 0,
            next_action: now,
            faults_ended: false,
            must_acquire: false,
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
        let own = match self.state {
            State::Ended => return None,
            State::Down { retry } => retry,
            State::Connecting { since } => since.after(CALL_TIMEOUT),
            State::Up => {
                let calls = self.in_flight.values().map(|(due, _, _)| *due);
                let idle =
                    (self.grant.is_none() && self.in_flight.is_empty()).then_some(self.next_action);
                match calls.chain(idle).min() {
                    Some(at) => at,
                    None => return self.grant.map(|grant| self.next_step(&grant)),
                }
            }
        };
        Some(self.grant.map_or(own, |grant| own.min(self.next_step(&grant))))
    }

    fn next_step(&self, grant: &Grant) -> Instant {
        let next_renewal = grant.next_renewal.filter(|_| self.state == State::Up);
        [Some(grant.next_write), next_renewal, Some(grant.release_at)]
            .into_iter()
            .flatten()
            .min()
            .expect("a write")
    }

    /// Makes the client acquire its lock at least once more, to verify that locks still work. From
    /// now on the client releases each grant at once.
    pub(crate) fn faults_ended(&mut self, now: Instant) {
        self.faults_ended = true;
        self.must_acquire = true;
        self.next_action = now;
    }

    pub(crate) fn die(&mut self, silent: bool) {
        if !silent && self.state != State::Ended {
            self.outputs.push_back(ClientOutput::Disconnect);
        }
        self.state = State::Ended;
    }

    pub(crate) fn unrecovered(&self) -> Option<String> {
        self.must_acquire
            .then(|| format!("lock{} waits for {}; {:?}", self.index, self.key, self.state))
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        self.use_lock(now);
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
                if self.in_flight.values().any(|(due, _, _)| *due <= now) {
                    self.outputs.push_back(ClientOutput::Disconnect);
                    return self.disconnect(now);
                }
                let renews = self.grant.and_then(|grant| grant.next_renewal);
                if renews.is_some_and(|due| due <= now) {
                    self.renew(now);
                } else if self.grant.is_none()
                    && self.in_flight.is_empty()
                    && self.next_action <= now
                {
                    self.acquire(now);
                }
            }
        }
    }

    /// Writes with the token, and releases the lock when done.
    fn use_lock(&mut self, now: Instant) {
        let Some(grant) = &mut self.grant else { return };
        if grant.next_write <= now {
            grant.next_write = now.after(WRITE_INTERVAL);
            self.events
                .push_back(ClientEvent::FencedWrite { key: self.key.clone(), token: grant.token });
        }
        if grant.release_at > now {
            return;
        }
        let (token, is_hanging) = (grant.token, grant.next_renewal.is_none());
        self.grant = None;
        let pause = self.workload.pause.as_nanos() as u64;
        self.next_action = now.after(Duration::from_nanos(1 + self.rng.below(2 * pause)));
        if !is_hanging && self.state == State::Up {
            self.record(LockEvent::ReleaseSent { token });
            self.releases += 1;
            let path = format!("/v1/locks/{}?token={token}", self.key);
            self.request(now, Method::DELETE, &path, None, Op::Release);
        }
    }

    fn acquire(&mut self, now: Instant) {
        let pause = self.workload.pause.as_nanos() as u64;
        self.next_action = now.after(Duration::from_nanos(1 + self.rng.below(2 * pause)));
        let key = self.rng.below(self.workload.keys.len() as u64) as usize;
        if !self.faults_ended {
            self.key = self.workload.keys[key].clone();
        }
        let ttl_ms = self.workload.ttl.as_millis() as u64;
        let wait_ms =
            if self.faults_ended || self.rng.below(2) == 0 { WAIT.as_millis() as u64 } else { 0 };
        let body = json!({ "owner": format!("lock{}-{}", self.index, self.releases), "ttl_ms": ttl_ms, "wait_ms": wait_ms });
        self.record(LockEvent::Requested);
        let path = format!("/v1/locks/{}", self.key);
        self.request(now, Method::PUT, &path, Some(body), Op::Acquire);
    }

    fn renew(&mut self, now: Instant) {
        let Some(grant) = &mut self.grant else { return };
        grant.next_renewal = Some(now.after(self.workload.ttl / 3));
        let (body, path) = (json!({ "token": grant.token }), format!("/v1/locks/{}", self.key));
        self.request(now, Method::POST, &path, Some(body), Op::Renew);
    }

    fn request(&mut self, now: Instant, method: Method, path: &str, body: Option<Value>, op: Op) {
        self.calls += 1;
        let call = CallId(self.calls);
        let body = body.map_or_else(Bytes::new, |body| body.to_string().into());
        let request = http::Request::builder().method(method).uri(path);
        let request = request.header("content-type", "application/json").body(body);
        let request = request.expect("the path is plain");
        self.in_flight.insert(call, (now.after(CALL_TIMEOUT), now, op));
        self.outputs.push_back(ClientOutput::Http { call, request });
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
        self.in_flight.clear();
        let jitter = self.rng.below(RECONNECT_DELAY.as_nanos() as u64);
        self.state =
            State::Down { retry: now.after(RECONNECT_DELAY + Duration::from_nanos(jitter)) };
    }

    fn reply(&mut self, now: Instant, call: CallId, response: &http::Response<Bytes>) {
        let Some((_, requested, op)) = self.in_flight.remove(&call) else { return };
        let body: Value = serde_json::from_slice(response.body()).unwrap_or(Value::Null);
        let token = body["token"].as_u64();
        match (op, response.status(), token) {
            (Op::Acquire, StatusCode::OK, Some(token)) => self.granted(now, requested, token),
            (Op::Renew, StatusCode::OK, Some(token)) => {
                let until = requested.after(self.workload.ttl);
                if let Some(grant) = self.grant.as_mut().filter(|grant| grant.token == token) {
                    grant.until = grant.until.max(until);
                    self.record(LockEvent::Renewed { token, until });
                }
            }
            (Op::Renew, StatusCode::CONFLICT, _) => {
                if let Some(grant) = self.grant.take() {
                    self.record(LockEvent::Lost { token: grant.token });
                }
            }
            // No other reply changes a lease.
            (Op::Acquire | Op::Renew | Op::Release, _, _) => {}
        }
    }

    fn granted(&mut self, now: Instant, requested: Instant, token: u64) {
        let until = requested.after(self.workload.ttl);
        self.record(LockEvent::Granted { token, until });
        self.must_acquire = false;
        let uses = Duration::from_nanos(self.rng.below(2 * self.workload.ttl.as_nanos() as u64));
        // Some clients hang for longer than their lease, without noticing.
        let is_hanging = !self.faults_ended && self.rng.below(4) == 0;
        let release_at = if self.faults_ended {
            now
        } else if is_hanging {
            until.after(self.workload.ttl)
        } else {
            now.after(uses)
        };
        let next_renewal = (!is_hanging).then(|| requested.after(self.workload.ttl / 3));
        self.grant = Some(Grant { token, until, next_write: now, next_renewal, release_at });
    }

    fn record(&mut self, event: LockEvent) {
        self.events.push_back(ClientEvent::Lock { key: self.key.clone(), event });
    }
}

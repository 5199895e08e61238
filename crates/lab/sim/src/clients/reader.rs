//! A client that reads configs over Trine's own API, each time with a named consistency level. It
//! changes its machine at random, whatever the answers are, and takes the log index of its session
//! along.

use crate::{
    clients::{
        grpc_connection::{CALL_TIMEOUT, ClientInput, ClientOutput},
        servers::Servers,
    },
    history::ClientEvent,
};
use base::{Consistency, Demand, Duration, Instant, Rng};
use bytes::Bytes;
use edge::{CallId, FRESHNESS_HEADERS, INDEX_HEADER, REASON_HEADER};
use serde_json::Value;
use std::collections::VecDeque;

const LEVELS: [&str; 8] = [
    "stale",
    "bounded(200ms)",
    "bounded(2s)",
    "session",
    "linearizable",
    "auto(2s,50ms)",
    "auto(400ms,10ms)",
    "auto(stale,100ms)",
];
/// The client changes its machine after one in this many reads.
const MOVES_EVERY: u64 = 8;
const RECONNECT_DELAY: Duration = Duration::from_millis(100);

/// A read with a named level, from the arrival of its request at a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LevelRead {
    pub key: String,
    pub demand: Demand,
    /// Greatest log index in the earlier answers to this client.
    pub seen: u64,
    pub arrived: Instant,
    /// `None` if the client gave up before the host answered.
    pub answer: Option<LevelResponse>,
}

/// The answer to a [`LevelRead`], with its freshness headers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LevelResponse {
    /// Time at which it left the host.
    pub at: Instant,
    pub result: LevelResult,
    pub level: Consistency,
    pub staleness: Option<Duration>,
    pub index: u64,
    pub has_reason: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LevelResult {
    /// The content; `None` if the config does not exist.
    Found(Option<String>),
    /// The node could not prove the floor.
    TooStale,
    /// The node is starting.
    Starting,
}

#[derive(Debug)]
enum State {
    Down,
    Connecting,
    Idle,
    Reading { key: String, demand: Demand, arrived: Option<Instant> },
    Ended,
}

#[derive(Debug)]
pub(crate) struct Reader {
    servers: Servers,
    rng: Rng,
    keys: Vec<String>,
    /// Mean time between two reads.
    pause: Duration,
    state: State,
    /// Time of the next action, or the timeout of the present one.
    due: Instant,
    call: CallId,
    seen: u64,
    faults_ended: bool,
    /// Number of levels that were met in a row since the faults ended.
    met: usize,
    outputs: VecDeque<ClientOutput>,
    events: VecDeque<ClientEvent>,
}

impl Reader {
    pub(crate) fn new(
        now: Instant,
        rng: Rng,
        servers: Servers,
        keys: Vec<String>,
        pause: Duration,
    ) -> Self {
        Self {
            servers,
            rng,
            keys,
            pause,
            state: State::Down,
            due: now,
            call: CallId(0),
            seen: 0,
            faults_ended: false,
            met: 0,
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
        (!matches!(self.state, State::Ended)).then_some(self.due)
    }

    /// From now on the client reads each level until it is met, and then ends.
    pub(crate) fn faults_ended(&mut self, _: Instant) {
        self.faults_ended = true;
    }

    pub(crate) fn die(&mut self, silent: bool) {
        if !silent {
            self.outputs.push_back(ClientOutput::Disconnect);
        }
        self.state = State::Ended;
    }

    pub(crate) fn unrecovered(&self) -> Option<String> {
        let level = LEVELS.get(self.met).filter(|_| self.faults_ended)?;
        Some(format!("a reader gets no answer with `{level}`; {:?}", self.state))
    }

    pub(crate) fn wake(&mut self, now: Instant) {
        match self.state {
            State::Ended => {}
            State::Down => {
                (self.state, self.due) = (State::Connecting, now.after(CALL_TIMEOUT));
                self.outputs.push_back(ClientOutput::Connect { machine: self.servers.current() });
            }
            State::Idle if self.met == LEVELS.len() => self.die(false),
            State::Idle if self.rng.below(MOVES_EVERY) > 0 => self.read(now),
            State::Idle | State::Connecting | State::Reading { .. } => {
                self.record(None);
                self.outputs.push_back(ClientOutput::Disconnect);
                self.next_machine(now);
            }
        }
    }

    pub(crate) fn receive(&mut self, now: Instant, input: ClientInput) {
        match (&self.state, input) {
            (State::Ended, _) => {}
            (State::Connecting, ClientInput::Connected) => self.read(now),
            (_, ClientInput::Closed) => self.next_machine(now),
            (State::Reading { .. }, ClientInput::Http { .. }) => {
                let pause = Duration::from_nanos(self.rng.below(2 * self.pause.as_nanos() as u64));
                (self.state, self.due) = (State::Idle, now.after(pause));
            }
            _ => {}
        }
    }

    /// The request has reached its host. Budgets count from here.
    pub(crate) fn arrived(&mut self, now: Instant, call: CallId) {
        if let State::Reading { arrived, .. } = &mut self.state
            && call == self.call
        {
            *arrived = Some(now);
        }
    }

    /// The answer leaves the host. Budget and staleness refer to this time.
    pub(crate) fn answered(
        &mut self,
        now: Instant,
        call: CallId,
        response: &http::Response<Bytes>,
    ) {
        if call != self.call {
            return;
        }
        let Some(answer) = parse_level_response(now, response) else {
            let what = format!("a read was answered with {response:?}");
            return self.events.push_back(ClientEvent::Contradiction(what));
        };
        let found = matches!(answer.result, LevelResult::Found(_)).then_some(answer.index);
        self.record(Some(answer));
        self.seen = self.seen.max(found.unwrap_or(0));
        self.met += usize::from(self.faults_ended && found.is_some());
    }

    fn read(&mut self, now: Instant) {
        let random = self.rng.below(LEVELS.len() as u64) as usize;
        let level = LEVELS.get(self.met).filter(|_| self.faults_ended).unwrap_or(&LEVELS[random]);
        let key = self.keys[self.rng.below(self.keys.len() as u64) as usize].clone();
        let request = http::Request::get(format!("/v1/configs/{key}?consistency={level}"));
        let request = request.header(INDEX_HEADER, self.seen).body(Bytes::new());
        self.call = CallId(self.call.0 + 1);
        let request = request.expect("the path is plain");
        self.outputs.push_back(ClientOutput::Http { call: self.call, request });
        let demand = level.parse().expect("a valid level");
        self.state = State::Reading { key, demand, arrived: None };
        self.due = now.after(CALL_TIMEOUT);
    }

    /// Records the present read, once, if it has reached a host.
    fn record(&mut self, answer: Option<LevelResponse>) {
        if let State::Reading { key, demand, arrived } = &mut self.state
            && let Some(arrived) = arrived.take()
        {
            let (key, demand, seen) = (key.clone(), *demand, self.seen);
            let read = LevelRead { key, demand, seen, arrived, answer };
            self.events.push_back(ClientEvent::LevelRead(Box::new(read)));
        }
    }

    fn next_machine(&mut self, now: Instant) {
        self.servers.next();
        (self.state, self.due) = (State::Down, now.after(RECONNECT_DELAY));
    }
}

/// `None` if the response lacks a header, or is an error that no read should get. Reads the
/// response to a read of `/v1/configs/…`. `None` if it is neither data nor a refusal for lack of
/// freshness.
#[must_use]
pub fn parse_level_response(
    at: Instant,
    response: &http::Response<Bytes>,
) -> Option<LevelResponse> {
    let header = |name| response.headers().get(name)?.to_str().ok();
    let [level, staleness, index, _] = FRESHNESS_HEADERS.map(header);
    let body: Value = serde_json::from_slice(response.body()).ok()?;
    let result = match (response.status().as_u16(), body["code"].as_str()) {
        (200, _) => LevelResult::Found(Some(body["content"].as_str()?.to_owned())),
        (404, _) => LevelResult::Found(None),
        (503, Some("too-stale")) => LevelResult::TooStale,
        (503, Some("starting")) => LevelResult::Starting,
        (_, _) => return None,
    };
    Some(LevelResponse {
        at,
        result,
        level: level?.parse().ok()?,
        staleness: staleness?.parse().ok().map(Duration::from_millis),
        index: index?.parse().ok()?,
        has_reason: header(REASON_HEADER).is_some(),
    })
}

//! Tests that run a script of inputs and compare the exact transcript of the session's outputs.
//!
//! Each line of a script is one command. A line that starts with `#` is a comment.
//!
//! These commands send an input to the session:
//!
//! * `http METHOD TARGET [header=value …] [| body]`, `unary TYPE JSON`: a client request.
//! * `node-read USER TARGET`: a read that another node has forwarded.
//! * `open`, `stream TYPE JSON`, `closed`: the client opens its gRPC stream, sends a payload on it,
//!   or ends it. `setup` opens the stream and completes the connection setup.
//! * `drop CALL`: the client abandons a call.
//! * `answer ID REPLY`: the node replies to a request of the session.
//! * `push …`, `notify …`: a service or a config has changed.
//! * `exists KEY`, `gone KEY`: a config was created or removed.
//! * `wait MS`: advances the clock and wakes the session.
//! * `drain`: the node begins to shut down.
//!
//! Further commands set the content of the views: `service …`, `config …`, `gray RULE …`,
//! `state …`, `user …`, `namespace ID`, `floor LEVEL`, `restored yes|no`. `RULE` is
//! `beta:ADDRESSES`, `tag:TAG` or `labels:NAME/PRIORITY/EXPRESSION`; the arguments after it are the
//! same as for `config`.
//!
//! `members STATE[*][-] …` sets the members, starting with this node as n1. `*` marks the leader,
//! `-` a member without a known address for clients.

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
mod harness;
mod http_v2;
mod http_v3;
mod lists;
mod locks;
mod members;
mod moving;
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
use archive::{Archive, pack};
use base::{Consistency, Duration, Freshness, HybridTime, LogIndex, NodeId, Now, RequestId};
use bytes::Bytes;
use config::{ConfigKey, Entry};
use edge::{
    CallId, ConnectedClient, Format, Health, HealthCheck, HealthState, HostPort, Login, NodePhase,
    Notification, Page, ServerInfo, Session as _, SessionEvent, Unavailable, Views,
};
use harness::*;
use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    fmt::Write,
    sync::Arc,
};

/// Session under test, with its views and its clock.
struct TestSession {
    session: Session,
    views: TestViews,
    now: Now,
    calls: u64,
    outputs: VecDeque<Output>,
    /// The session's ids of the requests in the transcript, which leaves out the heavy steps.
    request_ids: Vec<RequestId>,
    /// Whether the client has begun a fuzzy watch, the only light operation that reads a table.
    has_watched: bool,
}

fn facts(login: Login) -> NacosFacts {
    NacosFacts {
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
        Self {
            session,
            views: TestViews::new(),
            now: BEGIN,
            calls: 0,
            outputs: VecDeque::new(),
            request_ids: Vec::new(),
            has_watched: false,
        }
    }

    /// Heavy steps and attempts with a remembered password are answered here, and do not appear in
    /// the output.
    fn step(&mut self, input: impl Into<Input>) {
        let mut input = input.into();
        if let Input::Event(SessionEvent::Reply { id, .. }) = &mut input {
            let known = self.request_ids.get((id.0 as usize).wrapping_sub(1));
            *id = known.copied().unwrap_or(RequestId(u64::MAX));
        }
        self.step_session(input);
        while let Some(mut output) = self.session.poll() {
            if let Output::Request { id, request, .. } = &mut output {
                if let edge::Request::Host(edge::HostRequest::HeavyStep(step)) = request {
                    step.run(self.now, &self.views);
                    let reply = edge::HostReply::Stepped.into();
                    self.step_session(SessionEvent::Reply { id: *id, reply }.into());
                    continue;
                }
                self.request_ids.push(*id);
                if let edge::Request::Access(access::Request::Attempt(attempt)) = request
                    && self.views.is_verified(attempt.password)
                {
                    let reply = edge::Reply::Access(access::Reply::KnownRight);
                    self.step_session(SessionEvent::Reply { id: *id, reply }.into());
                    continue;
                }
                *id = RequestId(self.request_ids.len() as u64);
                self.has_watched |= matches!(
                    request,
                    edge::Request::Naming(::naming::Request::Watch { .. })
                        | edge::Request::Config(config::Request::Watch { .. })
                );
            }
            self.outputs.push_back(output);
        }
    }

    fn step_session(&mut self, input: Input) {
        self.views.scans.set(0);
        self.session.step(self.now, &self.views, input);
        let may_run = self.has_watched || self.views.scans.get() == 0;
        assert!(may_run, "a route that reads a whole table must be heavy");
    }

    fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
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
            "node-read" => {
                let (user, uri) = rest.split_once(' ').unwrap();
                let principal = access::Principal::User(user.into());
                let read =
                    edge::NodeRead { uri: uri.into(), principal, seen: LogIndex(0), address: None };
                let call = self.next_call();
                self.step(Input::NodeRead { call, read });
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
                while self.poll().is_some() {}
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
                        NodePhase::Ready
                    }
                    "starting" => NodePhase::Starting,
                    "ready" => NodePhase::Ready,
                    _ => NodePhase::Draining,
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
            "floor" => {
                let floor = access::ConfigConsistency::of(rest.parse().unwrap()).unwrap();
                self.views.access.config_consistency.insert("public".into(), floor);
            }
            "restored" => self.views.is_restored = rest == "yes",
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

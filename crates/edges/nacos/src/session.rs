//! One client connection: creates a `Call` for each request, sends pushes on the stream, and
//! detects silent clients.

pub(crate) mod admission;
pub(crate) mod call;
pub(crate) mod client;
pub(crate) mod config_listeners;
pub(crate) mod credential;
pub(crate) mod fuzzy_watch;
mod instances;
pub(crate) mod liveness;
pub(crate) mod lock_waits;
mod logins;
pub(crate) mod moving;
mod revocation;
pub(crate) mod setup;
pub(crate) mod slow_sdks;
pub(crate) mod subscriptions;

use crate::{
    Input, Metric, NacosFacts, Output, Payload, PushKind,
    operation::{Context, End, Next, Start, Step, detached::ClientAccess},
    routes::{self, grpc},
    session::{
        call::{Call, CallState, ReadOptions},
        client::Client,
        credential::Credential,
        liveness::{Liveness, LivenessAction},
        setup::Setup,
    },
    wire::{
        error::ApiError,
        form::Form,
        request_json::RequestJson,
        response::{self, Envelope, Response, Transport},
    },
};
use access::Principal;
use base::{Consistency, Duration, Instant, LogIndex, Now, RequestId};
use bytes::Bytes;
use config::ConfigKey;
use edge::{
    CallId, ConnectedClient, Login, NodePhase, NodeRead, Notification, SessionEvent, Views,
};
use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
};

/// Maximum time that a request waits for the setup of its connection. The client sends the setup
/// first, but on another gRPC stream, so the request can overtake it. Without waiting, the request
/// would fail with error 301, and the SDK would reconnect.
pub const SETUP_WAIT: Duration = Duration::from_millis(300);

/// Request that waits for the setup of its connection.
#[derive(Debug)]
struct Early {
    due: Instant,
    call: CallId,
    forwarded: Option<IpAddr>,
    payload: Payload,
}

#[derive(Debug)]
pub struct Session {
    facts: NacosFacts,
    /// Connection id that SDKs see.
    name: String,
    /// Wall time at which the connection was accepted.
    since_ms: u64,
    /// Highest log index that an HTTP response on this connection has reported to the client.
    seen: LogIndex,
    client: Client,
    liveness: Liveness,
    /// Unanswered calls. They are boxed, because a `BTreeMap` node reserves space for eleven
    /// entries and most connections have only one call.
    calls: BTreeMap<CallId, Box<Call>>,
    /// Unanswered requests to the node, with the call that sent them; `None` if no call waits for
    /// the reply.
    pending_requests: BTreeMap<RequestId, Option<CallId>>,
    last_request: RequestId,
    /// Requests that arrived after the stream was opened but before the `ConnectionSetupRequest`,
    /// oldest first.
    early: Vec<Early>,
    outputs: VecDeque<Output>,
    metrics: Vec<Metric>,
    closed: bool,
}

impl Session {
    #[must_use]
    pub fn new(now: Now, facts: NacosFacts) -> Self {
        let (ip, port) = (facts.remote.ip().to_canonical(), facts.remote.port());
        Self {
            name: format!("{}_{ip}_{port}", now.unix_ms),
            since_ms: now.unix_ms,
            seen: LogIndex(0),
            facts,
            client: Client::default(),
            liveness: Liveness::new(now.instant),
            calls: BTreeMap::new(),
            pending_requests: BTreeMap::new(),
            last_request: RequestId(0),
            early: Vec::new(),
            outputs: VecDeque::new(),
            metrics: Vec::new(),
            closed: false,
        }
    }
}

impl edge::Session for Session {
    type Input = Input;
    type Output = Output;

    /// Processes one input. Does nothing after `Output::Close`.
    fn step(&mut self, now: Now, views: &impl Views, input: Input) {
        if self.closed {
            return;
        }
        match input {
            Input::Http { call, forwarded, request } => {
                self.http(now, views, call, forwarded, &request, None);
            }
            Input::NodeRead { call, read } => self.node_read(now, views, call, read),
            Input::Unary { call, forwarded, payload } => {
                self.record_activity(now);
                if self.may_wait(&payload) {
                    let due = now.instant.after(SETUP_WAIT);
                    self.early.push(Early { due, call, forwarded, payload });
                } else {
                    self.unary(now, views, call, forwarded, &payload);
                }
            }
            Input::StreamOpened => {
                self.client.streams = self.client.streams.saturating_add(1);
                self.client.subscriptions.restart();
                self.client.listening.restart();
                self.client.watched_services.restart();
                self.client.watched_configs.restart();
            }
            Input::StreamPayload(payload) => {
                self.stream(now, &payload);
                if self.client.registered {
                    self.admit(now, views, Instant::from_nanos(u64::MAX));
                }
            }
            Input::StreamClosed => {
                // Closes the connection only if no stream remains, because the client may have
                // replaced the ended stream with a new one.
                self.client.streams = self.client.streams.saturating_sub(1);
                if self.client.registered && !self.client.is_streaming() {
                    self.close("the client ended its stream");
                }
            }
            Input::Move(to) => {
                if self.connected().is_some() {
                    self.reset(views, to);
                }
            }
            Input::Close => self.expel("an administrator has closed it"),
            Input::Event(event) => self.event(now, views, event),
        }
        self.process_due(now, views);
    }

    fn poll(&mut self) -> Option<Output> {
        let output = self.outputs.pop_front();
        if output.is_none() {
            self.outputs = VecDeque::new(); // releases memory, because most connections are usually idle
        }
        output
    }

    fn deadline(&self) -> Option<Instant> {
        if self.closed {
            return None;
        }
        let held = self.calls.values().filter_map(|call| call.due).min();
        let held = [held, self.early.first().map(|early| early.due)].into_iter().flatten().min();
        if !self.client.registered {
            return held;
        }
        let streamed = if self.client.is_streaming() && !self.client.is_muted {
            let pushed = self.client.subscriptions.deadline();
            let listened = self.client.listening.deadline();
            let services = self.client.watched_services.deadline();
            let configs = self.client.watched_configs.deadline();
            let locks = self.client.lock_waits.deadline();
            [pushed, listened, services, configs, locks].into_iter().flatten().min()
        } else {
            None
        };
        [held, streamed, Some(self.liveness.deadline(self.calls.len()))].into_iter().flatten().min()
    }
}

impl Session {
    /// Removes and returns the `Metric` events recorded so far. Call this after each step.
    pub fn drain_metrics(&mut self) -> impl Iterator<Item = Metric> + '_ {
        self.metrics.drain(..)
    }

    /// Number of unconfirmed pushes and notifications on the stream.
    #[must_use]
    pub fn in_flight_len(&self) -> usize {
        self.client.subscriptions.in_flight_len() + self.client.listening.in_flight_len()
    }

    fn event(&mut self, now: Now, views: &impl Views, event: SessionEvent) {
        match event {
            SessionEvent::Reply { id, reply } => self.reply(now, views, id, reply),
            SessionEvent::Notification(notification) => self.notify(now, views, notification),
            SessionEvent::Dropped(call) => {
                self.early.retain(|early| early.call != call);
                if let Some(mut call) = self.calls.remove(&call) {
                    self.release(&mut call);
                }
            }
            SessionEvent::Drain => self.drain(now, views),
            SessionEvent::AccessChanged | SessionEvent::Wake => {}
        }
    }

    fn notify(&mut self, now: Now, views: &impl Views, notification: Notification) {
        match notification {
            Notification::Service { clusters, view } => {
                self.client.subscriptions.set_unsent(clusters, view);
            }
            Notification::ServiceExistence(service) => {
                let exists = views
                    .service(&service)
                    .is_some_and(|view| fuzzy_watch::exists_for_watchers(&view));
                self.client.watched_services.record_change(&service, exists);
            }
            Notification::Config { listener: 0, key } => self.client.listening.record_change(&key),
            Notification::Config { listener, key } => {
                self.end_poll(now, views, CallId(listener - 1), &[key]);
            }
            Notification::ConfigExistence { key, exists } => {
                self.client.watched_configs.record_change(&key, exists);
            }
        }
    }

    fn http(
        &mut self,
        now: Now,
        views: &impl Views,
        call: CallId,
        forwarded: Option<IpAddr>,
        request: &http::Request<Bytes>,
        of_node: Option<Principal>,
    ) {
        self.record_activity(now);
        let path = request.uri().path();
        let config = ["/nacos/v1/cs/", "/nacos/v2/cs/"].iter().any(|cs| path.starts_with(cs));
        let envelope = Envelope::of(request.method(), path);
        let transport = Transport::Http { path: path.to_owned(), config, envelope };
        let status = views.switches().status;
        let parsed = routes::check_size(request, &self.facts.limits)
            .and_then(|()| routes::check_status(status, request.method(), path))
            .and_then(|()| Form::read(request))
            .and_then(|form| {
                let operation = routes::route(request.method(), path, &form)?;
                Ok((operation, routes::read_options(request.method(), &form)?, form))
            });
        match parsed {
            Ok((operation, reader, form)) => {
                let tag = form.header(setup::TAG_LABEL).map(Into::into);
                let seen = self.seen.max(reader.seen);
                let reader = ReadOptions { seen, ..reader };
                let credential =
                    of_node.map_or_else(|| Credential::from_form(&form), Credential::OfNode);
                let (mut record, start) =
                    Call::new(call, transport, operation, credential, forwarded, tag, reader);
                if self.facts.login == Login::Warn {
                    let agent = form.header("user-agent").or_else(|| form.header("client-version"));
                    record.state.agent = agent.unwrap_or_default().into();
                }
                self.begin(now, views, record, start);
            }
            Err(fault) => self.refuse(now, call, &transport, &fault),
        }
    }

    fn node_read(&mut self, now: Now, views: &impl Views, call: CallId, read: NodeRead) {
        match http::Request::get(&*read.uri).body(Bytes::new()) {
            Ok(request) => self.http(now, views, call, None, &request, Some(read.principal)),
            Err(error) => {
                let text = format!("the other node sent an invalid path: {error}");
                let response = response::http(http::StatusCode::BAD_REQUEST, None, text);
                self.send(call, Principal::Anonymous, Response::Http(response));
            }
        }
    }

    /// Whether a request should wait because the setup of its connection is expected soon.
    fn may_wait(&self, payload: &Payload) -> bool {
        self.client.is_streaming()
            && !self.client.registered
            && self.early.len() < self.facts.limits.calls_max
            && grpc::kind(payload) != "ServerCheckRequest"
    }

    /// Processes those requests in `early` whose wait for the setup ends at or before `until`.
    fn admit(&mut self, now: Now, views: &impl Views, until: Instant) {
        let waited = self.early.iter().take_while(|early| early.due <= until).count();
        for early in self.early.drain(..waited).collect::<Vec<_>>() {
            self.unary(now, views, early.call, early.forwarded, &early.payload);
        }
        self.early.shrink_to_fit();
    }

    fn unary(
        &mut self,
        now: Now,
        views: &impl Views,
        call: CallId,
        forwarded: Option<IpAddr>,
        payload: &Payload,
    ) {
        let (kind, mut json) = (grpc::kind(payload), RequestJson::of(payload));
        if kind == "ServerCheckRequest" {
            let request_id = json.into_request_id().unwrap_or_default();
            let transport = Transport::Grpc { request_id, response: "ServerCheckResponse" };
            let rendered = match views.state() {
                // A draining node also answers with the "starting" error (code 300), because this
                // code makes the SDK try another node or retry later.
                NodePhase::Starting | NodePhase::Draining => {
                    transport.error_response(&ApiError::starting(), now.unix_ms)
                }
                NodePhase::Ready => setup::server_check(&transport, &self.name),
            };
            return self.send(call, Principal::Anonymous, rendered);
        }
        self.liveness.record_call();
        let route = grpc::route(kind, &mut json, self.client.registered);
        let request_id = json.into_request_id().unwrap_or_default();
        match route {
            Err(fault) => {
                let transport = Transport::Grpc { request_id, response: "ErrorResponse" };
                self.refuse(now, call, &transport, &fault);
            }
            Ok(parsed) => {
                let transport = Transport::Grpc { request_id, response: parsed.response };
                match parsed.operation {
                    Ok(operation) => {
                        let credential = Credential::from_payload(payload);
                        let tag = grpc::header(payload, setup::TAG_LABEL).map(Into::into);
                        let reader = ReadOptions::default();
                        let (record, start) = Call::new(
                            call, transport, operation, credential, forwarded, tag, reader,
                        );
                        self.begin(now, views, record, start);
                    }
                    Err(fault) => self.refuse(now, call, &transport, &fault),
                }
            }
        }
    }

    fn stream(&mut self, now: Now, payload: &Payload) {
        if grpc::kind(payload) == "ConnectionSetupRequest" {
            if prost::Message::encoded_len(payload) > setup::SETUP_BYTES_MAX {
                self.metrics.push(Metric::Rejected(crate::limits::SETUP_SIZE));
                return self.close("the connection setup is longer than 8 KiB");
            }
            match Setup::read(payload) {
                Ok(setup) => self.set_up(now, setup),
                Err(_) => return self.close("the connection setup cannot be read"),
            }
        } else if let Ok(Some(id)) = RequestJson::of(payload).into_request_id()
            && let Ok(request) = id.parse()
        {
            // Any payload that carries the id of a server request counts as its confirmation,
            // because some SDKs answer with the wrong message type.
            if let Some(waited) = self.client.listening.acknowledge(now.instant, request) {
                self.metrics.push(Metric::Acknowledged { plane: PushKind::Config, waited });
            }
            self.client.watched_services.acknowledge(request);
            self.client.watched_configs.acknowledge(request);
            let acknowledged = self.client.subscriptions.acknowledge(now.instant, request);
            if let Some((output, waited)) = acknowledged {
                self.metrics.push(Metric::Acknowledged { plane: PushKind::Registry, waited });
                self.outputs.push_back(output);
            }
        }
        self.record_activity(now);
    }

    fn set_up(&mut self, now: Now, setup: Setup) {
        let first = !self.client.registered;
        self.client.registered = true;
        self.client.agent = setup.agent.clone();
        self.client.application = setup.application;
        self.client.address = setup.address;
        self.client.tag = setup.tag;
        self.client.labels = setup.labels;
        if first {
            self.liveness.record_activity(now.instant);
            if slow_sdks::is_slow_to_register_again(&setup.agent) {
                self.liveness.expect_call(now.instant);
            }
            self.outputs.push_back(Output::Opened { agent: setup.agent });
        }
        self.set_ends_locks(setup.is_for_locks);
        if setup.wants_abilities {
            let request = self.client.next_request();
            self.outputs.push_back(Output::Stream(setup::abilities(request)));
        }
    }

    fn send_lock_requests(&mut self) {
        while let Some(request) = self.client.lock_waits.next_request(self.last_request.next()) {
            self.ask(None, edge::Request::Lock(request));
        }
    }

    fn set_ends_locks(&mut self, ends: bool) {
        if std::mem::replace(&mut self.client.ends_locks, ends) != ends {
            self.ask(None, edge::Request::Lock(lock::Request::EndWithConnection(ends)));
        }
    }

    fn record_activity(&mut self, now: Now) {
        if self.liveness.record_activity(now.instant) && self.client.registered {
            self.outputs.push_back(Output::Activity);
        }
    }

    fn begin(&mut self, now: Now, views: &impl Views, call: Box<Call>, start: Start) {
        if self.calls.len() >= self.facts.limits.calls_max {
            let fault = ApiError::from(edge::Unavailable::Overloaded).at_limit(edge::limits::CALLS);
            return self.refuse(now, call.state.id, &call.transport, &fault);
        }
        self.run(now, views, call, |context| admission::begin(context, start));
    }

    /// Runs one step of a call, and does what the step asks for.
    fn run(
        &mut self,
        now: Now,
        views: &impl Views,
        mut call: Box<Call>,
        step: impl FnOnce(&mut Context<'_>) -> Next,
    ) {
        let (id, Call { transport, state, .. }) = (call.state.id, &mut *call);
        let (facts, client) = (&self.facts, ClientAccess::of(&mut self.client));
        let next = step(&mut Context { views, now, facts, transport, call: state, client });
        self.metrics.extend(call.state.admitted.take().map(Metric::Admitted));
        self.metrics.extend(call.take_login(&self.facts));
        if let Some(subscription) = self.client.udp.take() {
            self.outputs.push_back(Output::SubscribeUdp(subscription));
        }
        self.send_lock_requests();
        match next {
            Ok(Step::Ask(request, suspended)) => {
                self.ask(Some(&call.state), request);
                call.suspended = Some(suspended);
            }
            Ok(Step::Done(End::Hold(due))) => call.due = Some(due),
            Ok(Step::Done(End::Respond(response))) => {
                return self.finish(now, views, &mut call, Ok(response));
            }
            Err(fault) => return self.finish(now, views, &mut call, Err(fault)),
        }
        self.calls.insert(id, call);
    }

    /// Answers a long poll with its changed configs. Ignores other calls, and those that have
    /// ended.
    fn end_poll(&mut self, now: Now, views: &impl Views, id: CallId, changed: &[ConfigKey]) {
        if let Some(poll) = self.calls.get_mut(&id).and_then(|call| call.state.poll.take())
            && let Some(mut call) = self.calls.remove(&id)
        {
            // A client that has lost its access learns nothing. It polls again, and that poll is
            // checked as usual.
            let is_hidden = !changed.is_empty() && !call.state.is_still_allowed(now, views);
            let changed = if is_hidden { &[] } else { changed };
            self.finish(now, views, &mut call, Ok(poll.response(changed)));
        }
    }

    fn finish(
        &mut self,
        now: Now,
        views: &impl Views,
        call: &mut Call,
        result: Result<Response, ApiError>,
    ) {
        let Call { transport, state, .. } = &*call;
        match result.and_then(|response| self.complete(now, views, call, response)) {
            Ok(response) => self.send(state.id, state.principal.clone(), response),
            Err(fault) => {
                self.metrics.extend(fault.limit.map(Metric::Rejected));
                let mut response = transport.error_response(&fault, now.unix_ms);
                if let Some(fresh) = state.freshness.filter(|fresh| fresh.unconfirmed.is_some()) {
                    response.add_freshness(&fresh);
                }
                self.send(state.id, state.principal.clone(), response);
                self.metrics.extend(fault.denial.map(|why| Metric::Denied {
                    request: state.denied_request(&self.facts, transport, why),
                    needed: state.guard.right().describe(),
                    instances: state.registered_instances(),
                }));
            }
        }
        self.release(call);
    }

    /// Adds envelope and headers to a response, and counts it against the output budget.
    fn complete(
        &mut self,
        now: Now,
        views: &impl Views,
        call: &Call,
        response: Response,
    ) -> Result<Response, ApiError> {
        let (mut response, call) = (call.wrap(response, now), &call.state);
        if !call.count_output(views, response.body_mut()) {
            return Err(ApiError::no_room());
        }
        match (&mut response, &call.freshness) {
            (Response::Http(response), _) => self.stamp(now, views, call, response),
            (Response::Grpc(_), Some(fresh)) if call.is_staler_than_default() => {
                response.add_freshness(fresh);
            }
            (Response::Grpc(_), _) => {}
        }
        Ok(response)
    }

    /// Adds Trine's headers to a response. The headers of a read report how fresh the data is. The
    /// headers of a write report a log index at which the write is visible.
    fn stamp(
        &mut self,
        now: Now,
        views: &impl Views,
        call: &CallState,
        response: &mut http::Response<Bytes>,
    ) {
        if let Some(fresh) = &call.freshness {
            edge::add_freshness(response.headers_mut(), fresh);
            self.seen = self.seen.max(fresh.applied);
        } else if call.may_have_written()
            && let Some(here) = views.freshness(now, Consistency::Stale, LogIndex(0))
        {
            edge::add_log_index(response.headers_mut(), &here);
            self.seen = self.seen.max(here.applied);
        }
    }

    fn ask(&mut self, call: Option<&CallState>, request: edge::Request) {
        self.last_request = self.last_request.next();
        self.pending_requests.insert(self.last_request, call.map(|call| call.id));
        let authorization = call.and_then(|call| call.authorization.clone());
        let audit = call.and_then(|call| {
            let address = call.client_ip(&self.facts);
            request.audit_event(call.principal.name(), address, call.guard.right())
        });
        let id = self.last_request;
        if let edge::Request::Naming(request) = &request {
            self.client.instances.note_request(id, request);
        }
        self.outputs.push_back(Output::Request { id, request, authorization, audit });
    }

    fn reply(&mut self, now: Now, views: &impl Views, id: RequestId, reply: edge::Reply) {
        let has_succeeded = self
            .client
            .instances
            .note_reply(id, &reply, |key| Some(views.service(key)?.key.clone()));
        match self.pending_requests.remove(&id) {
            Some(Some(call)) => {
                // The call may have ended meanwhile.
                if let Some(mut call) = self.calls.remove(&call) {
                    let step = call.suspended.take().expect("a call has one request at a time");
                    self.run(now, views, call, |context| step.resume(context, reply));
                }
            }
            Some(None) if !has_succeeded => {
                self.close("its forbidden instances could not be removed")
            }
            Some(None) => self.client.lock_waits.record_reply(now.instant, id, &reply),
            None => {}
        }
    }

    fn release(&mut self, call: &mut Call) {
        if let Some(request) = call.state.release.take() {
            self.ask(None, edge::Request::Config(request));
        }
    }

    fn refuse(&mut self, now: Now, call: CallId, transport: &Transport, fault: &ApiError) {
        self.metrics.extend(fault.limit.map(Metric::Rejected));
        self.send(call, Principal::Anonymous, transport.error_response(fault, now.unix_ms));
    }

    fn send(&mut self, call: CallId, principal: Principal, rendered: Response) {
        self.outputs.push_back(match rendered {
            Response::Http(response) => Output::Http { call, response, principal },
            Response::Grpc(payload) => Output::Unary { call, payload, principal },
        });
    }

    fn close(&mut self, why: &'static str) {
        self.closed = true;
        self.outputs.push_back(Output::Close(why));
    }

    fn drain(&mut self, now: Now, views: &impl Views) {
        let held: Vec<CallId> =
            self.calls.iter().filter(|(_, call)| call.due.is_some()).map(|(id, _)| *id).collect();
        for call in held {
            self.end_poll(now, views, call, &[]);
        }
        self.send_away(now.instant, views);
    }

    /// Addresses of the clients that have a long poll running on this connection. If the connection
    /// comes from a proxy, there can be several clients.
    pub fn polling_clients(&self) -> impl Iterator<Item = IpAddr> + '_ {
        let polls = self.calls.values().filter(|call| call.state.poll.is_some());
        polls.map(|call| call.state.client_ip(&self.facts))
    }

    /// Description of the client; `None` unless it has a stream and completed its setup.
    #[must_use]
    pub fn connected(&self) -> Option<ConnectedClient> {
        (self.client.registered && self.client.is_streaming()).then(|| ConnectedClient {
            connection: self.facts.connection,
            name: self.name.clone(),
            agent: self.client.agent.clone(),
            application: self.client.application.clone(),
            remote: self.facts.remote,
            local: self.facts.local,
            since_ms: self.since_ms,
            users: self.client.logins.users().cloned().collect(),
            instances: self.client.instances.all().clone(),
        })
    }

    /// Handles everything that is due, and sends all payloads that can be sent now.
    fn process_due(&mut self, now: Now, views: &impl Views) {
        let due: Vec<CallId> = self
            .calls
            .iter()
            .filter(|(_, call)| call.due.is_some_and(|due| due <= now.instant))
            .map(|(id, _)| *id)
            .collect();
        for call in due {
            self.end_poll(now, views, call, &[]);
        }
        self.admit(now, views, now.instant);
        if !self.client.registered || self.closed {
            return;
        }
        self.client.is_muted = !self.review_access(now, views);
        if self.closed {
            return;
        }
        match self.liveness.check(now.instant, self.calls.len()) {
            LivenessAction::None => {}
            LivenessAction::SendDetection => {
                if self.client.is_streaming() {
                    let request = self.client.next_request();
                    self.outputs.push_back(Output::Stream(setup::detection(request)));
                }
            }
            LivenessAction::Close(why) => return self.close(why),
            LivenessAction::Release => {
                self.outputs.push_back(Output::StreamSucceeded);
                return self.close("abandoned: no call since the setup");
            }
        }
        if self.client.is_streaming() && !self.client.is_muted {
            for payload in self.client.sendable(now, views) {
                self.outputs.push_back(Output::Stream(payload));
            }
            self.send_lock_requests();
            let Client { subscriptions, listening, .. } = &mut self.client;
            for (plane, lost) in [
                (PushKind::Registry, &mut subscriptions.lost_count),
                (PushKind::Config, &mut listening.lost_count),
            ] {
                for _ in 0..std::mem::take(lost) {
                    self.metrics.push(Metric::Unacknowledged(plane));
                }
            }
        }
    }
}

//! State machine of one HTTP connection.

mod node_reads;
mod streams;
mod tasks;

use crate::{
    ConsoleFacts, Input, Output,
    auth::{self, Identity},
    condition,
    op::{
        cache::{Cache, choice},
        node::node_read,
    },
    operation::{Api, Context, Done, HttpRequest, HttpResponse, Next, Plan, Start, Step, relay},
    params::Params,
    problem::Problem,
    review::{self, ReviewChoice},
    route,
    stream::Stream,
};
use access::{Action, Authorization, DeniedRequest, Principal};
use base::{Consistency, Demand, Duration, Freshness, Instant, Limit, LogIndex, Now, RequestId};
use bytes::Bytes;
use edge::{
    Admission, CallId, Caller, Condition, Cost, Edge, INDEX_HEADER, Login, NodePhase, NodeRead,
    NotAdmitted, Notification, Requirement, Right, SessionEvent, Suspended, Unavailable, Views,
    ask::{self, Ask},
};
use http::{HeaderMap, Request, Response, header};
use naming::ServiceKey;
use std::{
    cell::Cell,
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// Maximum number of calls per connection that wait for a reply. Further ones are refused with 503.
pub const CALLS_MAX: usize = 128;
/// Maximum number of streams per connection. Further ones are refused with 429.
pub const STREAMS_MAX: usize = 64;

/// State of one connection to the HTTP API.
#[derive(Debug)]
pub struct Session {
    pub(crate) facts: ConsoleFacts,
    last_id: RequestId,
    /// Whether the connection is registered at the node.
    opened: bool,
    pub(crate) draining: bool,
    pending: BTreeMap<RequestId, PendingReply>,
    /// Reference count of each service subscription: the number of calls and streams that use it.
    /// The session unsubscribes when the count reaches 0.
    pub(crate) subscriptions: BTreeMap<ServiceKey, usize>,
    pub(crate) streams: BTreeMap<CallId, Stream>,
    pub(crate) outputs: VecDeque<Output>,
    /// Time of the newest input.
    now: Now,
    /// Greatest log index in any response so far.
    seen: LogIndex,
    /// Limit that caused the refusal of a request. Kept until the host reads it.
    pub(crate) rejected: Option<Limit>,
    /// Set if this session answers a read that another node has forwarded. The text names the
    /// request and the node for error responses, such as `GET /v1/status on n1`. The response must
    /// then fit into a message between nodes (`NODE_RESPONSE_BYTES_MAX`).
    answered_read: Option<String>,
    /// Denied requests, until the host reads them.
    denied: Vec<(DeniedRequest, String)>,
    /// Successful logins, until the host reads them.
    logins: Vec<audit::Event>,
}

/// Reason why the session waits for a reply of the node.
#[derive(Debug)]
pub(crate) enum PendingReply {
    /// Call that waits for fresh views.
    Freshness(Box<Call>, Start),
    /// Call whose operation has sent the request.
    Operation(Box<Call>, Suspended<Api>),
    /// The task of the stream with this id has sent the request.
    Task(CallId),
    /// A request that ends a subscription, or the last one of a heavy call that was dropped. Its
    /// reply is ignored.
    Ignored,
}

/// Received request.
struct Received {
    call: CallId,
    /// IP address of the client, without a port.
    address: Arc<str>,
    request: Request<Bytes>,
    /// For a read that another node has forwarded: the client, and the log index that the client
    /// has seen.
    of_node: Option<(Principal, LogIndex)>,
}

/// The route and the client of a request.
struct Identified {
    route: &'static route::Route,
    /// The parts of the path at the `{}` of the route.
    segments: Vec<String>,
    identity: Identity,
    /// Log index that the client has seen so far.
    seen: LogIndex,
}

#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) id: CallId,
    /// Request and node for problem reports: `GET /v1/status on n1`.
    pub(crate) location: String,
    /// IP address of the client, without a port.
    address: Arc<str>,
    pub(crate) token: Option<Arc<str>>,
    pub(crate) principal: Principal,
    /// Set for the write of a user.
    authorization: Option<Authorization>,
    pub(crate) requirement: Requirement,
    /// See [`Context::cache`].
    cache: Option<Cache>,
    cost: Cost,
    review: Option<ReviewChoice>,
    /// The conditions for the call's first write, until that is sent.
    conditions: Vec<Condition>,
    pub(crate) freshness: Option<Freshness>,

    /// Log index that the client has seen so far.
    seen: LogIndex,
    /// Whether the method of the request is one that can change data.
    may_write: bool,

    /// Service that the call has subscribed to. If the call becomes a stream, the stream takes over
    /// the subscription.
    pub(crate) subscribed: Option<ServiceKey>,
    /// Whether the client no longer waits for the response. A light operation still continues,
    /// for example to count a wrong password.
    pub(crate) dropped: bool,
}

impl Session {
    /// Creates a session for a new connection.
    #[must_use]
    pub fn new(facts: ConsoleFacts) -> Self {
        Self {
            facts,
            last_id: RequestId(0),
            opened: false,
            draining: false,
            pending: BTreeMap::new(),
            subscriptions: BTreeMap::new(),
            streams: BTreeMap::new(),
            outputs: VecDeque::new(),
            now: Now::START,
            seen: LogIndex(0),
            rejected: None,
            answered_read: None,
            denied: Vec::new(),
            logins: Vec::new(),
        }
    }
}

impl edge::Session for Session {
    type Input = Input;
    type Output = Output;

    fn step(&mut self, now: Now, views: &impl Views, input: Input) {
        self.now = now;
        match input {
            Input::Http { call, forwarded, request } => {
                let ip = forwarded.unwrap_or(self.facts.remote.ip()).to_canonical();
                let address = ip.to_string().into();
                self.request(now, views, Received { call, address, request, of_node: None });
            }
            Input::NodeRead { call, read } => self.node_read(now, views, call, read),
            Input::NodeWrite { call, write } => self.node_write(now, views, call, *write),
            Input::Sent(call) => self.sent(now, views, call),
            Input::Event(event) => self.event(now, views, event),
        }
    }

    fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    fn deadline(&self) -> Option<Instant> {
        self.streams.values().map(Stream::deadline).min()
    }
}

impl Session {
    /// Returns the limit that refused a request since the last call of this method, if any. Call it
    /// after each step.
    pub fn rejected(&mut self) -> Option<Limit> {
        self.rejected.take()
    }

    /// Returns the requests denied since the last call of this method, each with the right that it
    /// needed. Call it after each step.
    pub fn denied(&mut self) -> impl Iterator<Item = (DeniedRequest, String)> + '_ {
        self.denied.drain(..)
    }

    /// Returns the successful logins since the last call of this method. Call it after each step.
    pub fn logins(&mut self) -> impl Iterator<Item = audit::Event> + '_ {
        self.logins.drain(..)
    }

    fn event(&mut self, now: Now, views: &dyn Views, event: SessionEvent) {
        match event {
            SessionEvent::Reply { id, reply } => self.handle_reply(now, views, id, reply),
            SessionEvent::Notification(Notification::Service { clusters: _, view }) => {
                self.push(now, views, &view);
            }
            SessionEvent::Notification(Notification::Config { listener, key: _ }) => {
                self.notify(now, views, CallId(listener));
            }
            SessionEvent::Notification(
                Notification::ServiceExistence(_) | Notification::ConfigExistence { .. },
            ) => {} // this edge watches no patterns
            SessionEvent::Dropped(call) => self.dropped(call),
            SessionEvent::AccessChanged => self.access_changed(now, views),
            SessionEvent::Drain => self.drain(),
            SessionEvent::Wake => self.wake(now, views),
        }
    }

    fn request(&mut self, now: Now, views: &dyn Views, received: Received) {
        let (id, address) = (received.call, Arc::clone(&received.address));
        let location = format!(
            "{} {} on {}",
            received.request.method(),
            received.request.uri().path(),
            crate::names::of_nodes(views).of(self.facts.connection.node)
        );
        let identified = self.identify(now, views, &received);
        let principal =
            identified.as_ref().map_or(Principal::Anonymous, |it| it.identity.principal.clone());
        match identified.and_then(|it| self.begin(views, received, it, &location)) {
            Ok((call, start)) => self.admit(views, call, start, None),
            Err(problem) => {
                self.note_denial(&problem, &location, &address, &Right::Everyone);
                if self.pending.len() >= CALLS_MAX {
                    self.rejected = Some(edge::limits::CALLS);
                }
                self.refuse(views, id, principal, &location, problem);
            }
        }
    }

    /// Routes and authenticates a request.
    fn identify(
        &self,
        now: Now,
        views: &dyn Views,
        received: &Received,
    ) -> Result<Identified, Problem> {
        let Received { request, of_node, .. } = received;
        let (route, segments) = route::find(request.method(), request.uri().path())?;
        if !route.probe {
            self.check_capacity(views)?;
        }
        let (identity, seen) = match of_node {
            Some((principal, seen)) => (Identity::without_token(principal.clone()), *seen),
            None => {
                let client =
                    auth::identify(now, &self.facts, views, route.token, request.headers())?;
                (client, seen(request.headers())?)
            }
        };
        Ok(Identified { route, segments, identity, seen: self.seen.max(seen) })
    }

    /// Parses a request.
    fn begin(
        &self,
        views: &dyn Views,
        received: Received,
        identified: Identified,
        location: &str,
    ) -> Result<(Box<Call>, Start), Problem> {
        let Received { call, address, request, of_node } = received;
        let Identified { route, segments, identity, seen } = identified;
        let Identity { principal, token, authorization } = identity;
        let (head, body) = request.into_parts();
        let mut params = Params::parse(head.uri.query().unwrap_or_default())?;
        let node = if route.can_ask_node() { params.node(views)? } else { None };
        let node_only = of_node.is_some() || node.is_some();
        // Only a request that is passed on as a whole has the address of its client.
        let is_part = of_node.is_some() && address.is_empty();
        let other_node = node.filter(|node| *node != self.facts.connection.node);
        // A watch begins on this thread, because it would miss the changes during a worker's step.
        let cost = if other_node.is_some() || params.is_watch() { Cost::Light } else { route.cost };
        choice::mark_quoted(route.path, &segments, &mut params);
        let (plan, cache) = match other_node {
            Some(node) => {
                params.refuse_watch()?;
                let uri = format!("{}?{}", head.uri.path(), params.encode()).into();
                let address = Some(Arc::clone(&address));
                let read = NodeRead { uri, principal: principal.clone(), seen, address };
                // The other node checks the rights.
                let plan = Plan::new(Right::Everyone, move |cx| {
                    node_read::ask(cx, node, read, |_, response| relay(response))
                });
                (plan, None)
            }
            None => {
                let (headers, uri) = (head.headers, head.uri);
                let conditions = Vec::new();
                let request = HttpRequest {
                    call,
                    segments,
                    params,
                    headers,
                    body,
                    uri,
                    node_only,
                    is_part,
                    conditions,
                };
                self.plan(views, route, request)?
            }
        };

        let call = Box::new(Call {
            id: call,
            location: location.to_owned(),
            address,
            token,
            principal,
            authorization: authorization.filter(|_| !head.method.is_safe()),
            requirement: plan.requirement,
            cache,
            cost,
            review: plan.review,
            conditions: plan.conditions,
            freshness: None,
            seen,
            may_write: !head.method.is_safe(),

            subscribed: None,
            dropped: false,
        });
        Ok((call, plan.start))
    }

    /// Parses a request that this node answers. Also returns the cache that it is about.
    fn plan(
        &self,
        views: &dyn Views,
        route: &route::Route,
        mut request: HttpRequest,
    ) -> Result<(Plan, Option<Cache>), Problem> {
        let cache = choice::choose(route.path, &mut request, views, self.facts.connection.node)?;
        let mut plan = route.plan(&mut request)?;
        request.params.finish()?;
        choice::bind(&mut plan, cache.as_ref());
        if !plan.conditions.is_empty() && !condition::are_logged(views) {
            plan = plan.with_consistency(Demand::AtLeast(Consistency::Linearizable));
        }
        Ok((plan, cache))
    }

    fn check_capacity(&self, views: &dyn Views) -> Result<(), Problem> {
        if views.state() == NodePhase::Starting {
            return Err(Problem::starting(&views.health()));
        }
        if self.pending.len() >= CALLS_MAX {
            return Err(Problem::unavailable(Unavailable::Overloaded));
        }
        Ok(())
    }

    fn dropped(&mut self, gone: CallId) {
        if let Some(stream) = self.streams.remove(&gone) {
            self.release_watch(gone, &stream.watch);
        }
        for pending in self.pending.values_mut() {
            if let PendingReply::Freshness(call, _) | PendingReply::Operation(call, _) = pending
                && call.id == gone
            {
                call.dropped = true;
                if call.cost == Cost::Heavy {
                    *pending = PendingReply::Ignored;
                }
            }
        }
    }

    fn handle_reply(&mut self, now: Now, views: &dyn Views, id: RequestId, reply: edge::Reply) {
        let pending = self.pending.remove(&id).expect("each request gets exactly one reply");
        match pending {
            PendingReply::Ignored => {}
            PendingReply::Task(call) => self.resume_task(now, views, call, Some(reply)),
            PendingReply::Freshness(call, start) => match ask::Fresh::answer(reply) {
                Ok(freshness) => self.admit(views, call, start, Some(freshness)),
                Err(failure) => self.run(views, call, |cx| Err(Api::error(cx, failure))),
            },
            PendingReply::Operation(mut call, operation) => {
                if matches!(reply, edge::Reply::Config(config::Reply::Outcome(_))) {
                    // The log has decided this outcome, however old the views are.
                    let (level, staleness) = (Consistency::Linearizable, Some(Duration::ZERO));
                    let views = views.freshness(now, Consistency::Stale, LogIndex(0));
                    call.freshness = views.map(|views| Freshness { level, staleness, ..views });
                }
                self.run(views, call, |cx| match &reply {
                    edge::Reply::Unmet(unmet) => Err(condition::problem(unmet)),
                    _ => review::accepted(cx.views, &reply)
                        .unwrap_or_else(|| operation.resume(cx, reply)),
                });
            }
        }
    }

    fn admit(
        &mut self,
        views: &dyn Views,
        mut call: Box<Call>,
        start: Start,
        waited: Option<Freshness>,
    ) {
        let token = call.token.as_deref().filter(|_| self.facts.login != Login::Open);
        let caller = Caller { principal: &call.principal, token, seen: call.seen };
        match call.requirement.admit(self.now, views, caller, waited) {
            Ok(Admission::Wait(demand)) => self
                .send_request(edge::Request::Fresh(demand), PendingReply::Freshness(call, start)),
            Ok(Admission::Run(freshness)) => {
                call.freshness = freshness;
                let cost = call.cost;
                self.run(views, call, |cx| match cost {
                    Cost::Light => start.0(cx),
                    Cost::Heavy => Step::heavy(cx, Box::new(|cx| start.0(cx))),
                });
            }
            Err(why) => {
                if let NotAdmitted::BelowFloor(below) = &why {
                    call.freshness = Some(below.freshness);
                }
                let problem = auth::refusal(&call.principal, &why);
                self.fail(views, *call, problem);
            }
        }
    }

    /// Runs one step of an operation.
    fn run(
        &mut self,
        views: &dyn Views,
        mut call: Box<Call>,
        step: impl FnOnce(&mut Context<'_>) -> Next,
    ) {
        let (now, Call { address, principal, requirement, .. }) = (self.now, &*call);
        let logged_in = &Cell::new(None);
        let read_index = &Cell::new(LogIndex(0));
        let token = call.token.as_deref();
        let next = step(&mut Context {
            now,
            facts: &self.facts,
            address,
            views,
            principal,
            token,
            requirement,
            cache: call.cache.as_ref(),
            logged_in,
            read_index,
        });
        if let Some(user) = logged_in.take() {
            self.logins.push(audit::Event::login(&user, address, path_of(&call.location)));
        }
        let next = match &call.review {
            Some(choice) => next.and_then(|step| choice.add_to(views, principal.name(), step)),
            None => next,
        };
        if let Some(freshness) = &mut call.freshness {
            freshness.applied = freshness.applied.max(read_index.get());
        }
        match next.map(|step| condition::add_to(step, &mut call.conditions)) {
            Ok(Step::Ask(request, operation)) => {
                if let edge::Request::Naming(naming::Request::Subscribe { service, .. }) = &request
                {
                    *self.subscriptions.entry(service.clone()).or_default() += 1;
                    call.subscribed = Some(service.clone());
                }
                self.send_request(request, PendingReply::Operation(call, operation));
            }
            Ok(Step::Done(Done::Respond(response))) => {
                let counted = count_output(views, &call, response);
                self.respond_counted(views, *call, counted);
            }
            Ok(Step::Done(Done::RespondCounted(counted))) => {
                self.respond_counted(views, *call, counted)
            }
            Ok(Step::Done(Done::Relay(response))) => self.relay(views, &call, response),
            Ok(Step::Done(Done::Watch(watch))) => self.watch(now, views, *call, watch),
            Err(problem) => self.fail(views, *call, problem),
        }
    }

    pub(crate) fn send_request(&mut self, request: edge::Request, pending: PendingReply) {
        if !self.opened && needs_open_connection(&request) {
            self.opened = true;
            self.outputs.push_back(Output::Open);
        }
        let authorization = match &pending {
            PendingReply::Operation(call, _) => call.authorization.clone(),
            PendingReply::Task(call) => self.streams[call].authorization.clone(),
            PendingReply::Freshness(..) | PendingReply::Ignored => None,
        };
        let audit = match &pending {
            PendingReply::Operation(call, _) => {
                request.audit_event(call.principal.name(), &call.address, &call.requirement.right)
            }
            PendingReply::Task(call) => {
                let stream = &self.streams[call];
                request.audit_event(stream.principal.name(), &stream.address, &stream.right)
            }
            PendingReply::Freshness(..) | PendingReply::Ignored => None,
        };
        self.last_id = self.last_id.next();
        self.pending.insert(self.last_id, pending);
        self.outputs.push_back(Output::Request { id: self.last_id, request, authorization, audit });
    }

    fn respond_counted(&mut self, views: &dyn Views, call: Call, response: Option<HttpResponse>) {
        let Some(response) = response else {
            self.rejected = Some(edge::limits::OUTPUT);
            return self.fail(views, call, Problem::no_room());
        };
        self.respond(views, &call, response);
    }

    fn respond(&mut self, views: &dyn Views, call: &Call, response: HttpResponse) {
        if !call.dropped {
            let freshness = self.freshness_of(views, call);
            self.send(views, call.id, call.principal.clone(), freshness, response);
        }
    }

    /// Freshness that the response to a call reports. After a write, the log index is one at which
    /// the write is visible, and not that of the reads before it.
    pub(crate) fn freshness_of(&self, views: &dyn Views, call: &Call) -> Option<Freshness> {
        let current = || views.freshness(self.now, Consistency::Stale, LogIndex(0));
        let written = call.may_write.then(current).flatten().map(|current| current.applied);
        call.freshness.map(|read| Freshness { applied: written.unwrap_or(read.applied), ..read })
    }

    pub(crate) fn fail(&mut self, views: &dyn Views, mut call: Call, problem: Problem) {
        if let Some(service) = call.subscribed.take() {
            self.unsubscribe(service);
        }
        self.note_denial(&problem, &call.location, &call.address, &call.requirement.right);
        self.respond(views, &call, problem.response(&call.location));
    }

    fn note_denial(&mut self, problem: &Problem, location: &str, address: &str, right: &Right) {
        let Some((why, user)) = &problem.denial else { return };
        let path = path_of(location);
        let request = DeniedRequest::new(*why, user, address, path);
        let request = if path.starts_with("/v1/login") { request.of_login() } else { request };
        self.denied.push((request, right.describe()));
    }

    fn refuse(
        &mut self,
        views: &dyn Views,
        call: CallId,
        principal: Principal,
        location: &str,
        problem: Problem,
    ) {
        let mut response = problem.response(location);
        response.allow = problem.allow;
        self.send(views, call, principal, None, response);
    }

    fn send(
        &mut self,
        views: &dyn Views,
        call: CallId,
        principal: Principal,
        freshness: Option<Freshness>,
        mut response: HttpResponse,
    ) {
        if let Some(location) = &self.answered_read
            && let Some(problem) = node_reads::refuse(&response)
        {
            response = problem.response(location);
        }
        let mut head = self.head(views, freshness, response.status, response.content_type);
        if let Some(etag) = response.etag {
            head = head.header(header::ETAG, format!("\"{etag}\""));
        }
        if let Some(allow) = response.allow {
            head = head.header(header::ALLOW, &*allow);
        }
        if response.status == 401 {
            head = head.header(header::WWW_AUTHENTICATE, "Bearer");
        }
        let response = head.body(response.body).expect("our own headers are well-formed");
        self.outputs.push_back(Output::Http { call, response, principal });
    }

    /// Response head with the headers of every response.
    pub(crate) fn head(
        &mut self,
        views: &dyn Views,
        freshness: Option<Freshness>,
        status: u16,
        content_type: &str,
    ) -> http::response::Builder {
        let freshness = freshness
            .or_else(|| views.freshness(self.now, Consistency::Stale, LogIndex(0)))
            .expect("the host always knows the freshness of its current views");
        self.seen = self.seen.max(freshness.applied);
        let mut head = Response::builder()
            .status(status)
            .header(header::CONTENT_TYPE, content_type)
            .header(header::CACHE_CONTROL, "no-store");
        edge::add_freshness(head.headers_mut().expect("the head is valid"), &freshness);
        head
    }
}

/// The path in [`Call::location`]. It ends before a segment that can be a secret: a key of the
/// cache, such as the id of a session, or a whole token that was pasted in place of its name.
fn path_of(location: &str) -> &str {
    const BEFORE_SECRETS: [&str; 3] = ["/v1/cache/keys", "/v1/tokens", "/v1/cluster/join-token"];
    let path = location.split(' ').nth(1).unwrap_or_default();
    BEFORE_SECRETS.into_iter().find(|prefix| path.starts_with(prefix)).unwrap_or(path)
}

/// Counts a response against the output budget. `None` if the call is a read, and its response does
/// not fit.
fn count_output(
    views: &dyn Views,
    call: &Call,
    mut response: HttpResponse,
) -> Option<HttpResponse> {
    let is_write = call.requirement.right.action() == Some(Action::Write);
    let (output, body) = (views.output(), response.body);
    response.body = if is_write { output.count(body) } else { output.admit(body)? };
    Some(response)
}

/// Log index that the client has seen on any node, from the request header. 0 if the header is
/// missing.
fn seen(headers: &HeaderMap) -> Result<LogIndex, Problem> {
    let Some(value) = headers.get(INDEX_HEADER) else { return Ok(LogIndex(0)) };
    let index = value.to_str().ok().and_then(|text| text.parse().ok()).map(LogIndex);
    index.ok_or_else(|| {
        Problem::invalid(
            format!("the header {INDEX_HEADER} is invalid"),
            "it must be the number from an earlier response",
            "send it unchanged, or leave it out",
        )
    })
}

/// Whether the request needs a connection that is registered at the node.
fn needs_open_connection(request: &edge::Request) -> bool {
    matches!(request, edge::Request::Naming(naming::Request::Subscribe { .. }))
}

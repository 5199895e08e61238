//! One client connection: connects hyper to `Host`.

use super::{
    activity::{ActiveRequest, Activity, TrackedBody},
    body_budget::BodyBudget,
    driver::{ConnectionError, Driver, LocalExecutor},
    grpc::{self, GrpcCall},
    half_close::Patience,
    nacos_console::{self, NacosConsole},
    origins::OriginPolicy,
    plain,
    request_log::RequestLog,
    response_body::ResponseBody,
};
use crate::{
    Auth, LabRoutes, Plaintext, Settings,
    endpoint::Endpoint,
    machine::clock::Clock,
    metrics::{MetricsAccess, requests::RequestCounters},
    peer::PeerLog,
    resp::CacheMetrics,
    tasks::turns::Turns,
    tls::{acceptor::ClientTls, reload::Reload},
};
use base::{Budget, Limit};
use edge::{CallId, Login};
use host::{Arrival, Host, Sending, TransportId};
use http::{HeaderMap, HeaderValue, Request, Response, Version, header::DATE};
use hyper::body::Incoming;
use settings::{limits::Limits, proxies::Proxies};
use std::{
    convert::Infallible,
    future::poll_fn,
    net::{IpAddr, SocketAddr},
    pin::Pin,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    task::{Wake, Waker},
};
use tokio::{
    net::TcpStream,
    sync::{Notify, oneshot},
};

/// Size from which a call takes so long to parse and check that it waits for a turn.
const LARGE_CALL_BYTES: usize = 8 << 10;

/// State shared by the connections of a listener. A reload of the settings creates an updated copy,
/// which only new connections use.
#[derive(Clone)]
pub(crate) struct SharedState {
    pub(crate) host: Arc<Host>,
    pub(crate) clock: Clock,
    /// Adds the node to a log line.
    pub(crate) span: tracing::Span,
    pub(crate) limits: Arc<Limits>,
    /// Size of the unprocessed request bodies of all connections.
    pub(crate) body_budget: Arc<BodyBudget>,
    pub(crate) request_counters: Arc<RequestCounters>,
    pub(crate) proxies: Arc<Proxies>,
    pub(crate) metrics_access: MetricsAccess,
    pub(crate) scrapes: Turns,
    /// Calls of at least [`LARGE_CALL_BYTES`].
    pub(crate) large_calls: Turns,
    pub(crate) origin_policy: Arc<OriginPolicy>,
    pub(crate) nacos_console: Option<Arc<NacosConsole>>,
    /// Routes under `/v1/lab/`, if the program has added some.
    pub(crate) lab: Option<Arc<dyn LabRoutes>>,
    /// Whether the listener serves only the console of Nacos, without a context path.
    pub(crate) is_console_port: bool,
    /// The limit that this connection exceeds, if any. It then serves only probes and metrics.
    pub(crate) exceeded_limit: Option<Limit>,
    pub(crate) peer_log: Arc<PeerLog>,
    /// Metrics of each store that this node can run.
    pub(crate) stores: Arc<[Arc<CacheMetrics>]>,
    /// `None` if this node has no primary endpoint.
    pub(crate) endpoint: Option<Arc<Endpoint>>,
    /// `None` if clients cannot use TLS.
    pub(crate) tls: Option<Arc<ClientTls>>,
    /// Clients that may connect without TLS.
    pub(crate) plaintext: Plaintext,
    pub(crate) login: Login,
    /// Certificate files of this node, for TLS with clients and with other nodes.
    pub(crate) certificates: Arc<[Arc<dyn Reload>]>,
}

/// State of a client connection, shared by its requests. It is also the waker that `Host` calls
/// when there is data to send.
pub(crate) struct HttpConnection {
    pub(crate) shared: SharedState,
    pub(crate) id: TransportId,
    pub(crate) remote: SocketAddr,
    /// Whether the client uses TLS.
    pub(crate) is_encrypted: AtomicBool,
    /// Size of the unprocessed request bodies of this connection.
    pub(crate) body_budget: Budget,
    /// Whether a request on this connection has contained a valid token.
    pub(crate) has_shown_token: AtomicBool,
    last_call: AtomicU64,
    /// Number of gRPC streams that were opened on this connection.
    pub(crate) grpc_streams: Arc<AtomicU64>,
    pub(crate) executor: LocalExecutor,
    pending_calls: Mutex<PendingCalls>,
    /// Set while a complete HTTP/1 request waits for its response, or receives events.
    patience: Mutex<Option<Patience>>,
    pub(crate) activity: Arc<Activity>,
    close: Notify,
    /// Whether the connection closes without sending the remaining data.
    is_aborted: AtomicBool,
}

impl Wake for HttpConnection {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        while let Some(sending) = self.shared.host.connections.take_sending(self.id) {
            let call = match &sending {
                Sending::Http { call, .. }
                | Sending::Unary { call, .. }
                | Sending::Events { call, .. } => *call,
                // Only connections of the cache receive these messages, and they do not use HTTP.
                Sending::Store(_) => continue,
                Sending::Close | Sending::Abort => {
                    let is_aborted = matches!(sending, Sending::Abort);
                    self.is_aborted.fetch_or(is_aborted, Ordering::Relaxed);
                    self.close.notify_one();
                    continue;
                }
            };
            if let Some(caller) = take(&mut self.pending_calls(), call) {
                // If the client has disconnected, the response is dropped.
                let _ = caller.send(sending);
            }
        }
    }
}

impl SharedState {
    /// Returns this state, updated with the reloadable values of `settings`.
    pub(crate) fn with_settings(self, settings: &Settings) -> Self {
        let (allowed, login) = (settings.allowed_origins.clone(), settings.auth == Auth::On);
        Self {
            proxies: Arc::new(settings.proxies.clone()),
            metrics_access: MetricsAccess::new(settings.metrics_token.clone()),
            origin_policy: Arc::new(OriginPolicy { allowed, login }),
            plaintext: settings.tls_plaintext,
            login: settings.auth.login(),
            ..self
        }
    }
}

impl HttpConnection {
    pub(crate) fn deliver(&self, arrival: Arrival) {
        self.shared.host.deliver(self.shared.clock.now(), self.id, arrival);
    }

    /// Delivers a call of this size and waits for its reply. Returns `None` if the connection ends
    /// first. Dropping the future notifies `Host` that the call was abandoned.
    pub(crate) async fn call(
        self: &Arc<Self>,
        bytes: usize,
        arrival: impl FnOnce(CallId) -> Arrival,
    ) -> Option<Sending> {
        if bytes >= LARGE_CALL_BYTES {
            self.shared.large_calls.wait().await;
        }
        let call = CallId(self.last_call.fetch_add(1, Ordering::Relaxed) + 1);
        let (sender, receiver) = oneshot::channel();
        self.pending_calls().push((call, sender));
        let mut guard = CallGuard { connection: self, call, has_reply: false };
        crate::tasks::threads::handle_input(bytes, || self.deliver(arrival(call)));
        let reply = receiver.await.ok();
        guard.has_reply = reply.is_some();
        reply
    }

    /// Client address from the headers, if a trusted proxy forwarded the request.
    pub(crate) fn forwarded_address(&self, headers: &HeaderMap) -> Option<IpAddr> {
        self.shared.proxies.client(self.remote.ip(), headers)
    }

    /// Whether the requests of this connection are refused because the client does not use TLS.
    pub(crate) fn needs_tls(&self) -> bool {
        !self.is_encrypted.load(Ordering::Relaxed)
            && self.shared.tls.is_some()
            && !self.shared.metrics_access.is_exclusive()
            && !self.shared.plaintext.accepts(self.remote.ip())
    }

    pub(crate) fn record_failed_handshake(&self, error: &std::io::Error) {
        if let Some(tls) = &self.shared.tls {
            tls.record_failure(self.remote.ip(), error);
        }
    }

    /// Closes the connection without sending the remaining data.
    pub(crate) fn abort(&self) {
        self.is_aborted.store(true, Ordering::Relaxed);
        self.close.notify_one();
    }

    fn close_if_abusive(&self) {
        if self.activity.is_abusive(&self.shared.limits) {
            self.shared.host.counters.reject(settings::limits::ABANDONED_REQUESTS);
            self.close.notify_one();
        }
    }

    pub(super) fn patience(&self) -> MutexGuard<'_, Option<Patience>> {
        self.patience.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn pending_calls(&self) -> MutexGuard<'_, PendingCalls> {
        self.pending_calls.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Calls that wait for their reply. A list is enough: a connection rarely has more than one such
/// call, and at most one per stream.
type PendingCalls = Vec<(CallId, oneshot::Sender<Sending>)>;

fn take(calls: &mut PendingCalls, call: CallId) -> Option<oneshot::Sender<Sending>> {
    let index = calls.iter().position(|(pending, _)| *pending == call)?;
    Some(calls.swap_remove(index).1)
}

/// Notifies `Host` if a call is dropped without a reply.
struct CallGuard<'a> {
    connection: &'a HttpConnection,
    call: CallId,
    has_reply: bool,
}

impl Drop for CallGuard<'_> {
    fn drop(&mut self) {
        if !self.has_reply {
            take(&mut self.connection.pending_calls(), self.call);
            self.connection.deliver(Arrival::Dropped(self.call));
        }
    }
}

/// Serves a connection until it ends.
pub(crate) fn serve(shared: SharedState, socket: TcpStream) -> impl Future<Output = ()> {
    serve_until(shared, socket, std::future::pending())
}

/// Serves a connection until it ends, and closes it at once when `end` completes.
pub(super) async fn serve_until(
    shared: SharedState,
    socket: TcpStream,
    end: impl Future<Output = ()>,
) {
    let (Ok(remote), Ok(local)) = (socket.peer_addr(), socket.local_addr()) else { return };
    let [remote, local] = [remote, local].map(crate::net::listen::unmapped);
    // Small responses must be sent immediately.
    let _ = socket.set_nodelay(true);
    let (host, clock, limits) = (shared.host.clone(), shared.clock, shared.limits.clone());
    let id = host.connections.open(clock.now(), remote, local, shared.login);
    let connection = Arc::new(HttpConnection {
        shared,
        id,
        remote,
        is_encrypted: AtomicBool::new(false),
        body_budget: Budget::new(limits.connection_body_bytes_max),
        has_shown_token: AtomicBool::new(false),
        last_call: AtomicU64::new(0),
        grpc_streams: Arc::default(),
        executor: LocalExecutor::default(),
        pending_calls: Mutex::default(),
        patience: Mutex::default(),
        activity: Activity::new(),
        close: Notify::new(),
        is_aborted: AtomicBool::new(false),
    });
    host.connections.listen(id, Waker::from(connection.clone()));
    let mut driver = Driver::new(socket, connection.clone());
    let reason = tokio::select! {
        biased;
        ended = poll_fn(|task| driver.poll(task)) => Err(match ended {
            Ok(()) => "closed by the client",
            Err(ConnectionError) => "connection lost",
        }),
        () = end => Err("too many connections"),
        () = connection.close.notified() => Ok("closed by this node"),
        reason = connection.activity.until_limit(&limits) => Ok(reason),
    };
    if let Some(limit) = connection.activity.reached_limit(&limits) {
        host.counters.reject(limit);
    }
    let may_linger = reason.is_ok() && connection.shared.exceeded_limit.is_none();
    if may_linger && !connection.is_aborted.load(Ordering::Relaxed) {
        driver.shut_down();
        let rest = poll_fn(|task| driver.poll(task));
        let _ = tokio::time::timeout(limits.close_timeout, rest).await;
    }
    let (Ok(reason) | Err(reason)) = reason;
    host.close(clock.now(), id, reason);
}

/// Future of a response. It is boxed, because hyper moves it, and each HTTP/1 connection reserves
/// space for one as long as it is open.
pub(crate) type ResponseFuture =
    Pin<Box<dyn Future<Output = Result<Response<TrackedBody>, Infallible>> + Send>>;

/// Processes one request. A gRPC call gets its own type of future, which is much smaller than the
/// one for plain HTTP and so is cheaper to allocate and to move.
pub(crate) fn handle(
    connection: Arc<HttpConnection>,
    mut request: Request<Incoming>,
) -> ResponseFuture {
    let SharedState { is_console_port, metrics_access, exceeded_limit, .. } = &connection.shared;
    if *is_console_port {
        nacos_console::add_context_path(&mut request);
    } else if grpc::is_grpc(&request) && !metrics_access.is_exclusive() && exceeded_limit.is_none()
    {
        let call = GrpcCall::new(&connection, request);
        return Box::pin(async move {
            let guard = RequestGuard::new(&connection);
            Ok(guard.respond(call.serve(&connection).await))
        });
    }
    Box::pin(async move {
        let guard = RequestGuard::new(&connection);
        let counters = &connection.shared.request_counters;
        let route = counters.route(request.method(), request.uri().path());
        let start = std::time::Instant::now();
        let needs_date = request.version() == Version::HTTP_2;
        let mut log = RequestLog::http(&connection, &request);
        let mut response = plain::serve(connection.clone(), request, &mut log).await;
        if needs_date {
            response.headers_mut().insert(DATE, current_date());
        }
        counters.record_http(route, response.status().as_u16(), start.elapsed());
        log.finish(response.status().as_u16());
        Ok(guard.respond(response))
    })
}

fn current_date() -> HeaderValue {
    let date = httpdate::fmt_http_date(std::time::SystemTime::now());
    HeaderValue::try_from(date).expect("a date is ASCII")
}

/// Closes the connection if the client has abandoned too many requests. It checks whenever a
/// request gets its response or is abandoned.
struct RequestGuard<'a> {
    connection: &'a HttpConnection,
    active: Option<ActiveRequest>,
}

impl<'a> RequestGuard<'a> {
    fn new(connection: &'a HttpConnection) -> Self {
        Self { connection, active: Some(connection.activity.begin()) }
    }

    fn respond(mut self, response: Response<ResponseBody>) -> Response<TrackedBody> {
        let active = self.active.take().expect("taken here and nowhere else");
        self.connection.close_if_abusive();
        response.map(|body| active.respond(body))
    }
}

impl Drop for RequestGuard<'_> {
    fn drop(&mut self) {
        if self.active.take().is_some() {
            self.connection.close_if_abusive();
        }
    }
}

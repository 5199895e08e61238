//! Start and stop of a server.

pub(crate) mod bind;
mod cache;
pub(crate) mod check;
mod reload;
mod shutdown;

use crate::{
    Auth, BoundServer, LabNode, Plaintext, Settings, TlsError, health_checks,
    http::{
        connection::SharedState,
        listener::HttpListener,
        nacos_console::{NacosConsole, NacosConsoleError},
        origins::OriginPolicy,
        starting,
    },
    log,
    logins::{known_addresses::KnownAddressFile, password_reset},
    machine::{clock::Clock, disk_capacity, load, load_report},
    metrics::{self, MetricsAccess, requests::RequestCounters},
    name_server::NameServer,
    net::accept::ConnectionPermits,
    peer::{
        PeerContext, PeerLog, links,
        listener::{self, PeerListener},
    },
    tasks::{phase::Phase, spawn::spawn, threads::Threads, turns::Turns, waker},
    tls::{acceptor::ClientTls, reload as tls_files},
    udp::Udp,
    webhooks::Receivers,
};
use base::Rng;
use cache::StoreHandle;
use edge::Login;
use host::{Host, KeyName, Lifecycle, StartedHost};
use identity::Providers;
use reload::Reloader;
pub use reload::SettingsSource;
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::{
    net::TcpListener,
    sync::{Notify, oneshot, watch},
    task::JoinHandle,
};
use tracing::{Instrument, Span};

/// Reason why a server could not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A listener could not be opened.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// Address of the listener.
        address: SocketAddr,
        /// Purpose of the listener.
        kind: edge::ListenerKind,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// No pair of free ports was found.
    #[error("no free ports p and p + 1000 found: choose a port with --listen-api")]
    NoPorts,
    /// `Host` could not start, for example because of its disk.
    #[error(transparent)]
    Host(#[from] host::StartError),
    /// TLS between nodes could not be configured.
    #[error("cannot configure TLS between nodes: {0}")]
    PeerTls(TlsError),
    /// TLS for clients could not be configured.
    #[error("cannot configure TLS for clients: {0}")]
    ClientTls(TlsError),
    /// TLS for an identity provider could not be configured.
    #[error("cannot configure TLS for LDAP or OIDC: {0}")]
    ProviderTls(TlsError),
    /// TLS for the webhook with this name could not be configured.
    #[error("cannot configure TLS for the webhook {0}: {1}")]
    WebhookTls(String, TlsError),
    /// The files of the console of Nacos cannot be served.
    #[error("cannot serve the directory of --nacos-console: {0}")]
    NacosConsole(#[from] NacosConsoleError),
    /// The node must detect its address, but has none that the other nodes could reach.
    #[error("cannot detect an address for other nodes: no route leads to the nodes in `join`")]
    NoAddress,
    /// The operating system did not provide a thread, randomness or an address.
    #[error("cannot get {resource} from the operating system: {problem}")]
    System {
        /// Missing resource.
        resource: &'static str,
        /// Description of the error.
        problem: String,
    },
}

impl StartError {
    fn no_thread(error: std::io::Error) -> Self {
        Self::System { resource: "a thread", problem: error.to_string() }
    }
}

/// A running server.
pub struct RunningServer {
    host: Arc<Host>,
    clock: Clock,
    /// Listen address for HTTP and gRPC, if open.
    pub api: Option<SocketAddr>,
    /// Address of the gRPC port that SDKs use, if open.
    pub grpc: Option<SocketAddr>,
    /// Listen address for other nodes, if it was opened at the start.
    pub peer: Option<SocketAddr>,
    /// Address of the listener that serves only metrics, if open.
    pub metrics: Option<SocketAddr>,
    /// Address of the listener that serves only the Nacos console, if open.
    pub console: Option<SocketAddr>,
    /// Listen address for DNS, if open.
    pub dns: Option<SocketAddr>,
    /// Listen address of the primary endpoint, if open.
    pub redis_primary: Option<SocketAddr>,
    stores: Vec<StoreHandle>,
    /// State of new client connections. `None` only during the start.
    shared: Option<watch::Receiver<SharedState>>,
    phase: watch::Sender<Phase>,
    shutdown_delay: Duration,
    stop_timeout: Duration,
    rng: Rng,
    listeners: Vec<JoinHandle<()>>,
    tasks: Vec<JoinHandle<()>>,
    threads: Threads,
    /// Notified when the node becomes ready, has left, halts, or a name changes.
    state_changed: Arc<Notify>,
    /// Notified to reload settings and certificates.
    hangup: Arc<Notify>,
    /// Adds id and name of the node to log lines, because several nodes can run in one process.
    span: Span,
}

/// Starts a server. On return its listeners are open, but it is not ready until it has read its
/// disk.
///
/// # Errors
/// If a listener, the disk, a thread or randomness is not available. Nothing keeps running then.
pub async fn start(settings: Settings) -> Result<RunningServer, StartError> {
    // Boxed, because each of these futures holds copies of the settings.
    let bound = Box::pin(bind::bind(settings)).await?;
    Box::pin(bound.start()).await
}

impl BoundServer {
    fn client_tls(&self) -> Result<Option<Arc<ClientTls>>, StartError> {
        let tls = self.settings.tls.clone().map(ClientTls::new).transpose();
        Ok(tls.map_err(StartError::ClientTls)?.map(Arc::new))
    }

    fn nacos_console(&self) -> Result<Option<Arc<NacosConsole>>, StartError> {
        let console = self.settings.nacos_console.as_deref().map(NacosConsole::load);
        Ok(console.transpose()?.map(Arc::new))
    }

    /// Starts the server on the listeners that are already open.
    ///
    /// # Errors
    /// If the disk, a thread or randomness is not available. Nothing keeps running then.
    pub async fn start(self) -> Result<RunningServer, StartError> {
        let (cluster, store_address) = self.cluster_settings().await?;
        let (tls, client_tls) = (self.tls()?, self.client_tls()?);
        let listen_addresses = self.listen_addresses();
        let nacos_console = self.nacos_console()?;
        let providers =
            Providers::load(&self.settings.identity).map_err(StartError::ProviderTls)?;
        let receivers = Receivers::load(&self.settings.webhooks)?;
        let Self { settings, dialer, api, grpc, metrics, console, dns, peer, cache, .. } = self;
        metrics::record_start();
        let (clock, mut rng) = (Clock::start(), Rng::from_seed(random_seed()?));
        let (shutdown_rng, data) = (rng.fork(), settings.data.as_deref());
        let mode_before = data.and_then(log::accessible_to_others);
        let for_host = host_settings(&settings, listen_addresses, cluster);
        let begin = move || Host::begin(for_host, clock.now(), rng, self.disk);
        let StartedHost { host, workers } =
            starting::answer_probes_during(api.as_ref(), begin).await?;
        let certificates: Arc<[_]> =
            client_tls.iter().map(|tls| tls.files()).chain(tls.files()).collect();
        tls_files::report(&host, clock, &certificates);
        let threads = Threads::start(&host, clock, workers).map_err(StartError::no_thread)?;
        let mut server = RunningServer {
            api: api.as_ref().map(|listener| listener.address),
            grpc: grpc.as_ref().map(|listener| listener.address),
            peer: peer.as_ref().and_then(|socket| socket.local_addr().ok()),
            metrics: metrics.as_ref().map(|listener| listener.address),
            console: console.as_ref().map(|listener| listener.address),
            dns: dns.as_ref().map(|server| server.address),
            ..RunningServer::new(&host, clock, threads, shutdown_rng, &settings)
        };
        let phase = server.phase.subscribe();
        let span = server.span.clone();
        span.in_scope(|| log::log_environment(&settings, mode_before));
        server.spawn_tasks(self.udp, providers, receivers, &settings, &phase);
        let follow = tls_files::run(host.clone(), clock, certificates.clone(), phase.clone());
        server.tasks.push(spawn(follow.instrument(span.clone())));
        let permits = ConnectionPermits::new(&settings.limits);
        let peers = PeerContext::new(
            host.clone(),
            clock,
            dialer,
            self.resolver,
            tls,
            permits.clone(),
            &settings.limits,
        );
        let (address, peer_log) = (settings.listen.peer, peers.peer_log.clone());
        span.in_scope(|| server.spawn_peer_tasks(peers.clone(), peer, address, &phase));
        server.spawn_name_server(dns, &permits, &phase);
        let store_settings =
            server.start_cache(cache, &settings, (&client_tls, &permits), &peers, &phase);
        server.follow_store_address(store_address, &peers);
        let endpoint =
            server.start_endpoint(self.redis_primary, peers, &client_tls, &store_settings);
        let shared = SharedState {
            stores: server.stores.iter().map(|store| store.metrics.clone()).collect(),
            endpoint,
            tls: client_tls,
            nacos_console,
            lab: self.lab,
            certificates: certificates.clone(),
            ..shared_state(&settings, host.clone(), clock, peer_log, server.span.clone())
        };
        let shared = server.spawn_listeners([api, grpc, metrics, console], shared, permits, &phase);
        let (rng, source) = (server.rng.fork(), self.source);
        let reloader =
            Reloader { host, clock, rng, source, settings, shared, store_settings, certificates };
        server.tasks.push(spawn(reloader.run(server.hangup.clone(), phase).instrument(span)));
        Ok(server)
    }
}

/// Notifies its waiters whenever the state of the node changes.
fn watch_state(host: &Host) -> Arc<Notify> {
    let (state_changed, waker) = waker::notify_all();
    host.lifecycle.signal.listen(waker);
    state_changed
}

fn host_settings(
    settings: &Settings,
    listen: Vec<edge::ListenAddress>,
    cluster: host::ClusterSettings,
) -> host::Settings {
    host::Settings {
        bcrypt_cost: host::BCRYPT_COST,
        auth: settings.auth == Auth::On,
        admin_password: settings.admin_password.clone(),
        listen,
        disk_kept: settings.data.is_some(),
        version: env!("CARGO_PKG_VERSION"),
        engine: settings.cluster.engine,
        election_timeout: settings.election_timeout,
        cluster,
        naming: naming::Settings {
            hold_time: settings.hold_time,
            silence_limit: settings.silence_limit,
            ..settings.limits.for_naming()
        },
        webhooks: settings.webhooks.iter().map(|it| (it.name.clone(), it.filter.clone())).collect(),
        limits: settings.limits.for_host(),
        counted_limits: metrics::COUNTED_LIMITS,
    }
}

fn shared_state(
    settings: &Settings,
    host: Arc<Host>,
    clock: Clock,
    peer_log: Arc<PeerLog>,
    span: Span,
) -> SharedState {
    let shared = SharedState {
        host,
        clock,
        span,
        limits: Arc::new(settings.limits.clone()),
        body_budget: Arc::default(),
        request_counters: Arc::new(RequestCounters::new()),
        proxies: Arc::default(),
        scrapes: Turns::default(),
        large_calls: Turns::default(),
        metrics_access: MetricsAccess::new(None),
        origin_policy: Arc::new(OriginPolicy { allowed: Vec::new(), login: true }),
        nacos_console: None,
        lab: None,
        is_console_port: false,
        exceeded_limit: None,
        peer_log,
        stores: Arc::default(),
        endpoint: None,
        tls: None,
        plaintext: Plaintext::Allow,
        login: Login::Required,
        certificates: Arc::default(),
    };
    shared.with_settings(settings)
}

/// Generates a password for a first administrator.
///
/// # Errors
/// If the operating system provides no randomness.
pub fn new_password() -> Result<String, StartError> {
    Ok(host::password(&mut Rng::from_seed(random_seed()?)))
}

pub(crate) fn random_seed() -> Result<[u8; 32], StartError> {
    let mut seed = [0; 32];
    getrandom::fill(&mut seed).map_err(|error| StartError::System {
        resource: "randomness",
        problem: error.to_string(),
    })?;
    Ok(seed)
}

impl RunningServer {
    /// A server without listeners and tasks.
    fn new(
        host: &Arc<Host>,
        clock: Clock,
        threads: Threads,
        rng: Rng,
        settings: &Settings,
    ) -> Self {
        Self {
            api: None,
            grpc: None,
            peer: None,
            metrics: None,
            console: None,
            dns: None,
            redis_primary: None,
            host: host.clone(),
            clock,
            stores: Vec::new(),
            shared: None,
            phase: watch::Sender::new(Phase::Serving),
            shutdown_delay: settings.shutdown_delay,
            stop_timeout: settings.stop_timeout,
            rng,
            listeners: Vec::new(),
            tasks: Vec::new(),
            threads,
            state_changed: watch_state(host),
            hangup: Arc::default(),
            span: log::node_span(host, settings),
        }
    }

    /// Starts the tasks that are independent of connections and links.
    fn spawn_tasks(
        &mut self,
        udp: Option<Udp>,
        providers: Providers,
        receivers: Receivers,
        settings: &Settings,
        phase: &watch::Receiver<Phase>,
    ) {
        let host = || self.host.clone();
        let data = settings.data.as_deref();
        let resets = data.map(|data| {
            let task = password_reset::run(data.to_owned(), host(), self.clock, phase.clone());
            spawn(task.instrument(self.span.clone()))
        });
        let addresses = data.map(|data| {
            let file = self.span.in_scope(|| KnownAddressFile::restore(data, host(), self.clock));
            spawn(file.run(phase.clone()).instrument(self.span.clone()))
        });
        let capacity = data.map(|data| {
            spawn(disk_capacity::run(host(), self.clock, data.to_owned(), phase.clone()))
        });
        let name = log::own_name(&self.host, settings);
        let notices = log::run_notices(host(), name, phase.clone()).instrument(self.span.clone());
        let denials = log::run_denials(host(), phase.clone()).instrument(self.span.clone());
        self.host.views.enable_providers(providers.configured());
        let logins =
            crate::logins::providers::run(Arc::new(providers), host(), self.clock, phase.clone());
        let udp = udp.map(|udp| spawn(udp.run(host(), self.clock, phase.clone())));
        let tasks = [
            spawn(run_timer(host(), self.clock, phase.clone())),
            spawn(load::run(host(), phase.clone())),
            spawn(health_checks::run(host(), self.clock, phase.clone())),
            spawn(log::track_name(
                host(),
                self.state_changed.clone(),
                self.span.clone(),
                phase.clone(),
            )),
            spawn(receivers.run(host(), self.clock, phase.clone()).instrument(self.span.clone())),
            spawn(notices),
            spawn(denials),
            spawn(logins.instrument(self.span.clone())),
            spawn(log::run_audit(host(), phase.clone()).instrument(self.span.clone())),
        ];
        self.tasks
            .extend(tasks.into_iter().chain(udp).chain(resets).chain(capacity).chain(addresses));
    }

    fn spawn_name_server(
        &mut self,
        server: Option<NameServer>,
        permits: &Arc<ConnectionPermits>,
        phase: &watch::Receiver<Phase>,
    ) {
        let Some(server) = server else { return };
        let task = server.run(self.host.clone(), permits.clone(), self.rng.fork(), phase.clone());
        self.tasks.push(spawn(task));
    }

    /// Starts to accept clients. Returns the channel that updates the `SharedState` for new
    /// connections.
    fn spawn_listeners(
        &mut self,
        listeners: impl IntoIterator<Item = Option<HttpListener>>,
        shared: SharedState,
        permits: Arc<ConnectionPermits>,
        phase: &watch::Receiver<Phase>,
    ) -> watch::Sender<SharedState> {
        let counters = shared.request_counters.clone();
        let load = load_report::run(self.host.clone(), self.clock, counters, phase.clone());
        self.tasks.push(spawn(load));
        let (sender, shared) = watch::channel(shared);
        for listener in listeners.into_iter().flatten() {
            let task = listener.run(shared.clone(), permits.clone(), phase.clone());
            self.listeners.push(spawn(task.instrument(self.span.clone())));
        }
        self.shared = Some(shared);
        sender
    }

    /// Starts to dial other nodes and to accept them. The peer listener starts to work once this
    /// node knows the cluster secret.
    fn spawn_peer_tasks(
        &mut self,
        peers: PeerContext,
        socket: Option<TcpListener>,
        address: Option<SocketAddr>,
        phase: &watch::Receiver<Phase>,
    ) {
        let (secret_sender, secret_known) = oneshot::channel();
        let listener = socket.map(PeerListener::Open).or_else(|| {
            let closed = address.map(PeerListener::Closed)?;
            if peers.key(KeyName::Cluster).is_none() {
                tracing::info!("peer port closed until this node has a cluster secret");
            }
            Some(closed)
        });
        if let Some(listener) = listener {
            let task = listener::run(peers.clone(), listener, secret_known, phase.clone());
            self.tasks.push(spawn(task.in_current_span()));
        }
        let task = links::run(peers, secret_sender, phase.clone());
        self.tasks.push(spawn(task.in_current_span()));
    }

    #[cfg(test)]
    pub(crate) fn host(&self) -> &Arc<Host> {
        &self.host
    }

    /// Span that adds the name of the node to log lines.
    #[must_use]
    pub fn span(&self) -> &Span {
        &self.span
    }

    /// This node, for a `LabListener` or a `RedisBalancer`.
    ///
    /// # Panics
    /// Never, because the start has created the state.
    #[must_use]
    pub fn lab_node(&self) -> LabNode {
        LabNode {
            shared: self.shared.clone().expect("set by the start"),
            api: self.api,
            redis_primary: self.redis_primary,
        }
    }

    /// Whether the node serves clients.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.host.lifecycle.is_ready()
    }

    /// Waits until the node and its stores have read their files, which needs no quorum. Never
    /// returns if the node halts first.
    pub async fn loaded(&self) {
        self.wait_until(Lifecycle::is_loaded).await;
        self.cache_loaded().await;
    }

    async fn wait_until(&self, condition: impl Fn(&Lifecycle) -> bool) {
        loop {
            // Registered before the check, so that no change is missed.
            let changed = self.state_changed.notified();
            if condition(&self.host.lifecycle) {
                return;
            }
            changed.await;
        }
    }

    /// Waits until the node is ready or has halted.
    pub async fn ready(&self) {
        self.wait_until(|node| node.is_ready() || node.halted().is_some()).await;
    }

    /// Whether `/readyz` reports the node as ready. It serves some requests earlier: see
    /// [`Self::is_ready`].
    #[must_use]
    pub fn passes_readiness_probe(&self) -> bool {
        self.host.lifecycle.health().is_ready
    }

    /// Waits until `/readyz` reports the node as ready.
    pub async fn readiness_probe_passed(&self) {
        self.wait_until(|node| node.health().is_ready).await;
    }

    /// Waits until the node has caught up as a member. Never returns if it was removed before its
    /// start.
    pub async fn membership_confirmed(&self) {
        self.wait_until(Lifecycle::is_confirmed_member).await;
    }

    /// Waits until the survey of this node has a finding. Never returns if the node runs none.
    pub async fn finding(&self) -> membership::Finding {
        loop {
            let changed = self.state_changed.notified();
            if let Some(finding) = self.host.lifecycle.finding() {
                return finding;
            }
            changed.await;
        }
    }

    /// Name of the node, or its id if it has none yet.
    #[must_use]
    pub fn name(&self) -> String {
        self.host.views.names().of(self.host.id())
    }

    /// Consensus engine that the node runs: that of its settings or of its data directory.
    #[must_use]
    pub fn engine(&self) -> base::Engine {
        self.host.engine()
    }

    /// Waits until the cluster has granted a name to this node, but only for a few seconds.
    pub async fn named(&self) {
        let named = async {
            loop {
                let changed = self.state_changed.notified();
                if self.host.views.names().get(self.host.id()).is_some() {
                    return;
                }
                changed.await;
            }
        };
        let _ = tokio::time::timeout(cache::DECISION_TIMEOUT, named).await;
    }

    /// Waits until the node has halted by itself, and returns the reason.
    pub async fn halted(&self) -> host::Halt {
        loop {
            let changed = self.state_changed.notified();
            if let Some(halt) = self.host.lifecycle.halted() {
                return halt;
            }
            changed.await;
        }
    }

    /// Reads settings and certificates again, and logs the changes.
    pub fn reload(&self) {
        self.hangup.notify_one();
    }

    /// Number of open client connections on all listeners.
    #[must_use]
    pub fn connections_open(&self) -> usize {
        self.host.connections.clients_count()
    }

    /// Returns the password of the first administrator, if this start has generated one. Later
    /// calls return `None`.
    #[must_use]
    pub fn take_generated_password(&self) -> Option<String> {
        self.host.first_secrets.take_generated_password()
    }
}

/// Time after which the timer lets the other tasks of its thread run.
const TIMER_TURN: Duration = Duration::from_millis(1);

/// Wakes the node at its deadline. The resulting responses and pushes are rendered on the session
/// thread.
async fn run_timer(host: Arc<Host>, clock: Clock, mut phase: watch::Receiver<Phase>) {
    let (deadline_changed, waker) = waker::notify_one();
    host.timers.signal.listen(waker);
    loop {
        let deadline = host.timers.alarm(clock.now().instant);
        let sleep = async {
            match deadline {
                // Tokio would round up to the next millisecond.
                Some(at) if at <= clock.now().instant => {}
                Some(at) => tokio::time::sleep_until(clock.tokio(at)).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => return,
            () = sleep => {}
            () = deadline_changed.notified() => {}
        }
        // Long work consists of short steps, each due at once. Requests take their turns between
        // them.
        let began = clock.now().instant;
        while let now = clock.now()
            && now.instant.since(began) < TIMER_TURN
            && host.timers.deadline().is_some_and(|at| at <= now.instant)
        {
            host.wake_node(now);
        }
        tokio::task::yield_now().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Limits;

    #[tokio::test]
    async fn panic_of_worker_thread_halts_node() {
        let settings = Settings::in_memory("a password", Limits::default());
        let server = start(settings).await.expect("free ports");
        server.host.halt_on_panic(|| panic!("no disk"));
        assert_eq!(server.halted().await.reason, "broken invariant: no disk");
        server.stop().await;
    }
}

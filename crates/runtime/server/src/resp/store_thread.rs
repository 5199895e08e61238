//! Thread of one store: the sockets, queues and clock around its `StoreHost`.
//!
//! One turn: wait for events, read each ready connection once, then carry out all outputs.
//!
//! A panic affects only the store, because the node shares no state with it: all connections are
//! closed, and a new store replaces the old one. It reads its keys from disk, or is empty if the
//! cache keeps no files.

mod inputs;
mod outputs;
mod slow_clients;
mod stop;

use super::{
    CacheState, Mail, Mailbox, NodesFileInMemory, StoreSettings, connection::Connection,
    metrics::CacheMetrics, node_mail::NodeMail, primary::PrimarySocket, turn_meter::TurnMeter,
};
use crate::{
    CachePersist, Dialer,
    machine::{clock::Clock, purge},
    metrics::process,
    net::accept::{ConnectionPermits, FailureLog},
    tls::acceptor::ClientTls,
};
use aof::{Directory, RealDirectory};
use base::{Instant, Now, RequestId, Rng};
use edge::CacheReply;
use host::Host;
use keyspace::ClientId;
use mio::{Events, Interest, Poll, Token, Waker, net::TcpListener};
use std::{
    collections::BTreeMap,
    fmt::Display,
    io::{self, ErrorKind},
    net::SocketAddr,
    ops::ControlFlow,
    panic::{AssertUnwindSafe, catch_unwind},
    path::PathBuf,
    rc::Rc,
    sync::{Arc, Weak, mpsc},
};
use stop::Shared;
use store::{
    AccountRequest, ClusterBus, DiskReport, Facts, Input, Membership, MigrationRequest,
    PreferredEndpoint, ResourceUsage, Setup, Source, StoreHost,
};
use tokio::sync::oneshot;

const LISTENER: Token = Token(usize::MAX);
const WAKER: Token = Token(usize::MAX - 1);
const PRIMARY: Token = Token(usize::MAX - 2);
/// Maximum size of one read from a connection, so that one client cannot delay the others.
const READ_BYTES_MAX: usize = 256 * 1024;

/// An open listener for Redis clients.
pub(crate) struct CacheListener {
    socket: std::net::TcpListener,
    pub(crate) address: SocketAddr,
    /// Listener for other stores of a Redis Cluster.
    pub(super) bus: Option<std::net::TcpListener>,
    /// See [`crate::BoundServer::set_nodes_file`].
    pub(crate) nodes_file: Option<NodesFileInMemory>,
}

impl CacheListener {
    /// # Errors
    /// If the address is in use or does not belong to this machine.
    pub(crate) fn bind(address: SocketAddr) -> io::Result<Self> {
        Self::of(crate::net::listen::std_tcp(address)?)
    }

    fn of(socket: std::net::TcpListener) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        let address = socket.local_addr()?;
        Ok(Self { socket, address, bus: None, nodes_file: None })
    }

    pub(crate) fn bus_address(&self) -> Option<SocketAddr> {
        self.bus.as_ref()?.local_addr().ok()
    }

    /// Also opens the port of the cluster bus.
    ///
    /// # Errors
    /// Like [`Self::bind`].
    pub(crate) fn with_bus(mut self, port: u16) -> io::Result<Self> {
        self.bus = Some(crate::net::listen::std_tcp((self.address.ip(), port).into())?);
        Ok(self)
    }
}

/// Directory of a store, and the policy for syncing its changes.
#[derive(Clone, Debug)]
pub(crate) struct FileSettings {
    pub(crate) directory: PathBuf,
    pub(crate) persist: CachePersist,
}

/// Dependencies of a store, provided by the server.
#[derive(Clone)]
pub(crate) struct StoreContext {
    pub(crate) host: Arc<Host>,
    pub(crate) clock: Clock,
    pub(crate) rng: Rng,
    pub(crate) dialer: Arc<dyn Dialer>,
    pub(crate) resolver: crate::net::resolver::Resolver,
    /// Runs the dialer for the store's thread, which must not wait.
    pub(crate) runtime: tokio::runtime::Handle,
    /// Information about the store that clients can query, such as port and version.
    pub(crate) facts: Facts,
    pub(crate) settings: StoreSettings,
    pub(crate) tls: Option<Arc<ClientTls>>,
    pub(crate) permits: Arc<ConnectionPermits>,
    /// Time for which the client of a closing connection may make no progress with the remaining
    /// output.
    pub(crate) close_timeout: base::Duration,
    pub(crate) metrics: Arc<CacheMetrics>,
    pub(crate) name: shards::StoreName,
    /// `None` outside of the mode `manual`.
    pub(crate) cluster: Option<Arc<ClusterBus>>,
    /// `None` unless the map has the cache, or can adopt it.
    pub(crate) node: Option<NodeMail>,
    /// Whether the mode is `single`.
    pub(crate) is_single: bool,
    pub(crate) endpoint: PreferredEndpoint,
    /// `None` if the keys are only in memory.
    pub(crate) files: Option<FileSettings>,
    pub(crate) config: Vec<String>,
    /// User and password for the primary, if the store becomes a replica.
    pub(crate) primary_login: Option<(String, String)>,
    /// Whether the cache runs. The thread changes it if the files cannot be used.
    pub(crate) state: tokio::sync::watch::Sender<CacheState>,
}

/// Channels to the tasks that handle requests for the store. These requests wait for the node or
/// for another store, so they would block the store's thread.
pub(crate) struct Requests {
    pub(crate) accounts: tokio::sync::mpsc::UnboundedSender<AccountRequest>,
    pub(crate) migrations: tokio::sync::mpsc::UnboundedSender<MigrationRequest>,
}

/// A running store.
pub(crate) struct StoreThread {
    /// Receives nothing, and is disconnected when the thread ends.
    ended: mpsc::Receiver<()>,
    shared: Weak<Shared>,
    pub(crate) mailbox: Mailbox,
}

impl StoreThread {
    /// Starts a store. It begins only after `previous` has ended, because that store may still
    /// write the same files.
    ///
    /// # Errors
    /// If the operating system provides no thread or no event queue.
    pub(crate) fn start(
        listener: CacheListener,
        context: StoreContext,
        requests: Requests,
        previous: Option<Self>,
    ) -> io::Result<Self> {
        Self::start_with(listener, context, requests, previous, Loop::turn)
    }

    /// Like `start`, but calls `turn` for each iteration of the event loop.
    fn start_with(
        listener: CacheListener,
        mut context: StoreContext,
        requests: Requests,
        previous: Option<Self>,
        turn: impl FnMut(&mut Loop, &mut Events) -> TurnResult + Send + 'static,
    ) -> io::Result<Self> {
        let poll = Poll::new()?;
        let waker = Arc::new(Waker::new(poll.registry(), WAKER)?);
        let shared = Arc::new(Shared::new(listener.socket.try_clone()?, previous));
        let mut socket = TcpListener::from_std(listener.socket);
        poll.registry().register(&mut socket, LISTENER, Interest::READABLE)?;
        let (sender, inbox) = mpsc::channel();
        let mailbox = Mailbox { sender, waker };
        let mail = (mailbox.clone(), inbox);
        let host = context.host.clone();
        let thread = std::thread::Builder::new().name("store".to_owned());
        let span = tracing::Span::current();
        let ((running, ended), weak) = (mpsc::channel(), Arc::downgrade(&shared));
        thread.spawn(move || {
            let (_running, _span) = (running, span.entered());
            if let Some(outlet) = &mut *shared.outlet() {
                outlet.previous.take().into_iter().for_each(Self::stop);
            }
            host.halt_on_panic(|| {
                let Some(store) = create_store(&mut context) else { return };
                Loop::new(store, poll, (socket, shared), mail, context, requests).run(turn);
            });
        })?;
        Ok(Self { ended, shared: weak, mailbox })
    }
}

struct Loop {
    store: StoreHost,
    /// Time at which the present turn has begun.
    now: Now,
    poll: Poll,
    listener: TcpListener,
    shared: Arc<Shared>,
    connections: BTreeMap<ClientId, Connection>,
    /// Connections that may have unread data. The next turn reads them, because no new event
    /// announces this data. The value is the `reads_all` argument for `read`.
    unfinished: BTreeMap<ClientId, bool>,
    buffer: Vec<u8>,
    /// Connection to the primary, if the store is a replica.
    primary: PrimarySocket,
    mailbox: Mailbox,
    inbox: mpsc::Receiver<Mail>,
    /// Whether the last turn may have left mail unread.
    has_mail: bool,
    disk_reports: Option<mpsc::Receiver<DiskReport>>,
    /// Operators that wait for an answer.
    operators: BTreeMap<RequestId, oneshot::Sender<CacheReply>>,
    last_request: u64,
    accept_errors: FailureLog,
    /// Time of the next attempt after `accept` has failed or was put off. The listener reports no
    /// new event for clients that are already in its backlog.
    accept_retry_at: Option<Instant>,
    /// Time of the next search for clients that do not read.
    slow_check_at: Option<Instant>,
    meter: TurnMeter,
    context: StoreContext,
    requests: Requests,
}

/// Whether another turn follows. `Break` ends the thread, with an error if the operating system
/// provides no events.
type TurnResult = ControlFlow<io::Result<()>>;

impl Loop {
    fn new(
        store: StoreHost,
        poll: Poll,
        (listener, shared): (TcpListener, Arc<Shared>),
        (mailbox, inbox): (Mailbox, mpsc::Receiver<Mail>),
        context: StoreContext,
        requests: Requests,
    ) -> Self {
        Self {
            store,
            now: context.clock.now(),
            poll,
            listener,
            shared,
            connections: BTreeMap::new(),
            unfinished: BTreeMap::new(),
            buffer: vec![0; READ_BYTES_MAX],
            primary: PrimarySocket::default(),
            mailbox,
            inbox,
            has_mail: false,
            disk_reports: None,
            operators: BTreeMap::new(),
            last_request: 0,
            accept_errors: FailureLog::default(),
            accept_retry_at: None,
            slow_check_at: None,
            meter: TurnMeter::default(),
            context,
            requests,
        }
    }

    /// Runs turns until the thread must end. After a panic, it continues with a new store.
    fn run(mut self, mut turn: impl FnMut(&mut Self, &mut Events) -> TurnResult) {
        self.context.metrics.set_idle();
        let mut events = Events::with_capacity(1024);
        loop {
            let turns = || loop {
                if let ControlFlow::Break(end) = turn(&mut self, &mut events) {
                    return end;
                }
            };
            match catch_unwind(AssertUnwindSafe(turns)) {
                Ok(Err(error)) => panic!("the operating system provides no events: {error}"),
                Err(panic) if self.restart(&host::panic_text(panic.as_ref())) => {}
                Ok(Ok(())) | Err(_) => break,
            }
        }
        // If the store was left behind, the metrics belong to its successor.
        if self.shared.close() {
            self.context.metrics.set_stopped();
        }
    }

    /// Returns false if the store was left behind.
    fn restart(&mut self, reason: &str) -> bool {
        match &mut *self.shared.outlet() {
            // Waits until the changes of completed turns are on disk. The new store reads them from
            // there.
            Some(outlet) => outlet.disk = None,
            None => return false,
        }
        tracing::error!(
            reason,
            connections = self.connections.len(),
            "cache restarted because of a bug in Trine: please report it. Keys that were not on disk are gone"
        );
        self.context.metrics.count_restart();
        self.start_over();
        true
    }

    /// Closes all connections, and continues with a new store. The disk thread must have ended.
    fn start_over(&mut self) {
        self.context.metrics.set_idle();
        (self.connections, self.unfinished, self.primary) = Default::default();
        (self.operators, self.disk_reports) = Default::default();
        self.store.restart(self.context.clock.now(), self.context.rng.fork());
    }

    fn turn(&mut self, events: &mut Events) -> TurnResult {
        if let Err(error) = self.poll.poll(events, self.timeout())
            && error.kind() != ErrorKind::Interrupted
        {
            return ControlFlow::Break(Err(error));
        }
        self.now = self.context.clock.now();
        let begin = self.now.instant;
        self.meter.begin_turn(begin);
        self.context.metrics.begin_turn(begin);
        self.step(Input::Wake);
        self.read_mail()?;
        self.read_sockets(events);
        while let Some(report) = self.disk_reports.as_ref().and_then(|it| it.try_recv().ok()) {
            self.step(Input::Disk(report));
        }
        self.carry_out()?;
        self.close_slow_clients(begin);
        let (took, status) = (self.context.clock.instant().since(begin), self.store.status());
        if let Some(cpu) = self.meter.end_turn(took, status.longest_turn) {
            self.step(Input::TurnTook(cpu));
        }
        if status.is_defragmenting {
            purge::request();
        }
        self.context.metrics.end_turn(took, status.cache, status.is_busy);
        ControlFlow::Continue(())
    }

    /// Longest time to wait for events.
    fn timeout(&self) -> Option<base::Duration> {
        let has_input = self.unfinished.iter().any(|(client, all)| self.may_read(*client, *all))
            || self.primary.is_readable && self.store.wants(Source::Primary)
            || self.has_mail && self.store.wants(Source::Mail);
        if has_input {
            return Some(base::Duration::ZERO);
        }
        let accept_at = self.accept_retry_at.filter(|_| self.store.wants(Source::Clients));
        let deadlines = [self.store.deadline(), accept_at, self.slow_check_at];
        deadlines.into_iter().flatten().min().map(|it| it.since(self.context.clock.instant()))
    }

    fn step(&mut self, input: Input<'_>) {
        self.store.step(self.now, input);
    }

    fn close(&mut self, client: ClientId) {
        let Some(connection) = self.connections.remove(&client) else { return };
        self.unfinished.remove(&client);
        self.step(Input::Closed { client, is_too_slow: connection.is_overfull() });
    }
}

/// Creates the store, on its own thread. Returns `None` if its directory cannot be used.
fn create_store(context: &mut StoreContext) -> Option<StoreHost> {
    context.host.report_store_damage(context.clock.now(), context.name.number, None);
    let open = |FileSettings { directory: path, .. }: &FileSettings| {
        let directory = RealDirectory::new(path).map(|it| Arc::new(it) as Arc<dyn Directory>);
        directory.inspect_err(|error| {
            refuse_files(context, &format_args!("{}: {error}", path.display()))
        })
    };
    let config_directory = context.files.as_ref().map(open).transpose().ok()?;
    let files =
        config_directory.clone().zip(context.files.as_ref().and_then(|it| it.persist.policy()));
    let (clock, connections_max) = (context.clock, context.permits.cache_max);
    let bus = context.cluster.clone().map(|bus| Membership::Bus(bus, context.name));
    let of_name = if context.is_single { Membership::Single } else { Membership::Shards };
    let node = context.node.as_ref().map(|_| of_name(context.name));
    let setup = Setup {
        facts: context.facts.clone(),
        settings: context.settings.store.clone(),
        output_budget: context.host.views.output_budget().clone(),
        primary_login: context.primary_login.clone(),
        files,
        config: context.config.clone(),
        config_directory,
        cluster: bus.or(node).map(|membership| (membership, context.endpoint)),
        slow_writer: context.metrics.new_slow_writer(),
        stopwatch: Rc::new(move || clock.instant()),
        read_usage: Rc::new(move || {
            let (user_time, system_time) = process::thread_cpu_times().unwrap_or_default();
            let resident_bytes = process::resident_bytes().unwrap_or(0);
            ResourceUsage { system_time, user_time, resident_bytes, connections_max }
        }),
    };
    Some(StoreHost::new(clock.now(), context.rng.fork(), setup))
}

/// Reports why the cache cannot run. The port closes when the thread ends.
fn refuse_files(context: &StoreContext, error: &dyn Display) {
    tracing::error!(
        %error,
        "cache not started: repair its files, or move them to another directory to begin without keys, and run `trine cache restart STORE`"
    );
    close_store(context, error);
}

fn refuse_unsupported_files(context: &StoreContext, error: &dyn Display) {
    tracing::error!(
        %error,
        "cache not started: its files have unsupported data. Remove that data on the server that wrote them, copy them again, and run `trine cache restart STORE`"
    );
    close_store(context, error);
}

fn close_store(context: &StoreContext, error: &dyn Display) {
    context.host.report_store_damage(
        context.clock.now(),
        context.name.number,
        Some(error.to_string().into()),
    );
    context.metrics.set_stopped();
    context.state.send_replace(CacheState::Closed);
}

#[cfg(test)]
mod tests;

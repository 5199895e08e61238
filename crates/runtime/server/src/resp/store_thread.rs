//! Thread of one store.
//!
//! One turn: wait for events, read each ready connection once, run the commands, then send all replies.
//!
//! A panic affects only the store, because the node shares no state with it: all connections are closed, and a new store
//! replaces the old one. It reads its keys from disk, or is empty if the cache keeps no files.

mod replies;
mod slow_clients;
mod stop;

use super::{
    CacheState, ClusterMember, Mail, Mailbox, StoreSettings,
    connection::{Connection, REPLICA_UNREAD_BYTES_MAX},
    files::{FileSettings, Files, FilesError},
    metrics::CacheMetrics,
    replication::{self, FileTransfers, PrimarySocket},
    socket::Socket,
    turn_meter::TurnMeter,
};
use crate::{
    accept::{ACCEPT_BACKOFF, ConnectionPermit, ConnectionPermits, FailureLog},
    clock::Clock,
    metrics::process,
    tls::acceptor::ClientTls,
};
use base::Rng;
use host::{Host, StoreMail};
use keyspace::ClientId;
use mio::{
    Events, Interest, Poll, Token, Waker,
    event::Event,
    net::{TcpListener, TcpStream},
};
use replies::{HeldReplies, OperatorReply};
use std::{
    collections::BTreeMap,
    fmt::Write as _,
    io::{self, ErrorKind, Read, Write},
    net::SocketAddr,
    ops::ControlFlow,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Weak, mpsc},
};
use stop::Shared;
use store::{AccountRequest, Facts, LogLevel, MigrationRequest, ResourceUsage, Store};

const LISTENER: Token = Token(usize::MAX);
const WAKER: Token = Token(usize::MAX - 1);
const PRIMARY: Token = Token(usize::MAX - 2);
/// Maximum number of messages that one turn takes from the mailbox.
const MAIL_MAX: usize = 1000;
/// Output size at which a turn stops reading its mailbox. A few messages can cause much output,
/// because a Pub/Sub message from another store is copied for each subscriber.
const MAIL_OUTPUT_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Maximum size of one read from a connection, so that one client cannot delay the others.
const READ_BYTES_MAX: usize = 256 * 1024;
const REJECTION: &[u8] = b"-ERR max number of clients reached\r\n";
const NEEDS_TLS: &[u8] = b"-ERR this server accepts only TLS: use rediss://\r\n";

/// An open listener for Redis clients.
pub(crate) struct CacheListener {
    socket: std::net::TcpListener,
    pub(crate) address: SocketAddr,
    /// Listener for other stores of a Redis Cluster.
    pub(super) bus: Option<std::net::TcpListener>,
}

impl CacheListener {
    /// # Errors
    /// If the address is in use or does not belong to this machine.
    pub(crate) fn bind(address: SocketAddr) -> io::Result<Self> {
        Self::of(std::net::TcpListener::bind(address)?)
    }

    fn of(socket: std::net::TcpListener) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        crate::bind::raise_backlog(&socket)?;
        let address = socket.local_addr()?;
        Ok(Self { socket, address, bus: None })
    }

    /// Also opens the port of the cluster bus.
    ///
    /// # Errors
    /// Like [`Self::bind`].
    pub(crate) fn with_bus(mut self, port: u16) -> io::Result<Self> {
        let bus = std::net::TcpListener::bind((self.address.ip(), port))?;
        bus.set_nonblocking(true)?;
        self.bus = Some(bus);
        Ok(self)
    }
}

/// Dependencies of a store, provided by the server.
#[derive(Clone)]
pub(crate) struct StoreContext {
    pub(crate) host: Arc<Host>,
    pub(crate) clock: Clock,
    pub(crate) rng: Rng,
    /// Information about the store that clients can query, such as port and version. Each start of
    /// the store sets `run_id` and `login` anew.
    pub(crate) facts: Facts,
    pub(crate) settings: StoreSettings,
    pub(crate) tls: Option<Arc<ClientTls>>,
    pub(crate) permits: Arc<ConnectionPermits>,
    /// Time for which the client of a closing connection may make no progress with the remaining output.
    pub(crate) close_timeout: base::Duration,
    pub(crate) metrics: Arc<CacheMetrics>,
    /// `None` if the store is not a member of a Redis Cluster, and therefore owns all slots.
    pub(crate) cluster: Option<ClusterMember>,
    /// `None` if the keys are only in memory.
    pub(crate) files: Option<FileSettings>,
    /// User and password for the primary, if the store becomes a replica.
    pub(crate) primary_login: Option<(String, String)>,
    /// Whether the cache runs. The thread changes it if the files cannot be used.
    pub(crate) state: tokio::sync::watch::Sender<CacheState>,
}

/// Channels to the tasks that handle requests for the store. These requests wait for the node or for another store, so they
/// would block the store's thread.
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
    /// Starts a store. It begins only after `previous` has ended, because that store may still write the same files.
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
        context: StoreContext,
        requests: Requests,
        previous: Option<Self>,
        turn: impl FnMut(&mut Loop, &mut Events) -> TurnResult + Send + 'static,
    ) -> io::Result<Self> {
        let poll = Poll::new()?;
        let waker = Arc::new(Waker::new(poll.registry(), WAKER)?);
        let shared = Arc::new(Shared::new(listener.socket.try_clone()?));
        let mut socket = TcpListener::from_std(listener.socket);
        poll.registry().register(&mut socket, LISTENER, Interest::READABLE)?;
        let (sender, mail) = mpsc::channel();
        let mailbox = Mailbox { sender, waker: waker.clone() };
        let host = context.host.clone();
        let thread = std::thread::Builder::new().name("store".to_owned());
        let span = tracing::Span::current();
        let ((running, ended), weak) = (mpsc::channel(), Arc::downgrade(&shared));
        thread.spawn(move || {
            let (_running, _span) = (running, span.entered());
            previous.into_iter().for_each(Self::stop);
            host.halt_on_panic(|| {
                Loop::new(poll, waker, (socket, shared), mail, context, requests).run(turn)
            });
        })?;
        Ok(Self { ended, shared: weak, mailbox })
    }
}

struct Loop {
    poll: Poll,
    waker: Arc<Waker>,
    listener: TcpListener,
    shared: Arc<Shared>,
    clients: Store,
    connections: BTreeMap<ClientId, Connection>,
    /// Connections that may have unread data. The next turn reads them, because no new event announces this data. The value
    /// is the `reads_all` argument for [`Self::read`].
    unfinished: BTreeMap<ClientId, bool>,
    buffer: Vec<u8>,
    files: Files,
    /// Connection to the primary, if the store is a replica.
    primary: PrimarySocket,
    /// Snapshots that are being sent to replicas.
    transfers: FileTransfers,
    held: HeldReplies,
    /// Replies to operators that this turn has produced.
    operator_replies: Vec<OperatorReply>,
    mail: mpsc::Receiver<Mail>,
    /// Whether the last turn may have left mail unread.
    has_mail: bool,
    accept_errors: FailureLog,
    refused_databases: FailureLog,
    /// Time of the next attempt after `accept` has failed. The listener reports no new event for
    /// clients that are already in its backlog.
    accept_retry_at: Option<base::Instant>,
    /// Time of the next search for clients that do not read.
    slow_check_at: Option<base::Instant>,
    meter: TurnMeter,
    context: StoreContext,
    requests: Requests,
}

/// Whether another turn follows. `Break` ends the thread, with an error if the operating system provides no events.
type TurnResult = ControlFlow<io::Result<()>>;

impl Loop {
    /// Must be called on the thread of the store, because the store's Lua interpreter cannot move
    /// to another thread.
    fn new(
        poll: Poll,
        waker: Arc<Waker>,
        (listener, shared): (TcpListener, Arc<Shared>),
        mail: mpsc::Receiver<Mail>,
        mut context: StoreContext,
        requests: Requests,
    ) -> Self {
        let (facts, rng) = (new_facts(&mut context), context.rng.fork());
        let mut clients = Store::new(context.clock.now(), rng, facts);
        configure(&mut clients, &context);
        Self {
            poll,
            waker,
            listener,
            shared,
            clients,
            connections: BTreeMap::new(),
            unfinished: BTreeMap::new(),
            buffer: vec![0; READ_BYTES_MAX],
            files: Files::None,
            primary: PrimarySocket::default(),
            transfers: FileTransfers::default(),
            held: HeldReplies::default(),
            operator_replies: Vec::new(),
            mail,
            has_mail: false,
            accept_errors: FailureLog::default(),
            refused_databases: FailureLog::default(),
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
        if let Err(error) = self.begin_files() {
            return self.refuse_files(&error);
        }
        let mut events = Events::with_capacity(1024);
        loop {
            let turns = || loop {
                match turn(&mut self, &mut events) {
                    ControlFlow::Continue(()) => {}
                    ControlFlow::Break(end) => return end,
                }
            };
            match catch_unwind(AssertUnwindSafe(turns)) {
                Ok(Err(error)) => {
                    panic!("the operating system provides no events: {error}")
                }
                Ok(Ok(())) => return,
                Err(_) if !self.reclaim_files() => return,
                Err(panic) => self.restart(&host::panic_text(panic.as_ref())),
            }
            if let Err(error) = self.begin_files() {
                return self.refuse_files(&error);
            }
        }
    }

    fn begin_files(&mut self) -> Result<(), FilesError> {
        let (clock, rng) = (self.context.clock, self.context.rng.fork());
        let files = self.context.files.as_ref();
        let (waker, host) = (self.waker.clone(), self.context.host.clone());
        self.files = Files::begin(files, &mut self.clients, clock, rng, waker, host)?;
        Ok(())
    }

    /// Reports why the cache cannot run. The port closes when the thread ends.
    fn refuse_files(&self, error: &FilesError) {
        tracing::error!(
            %error,
            "cache not started: repair its files, or move them to another directory to begin without keys, and run `trine cache restart`"
        );
        self.context.metrics.set_idle();
        self.context.state.send_replace(CacheState::Closed);
    }

    fn restart(&mut self, reason: &str) {
        let connections = self.connections.len();
        tracing::error!(
            reason,
            connections,
            "cache restarted because of a bug in Trine: please report it. Keys that were not on disk are gone"
        );
        self.context.metrics.count_restart();
        self.context.metrics.set_idle();
        self.connections.clear();
        self.unfinished.clear();
        self.held = HeldReplies::default();
        self.primary = PrimarySocket::default();
        self.transfers = FileTransfers::default();
        self.operator_replies.clear();
        // Dropping the files waits until all changes of completed turns are on disk. The new store reads them from
        // there.
        self.files = Files::None;
        let (facts, rng) = (new_facts(&mut self.context), self.context.rng.fork());
        self.clients = self.clients.successor(self.context.clock.now(), rng, facts);
        configure(&mut self.clients, &self.context);
    }

    fn turn(&mut self, events: &mut Events) -> TurnResult {
        let sent = self.sent_replies();
        let has_input = !self.unfinished.is_empty() || self.primary.is_readable || self.has_mail;
        let timeout = if !has_input && sent.is_empty() {
            let deadlines = [
                self.clients.deadline(),
                self.files.deadline(),
                self.accept_retry_at,
                self.slow_check_at,
            ];
            deadlines.into_iter().flatten().min().map(|it| it.since(self.context.clock.instant()))
        } else {
            Some(base::Duration::ZERO)
        };
        if let Err(error) = self.poll.poll(events, timeout)
            && error.kind() != ErrorKind::Interrupted
        {
            return ControlFlow::Break(Err(error));
        }
        let begin = self.context.clock.now();
        self.meter.begin_turn(begin.instant);
        self.context.metrics.begin_turn(begin.instant);
        let must_end = self.lend_files(|store| {
            store.clients.begin_turn(begin);
            store.read_mail()
        });
        if must_end != Some(false) {
            return ControlFlow::Break(Ok(()));
        }
        if let Err(error) = self.files.load(&mut self.clients) {
            self.refuse_files(&error);
            return ControlFlow::Break(Ok(()));
        }
        if let Some(disk) = self.files.disk() {
            disk.begin_turn(&mut self.clients);
        }
        self.release_replies();
        if self.lend_files(|store| store.receive(events, sent, begin.instant)).is_none() {
            return ControlFlow::Break(Ok(()));
        }
        if let Some(disk) = self.files.disk() {
            disk.end_turn(&mut self.clients);
            disk.begin_files(&mut self.clients, begin.instant);
        } else {
            // The store has no open files, so the changes that were collected for the disk are
            // discarded. Replicas still receive them.
            self.clients.take_log(&mut Vec::new());
        }
        self.transfers.begin(&mut self.clients, &self.waker);
        self.send_replies();
        let failed = self.transfers.send(&mut self.clients, &mut self.connections, &self.waker);
        failed.into_iter().for_each(|client| self.close(client));
        while let Some(client) = self.clients.take_dropped_replica() {
            self.close(client);
        }
        self.clients.discard_output();
        self.close_slow_clients(begin.instant);
        self.write_log();
        self.measure_turn(begin.instant);
        ControlFlow::Continue(())
    }

    /// Runs the commands of all readable connections, and of the primary. `sent` are paused clients that can continue.
    fn receive(&mut self, events: &Events, sent: Vec<ClientId>, now: base::Instant) {
        sent.iter().for_each(|client| self.clients.resume(*client));
        for (client, reads_all) in std::mem::take(&mut self.unfinished) {
            self.read(client, reads_all);
        }
        // A resumed client may have closed its side while it was paused. No new event reports that, so read it again next turn.
        for client in sent {
            self.unfinished.entry(client).or_insert(true);
        }
        if self.accept_retry_at.take_if(|at| *at <= now).is_some() {
            self.accept();
        }
        for event in events {
            self.handle(event);
        }
        self.pass_requests();
        let (registry, buffer) = (self.poll.registry(), &mut self.buffer);
        self.primary.serve(&mut self.clients, buffer, registry, PRIMARY, &self.waker);
    }

    fn measure_turn(&mut self, begin: base::Instant) {
        let took = self.context.clock.instant().since(begin);
        if let Some(cpu) = self.meter.end_turn(took, self.clients.longest_turn()) {
            self.clients.record_turn(cpu);
        }
        self.context.metrics.end_turn(
            took,
            self.clients.status(),
            self.clients.is_running_script(),
        );
    }

    /// Paused clients whose replies are all sent.
    fn sent_replies(&self) -> Vec<ClientId> {
        let is_sent = |client: &ClientId| {
            self.connections.get(client).is_some_and(|connection| !connection.has_unsent())
        };
        self.clients.paused().filter(is_sent).collect()
    }

    fn handle(&mut self, event: &Event) {
        match event.token() {
            LISTENER => self.accept(),
            WAKER => {}
            PRIMARY => self.primary.is_readable = true,
            Token(client) => {
                let client = ClientId(client as u64);
                if event.is_writable() {
                    self.send_rest(client);
                }
                if event.is_readable() || event.is_read_closed() {
                    self.read(client, event.is_read_closed());
                }
            }
        }
    }

    /// Handles up to `MAIL_MAX` messages from the mailbox. Returns true if the thread must end.
    fn read_mail(&mut self) -> bool {
        self.has_mail = true;
        for _ in 0..MAIL_MAX {
            if self.clients.output().len() > MAIL_OUTPUT_BYTES_MAX {
                return false;
            }
            let Ok(mail) = self.mail.try_recv() else {
                self.has_mail = false;
                return false;
            };
            match mail {
                Mail::Node(StoreMail::Account(client, reply)) => {
                    self.clients.end_account_request(client, reply)
                }
                Mail::Node(StoreMail::Access(view)) => self.clients.set_access(view),
                Mail::Settings(settings) => self.apply(settings),
                Mail::Request(request, receiver) => {
                    let reply = self.clients.answer(request);
                    self.operator_replies.push((reply, receiver));
                }
                Mail::Bus(output) => self.clients.follow_bus(output),
                // This mail only wakes the thread. `release_replies` then sends the replies that waited for the nodes file.
                Mail::BusSaved => {}
                Mail::Migrated(result) => self.clients.end_migration(result),
                Mail::ReportToBus => self.clients.report_to_cluster(),
                Mail::Stop => return true,
            }
        }
        false
    }

    /// Logs events of the replication, refused databases, and what scripts have written with `redis.log`.
    fn write_log(&mut self) {
        while let Some(event) = self.clients.take_replication_event() {
            replication::log(event);
        }
        if let Some((client, database)) = self.clients.take_refused_database()
            && let Some(count) = self.refused_databases.record()
        {
            tracing::warn!(
                %client,
                database,
                count,
                "cache connection closed after SELECT: only database 0 exists, and the client would go on in it. \
                 Configure the client for database 0, with a prefix for its keys"
            );
        }
        while let Some((level, line)) = self.clients.take_log_line() {
            match level {
                LogLevel::Debug | LogLevel::Verbose => tracing::debug!(line, "script logged"),
                LogLevel::Notice => tracing::info!(line, "script logged"),
                LogLevel::Warning => tracing::warn!(line, "script logged"),
            }
        }
    }

    fn apply(&mut self, new: StoreSettings) {
        let old = std::mem::replace(&mut self.context.settings, new);
        self.clients.configure_scripts(new.scripts);
        if new.memory != old.memory {
            self.clients.limit_memory(new.memory.bytes_max, new.memory.eviction);
        }
        if (new.login, new.plaintext) != (old.login, old.plaintext) {
            // Closes all connections, so that the new rules apply when clients connect again.
            self.clients.require_login(new.login);
            let clients: Vec<ClientId> = self.connections.keys().copied().collect();
            clients.into_iter().for_each(|client| self.close(client));
        }
    }

    fn pass_requests(&mut self) {
        // Send errors are ignored, because they only occur when the server stops.
        while let Some(request) = self.clients.take_account_request() {
            let _ = self.requests.accounts.send(request);
        }
        if let Some(request) = self.clients.take_migration() {
            let _ = self.requests.migrations.send(request);
        }
    }

    fn accept(&mut self) {
        loop {
            match self.listener.accept() {
                Ok((socket, remote)) => match self.context.permits.acquire(remote.ip()) {
                    Ok(permit) => self.open(socket, remote, permit),
                    Err(limit) => {
                        self.context.host.counters.reject(limit);
                        self.clients.count_rejected_connection();
                        let _ = (&socket).write(REJECTION);
                    }
                },
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error) => {
                    if let Some(count) = self.accept_errors.record() {
                        tracing::warn!(%error, count, "connections of the cache could not be accepted");
                    }
                    self.accept_retry_at = Some(self.context.clock.instant().after(ACCEPT_BACKOFF));
                    return;
                }
            }
        }
    }

    fn open(&mut self, mut socket: TcpStream, remote: SocketAddr, permit: ConnectionPermit) {
        let Ok(local) = socket.local_addr() else { return };
        // Small replies must be sent immediately.
        let _ = socket.set_nodelay(true);
        let client = self.clients.connect(&remote.to_string(), &local.to_string());
        let interest = Interest::READABLE | Interest::WRITABLE;
        if self.poll.registry().register(&mut socket, Token(client.0 as usize), interest).is_err() {
            return self.clients.disconnect(client);
        }
        let needs_tls =
            self.context.tls.is_some() && !self.context.settings.plaintext.accepts(remote.ip());
        let connection = Connection::new(Socket::New(socket), needs_tls, permit);
        self.connections.insert(client, connection);
    }

    /// Reads from a connection once, and runs the received commands. `reads_all` is true if the client has closed its side.
    /// The socket then reports no more events, so later turns keep reading until the end of the stream.
    fn read(&mut self, client: ClientId, reads_all: bool) {
        if self.clients.must_not_receive() {
            self.unfinished.insert(client, reads_all);
            return;
        }
        let Self { connections, buffer, context, clients, .. } = self;
        let Some(connection) = connections.get_mut(&client) else { return };
        let config = || Some(context.tls.as_ref()?.acceptor().config().clone());
        let received = connection.socket.detect(config).and_then(|()| {
            if connection.needs_tls && !connection.socket.is_tls() {
                let _ = connection.socket.write(NEEDS_TLS);
                return Ok(0);
            }
            connection.socket.read(buffer)
        });
        let is_finished = match received {
            // End of input. Some clients close their sending side before they read the replies, so
            // the connection stays open while replies are due. A paused connection is read again
            // after it resumes.
            Ok(0) if clients.is_paused(client) => return connection.has_input_ended = true,
            Ok(0) if connection.has_unsent() => return connection.closing = true,
            Ok(0) => return self.close(client),
            Ok(length) => {
                if clients.is_replica(client) {
                    connection.unread_bytes_max = REPLICA_UNREAD_BYTES_MAX;
                } else if connection.has_unsent() {
                    clients.pause(client);
                }
                clients.receive(client, &buffer[..length]);
                length < buffer.len() && !reads_all && !connection.socket.is_tls()
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => true,
            Err(error) if error.kind() == ErrorKind::Interrupted => false,
            Err(_) => return self.close(client),
        };
        if !is_finished {
            self.unfinished.insert(client, reads_all);
        }
    }

    fn close(&mut self, client: ClientId) {
        let connection = self.connections.remove(&client);
        if connection.is_some_and(|connection| connection.is_overfull()) {
            self.clients.report_slow_client(client);
        }
        self.unfinished.remove(&client);
        self.clients.disconnect(client);
    }

    /// Continues to send unsent output when the socket is writable again.
    fn send_rest(&mut self, client: ClientId) {
        if let Some(connection) = self.connections.get_mut(&client)
            && !connection.send(&[])
        {
            self.close(client);
        }
    }
}

fn configure(clients: &mut Store, context: &StoreContext) {
    let memory = context.settings.memory;
    clients.limit_memory(memory.bytes_max, memory.eviction);
    clients.limit_output(context.host.output_budget().clone());
    clients.configure_scripts(context.settings.scripts);
    clients.set_primary_login(context.primary_login.clone());
    let clock = context.clock;
    clients.measure_time(move || clock.instant());
    let connections_max = context.permits.total_max;
    clients.measure_usage(move || {
        let (user_time, system_time) = process::thread_cpu_times().unwrap_or_default();
        let resident_bytes = process::resident_bytes().unwrap_or(0);
        ResourceUsage { system_time, user_time, resident_bytes, connections_max }
    });
    if let Some(ClusterMember { bus, endpoint }) = &context.cluster {
        clients.join_cluster(bus.clone(), *endpoint);
    }
}

/// Creates the `Facts` for a new store, with a new random `run_id` of 40 hexadecimal digits.
fn new_facts(context: &mut StoreContext) -> Facts {
    let mut bytes = [0; 20];
    context.rng.fill(&mut bytes);
    let run_id = bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    });
    Facts { run_id, login: context.settings.login, ..context.facts.clone() }
}

#[cfg(test)]
mod tests;

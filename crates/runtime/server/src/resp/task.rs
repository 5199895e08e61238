//! Starts one store when the cluster has assigned the cache to this node, and stops the store if
//! another node runs the cache. Also reports a store that is stuck, and restarts it on request.

use super::{
    CacheListener, Mail, Mailbox, NodesFileInMemory, StoreContext, StoreSettings, StoreThread,
    accounts,
    bus::PreparedBus,
    disk_space::{self, Shares},
    migrations,
    node_mail::NodeMail,
    store_thread::Requests,
};
use crate::{
    BusSettings,
    peer::PeerContext,
    tasks::{phase::Phase, spawn::spawn_in, waker},
};
use base::NodeId;
use edge::{CacheReply, CacheRequest};
use settings::stores::StoreNumber;
use std::{net::SocketAddr, sync::Arc, task::Waker, time::Duration};
use tokio::{
    sync::{
        mpsc::{self, unbounded_channel},
        oneshot, watch,
    },
    task::JoinSet,
};
use tracing::Instrument;

/// Interval between reports that the cache is not running, and between attempts to open a port that
/// is in use.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// A store is stuck if it has served no client for this long, besides the time limit of scripts. It
/// is checked as often.
const STUCK_AFTER: Duration = Duration::from_secs(5);

/// Whether this node runs the cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CacheState {
    /// The cluster has not decided yet. Clients wait in the backlog of the listener.
    Undecided,
    /// The store reads its files.
    Loading,
    Running,
    /// Another node runs the cache, the port is in use, or the files cannot be used.
    Closed,
}

/// Access of operators to one store.
pub(crate) struct StoreAccess {
    /// Mailbox of the store, while it runs.
    pub(super) mailbox: watch::Receiver<Option<Mailbox>>,
    /// Requests to restart the store. The new store replies with its status.
    pub(super) restarts: mpsc::Sender<oneshot::Sender<CacheReply>>,
}

pub(crate) struct CacheTask {
    number: StoreNumber,
    restarts: mpsc::Receiver<oneshot::Sender<CacheReply>>,
    address: SocketAddr,
    /// The open port, until a store takes it over.
    listener: Option<CacheListener>,
    context: StoreContext,
    settings: watch::Receiver<StoreSettings>,
    shares: watch::Receiver<Shares>,
    /// Settings for a member of a Redis Cluster.
    bus: BusSettings,
    /// Whether the store is a member of a Redis Cluster. It then runs regardless of the caches of
    /// other nodes.
    is_member: bool,
    has_bus: bool,
    nodes_file: Option<NodesFileInMemory>,
    /// The way to the stores of other nodes, if the map has the cache or can adopt it.
    peers: Option<PeerContext>,
    store: Option<RunningStore>,
    /// Mailbox of the running store, for requests of operators.
    mailbox: watch::Sender<Option<Mailbox>>,
    /// Thread of an earlier store, which may still write its files.
    closing: Option<StoreThread>,
}

struct RunningStore {
    thread: StoreThread,
    /// Tasks that connect the store to the node and to other stores. Dropping the set ends them.
    tasks: JoinSet<()>,
}

impl CacheTask {
    pub(crate) fn new(
        number: StoreNumber,
        listener: CacheListener,
        context: StoreContext,
        settings: watch::Receiver<StoreSettings>,
        shares: watch::Receiver<Shares>,
        bus: BusSettings,
        peers: Option<PeerContext>,
    ) -> (Self, StoreAccess) {
        let (address, has_bus) = (listener.address, listener.bus.is_some());
        let nodes_file = listener.nodes_file.clone();
        let listener = Some(listener);
        let mailbox = watch::Sender::new(None);
        let (sender, restarts) = mpsc::channel(1);
        let access = StoreAccess { mailbox: mailbox.subscribe(), restarts: sender };
        let task = Self {
            number,
            restarts,
            address,
            listener,
            context,
            settings,
            shares,
            bus,
            is_member: has_bus || peers.is_some(),
            has_bus,
            nodes_file,
            peers,
            store: None,
            mailbox,
            closing: None,
        };
        (task, access)
    }

    /// Runs until the server stops. Returns the thread of the store, which the caller must stop.
    pub(crate) async fn run(mut self, mut phase: watch::Receiver<Phase>) -> Option<StoreThread> {
        let (moved, waker) = waker::notify_one();
        if !self.is_member {
            self.context.host.cache_requests.moved.listen(waker);
        }
        loop {
            self.start_or_stop(&phase);
            let waits = self.store.is_none() && self.other_owner().is_none();
            tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => break,
                () = moved.notified() => {}
                Ok(()) = self.settings.changed() => self.apply_settings(),
                Some(reply) = self.restarts.recv() => self.restart(reply, &phase).await,
                () = tokio::time::sleep(STUCK_AFTER), if self.store.is_some() => self.report_stuck(),
                () = tokio::time::sleep(RETRY_INTERVAL), if waits => self.report_waiting(),
            }
        }
        self.store.map(|store| store.thread).or(self.closing)
    }

    fn owner(&self) -> Option<NodeId> {
        if self.is_member {
            return Some(self.context.host.id());
        }
        self.context.host.views.cluster()?.cache
    }

    fn other_owner(&self) -> Option<NodeId> {
        self.owner().filter(|owner| *owner != self.context.host.id())
    }

    fn start_or_stop(&mut self, phase: &watch::Receiver<Phase>) {
        match self.owner() {
            // While the owner is unknown, a running store continues.
            None => {}
            Some(owner) if owner != self.context.host.id() => self.close(owner),
            Some(_) if self.store.is_some() => {}
            Some(_) => match self.start(phase) {
                Ok(store) => {
                    self.mailbox.send_replace(Some(store.thread.mailbox.clone()));
                    self.store = Some(store);
                }
                Err(error) => {
                    let address = self.address;
                    if error.kind() == std::io::ErrorKind::AddrInUse {
                        tracing::error!(%address, %error, "cache not started: free its port, or choose another with --listen-redis");
                    } else {
                        tracing::error!(%address, %error, "cache not started");
                        let StoreContext { host, clock, name, .. } = &self.context;
                        host.report_store_damage(
                            clock.now(),
                            name.number,
                            Some(error.to_string().into()),
                        );
                    }
                    self.context.state.send_replace(CacheState::Closed);
                }
            },
        }
    }

    fn start(&mut self, phase: &watch::Receiver<Phase>) -> std::io::Result<RunningStore> {
        let mut listener = match self.listener.take() {
            Some(listener) => listener,
            None => CacheListener::bind(self.address)?,
        };
        if self.has_bus && listener.bus.is_none() {
            listener = listener.with_bus(self.bus.port)?;
        }
        let bus = listener.bus.take().map(|bus| self.prepare_bus(bus)).transpose()?;
        let (accounts, account_requests) = unbounded_channel();
        let (migrations, migration_requests) = unbounded_channel();
        let requests = Requests { accounts, migrations };
        let (host, clock) = (self.context.host.clone(), self.context.clock);
        self.context.settings = self.settings.borrow_and_update().clone();
        let cluster = bus.as_ref().map(|bus| bus.shared().clone());
        let (number, mut tasks) = (self.number.get(), JoinSet::new());
        let node = self.peers.clone().map(|peers| {
            let (node, task) = NodeMail::new(host.clone(), clock, peers, number);
            spawn_in(&mut tasks, task);
            node
        });
        let context =
            StoreContext { rng: self.context.rng.fork(), cluster, node, ..self.context.clone() };
        // Set before the thread starts, because the thread changes the state to `Closed` if it
        // cannot use its files.
        let has_files = context.files.as_ref().is_some_and(|it| it.persist.policy().is_some());
        self.context.state.send_replace(if has_files {
            CacheState::Loading
        } else {
            CacheState::Running
        });
        let thread = StoreThread::start(listener, context, requests, self.closing.take())?;
        if let Some(peers) = &self.peers {
            peers.stores.register(number, thread.mailbox.clone(), self.context.metrics.clone());
            let waker = Waker::from(Arc::new(thread.mailbox.clone()));
            host.stores.listen(number, waker.clone());
            // An order may have come before.
            waker.wake();
        }
        let accounts = accounts::accounts(host, clock, self.address, thread.mailbox.clone());
        spawn_in(&mut tasks, accounts.run(account_requests, phase.clone()));
        spawn_in(
            &mut tasks,
            disk_space::pass_on(self.shares.clone(), number, thread.mailbox.clone()),
        );
        let mailbox = thread.mailbox.clone();
        let dialer = self.context.dialer.clone();
        spawn_in(
            &mut tasks,
            migrations::run(migration_requests, dialer.clone(), mailbox, phase.clone()),
        );
        if let Some(bus) = bus {
            let (host, resolver) = (self.context.host.clone(), self.context.resolver.clone());
            let task = bus.connect(host, clock, dialer, resolver, thread.mailbox.clone())?;
            spawn_in(&mut tasks, task.run(phase.clone()).in_current_span());
        }
        Ok(RunningStore { thread, tasks })
    }

    fn prepare_bus(&mut self, listener: std::net::TcpListener) -> std::io::Result<PreparedBus> {
        // Otherwise the bus admits only local processes, which have full access anyway.
        if self.settings.borrow().store.login || !self.address.ip().is_loopback() {
            tracing::warn!(
                allowed =
                    self.bus.allow.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
                "the cluster bus has no authentication: every process at these addresses can join the cluster of the cache"
            );
        }
        let directory = self.context.files.as_ref().map(|files| files.directory.as_path());
        let (clock, rng) = (self.context.clock, self.context.rng.fork());
        let bus = PreparedBus::new(
            listener,
            self.address.port(),
            &self.bus,
            directory,
            self.nodes_file.clone(),
            clock,
            rng,
        );
        bus.map_err(std::io::Error::other)
    }

    /// Closes the port, because `owner` runs the cache.
    fn close(&mut self, owner: NodeId) {
        self.listener = None;
        self.mailbox.send_replace(None);
        if let Some(store) = self.store.take() {
            store.thread.mailbox.send(Mail::Stop);
            self.closing = Some(store.thread);
        }
        if self.context.state.send_replace(CacheState::Closed) != CacheState::Closed {
            tracing::warn!(
                address = %self.address,
                owner = self.context.host.views.names().of(owner),
                "cache port closed: another node runs the cache of this cluster, and two caches would have different keys. \
                 Connect clients to that node, or restart it without --cache-cluster to move the cache here"
            );
        }
    }

    /// Replaces the store by a new one, which reads the keys from disk.
    async fn restart(
        &mut self,
        reply: oneshot::Sender<CacheReply>,
        phase: &watch::Receiver<Phase>,
    ) {
        if let Some(RunningStore { thread, mut tasks }) = self.store.take() {
            tracing::warn!(store = %self.number, "store restarted by an operator");
            self.mailbox.send_replace(None);
            self.listener = thread.listener().and_then(Result::ok);
            thread.mailbox.send(Mail::Stop);
            self.closing = Some(thread);
            // Frees the port of the bus.
            tasks.shutdown().await;
        }
        self.start_or_stop(phase);
        if let Some(store) = &self.store {
            store.thread.mailbox.send(Mail::Request(CacheRequest::Status, reply));
        }
    }

    fn report_stuck(&self) {
        let Some(since) = self.context.metrics.busy_since() else { return };
        let busy = self.context.clock.instant().since(since);
        let store = self.number;
        if let Some(user) = self.context.metrics.slow_writer() {
            tracing::warn!(
                %store,
                address = %self.address,
                busy_s = busy.as_secs(),
                user = &*user,
                "store is stuck in a script or transaction that has written: wait, or drop all its effects by sending `trine cache restart {store}` to this node"
            );
        } else if busy > self.settings.borrow().store.scripts.limit(false) + STUCK_AFTER {
            tracing::warn!(
                %store,
                address = %self.address,
                busy_s = busy.as_secs(),
                "store is stuck in a command or waits for its disk: send `trine cache restart {store}` to this node"
            );
        }
    }

    fn apply_settings(&self) {
        if let Some(store) = &self.store {
            store.thread.mailbox.send(Mail::Settings(self.settings.borrow().clone()));
        }
    }

    fn report_waiting(&self) {
        if self.owner().is_none() {
            tracing::warn!(
                "cache not started: most nodes of the cluster must be alive, all must run this version, \
                 and none may run a cache with replicas or shards. `trine cluster members` lists them"
            );
        }
    }
}

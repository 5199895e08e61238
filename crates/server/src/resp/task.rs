//! Starts one store when the cluster has assigned the cache to this node, and stops the store if another node runs the
//! cache.

use super::{
    CacheListener, Mail, Mailbox, StoreContext, StoreSettings, StoreThread, accounts,
    bus::PreparedBus, migrations, store_thread::Requests,
};
use crate::{BusSettings, phase::Phase, spawn::spawn_in, waker};
use base::NodeId;
use std::{net::SocketAddr, time::Duration};
use tokio::{
    sync::{mpsc::unbounded_channel, watch},
    task::JoinSet,
};
use tracing::Instrument;

/// Interval between reports that the cache is not running, and between attempts to open a port that is in use.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Whether this node runs the cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CacheState {
    /// The cluster has not decided yet. Clients wait in the backlog of the listener.
    Undecided,
    Running,
    /// Another node runs the cache, the port is in use, or the files cannot be used.
    Closed,
}

pub(crate) struct CacheTask {
    address: SocketAddr,
    /// The open port, until a store takes it over.
    listener: Option<CacheListener>,
    context: StoreContext,
    settings: watch::Receiver<StoreSettings>,
    /// Settings for a member of a Redis Cluster.
    bus: BusSettings,
    /// Whether the store is a member of a Redis Cluster. It then runs regardless of the caches of
    /// other nodes.
    is_member: bool,
    store: Option<RunningStore>,
    /// Mailbox of the running store, for requests of operators.
    mailbox: watch::Sender<Option<Mailbox>>,
    /// Thread of an earlier store, which may still write its files.
    closing: Option<StoreThread>,
}

struct RunningStore {
    thread: StoreThread,
    /// Tasks that connect the store to the node and to other stores. Dropping the set ends them.
    _tasks: JoinSet<()>,
}

impl CacheTask {
    pub(crate) fn new(
        listener: CacheListener,
        context: StoreContext,
        settings: watch::Receiver<StoreSettings>,
        bus: BusSettings,
    ) -> Self {
        let (address, is_member) = (listener.address, listener.bus.is_some());
        let listener = Some(listener);
        let mailbox = watch::Sender::new(None);
        Self {
            address,
            listener,
            context,
            settings,
            bus,
            is_member,
            store: None,
            mailbox,
            closing: None,
        }
    }

    /// Mailbox of the store, while it runs.
    pub(crate) fn mailbox(&self) -> watch::Receiver<Option<Mailbox>> {
        self.mailbox.subscribe()
    }

    /// Runs until the server stops. Returns the thread of the store, which the caller must stop.
    pub(crate) async fn run(mut self, mut phase: watch::Receiver<Phase>) -> Option<StoreThread> {
        let (moved, waker) = waker::notify_one();
        if !self.is_member {
            self.context.host.cache_requests.moved.listen(waker);
        }
        loop {
            self.follow_owner(&phase);
            let waits = self.store.is_none() && self.other_owner().is_none();
            tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => break,
                () = moved.notified() => {}
                Ok(()) = self.settings.changed() => self.apply_settings(),
                () = tokio::time::sleep(RETRY_INTERVAL), if waits => self.report_waiting(),
            }
        }
        self.store.map(|store| store.thread).or(self.closing)
    }

    fn owner(&self) -> Option<NodeId> {
        if self.is_member {
            return Some(self.context.host.id());
        }
        self.context.host.cluster()?.cache
    }

    fn other_owner(&self) -> Option<NodeId> {
        self.owner().filter(|owner| *owner != self.context.host.id())
    }

    fn follow_owner(&mut self, phase: &watch::Receiver<Phase>) {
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
                    tracing::error!(%address, %error, "cache not started: free its port, or choose another with --listen-redis");
                    self.context.state.send_replace(CacheState::Closed);
                }
            },
        }
    }

    fn start(&mut self, phase: &watch::Receiver<Phase>) -> std::io::Result<RunningStore> {
        let mut listener = match self.listener.take() {
            Some(listener) => listener,
            None if self.is_member => CacheListener::bind(self.address)?.with_bus(self.bus.port)?,
            None => CacheListener::bind(self.address)?,
        };
        let bus = listener.bus.take().map(|bus| self.prepare_bus(bus)).transpose()?;
        let (accounts, account_requests) = unbounded_channel();
        let (migrations, migration_requests) = unbounded_channel();
        let requests = Requests { accounts, migrations };
        let (host, clock) = (self.context.host.clone(), self.context.clock);
        self.context.settings = *self.settings.borrow_and_update();
        let cluster = bus.as_ref().map(|bus| bus.member.clone());
        let context =
            StoreContext { rng: self.context.rng.fork(), cluster, ..self.context.clone() };
        // Set before the thread starts, because the thread changes the state to `Closed` if it
        // cannot use its files.
        self.context.state.send_replace(CacheState::Running);
        let thread = StoreThread::start(listener, context, requests, self.closing.take())?;
        let accounts = accounts::accounts(host, clock, self.address, thread.mailbox.clone());
        let mut tasks = JoinSet::new();
        spawn_in(&mut tasks, accounts.run(account_requests, phase.clone()));
        let mailbox = thread.mailbox.clone();
        spawn_in(&mut tasks, migrations::run(migration_requests, mailbox, phase.clone()));
        if let Some(bus) = bus {
            let task = bus.connect(clock, thread.mailbox.clone())?;
            spawn_in(&mut tasks, task.run(phase.clone()).in_current_span());
        }
        Ok(RunningStore { thread, _tasks: tasks })
    }

    fn prepare_bus(&mut self, listener: std::net::TcpListener) -> std::io::Result<PreparedBus> {
        tracing::warn!(
            allowed = self.bus.allow.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
            "the cluster bus has no authentication: every process at these addresses can join the cluster of the cache"
        );
        let directory = self.context.files.as_ref().map(|files| files.directory.as_path());
        let (clock, rng) = (self.context.clock, self.context.rng.fork());
        let bus = PreparedBus::new(listener, self.address.port(), &self.bus, directory, clock, rng);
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
                %owner,
                "cache port closed: another node runs the cache of this cluster, and two caches would have different keys. \
                 Connect clients to that node, or restart it without --cache-cluster to move the cache here"
            );
        }
    }

    fn apply_settings(&self) {
        if let Some(store) = &self.store {
            store.thread.mailbox.send(Mail::Settings(*self.settings.borrow()));
        }
    }

    fn report_waiting(&self) {
        if self.owner().is_none() {
            tracing::warn!(
                "cache not started: most nodes of the cluster must be alive, and all must run this version. \
                 `trine cluster members` lists them"
            );
        }
    }
}

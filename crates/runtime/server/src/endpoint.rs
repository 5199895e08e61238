//! Sockets and tasks of the primary endpoint. `store::endpoint` makes its decisions.
//!
//! ```text
//!             the client's node                            the primary's node
//!  client ══► client.rs: limits, TLS ══ peer/relay.rs ══► gate.rs ══ socket pair ══► store
//! ```
//!
//! Each client has its own connection to the peer port, so TCP provides the flow control, and its
//! bytes meet neither the node's lock nor its links. On the primary's own node, the client goes
//! straight to the gate.

mod client;
mod gate;
mod proxy;
mod pump;
mod upstream;

pub(crate) use gate::{Addresses, Declined, Gate};
pub(crate) use pump::Duplex;
pub(crate) use upstream::Upstream;

use crate::{
    machine::clock::Clock,
    net::accept::{ACCEPT_BACKOFF, FailureLog},
    peer::{PeerContext, relay::RemoteGate},
    resp::StoreSettings,
    tasks::{phase::Phase, spawn::spawn_in},
    tls::acceptor::ClientTls,
};
use host::Host;
use shards::StoreName;
use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use store::endpoint::{PROBE_INTERVAL, Router, Target};
use tokio::{
    net::TcpListener,
    sync::{Semaphore, watch},
    task::JoinSet,
    time::sleep,
};
use tracing::Instrument;

/// The health URL for load balancers.
pub(crate) const HEALTH_PATH: &str = "/primaryz";
/// Clients that this node offers to the primary at once. After a failover all of them reconnect,
/// and their handshakes must not displace those of the links between nodes.
const OFFERS_MAX: usize = 16;
/// Pause after a probe could not reach the primary's node.
const REDIAL_PAUSE: Duration = Duration::from_millis(500);
const NO_PRIMARY: &str = "this node knows no primary of a cache in `single` mode";
const NO_ANSWER: &str = "the primary does not answer";

/// The primary endpoint of this node.
pub(crate) struct Endpoint {
    host: Arc<Host>,
    clock: Clock,
    peers: PeerContext,
    tls: Option<Arc<ClientTls>>,
    settings: watch::Receiver<StoreSettings>,
    /// Notifies the waiting clients at least once per [`PROBE_INTERVAL`].
    router: watch::Sender<Router>,
    /// The explanation to give if the primary is out of reach.
    obstacle: Mutex<String>,
    offers: Semaphore,
    connections: AtomicUsize,
}

impl Endpoint {
    pub(crate) fn new(
        host: Arc<Host>,
        clock: Clock,
        peers: PeerContext,
        tls: Option<Arc<ClientTls>>,
        settings: watch::Receiver<StoreSettings>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host,
            clock,
            peers,
            tls,
            settings,
            router: watch::Sender::new(Router::new(clock.instant())),
            obstacle: Mutex::new(NO_PRIMARY.to_owned()),
            offers: Semaphore::new(OFFERS_MAX),
            connections: AtomicUsize::new(0),
        })
    }

    /// Whether load balancers should use this node. The shutdown delay does not change that: a
    /// balancer would cut the connections, and lose replies that the node is about to deliver.
    pub(crate) fn is_up(&self) -> bool {
        self.router.borrow().is_up(self.clock.instant())
    }

    /// Says why clients are turned away.
    pub(crate) fn problem(&self) -> String {
        let obstacle = self.obstacle.lock().unwrap_or_else(PoisonError::into_inner);
        format!(
            "This node cannot reach a primary ({obstacle}): use another node, or see `trine cache shards`"
        )
    }

    /// Number of clients, including those that wait.
    pub(crate) fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }

    /// Serves clients until the server drains, and the last of them has left.
    pub(crate) async fn run(self: Arc<Self>, listener: TcpListener, phase: watch::Receiver<Phase>) {
        let mut stopped = phase.clone();
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut stopped) => {}
            () = self.follow_map() => {}
            () = self.accept(listener, phase) => {}
        }
    }

    async fn accept(self: &Arc<Self>, listener: TcpListener, mut phase: watch::Receiver<Phase>) {
        let mut clients = JoinSet::new();
        let mut errors = FailureLog::default();
        loop {
            self.connections.store(clients.len(), Ordering::Relaxed);
            let accepted = tokio::select! {
                biased;
                () = Phase::Draining.reached(&mut phase) => break,
                Some(_) = clients.join_next() => continue,
                accepted = listener.accept() => accepted,
            };
            match accepted {
                Ok((socket, remote)) => {
                    if let Some(task) = self.admit(socket, remote) {
                        spawn_in(&mut clients, task.in_current_span());
                    }
                }
                Err(error) => {
                    if let Some(count) = errors.record() {
                        tracing::warn!(%error, count, "connections of the primary endpoint could not be accepted");
                    }
                    sleep(ACCEPT_BACKOFF).await;
                }
            }
        }
        drop(listener);
        while clients.join_next().await.is_some() {}
    }

    /// Keeps one task probing the primary that the map names. Never returns.
    async fn follow_map(self: &Arc<Self>) {
        let mut probers = JoinSet::new();
        let replaced = watch::Sender::new(());
        let mut was_up = false;
        loop {
            let target = Target::of(&self.host.views.shards(), self.host.id());
            let mut has_changed = false;
            self.router.send_modify(|router| has_changed = router.follow(target));
            if has_changed {
                replaced.send_replace(());
                while probers.try_join_next().is_some() {}
                self.note_obstacle(if target.is_some() { NO_ANSWER } else { NO_PRIMARY });
                if let Some(target) = target {
                    spawn_in(&mut probers, self.clone().keep_probing(target, replaced.subscribe()));
                }
            }
            let is_up = self.is_up();
            if is_up && !was_up {
                tracing::info!("primary endpoint is up");
            } else if was_up && !is_up {
                tracing::warn!(reason = self.problem(), "primary endpoint is down");
            }
            was_up = is_up;
            sleep(PROBE_INTERVAL).await;
        }
    }

    /// Probes until the map names another primary. The last probe runs to its end, because on a
    /// slow path its answer keeps the connections open for the former primary's last replies.
    async fn keep_probing(self: Arc<Self>, target: Target, replaced: watch::Receiver<()>) {
        let is_replaced = || replaced.has_changed().unwrap_or(true);
        let mut connection = None;
        while !is_replaced() {
            match self.probe(target.store, &mut connection).await {
                Ok(()) => self.router.send_modify(|it| it.confirm(self.clock.instant(), target)),
                Err(_) if is_replaced() => return,
                Err(declined) => {
                    self.note_obstacle(&declined.to_string());
                    if matches!(declined, Declined::Unreachable(_)) {
                        connection = None;
                        sleep(REDIAL_PAUSE).await;
                    }
                }
            }
            sleep(PROBE_INTERVAL).await;
        }
    }

    async fn probe(
        &self,
        store: StoreName,
        connection: &mut Option<RemoteGate>,
    ) -> Result<(), Declined> {
        if store.node == self.host.id() {
            return self.peers.gate.probe(store);
        }
        let gate = match connection.take() {
            Some(gate) => gate,
            None => RemoteGate::dial(&self.peers, store).await?,
        };
        connection.insert(gate).probe().await
    }

    /// Offers a client to a store.
    async fn offer(&self, store: StoreName, addresses: Addresses) -> Result<Upstream, Declined> {
        let _turn = self.offers.acquire().await;
        if store.node == self.host.id() {
            return self.peers.gate.open(store, addresses).await;
        }
        RemoteGate::dial(&self.peers, store).await?.open(addresses).await
    }

    fn note_obstacle(&self, text: &str) {
        text.clone_into(&mut self.obstacle.lock().unwrap_or_else(PoisonError::into_inner));
    }
}

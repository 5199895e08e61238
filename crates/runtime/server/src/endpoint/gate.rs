//! The way of relayed clients into this node's stores. Every node has one, even without an endpoint
//! of its own.

use super::{Duplex, Upstream, pump};
use crate::{
    machine::clock::Clock,
    net::accept::{ConnectionPermit, ConnectionPermits},
    peer::{
        PeerError,
        stores::{LocalStores, socket_pair},
    },
    resp::Mail,
    tasks::phase::Phase,
};
use base::{Instant, Limit};
use host::Host;
use membership::Introduction;
use settings::limits;
use shards::StoreName;
use std::{
    future::poll_fn,
    net::{IpAddr, SocketAddr},
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Poll, ready},
    time::Duration,
};
use store::endpoint::{Contact, Relays};
use tokio::{
    sync::{oneshot, watch},
    time::sleep,
};

/// A relayed client needs a TCP socket and a socket pair, and the connection limit exists to save
/// file descriptors.
const DESCRIPTORS: u32 = 3;
/// Time for a client to accept more of its replies. It is long, because some libraries read nothing
/// until their pipeline is complete, and because TCP reports the progress of a slow subscriber only
/// in large steps.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);

/// The two ends of a client's connection to an endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Addresses {
    pub(crate) remote: SocketAddr,
    pub(crate) local: SocketAddr,
}

/// Why a probe or a client did not get through. Clients without a login see the text, so it names
/// no address.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Declined {
    #[error("the primary has no lease, or is handing over")]
    NotServing,
    #[error("the primary's node has too many connections")]
    Full,
    #[error("no connection to the primary's peer port: {}", .0.label())]
    Unreachable(#[from] PeerError),
}

pub(crate) struct Gate {
    host: Arc<Host>,
    clock: Clock,
    stores: Arc<LocalStores>,
    permits: Arc<ConnectionPermits>,
    relays: Mutex<Relays>,
    /// Whether the node shuts down. Each running relay holds a receiver, so the sender also knows
    /// when all have ended.
    is_closing: watch::Sender<bool>,
}

impl Gate {
    pub(crate) fn new(
        host: Arc<Host>,
        clock: Clock,
        stores: Arc<LocalStores>,
        permits: Arc<ConnectionPermits>,
    ) -> Self {
        Self {
            host,
            clock,
            stores,
            permits,
            relays: Mutex::default(),
            is_closing: watch::Sender::new(false),
        }
    }

    /// Counts a client against the connection limits of this node.
    pub(crate) fn permit(&self, client: IpAddr) -> Result<ConnectionPermit, Declined> {
        self.assign(self.reserve()?, client)
    }

    /// The part of [`Self::permit`] that does not need the client's address.
    pub(super) fn reserve(&self) -> Result<ConnectionPermit, Declined> {
        self.permits.reserve_for_cache(DESCRIPTORS).map_err(|limit| self.full(limit))
    }

    /// The rest of [`Self::permit`].
    pub(super) fn assign(
        &self,
        permit: ConnectionPermit,
        client: IpAddr,
    ) -> Result<ConnectionPermit, Declined> {
        self.permits.assign(permit, client).map_err(|limit| self.full(limit))
    }

    fn full(&self, limit: Limit) -> Declined {
        self.host.counters.reject(limit);
        Declined::Full
    }

    /// Checks that a store runs on this node, and serves as the primary.
    pub(crate) fn probe(&self, store: StoreName) -> Result<(), Declined> {
        let status = self.stores.status(store.number).filter(|_| store.node == self.host.id());
        let is_serving =
            status.is_some_and(|it| store::endpoint::is_serving(&it, self.clock.instant()));
        if is_serving { Ok(()) } else { Err(Declined::NotServing) }
    }

    /// Offers a client to a store of this node.
    pub(crate) async fn open(
        &self,
        store: StoreName,
        addresses: Addresses,
    ) -> Result<Upstream, Declined> {
        // Otherwise sockets would pile up in the mailbox of a store that hangs.
        self.probe(store)?;
        if *self.is_closing.borrow() {
            return Err(Declined::NotServing);
        }
        let mailbox = self.stores.mailbox(store.number).ok_or(Declined::NotServing)?;
        let (near, far) = socket_pair().map_err(|_| Declined::Full)?;
        let (accept, accepted) = oneshot::channel();
        mailbox.send(Mail::Relayed(addresses, far, accept));
        let client = accepted.await.map_err(|_| Declined::NotServing)?;
        Ok(Upstream::Store { socket: near, mailbox, client })
    }

    /// Notes a request of another node's endpoint.
    pub(crate) fn hear(&self, peer: &Introduction) -> Contact {
        self.relays().hear(self.clock.instant(), peer.node, peer.generation)
    }

    fn relays(&self) -> MutexGuard<'_, Relays> {
        self.relays.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Relays a client of another node's endpoint, for as long as the contact lasts.
    pub(crate) async fn relay_for_peer(
        &self,
        client: Box<dyn Duplex>,
        store: Upstream,
        contact: Contact,
    ) {
        let keeps_until = |now| self.relays().keeps_until(now, contact);
        self.relay(client, store, self.closing(), keeps_until, limits::RELAY_SILENCE).await;
    }

    /// Runs [`pump::run`]. A graceful shutdown waits for it. Gives up once `keeps_until` returns
    /// `None`, and counts that under `silence`.
    pub(super) async fn relay(
        &self,
        mut client: Box<dyn Duplex>,
        mut store: Upstream,
        must_leave: impl Future<Output = ()>,
        keeps_until: impl Fn(Instant) -> Option<Instant>,
        silence: Limit,
    ) {
        let _running = self.is_closing.subscribe();
        let pump = pump::run(&mut client, store.stream(), must_leave, STALL_TIMEOUT);
        let ended = tokio::select! {
            biased;
            () = self.expired(keeps_until) => Err(silence),
            ended = pump => ended.map_err(|_| limits::RELAY_STALL),
        };
        match ended {
            Ok(()) => {
                drop(store);
                pump::close(client, &[]).await;
            }
            Err(limit) => {
                store.reset();
                self.host.counters.reject(limit);
            }
        }
    }

    /// Completes when `keeps_until` returns `None`. It asks on every poll, because after a pause of
    /// this process, late input can wake the task before its timer does.
    async fn expired(&self, keeps_until: impl Fn(Instant) -> Option<Instant>) {
        let mut timer = pin!(sleep(Duration::ZERO));
        poll_fn(move |context| {
            loop {
                let now = self.clock.instant();
                let Some(until) = keeps_until(now) else { return Poll::Ready(()) };
                ready!(timer.as_mut().poll(context));
                timer.set(sleep(until.since(now)));
            }
        })
        .await;
    }

    /// Completes when the node shuts down.
    pub(crate) async fn closing(&self) {
        let _ = self.is_closing.subscribe().wait_for(|is_closing| *is_closing).await;
    }

    /// Ends all relays once the server drains, and waits until they have delivered their replies.
    pub(crate) async fn drain(self: Arc<Self>, mut phase: watch::Receiver<Phase>) {
        Phase::Draining.reached(&mut phase).await;
        self.is_closing.send_replace(true);
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => {}
            () = self.is_closing.closed() => {}
        }
    }
}

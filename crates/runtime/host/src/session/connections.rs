//! The open connections of clients and of the stores.

use super::{
    Connection, Sending, Slots, StreamId, StreamLimits, TransportId,
    connection::ConnectionFacts,
    slot::{EdgeSessions, HostedSession, Slot},
};
use crate::{
    Settings,
    mutex::{Mutex, lock, rank},
    wiring::Shared,
};
use base::Now;
use edge::Login;
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
    task::Waker,
};

/// An open connection with its sessions.
#[derive(Clone)]
pub(crate) struct OpenConnection {
    pub(super) connection: Arc<Connection>,
    pub(super) sessions: EdgeSessions,
}

impl OpenConnection {
    /// Closes the connection after its pending requests are answered, unless its client is an SDK,
    /// which moves by itself.
    pub(crate) fn retire_unless_sdk(&self) {
        if self.sessions.nacos.as_ref().is_none_or(|slot| !slot.state().is_sdk()) {
            self.connection.retire();
        }
    }
}

/// All open connections, with the data that waits to be sent on them.
pub struct Connections {
    limits: StreamLimits,
    by_id: Mutex<BTreeMap<TransportId, OpenConnection>, { rank::TABLE }>,
    /// Number of connections since the start, which is also the last `TransportId`.
    opened_count: AtomicU64,
    /// Number of entries in `by_id` that belong to clients. The views show it, too.
    clients_count: Arc<AtomicUsize>,

    slots: Arc<Slots>,
}

impl Connections {
    pub(crate) fn new(settings: &Settings, shared: &Shared, slots: &Arc<Slots>) -> Self {
        Self {
            limits: settings.limits.streams,
            by_id: Mutex::default(),
            opened_count: AtomicU64::default(),
            clients_count: Arc::clone(&shared.clients_count),
            slots: Arc::clone(slots),
        }
    }

    /// Registers a new connection. It has no sessions yet: the session of an edge is created at the
    /// first request for that edge.
    pub fn open(
        &self,
        now: Now,
        remote: SocketAddr,
        local: SocketAddr,
        login: Login,
    ) -> TransportId {
        self.open_connection(ConnectionFacts {
            accepted: now,
            remote,
            local,
            login,
            is_client: true,
        })
    }

    /// Registers an internal connection of the cache, for example to check a password. It does not
    /// count as a client connection.
    pub fn open_for_store(&self, now: Now, remote: SocketAddr, local: SocketAddr) -> TransportId {
        let login = Login::Required;
        self.open_connection(ConnectionFacts {
            accepted: now,
            remote,
            local,
            login,
            is_client: false,
        })
    }

    fn open_connection(&self, facts: ConnectionFacts) -> TransportId {
        let transport = TransportId(self.opened_count.fetch_add(1, Ordering::Relaxed) + 1);
        let connection = Arc::new(Connection::new(facts, self.limits));
        let open = OpenConnection { connection, sessions: EdgeSessions::default() };
        lock(&self.by_id).insert(transport, open);
        if facts.is_client {
            self.clients_count.fetch_add(1, Ordering::Relaxed);
        }
        transport
    }

    /// Takes the next item to send on a connection.
    #[must_use]
    pub fn take_sending(&self, transport: TransportId) -> Option<Sending> {
        self.connection(transport)?.take_sending()
    }

    /// Registers a waker that is called when `take_sending` has an item.
    pub fn listen(&self, transport: TransportId, waker: Waker) {
        if let Some(connection) = self.connection(transport) {
            connection.signal.listen(waker);
        }
    }

    /// Records that the transport has sent `bytes` more bytes of the chunk that `Host::poll_stream`
    /// returned last.
    pub fn sent_part(&self, now: Now, transport: TransportId, stream: StreamId, bytes: usize) {
        if let Some(connection) = self.connection(transport) {
            connection.streams().accept(now.instant, stream, bytes);
        }
    }

    /// Records that the transport has sent `bytes` more bytes of a long response.
    pub fn sent_response_part(&self, transport: TransportId, bytes: usize) {
        if let Some(connection) = self.connection(transport) {
            connection.streams().progress.add(bytes);
        }
    }

    /// All open connections.
    pub fn transports(&self) -> Vec<TransportId> {
        lock(&self.by_id).keys().copied().collect()
    }

    pub(crate) fn connection(&self, transport: TransportId) -> Option<Arc<Connection>> {
        Some(Arc::clone(&lock(&self.by_id).get(&transport)?.connection))
    }

    pub(super) fn nacos_sessions(&self) -> Vec<Arc<Slot<nacos::Session>>> {
        let connections = lock(&self.by_id);
        connections.values().filter_map(|open| open.sessions.nacos.clone()).collect()
    }

    /// Number of open client connections.
    #[must_use]
    pub fn clients_count(&self) -> usize {
        self.clients_count.load(Ordering::Relaxed)
    }

    /// Number of connections since the start.
    pub(crate) fn opened_count(&self) -> u64 {
        self.opened_count.load(Ordering::Relaxed)
    }

    /// The connections of clients, without those of the stores.
    pub(super) fn of_clients(&self) -> Vec<TransportId> {
        let connections = lock(&self.by_id);
        let clients = connections.iter().filter(|(_, open)| open.connection.facts.is_client);
        clients.map(|(transport, _)| *transport).collect()
    }

    /// The gRPC clients that can be asked to move, oldest first. No session may be locked.
    pub(super) fn movable(&self, now: Now) -> Vec<(TransportId, nacos::MovableClient)> {
        let movable = |transport| {
            let slot = self.get(transport)?.sessions.nacos?;
            let client = slot.state().session.movable(now.instant)?;
            Some((transport, client))
        };
        self.of_clients().into_iter().filter_map(movable).collect()
    }

    pub(super) fn all(&self) -> Vec<Arc<Connection>> {
        lock(&self.by_id).values().map(|open| Arc::clone(&open.connection)).collect()
    }

    pub(super) fn get(&self, transport: TransportId) -> Option<OpenConnection> {
        lock(&self.by_id).get(&transport).cloned()
    }

    /// Session of an edge on a connection, created at its first use. `None` if the connection
    /// accepts no further data.
    pub(super) fn session<S: HostedSession>(&self, transport: TransportId) -> Option<Arc<Slot<S>>> {
        let mut connections = lock(&self.by_id);
        let open = connections.get_mut(&transport).filter(|open| !open.connection.is_closing())?;
        let begin = || self.slots.begin(Arc::clone(&open.connection));
        Some(Arc::clone(S::among(&mut open.sessions).get_or_insert_with(begin)))
    }

    /// Closes and forgets a connection. The caller ends its sessions.
    pub(super) fn remove(&self, transport: TransportId) -> Option<OpenConnection> {
        let open = lock(&self.by_id).remove(&transport)?;
        if open.connection.facts.is_client {
            self.clients_count.fetch_sub(1, Ordering::Relaxed);
        }
        open.connection.close();
        Some(open)
    }
}

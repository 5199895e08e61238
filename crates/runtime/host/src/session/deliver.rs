//! Delivery of received data to the sessions of a connection.

use super::{
    Chunk, Connection, Sending, StreamId, TransportId,
    connection::ConnectionFacts,
    slot::{AnySlot, HostedSession, Sessions, Slot},
};
use crate::{Host, mutex::lock};
use base::{ConnectionId, Now};
use bytes::Bytes;
use edge::{CallId, Login, SessionEvent};
use nacos::Payload;
use node::Input;
use std::{
    net::{IpAddr, SocketAddr},
    sync::{Arc, atomic::Ordering},
    task::{Poll, Waker},
};
use store::{AccountInput, AccountSession};

/// Something received on a connection.
#[derive(Debug)]
pub enum Arrival {
    /// An HTTP request with its whole body.
    Http {
        /// Id of the call. The reply is one `Sending::Http` or `Sending::Events` with this id.
        call: CallId,
        /// Address of the client if a proxy forwarded the request, otherwise `None`.
        forwarded: Option<IpAddr>,
        request: http::Request<Bytes>,
    },
    /// A unary gRPC request.
    Unary {
        /// Id of the call. The reply is one `Sending::Unary` with this id.
        call: CallId,
        /// Address of the client if a proxy forwarded the request, otherwise `None`.
        forwarded: Option<IpAddr>,
        payload: Payload,
    },
    /// The client opened its gRPC stream.
    StreamOpened,
    /// A payload on the gRPC stream.
    StreamPayload(Payload),
    /// The gRPC stream ended.
    StreamClosed,
    /// The client no longer waits for this call.
    Dropped(CallId),
    /// A client of the cache logs in or changes a user.
    CacheAccount(store::AccountRequest),
    /// A store of the cache needs the users and permissions.
    WatchAccess,
}

/// An open connection with its sessions.
#[derive(Clone)]
pub(crate) struct OpenConnection {
    pub(crate) connection: Arc<Connection>,
    pub(crate) sessions: Sessions,
}

impl Host {
    /// Registers a new connection. It has no sessions yet: the session of an edge is created at the first request for that
    /// edge.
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

    /// Registers an internal connection of the cache, for example to check a password. It does not count as a client
    /// connection.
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
        let transport = TransportId(self.connections_opened.fetch_add(1, Ordering::Relaxed) + 1);
        let limits = self.settings.limits.streams;
        let connection = Arc::new(Connection::new(facts, limits));
        let open = OpenConnection { connection, sessions: Sessions::default() };
        lock(&self.connections).insert(transport, open);
        if facts.is_client {
            self.connections_open.fetch_add(1, Ordering::Relaxed);
        }
        transport
    }

    /// Processes something received on a connection. Unless another thread is stepping the node, all resulting work is done
    /// when this method returns. The exception is work that waits for the disk, a worker thread, another node or another
    /// client.
    pub fn deliver(&self, now: Now, transport: TransportId, arrival: Arrival) {
        match arrival {
            Arrival::Http { call, forwarded, request } if api::serves(request.uri().path()) => {
                self.receive::<api::Session>(
                    now,
                    transport,
                    api::Input::Http { call, forwarded, request },
                );
            }
            Arrival::Http { call, forwarded, request } => {
                self.receive::<nacos::Session>(
                    now,
                    transport,
                    nacos::Input::Http { call, forwarded, request },
                );
            }
            Arrival::Unary { call, forwarded, payload } => {
                self.receive::<nacos::Session>(
                    now,
                    transport,
                    nacos::Input::Unary { call, forwarded, payload },
                );
            }
            Arrival::StreamOpened => {
                let Some(slot) = self.session::<nacos::Session>(transport) else { return };
                slot.connection().streams().open(now.instant, StreamId::Grpc);
                slot.receive(nacos::Input::StreamOpened);
                self.run(now, &[slot]);
            }
            Arrival::StreamPayload(payload) => {
                self.receive::<nacos::Session>(
                    now,
                    transport,
                    nacos::Input::StreamPayload(payload),
                );
            }
            Arrival::StreamClosed => {
                self.receive::<nacos::Session>(now, transport, nacos::Input::StreamClosed)
            }
            Arrival::CacheAccount(request) => {
                self.receive::<AccountSession>(now, transport, AccountInput::Request(request));
            }
            Arrival::WatchAccess => {
                self.receive::<AccountSession>(now, transport, AccountInput::Watch);
            }
            Arrival::Dropped(call) => {
                let open = lock(&self.connections).get(&transport).cloned();
                let Some(open) = open.filter(|open| !open.connection.is_closing()) else { return };
                open.connection.streams().remove(now.instant, StreamId::Events(call));
                let slots: Vec<Arc<dyn AnySlot>> = open.sessions.all().collect();
                slots.iter().for_each(|slot| slot.post(SessionEvent::Dropped(call)));
                self.run(now, &slots);
            }
        }
    }

    /// Steps the session of an edge with an input.
    fn receive<S: HostedSession>(&self, now: Now, transport: TransportId, input: S::Input) {
        if let Some(slot) = self.session::<S>(transport) {
            slot.receive(input);
            self.run(now, &[slot]);
        }
    }

    /// Session of an edge on a connection, created at its first use. `None` if the connection accepts no further data.
    fn session<S: HostedSession>(&self, transport: TransportId) -> Option<Arc<Slot<S>>> {
        let mut connections = lock(&self.connections);
        let open = connections.get_mut(&transport).filter(|open| !open.connection.is_closing())?;
        let session = S::among(&mut open.sessions);
        if let Some(slot) = session {
            return Some(Arc::clone(slot));
        }
        let (id, connection) = (self.next_connection_id(), Arc::clone(&open.connection));
        let slot = Arc::new(Slot::new(id, connection, S::begin(self, &open.connection, id)));
        *session = Some(Arc::clone(&slot));
        lock(&self.slots).insert(id, Arc::clone(&slot) as Arc<dyn AnySlot>);
        Some(slot)
    }

    /// Removes a closed connection, and ends its sessions. The journal records `reason`, unless a session closed the
    /// connection for another reason.
    pub fn close(&self, now: Now, transport: TransportId, reason: &'static str) {
        let Some(open) = lock(&self.connections).remove(&transport) else { return };
        if open.connection.facts.is_client {
            self.connections_open.fetch_sub(1, Ordering::Relaxed);
        }
        open.connection.close();
        let reason = open.connection.close_reason().unwrap_or(reason);
        for slot in open.sessions.all() {
            let connection = slot.id();
            lock(&self.slots).remove(&connection);
            slot.end(self);
            slot.audited().record_all(self, now);
            self.push_input(Input::Closed { connection, reason });
        }
        self.run(now, &[]);
    }

    /// Marks the node as about to stop, which its status then shows. Returns all open connections, which the caller passes
    /// to `drain`.
    pub fn begin_drain(&self) -> Vec<TransportId> {
        self.views.drain();
        self.transports()
    }

    /// Upper bound for the number of instances that this node's clients register again when they move.
    pub fn instances_to_move(&self, now: Now) -> usize {
        self.with_node(now, node::Node::status).counts.responsible_instances
    }

    /// All open connections.
    pub fn transports(&self) -> Vec<TransportId> {
        lock(&self.connections).keys().copied().collect()
    }

    /// Asks the clients of these connections to use another node. A client with a gRPC stream is notified, and is
    /// disconnected if it does not leave by itself. Any other connection is closed after its pending requests are answered.
    pub fn drain(&self, now: Now, transports: &[TransportId]) {
        let open: Vec<OpenConnection> = {
            let connections = lock(&self.connections);
            transports.iter().filter_map(|transport| connections.get(transport).cloned()).collect()
        };
        let slots: Vec<Arc<dyn AnySlot>> =
            open.iter().flat_map(|open| open.sessions.all()).collect();
        slots.iter().for_each(|slot| slot.post(SessionEvent::Drain));
        self.run(now, &slots);
        for OpenConnection { connection, sessions } in open {
            if sessions.nacos.is_none_or(|slot| !slot.state().is_sdk()) {
                connection.retire();
            }
        }
    }

    /// Records that the previous chunk of a stream was sent, and polls the next one; `None` at the end of the stream.
    pub fn poll_stream(
        &self,
        now: Now,
        transport: TransportId,
        stream: StreamId,
        waker: &Waker,
    ) -> Poll<Option<Chunk>> {
        let Some(connection) = self.connection(transport) else { return Poll::Ready(None) };
        let has_sent = connection.streams().accept_rest(now.instant, stream);
        if let (true, StreamId::Events(call)) = (has_sent, stream) {
            self.receive::<api::Session>(now, transport, api::Input::Sent(call));
        }
        connection.streams().poll(stream, waker)
    }

    /// Records that the transport has sent `bytes` more bytes of the chunk that `poll_stream` returned last.
    pub fn sent_part(&self, now: Now, transport: TransportId, stream: StreamId, bytes: usize) {
        if let Some(connection) = self.connection(transport) {
            connection.streams().accept(now.instant, stream, bytes);
        }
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

    pub(super) fn connection(&self, transport: TransportId) -> Option<Arc<Connection>> {
        Some(Arc::clone(&lock(&self.connections).get(&transport)?.connection))
    }

    /// Issues the id of a new session.
    pub(crate) fn next_connection_id(&self) -> ConnectionId {
        let counter = self.last_client.fetch_add(1, Ordering::Relaxed) + 1;
        ConnectionId { node: self.id, boot: self.boot, counter }
    }
}

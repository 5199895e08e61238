//! Transport side of a client connection.

use super::streams::{StreamLimits, Streams};
use crate::{
    Signal, WorkLane,
    mutex::{Mutex, MutexGuard, lock},
};
use access::Principal;
use base::{Budget, NodeId, Now};
use bytes::Bytes;
use edge::{CallId, Login};
use keyspace::ClientId;
use nacos::Payload;
use node::QueryId;
use std::{
    collections::VecDeque,
    fmt,
    net::{IpAddr, SocketAddr},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
};

/// Identifies a client connection of a host. Never reused.
///
/// The node does not know this id: each session on the connection has a `ConnectionId` of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransportId(pub u64);

impl fmt::Display for TransportId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "connection {}", self.0)
    }
}

/// Message from the node to a store of the cache.
#[derive(Debug)]
pub enum StoreMail {
    /// Result of `Arrival::CacheAccount`.
    Account(ClientId, store::AccountReply),
    /// Users and permissions, after `Arrival::WatchAccess` and after each change.
    Access(Arc<access::View>),
}

/// An item to send on a connection. Replies name their client, for the log. It is anonymous if the
/// request was answered before its login was checked.
#[derive(Debug)]
pub enum Sending {
    /// Reply to an HTTP request.
    Http { call: CallId, response: http::Response<Bytes>, principal: Principal },
    /// Reply to a unary gRPC call.
    Unary { call: CallId, payload: Payload, principal: Principal },
    /// Head of an event stream that answers an HTTP request. `Host::poll_stream` returns its
    /// chunks.
    Events {
        call: CallId,
        /// The head of the response.
        response: http::Response<()>,
        principal: Principal,
    },
    /// Message for a store of the cache.
    Store(StoreMail),
    /// Closes the connection after all earlier items are sent.
    Close,
    /// Closes the connection at once, because the client reads too slowly.
    Abort,
}

/// Facts about a connection, fixed when it is accepted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConnectionFacts {
    pub(crate) accepted: Now,
    pub(crate) remote: SocketAddr,
    pub(crate) local: SocketAddr,
    pub(crate) login: Login,
    /// Whether the connection belongs to a client. `false` for the internal connection of a cache
    /// store, and for a read that another node has forwarded.
    pub(crate) is_client: bool,
}

impl ConnectionFacts {
    /// IP address of the client. Worker jobs are queued per address, and the queues are served
    /// round-robin.
    pub(crate) fn source(&self) -> IpAddr {
        self.remote.ip().to_canonical()
    }
}

/// A connection, with the data that waits to be sent on it.
pub(crate) struct Connection {
    pub(crate) facts: ConnectionFacts,
    outbox: Mutex<VecDeque<Sending>>,
    streams: Mutex<Streams>,
    /// Size of the responses and chunks for this client that are still in memory.
    held: Budget,
    pub(crate) signal: Signal,
    /// Set when the connection must close; it accepts no further data.
    closing: AtomicBool,
    /// Reason why a session closed the connection, for the journal.
    close_reason: OnceLock<&'static str>,
    /// Ids of the forwarding node and of its query, if this connection exists only to answer a
    /// forwarded read.
    pub(crate) answers: Option<(NodeId, QueryId)>,
    /// Where the steps of its heavy operations wait.
    pub(crate) heavy_lane: WorkLane,
}

impl Connection {
    pub(crate) fn new(facts: ConnectionFacts, limits: StreamLimits) -> Self {
        Self {
            facts,
            outbox: Mutex::default(),
            streams: Mutex::new(Streams::new(limits)),
            held: Budget::default(),
            signal: Signal::default(),
            closing: AtomicBool::new(false),
            close_reason: OnceLock::new(),
            answers: None,
            heavy_lane: WorkLane::Heavy,
        }
    }

    /// Creates a connection without a socket, to answer a read that another node has forwarded. The
    /// connection ends once the response is produced.
    pub(crate) fn of_node_read(
        facts: ConnectionFacts,
        query: (NodeId, QueryId),
        heavy_lane: WorkLane,
    ) -> Self {
        Self { answers: Some(query), heavy_lane, ..Self::new(facts, StreamLimits::default()) }
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.closing.load(Ordering::Relaxed)
    }

    pub(crate) fn send(&self, sending: Sending) {
        lock(&self.outbox).push_back(sending);
    }

    /// Attributes output to this client until its memory is freed.
    pub(crate) fn hold(&self, output: Bytes) -> Bytes {
        edge::count_bytes(&self.held, output)
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.held.used()
    }

    pub(crate) fn take_sending(&self) -> Option<Sending> {
        take(&mut lock(&self.outbox))
    }

    pub(crate) fn streams(&self) -> MutexGuard<'_, Streams> {
        lock(&self.streams)
    }

    /// Closes the connection after its pending requests are answered.
    pub(crate) fn retire(&self) {
        self.send(Sending::Close);
        self.signal.raise();
    }

    /// Closes the connection, and keeps the reason for the journal.
    pub(crate) fn close_because(&self, reason: &'static str) {
        self.close_reason.get_or_init(|| reason);
        self.close();
    }

    pub(crate) fn close_reason(&self) -> Option<&'static str> {
        self.close_reason.get().copied()
    }

    /// Closes the connection at once, and drops its unsent data.
    pub(crate) fn abort(&self, now: Now) {
        self.close_reason.get_or_init(|| "reads too slowly");
        self.closing.store(true, Ordering::Relaxed);
        self.streams().clear(now.instant);
        self.send(Sending::Abort);
        self.signal.raise();
    }

    /// Closes the connection after the queued data is sent.
    pub(crate) fn close(&self) {
        if !self.closing.swap(true, Ordering::Relaxed) {
            self.streams().end_all();
            self.retire();
        }
    }
}

/// Takes the next item. An empty queue releases its memory, because most connections are idle most
/// of the time.
pub(super) fn take<T>(queue: &mut VecDeque<T>) -> Option<T> {
    let item = queue.pop_front();
    if item.is_none() {
        *queue = VecDeque::new();
    }
    item
}

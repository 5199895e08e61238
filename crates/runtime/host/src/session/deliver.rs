//! Delivery of received data to the sessions of a connection.

use super::{
    Sessions, StreamId, TransportId,
    connections::OpenConnection,
    slot::{AnySlot, HostedSession},
};
use base::{ConnectionId, Now, RequestId};
use bytes::Bytes;
use edge::{CallId, HeavyStep, HostReply, SessionEvent};
use nacos::Payload;
use node::Input;
use std::{
    net::IpAddr,
    panic::{AssertUnwindSafe, catch_unwind},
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

impl Sessions {
    /// Steps the session that something has arrived for. Returns `false` if the connection accepts
    /// no further data.
    #[must_use]
    pub(crate) fn deliver(&self, now: Now, transport: TransportId, arrival: Arrival) -> bool {
        let to_api = |input| self.receive::<api::Session>(now, transport, input);
        let to_nacos = |input| self.receive::<nacos::Session>(now, transport, input);
        let to_account = |input| self.receive::<AccountSession>(now, transport, input);
        match arrival {
            Arrival::Http { call, forwarded, request } if api::serves(request.uri().path()) => {
                to_api(api::Input::Http { call, forwarded, request })
            }
            Arrival::Http { call, forwarded, request } => {
                to_nacos(nacos::Input::Http { call, forwarded, request })
            }
            Arrival::Unary { call, forwarded, payload } => {
                to_nacos(nacos::Input::Unary { call, forwarded, payload })
            }
            Arrival::StreamOpened => self.open_stream(now, transport),
            Arrival::StreamPayload(payload) => to_nacos(nacos::Input::StreamPayload(payload)),
            Arrival::StreamClosed => to_nacos(nacos::Input::StreamClosed),
            Arrival::CacheAccount(request) => to_account(AccountInput::Request(request)),
            Arrival::WatchAccess => to_account(AccountInput::Watch),
            Arrival::Dropped(call) => self.drop_call(now, transport, call),
        }
    }

    /// Tells a session that a chunk of its event stream was sent. Returns `false` if the connection
    /// is closing.
    #[must_use]
    pub(crate) fn chunk_sent(&self, now: Now, transport: TransportId, call: CallId) -> bool {
        self.receive::<api::Session>(now, transport, api::Input::Sent(call))
    }

    /// Steps the session of an edge with an input.
    fn receive<S: HostedSession>(&self, now: Now, transport: TransportId, input: S::Input) -> bool {
        let Some(slot) = self.connections.session::<S>(transport) else { return false };
        slot.receive(input);
        slot.step(self, now);
        true
    }

    fn open_stream(&self, now: Now, transport: TransportId) -> bool {
        let Some(slot) = self.connections.session::<nacos::Session>(transport) else {
            return false;
        };
        slot.connection().streams().open(now.instant, StreamId::Grpc);
        slot.receive(nacos::Input::StreamOpened);
        slot.step(self, now);
        true
    }

    fn drop_call(&self, now: Now, transport: TransportId, call: CallId) -> bool {
        let open = self.connections.get(transport);
        let Some(open) = open.filter(|open| !open.connection.is_closing()) else { return false };
        open.connection.streams().remove(now.instant, StreamId::Events(call));
        for slot in open.sessions.all() {
            slot.post(SessionEvent::Dropped(call));
            slot.step(self, now);
        }
        true
    }

    /// Steps a session with a reply of the host. Returns `false` if the session has ended.
    #[must_use]
    pub(crate) fn answer(
        &self,
        now: Now,
        session: ConnectionId,
        id: RequestId,
        reply: HostReply,
    ) -> bool {
        let Some(slot) = self.slots.get(session) else { return false };
        slot.post(SessionEvent::Reply { id, reply: reply.into() });
        slot.step(self, now);
        true
    }

    /// Runs a step of a heavy operation without the lock of its session, unless nobody waits for
    /// the response.
    pub(crate) fn run_heavy_step(&self, now: Now, session: ConnectionId, step: &HeavyStep) {
        let Some(slot) = self.slots.get(session) else { return };
        let connection = slot.connection();
        let waited = now.instant.since(connection.facts.accepted.instant);
        if connection.answers.is_some() && waited >= node::REPLY_TIMEOUT {
            return;
        }
        // After a panic, the session finds no result and panics too. That closes its connection,
        // and the node goes on.
        let _ = catch_unwind(AssertUnwindSafe(|| step.run(self.views.agreed(now), &*self.views)));
    }

    /// Lets the sessions of these connections send their clients to another node. Returns the
    /// connections that are still open.
    pub(crate) fn ask_to_move(&self, now: Now, transports: &[TransportId]) -> Vec<OpenConnection> {
        let open: Vec<_> =
            transports.iter().filter_map(|transport| self.connections.get(*transport)).collect();
        for slot in open.iter().flat_map(|open| open.sessions.all()) {
            slot.post(SessionEvent::Drain);
            slot.step(self, now);
        }
        open
    }

    /// Removes a connection, and ends its sessions. Returns `false` if it was removed before.
    #[must_use]
    pub(crate) fn close(&self, now: Now, transport: TransportId, reason: &'static str) -> bool {
        let Some(open) = self.connections.remove(transport) else { return false };
        let reason = open.connection.close_reason().unwrap_or(reason);
        for slot in open.sessions.all() {
            let connection = slot.id();
            self.slots.remove(connection);
            slot.end(self);
            slot.audited().record_all(&self.auditor, now);
            self.lanes.push(Input::Closed { connection, reason });
        }
        true
    }
}

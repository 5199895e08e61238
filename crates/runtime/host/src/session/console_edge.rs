//! Sessions of Trine's own HTTP API.

use super::{
    Connection, Sending, Sessions,
    slot::{AnySlot, EdgeSessions, HostedSession, SessionState, Slot},
    streams::{Chunk, StreamId},
};
use crate::{HostCounters, Limits};
use api::{ConsoleFacts, Output, Session};
use base::{ConnectionId, Now};
use edge::{Session as _, SessionEvent};
use node::Input;
use std::sync::Arc;

impl HostedSession for Session {
    type Metrics = ();

    fn begin(limits: &Limits, connection: &Connection, id: ConnectionId) -> Self {
        let facts = connection.facts;
        Self::new(ConsoleFacts {
            connection: id,
            remote: facts.remote,
            login: facts.login,
            password_chars_min: limits.nacos.password_chars_min,
            session_lifetime: limits.nacos.session_lifetime,
            config_body_bytes_max: limits.nacos.config_body_bytes_max,
        })
    }

    fn among(sessions: &mut EdgeSessions) -> &mut Option<Arc<Slot<Self>>> {
        &mut sessions.console
    }

    fn carry_out(sessions: &Sessions, now: Now, slot: &Slot<Self>, state: &mut SessionState<Self>) {
        if let Some(limit) = state.session.rejected() {
            sessions.counters.reject(limit);
        }
        state
            .session
            .denied()
            .for_each(|(request, needed)| sessions.denials.record(now, request, &needed));
        state.session.logins().for_each(|event| sessions.auditor.record_login(now, event));
        while let Some(output) = state.session.poll() {
            match output {
                Output::Http { call, response, principal } => {
                    sessions.send_http(slot, call, response, principal);
                }
                Output::StreamStart { call, head, principal } => {
                    slot.connection().streams().open(now.instant, StreamId::Events(call));
                    slot.connection().send(Sending::Events { call, response: head, principal });
                }
                Output::StreamChunk { call, chunk } => {
                    let chunk = slot.connection().hold(chunk);
                    sessions.slow_clients.push_chunk(
                        now,
                        slot,
                        StreamId::Events(call),
                        Chunk::Bytes(chunk),
                    );
                }
                Output::StreamEnd(call) => {
                    sessions.slow_clients.end_stream(now, slot, StreamId::Events(call))
                }
                Output::Request { id, request, authorization, audit } => {
                    sessions.requests.route(now, slot, id, request, authorization, audit)
                }
                Output::Open => sessions.announce(slot, state),
                Output::Acknowledged { service, version } => {
                    let connection = slot.id();
                    sessions.lanes.push(Input::Acknowledged { connection, service, version });
                }
                Output::WatchAccess(true) => {
                    sessions.slots.watch_access(slot.id());
                    // Notifies the session once, because the access tables may have changed just
                    // before the session was added to the watchers.
                    slot.post(SessionEvent::AccessChanged);
                }
                Output::WatchAccess(false) => {
                    sessions.slots.unwatch_access(slot.id());
                }
            }
        }
    }

    fn update_metrics(_: &HostCounters, _: &mut SessionState<Self>) {}
}

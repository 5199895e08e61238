//! Sessions of Trine's own HTTP API.

use super::{
    Connection, Sending,
    slot::{AnySlot, HostedSession, SessionState, Sessions, Slot},
    streams::{Chunk, StreamId},
};
use crate::{Host, mutex::lock};
use api::{ConsoleFacts, Output, Session};
use base::{ConnectionId, Now};
use edge::{Session as _, SessionEvent};
use node::Input;
use std::sync::Arc;

impl HostedSession for Session {
    type Metrics = ();

    fn begin(host: &Host, connection: &Connection, id: ConnectionId) -> Self {
        let facts = connection.facts;
        Self::new(ConsoleFacts {
            connection: id,
            remote: facts.remote,
            login: facts.login,
            password_chars_min: host.settings.limits.nacos.password_chars_min,
            session_lifetime: host.settings.limits.nacos.session_lifetime,
        })
    }

    fn among(sessions: &mut Sessions) -> &mut Option<Arc<Slot<Self>>> {
        &mut sessions.console
    }

    fn carry_out(host: &Host, now: Now, slot: &Slot<Self>, state: &mut SessionState<Self>) {
        if let Some(limit) = state.session.rejected() {
            host.counters.reject(limit);
        }
        state.session.denied().for_each(|(request, needed)| host.deny(now, request, &needed));
        state.session.logins().for_each(|event| host.audit_login(now, event));
        while let Some(output) = state.session.poll() {
            match output {
                Output::Http { call, response } => host.send_http(slot, call, response),
                Output::StreamStart { call, head } => {
                    slot.connection().streams().open(now.instant, StreamId::Events(call));
                    slot.connection().send(Sending::Events { call, response: head });
                }
                Output::StreamChunk { call, chunk } => {
                    let chunk = slot.connection().hold(chunk);
                    host.push_chunk(now, slot, StreamId::Events(call), Chunk::Bytes(chunk));
                }
                Output::StreamEnd(call) => host.end_stream(now, slot, StreamId::Events(call)),
                Output::Request { id, request, authorization, audit } => {
                    host.request(now, slot, id, request, authorization, audit)
                }
                Output::Open => host.announce(slot, state),
                Output::Acknowledged { service, version } => {
                    let connection = slot.id();
                    host.push_input(Input::Acknowledged { connection, service, version });
                }
                Output::WatchAccess(true) => {
                    lock(&host.access_watchers).insert(slot.id());
                    // Notifies the session once, because the access tables may have changed just before the session was
                    // added to `access_watchers`.
                    slot.post(SessionEvent::AccessChanged);
                }
                Output::WatchAccess(false) => {
                    lock(&host.access_watchers).remove(&slot.id());
                }
            }
        }
    }

    fn update_metrics(_: &Host, _: &mut SessionState<Self>) {}
}

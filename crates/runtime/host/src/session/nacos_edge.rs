//! Sessions of Nacos clients.

use super::{
    Connection, Sending,
    slot::{AnySlot, HostedSession, SessionState, Sessions, Slot},
    streams::{Chunk, StreamId},
};
use crate::{Agent, Host, mutex::lock};
use base::{ConnectionId, Now};
use edge::{ConnectedClient, Session as _};
use nacos::{Metric, NacosFacts, Output, Session};
use node::Input;
use std::sync::{Arc, atomic::Ordering};

#[derive(Default)]
pub(crate) struct NacosMetrics {
    /// SDK of the client, once the client has sent it.
    agent: Option<Agent>,
    /// Number of pushes that the client has not acknowledged yet.
    in_flight: usize,
}

impl HostedSession for Session {
    type Metrics = NacosMetrics;

    fn begin(host: &Host, connection: &Connection, id: ConnectionId) -> Self {
        let facts = connection.facts;
        Self::new(
            facts.accepted,
            NacosFacts {
                connection: id,
                remote: facts.remote,
                local: facts.local,
                login: facts.login,
                limits: host.settings.limits.nacos,
            },
        )
    }

    fn among(sessions: &mut Sessions) -> &mut Option<Arc<Slot<Self>>> {
        &mut sessions.nacos
    }

    fn carry_out(host: &Host, now: Now, slot: &Slot<Self>, state: &mut SessionState<Self>) {
        for metric in state.session.drain_metrics() {
            match metric {
                Metric::Rejected(limit) => host.counters.reject(limit),
                Metric::Denied { request, needed, instances } => {
                    host.deny_registrations(slot.id(), request.why, instances);
                    host.deny(now, request, &needed);
                }
                Metric::LoggedIn(event) => host.audit_login(now, event),
                Metric::LoginFailed(request) => host.audit_denial(now, &request, ""),
                Metric::Admitted(request) => {
                    if request.denied.is_login {
                        host.audit_denial(now, &request.denied, "");
                    }
                    host.counters.admitted.fetch_add(1, Ordering::Relaxed);
                    lock(&host.anonymous_clients).record(now, request);
                }
                Metric::Acknowledged { plane, waited } => {
                    host.counters.push_acknowledged(plane, waited)
                }
                Metric::Unacknowledged(plane) => host.counters.push_lost(plane),
            }
        }
        while let Some(output) = state.session.poll() {
            match output {
                Output::Http { call, response } => host.send_http(slot, call, response),
                Output::Unary { call, payload } => {
                    let payload = payload.map_body(|body| slot.connection().hold(body));
                    slot.connection().send(Sending::Unary { call, payload });
                }
                Output::Stream(payload) => {
                    let payload = payload.map_body(|body| slot.connection().hold(body));
                    host.push_chunk(now, slot, StreamId::Grpc, Chunk::Payload(payload));
                }
                Output::Request { id, request, authorization, audit } => {
                    host.request(now, slot, id, request, authorization, audit)
                }
                Output::Opened { agent } => {
                    let is_slow = nacos::is_slow_to_register_again(&agent);
                    let agent = host.counters.add_client(&agent);
                    if let Some(before) = state.metrics.agent.replace(agent) {
                        host.counters.remove_client(&before);
                    }
                    host.announce(slot, state);
                    if slot.connection().facts.login != edge::Login::Open {
                        lock(&host.access_watchers).insert(slot.id());
                    }
                    if is_slow {
                        host.push_input(Input::SlowClient(slot.id()));
                    }
                }
                Output::Activity => host.push_input(Input::Activity(slot.id())),
                Output::Moving => host.push_input(Input::Moving(slot.id())),
                Output::Acknowledged { service, version } => {
                    let connection = slot.id();
                    host.push_input(Input::Acknowledged { connection, service, version });
                }
                Output::SubscribeUdp(subscription) => host.subscribe_udp(subscription),
                Output::Close(reason) => slot.connection().close_because(reason),
            }
        }
    }

    fn update_metrics(host: &Host, state: &mut SessionState<Self>) {
        let in_flight = if state.closed { 0 } else { state.session.in_flight_len() };
        let before = std::mem::replace(&mut state.metrics.in_flight, in_flight);
        if in_flight > before {
            host.counters.in_flight.fetch_add(in_flight - before, Ordering::Relaxed);
        } else if in_flight < before {
            host.counters.in_flight.fetch_sub(before - in_flight, Ordering::Relaxed);
        }
        if state.closed
            && let Some(agent) = state.metrics.agent.take()
        {
            host.counters.remove_client(&agent);
        }
    }
}

impl SessionState<Session> {
    /// Whether the client has completed its setup on the gRPC stream.
    pub(super) fn is_sdk(&self) -> bool {
        self.metrics.agent.is_some()
    }

    /// Description of the client, if it has a gRPC stream.
    pub(super) fn connected(&self) -> Option<ConnectedClient> {
        if self.closed { None } else { self.session.connected() }
    }
}

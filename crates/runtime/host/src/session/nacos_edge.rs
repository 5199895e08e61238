//! Sessions of Nacos clients.

use super::{
    Connection, Sending, Sessions,
    slot::{AnySlot, EdgeSessions, HostedSession, SessionState, Slot},
    streams::{Chunk, StreamId},
};
use crate::{Agent, HostCounters, Limits};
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

    fn begin(limits: &Limits, connection: &Connection, id: ConnectionId) -> Self {
        let facts = connection.facts;
        Self::new(
            facts.accepted,
            NacosFacts {
                connection: id,
                remote: facts.remote,
                local: facts.local,
                login: facts.login,
                limits: limits.nacos,
            },
        )
    }

    fn among(sessions: &mut EdgeSessions) -> &mut Option<Arc<Slot<Self>>> {
        &mut sessions.nacos
    }

    fn carry_out(sessions: &Sessions, now: Now, slot: &Slot<Self>, state: &mut SessionState<Self>) {
        for metric in state.session.drain_metrics() {
            match metric {
                Metric::Rejected(limit) => sessions.counters.reject(limit),
                Metric::Denied { request, needed, instances } => {
                    sessions.denials.record_registrations(slot.id(), request.why, instances);
                    sessions.denials.record(now, request, &needed);
                }
                Metric::LoggedIn(event) => sessions.auditor.record_login(now, event),
                Metric::LoginFailed(request) => sessions.auditor.record_denial(now, &request, ""),
                Metric::Admitted(request) => sessions.denials.record_admitted(now, request),
                Metric::Acknowledged { plane, waited } => {
                    sessions.counters.push_acknowledged(plane, waited)
                }
                Metric::Unacknowledged(plane) => sessions.counters.push_lost(plane),
            }
        }
        while let Some(output) = state.session.poll() {
            match output {
                Output::Http { call, response, principal } => {
                    sessions.send_http(slot, call, response, principal);
                }
                Output::Unary { call, payload, principal } => {
                    let payload = payload.map_body(|body| slot.connection().hold(body));
                    slot.connection().send(Sending::Unary { call, payload, principal });
                }
                Output::Stream(payload) => {
                    let payload = payload.map_body(|body| slot.connection().hold(body));
                    sessions.slow_clients.push_chunk(
                        now,
                        slot,
                        StreamId::Grpc,
                        Chunk::Payload(payload),
                    );
                }
                Output::StreamSucceeded => {
                    sessions.slow_clients.push_chunk(now, slot, StreamId::Grpc, Chunk::Success);
                }
                Output::Request { id, request, authorization, audit } => {
                    sessions.requests.route(now, slot, id, request, authorization, audit)
                }
                Output::Opened { agent } => {
                    let is_slow = nacos::is_slow_to_register_again(&agent);
                    let agent = sessions.counters.add_client(&agent);
                    if let Some(before) = state.metrics.agent.replace(agent) {
                        sessions.counters.remove_client(&before);
                    }
                    sessions.announce(slot, state);
                    if slot.connection().facts.login != edge::Login::Open {
                        sessions.slots.watch_access(slot.id());
                    }
                    if is_slow {
                        sessions.lanes.push(Input::SlowClient(slot.id()));
                    }
                }
                Output::Activity => sessions.lanes.push(Input::Activity(slot.id())),
                Output::Moving => sessions.lanes.push(Input::Moving(slot.id())),
                Output::Acknowledged { service, version } => {
                    let connection = slot.id();
                    sessions.lanes.push(Input::Acknowledged { connection, service, version });
                }
                Output::SubscribeUdp(subscription) => sessions.slots.subscribe_udp(subscription),
                Output::Close(reason) => slot.connection().close_because(reason),
            }
        }
    }

    fn update_metrics(counters: &HostCounters, state: &mut SessionState<Self>) {
        let in_flight = if state.closed { 0 } else { state.session.in_flight_len() };
        let before = std::mem::replace(&mut state.metrics.in_flight, in_flight);
        if in_flight > before {
            counters.in_flight.fetch_add(in_flight - before, Ordering::Relaxed);
        } else if in_flight < before {
            counters.in_flight.fetch_sub(before - in_flight, Ordering::Relaxed);
        }
        if state.closed
            && let Some(agent) = state.metrics.agent.take()
        {
            counters.remove_client(&agent);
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

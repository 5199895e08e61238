//! Client connections and their sessions.
//!
//! A [`Connection`] is the transport side of a client. It contains the data that waits to be sent.
//! The connection has one session for each edge (client protocol) that the client uses, created at
//! the first request for that edge. So a browser or a proxy can use several edges over one
//! connection. Each session has its own `ConnectionId`, and the node sends replies and
//! notifications only to the session that requested them.
//!
//! A new edge needs an implementation of [`slot::HostedSession`], and a field in
//! [`slot::EdgeSessions`].

mod audited_requests;
mod authorization;
mod clients;
mod connection;
mod connections;
mod console_edge;
mod deliver;
mod nacos_edge;
mod node_reads;
mod requests;
mod resp_edge;
mod shedding;
mod slot;
mod slots;
mod slow_clients;
mod streams;
#[cfg(test)]
mod tests;
mod udp;

pub use clients::Clients;
pub use connection::{Sending, StoreMail, TransportId};
pub use connections::Connections;
pub use deliver::Arrival;
pub use streams::{
    ALL_STREAMS_BYTES_MAX, Chunk, STREAM_BYTES_MAX, STREAM_PATIENCE, StreamId, StreamLimits,
};
pub use udp::{DATAGRAMS_LEN_MAX, Datagram, Udp};

pub(crate) use clients::ClientsTask;
pub(crate) use connection::Connection;
pub(crate) use slot::{AnySlot, Ready};
pub(crate) use slots::Slots;

use crate::{
    Auditor, DenialLog, HostCounters, Settings, Signal, Timers, ViewStore,
    lanes::Lanes,
    mutex::{Mutex, lock},
    timers::DueForSessions,
    wiring::{Components, Shared},
};
use base::Now;
use node::Input;
use requests::RequestRouter;
use shedding::Shedding;
use slot::{HostedSession, SessionState, Slot};
use slow_clients::SlowClients;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// Steps sessions, and carries out their outputs.
///
/// A step can queue inputs for the node, so the caller must run the driver afterwards.
pub struct Sessions {
    /// Sessions that have received outputs in `Host::wake_node`, and wait for
    /// `Host::wake_sessions`.
    deferred: Mutex<Ready>,
    broken_count: AtomicU64,
    requests: RequestRouter,
    slow_clients: SlowClients,
    shedding: Shedding,
    /// Raised when `Host::wake_sessions` has work.
    pub signal: Signal,

    connections: Arc<Connections>,
    clients: Arc<Clients>,
    slots: Arc<Slots>,
    udp: Arc<Udp>,
    denials: Arc<DenialLog>,
    auditor: Arc<Auditor>,
    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    timers: Arc<Timers>,
    counters: Arc<HostCounters>,
}

impl Sessions {
    pub(crate) fn new(settings: &Settings, shared: &Shared, components: &Components) -> Self {
        Self {
            deferred: Mutex::default(),
            broken_count: AtomicU64::default(),
            requests: RequestRouter::new(settings, shared, components),
            slow_clients: SlowClients::new(shared, &components.connections),
            shedding: Shedding::new(shared, &components.connections),
            signal: Signal::default(),
            connections: Arc::clone(&components.connections),
            clients: Arc::clone(&components.clients),
            slots: Arc::clone(&components.slots),
            udp: Arc::clone(&components.udp),
            denials: Arc::clone(&components.denials),
            auditor: Arc::clone(&components.auditor),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            timers: Arc::clone(&shared.timers),
            counters: Arc::clone(&shared.counters),
        }
    }

    /// Steps the sessions in `ready` and the UDP session, and runs the tasks that concern all
    /// clients. Afterwards, `ready` contains the sessions that have new inputs from these tasks.
    pub(crate) fn step(&self, now: Now, ready: &mut Ready) {
        for slot in ready.values() {
            slot.step(self, now);
        }
        ready.clear();
        self.udp.step(now);
        self.clients.run_tasks(now, ready);
    }

    /// Leaves the work of [`Self::step`], and any due timers, to the thread that listens to the
    /// signal.
    pub(crate) fn defer(&self, ready: Ready, has_due_timers: bool) {
        if has_due_timers || !ready.is_empty() || self.udp.has_input() || self.clients.has_task() {
            lock(&self.deferred).extend(ready);
            self.signal.raise();
        }
    }

    /// Disconnects and moves clients if that is due, and steps the due and the deferred sessions.
    pub(crate) fn wake(&self, now: Now, due: &DueForSessions) {
        if due.slow_clients {
            self.slow_clients.disconnect(now);
        }
        let mut slots: Vec<_> =
            due.sessions.iter().filter_map(|session| self.slots.get(*session)).collect();
        slots.iter().for_each(|slot| slot.wake());
        if due.moves {
            slots.extend(self.clients.move_some(now));
        }
        let deferred = std::mem::take(&mut *lock(&self.deferred));
        for slot in slots.iter().chain(deferred.values()) {
            slot.step(self, now);
        }
    }

    /// See [`Shedding::next_batch`].
    pub(crate) fn next_to_shed(&self, now: Now) -> Option<Vec<TransportId>> {
        self.shedding.next_batch(now)
    }

    /// Closes all connections, because the node halted.
    pub(crate) fn end(&self) {
        for connection in self.connections.all() {
            connection.close();
        }
    }

    /// Number of sessions that ended in a panic. Each one is a bug.
    pub(crate) fn broken_count(&self) -> u64 {
        self.broken_count.load(Ordering::Relaxed)
    }

    /// Registers the session with the node as a client that can own instances and subscriptions.
    /// Only the first call has an effect.
    fn announce<S: HostedSession>(&self, slot: &Slot<S>, state: &mut SessionState<S>) {
        if !std::mem::replace(&mut state.announced, true) {
            self.lanes.push(Input::Opened(slot.id()));
        }
    }
}

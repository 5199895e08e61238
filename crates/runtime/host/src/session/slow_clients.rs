//! Disconnects clients that do not read what is sent to them.

use super::{
    Connections,
    slot::AnySlot,
    streams::{Chunk, StreamId},
};
use crate::{HostCounters, Timers, ViewStore, limits, timers::Timer, wiring::Shared};
use base::{Instant, Now};
use edge::SLOW_CHECK_INTERVAL;
use std::sync::Arc;

/// Watches the unsent data of all connections. A search is scheduled only while a limit is
/// exceeded.
pub(super) struct SlowClients {
    connections: Arc<Connections>,
    views: Arc<ViewStore>,
    timers: Arc<Timers>,
    counters: Arc<HostCounters>,
}

impl SlowClients {
    pub(super) fn new(shared: &Shared, connections: &Arc<Connections>) -> Self {
        Self {
            connections: Arc::clone(connections),
            views: Arc::clone(&shared.views),
            timers: Arc::clone(&shared.timers),
            counters: Arc::clone(&shared.counters),
        }
    }

    /// Starts the search for slow clients, if the output budget is short.
    pub(super) fn watch_output(&self, now: Now) {
        let is_short = self.views.output_budget().shortage() > 0;
        self.plan_check(is_short.then(|| now.instant.after(SLOW_CHECK_INTERVAL)));
    }

    pub(super) fn end_stream(&self, now: Now, slot: &dyn AnySlot, id: StreamId) {
        let next_check = slot.connection().streams().end(now.instant, id);
        self.plan_check(next_check);
    }

    /// Queues a chunk on a stream.
    pub(super) fn push_chunk(&self, now: Now, slot: &dyn AnySlot, id: StreamId, chunk: Chunk) {
        let next_check = slot.connection().streams().push(now.instant, id, chunk);
        self.plan_check(next_check);
    }

    fn plan_check(&self, at: Option<Instant>) {
        if let Some(at) = at {
            self.timers.set_no_later_than(Timer::SlowClients, at);
        }
    }

    /// Disconnects the clients whose unsent data has been above the limit per client for too long.
    /// If the output budget is short, also disconnects the slowest clients.
    pub(super) fn disconnect(&self, now: Now) {
        let (mut next_check, mut holders) = (None, Vec::new());
        for connection in self.connections.all() {
            let patience_ends = connection.streams().patience_ends();
            if patience_ends.is_some_and(|at| at <= now.instant) {
                self.counters.reject(limits::PUSH_BYTES);
                connection.abort(now);
                continue;
            }
            next_check = next_check.into_iter().chain(patience_ends).min();
            let bytes = connection.held_bytes();
            if bytes > 0 {
                let stalled = connection.streams().progress.check(now.instant);
                holders.push((connection, stalled, bytes));
            }
        }
        for connection in edge::slowest(self.views.output_budget(), holders) {
            self.counters.reject(limits::PUSH_BYTES_ALL);
            connection.abort(now);
        }
        self.plan_check(next_check);
        self.watch_output(now);
    }
}

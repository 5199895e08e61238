//! Disconnects clients that do not read what is sent to them.

use super::{
    connection::{Connection, TransportId},
    slot::AnySlot,
    streams::{Chunk, StreamId},
};
use crate::{Host, limits, mutex::lock};
use base::{Budget, Instant, Now};
use edge::{SLOW_CHECK_INTERVAL, Views};
use std::sync::Arc;

impl Host {
    /// The budget for output that clients have not read, on all ports.
    #[must_use]
    pub fn output_budget(&self) -> &Budget {
        self.views.output().budget()
    }

    /// Records that the transport has sent `bytes` more bytes of a long response.
    pub fn sent_response_part(&self, transport: TransportId, bytes: usize) {
        if let Some(connection) = self.connection(transport) {
            connection.streams().progress.add(bytes);
        }
    }

    /// Starts the search for slow clients, if the output budget is short.
    pub(super) fn watch_output(&self, now: Now) {
        let is_short = self.output_budget().shortage() > 0;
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
        if at.is_some() {
            self.change_timers(|timers| {
                timers.slow_clients = timers.slow_clients.into_iter().chain(at).min();
            });
        }
    }

    /// Disconnects the clients whose unsent data has been above the limit per client for too long. If the output budget is
    /// short, also disconnects the slowest clients.
    pub(crate) fn close_slow_clients(&self, now: Now) {
        let connections: Vec<Arc<Connection>> =
            lock(&self.connections).values().map(|open| Arc::clone(&open.connection)).collect();
        let (mut next_check, mut holders) = (None, Vec::new());
        for connection in connections {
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
        for connection in edge::slowest(self.output_budget(), holders) {
            self.counters.reject(limits::PUSH_BYTES_ALL);
            connection.abort(now);
        }
        self.plan_check(next_check);
        self.watch_output(now);
    }
}

//! Disconnects clients that do not read what is sent to them.

use super::{
    connection::{Connection, TransportId},
    slot::AnySlot,
    streams::{Backlog, Chunk, StreamId},
};
use crate::{Host, limits, mutex::lock};
use base::{Instant, Now};
use std::sync::{Arc, atomic::Ordering};

impl Host {
    /// Counts the bytes of a large HTTP response as unsent data, until `response_sent` is called.
    pub fn response_begins(&self, now: Now, transport: TransportId, bytes: usize) {
        if let Some(connection) = self.connection(transport) {
            let next_check = connection.streams().add_response(now.instant, bytes);
            self.plan_check(next_check);
        }
    }

    /// Stops counting a response as unsent. Counterpart of `response_begins`.
    pub fn response_sent(&self, transport: TransportId, bytes: usize) {
        if let Some(connection) = self.connection(transport) {
            connection.streams().remove_response(bytes);
        }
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

    /// Disconnects the clients whose unsent data has been above the limit per client for too long. If the unsent data of
    /// all clients together exceeds `all_bytes_max`, also disconnects the slowest clients.
    pub(crate) fn close_slow_clients(&self, now: Now) {
        let limits = self.settings.limits.streams;
        let mut next_check: Option<Instant> = None;
        for (backlog, connection) in self.backlogs() {
            let patience_ends = backlog.over_since.map(|since| since.after(limits.patience));
            let limit = if patience_ends.is_some_and(|at| at <= now.instant) {
                limits::PUSH_BYTES
            } else if self.streams_bytes.load(Ordering::Relaxed) > limits.all_bytes_max {
                limits::PUSH_BYTES_ALL
            } else {
                next_check = next_check.into_iter().chain(patience_ends).min();
                continue;
            };
            self.counters.reject(limit);
            connection.abort(now);
        }
        self.plan_check(next_check);
    }

    /// Clients with unsent data, slowest first.
    fn backlogs(&self) -> Vec<(Backlog, Arc<Connection>)> {
        let connections: Vec<Arc<Connection>> = {
            let connections = lock(&self.connections);
            connections.values().map(|open| Arc::clone(&open.connection)).collect()
        };
        let backlogs = connections.into_iter().filter_map(|connection| {
            let backlog = connection.streams().backlog()?;
            Some((backlog, connection))
        });
        let mut backlogs: Vec<_> = backlogs.collect();
        backlogs.sort_by_key(|(backlog, _)| *backlog);
        backlogs
    }
}

//! End of a server. In an orderly stop, its clients move to other nodes first. Its queued data
//! reaches the disk.

use super::RunningServer;
use crate::{machine::clock::Clock, resp::StoreThread, tasks::phase::Phase};
use base::Rng;
use host::{Host, TransportId};
use std::time::Duration;
use tokio::time::Instant;
use tracing::Instrument;

/// Minimum time between two batches of clients that are asked to reconnect.
const DRAIN_PAUSE: Duration = Duration::from_millis(20);
/// Time that the other nodes get for each moving client, and for each of its instances.
const DRAIN_TIME_PER_CLIENT: Duration = Duration::from_millis(1);
const DRAIN_TIME_PER_INSTANCE: Duration = Duration::from_micros(100);

impl RunningServer {
    /// Stops the server within the shutdown delay plus the stop timeout. It closes the listeners,
    /// asks clients to use other nodes, finishes requests in progress, writes queued data to disk,
    /// and ends all threads.
    pub async fn stop(self) {
        let span = self.span.clone();
        self.announce_stop().instrument(span.clone()).await;
        self.shut_down().instrument(span).await;
    }

    /// Fails the readiness probe, and gives load balancers time to notice before the listeners
    /// close.
    async fn announce_stop(&self) {
        self.host.announce_stop(self.clock.now());
        if !self.shutdown_delay.is_zero() {
            let delay_s = self.shutdown_delay.as_secs_f64();
            tracing::info!(delay_s, "not ready any more: serving until the shutdown delay ends");
            tokio::time::sleep(self.shutdown_delay).await;
        }
    }

    /// Ends the server as `SIGKILL` ends a process: connections close, and neither clients nor
    /// nodes are notified. Writes that wait for the disk still reach it, as those in the page cache
    /// would. On return, ports and files are free.
    pub async fn kill(mut self) {
        let _ = self.phase.send(Phase::Stopped);
        for listener in self.listeners.drain(..) {
            let _ = listener.await;
        }
        let (host, clock, span) = (self.host.clone(), self.clock, self.span.clone());
        let deadline = Instant::now() + self.stop_timeout;
        self.end_tasks_and_threads(deadline).instrument(span).await;
        // Connections and `Host` refer to each other, so both would stay in memory. Nobody learns
        // of this any more.
        for connection in host.connections.transports() {
            host.close(clock.now(), connection, "the node was killed");
        }
    }

    async fn shut_down(mut self) {
        let start = Instant::now();
        tracing::info!(timeout_s = self.stop_timeout.as_secs_f64(), "stopping");
        // Clients and cache primaries get 70% of the timeout, and leaving the cluster 10%. The last
        // fifth is for the disk.
        let clients_timeout = self.stop_timeout.mul_f32(0.7);
        self.host.hand_over_primaries(self.clock.now(), clients_timeout);
        // Sending fails only if no task is left to notify.
        let _ = self.phase.send(Phase::Draining);
        self.drain(self.stop_timeout.mul_f32(0.4)).await;
        let listeners_end = async {
            for listener in &mut self.listeners {
                let _ = listener.await;
            }
        };
        if tokio::time::timeout_at(start + clients_timeout, listeners_end).await.is_err() {
            let count = self.host.connections.clients_count();
            tracing::warn!(count, "stop timeout reached: closing the remaining connections");
        }
        self.leave(start + self.stop_timeout.mul_f32(0.8)).await;
        let _ = self.phase.send(Phase::Stopped);
        let deadline = start + self.stop_timeout;
        self.end_tasks_and_threads(deadline).await;
        tracing::info!("stopped");
    }

    /// Waits for all work that `Phase::Stopped` ends.
    async fn end_tasks_and_threads(self, deadline: Instant) {
        for task in self.tasks {
            let _ = task.await;
        }
        let mut stores = Vec::new();
        for store in self.stores {
            stores.extend(store.task.await.ok().flatten());
        }
        let threads = self.threads;
        // In parallel, so that a store whose disk hangs cannot keep the node from closing its own
        // files.
        let stores_end = tokio::task::spawn_blocking(move || StoreThread::stop_all(stores));
        let node_end = tokio::task::spawn_blocking(move || threads.stop());
        let threads_end = async { tokio::join!(stores_end, node_end) };
        if tokio::time::timeout_at(deadline, threads_end).await.is_err() {
            tracing::warn!("stop timeout reached: the disk is still writing");
        }
    }

    /// Transfers the node's leadership and announces that it leaves, so that the peers need not
    /// wait for their failure detector.
    async fn leave(&self, deadline: Instant) {
        self.host.leave(self.clock.now());
        let left = async {
            loop {
                let changed = self.state_changed.notified();
                if self.host.lifecycle.has_left() || self.host.lifecycle.halted().is_some() {
                    return;
                }
                changed.await;
            }
        };
        if tokio::time::timeout_at(deadline, left).await.is_err() {
            tracing::warn!("other nodes did not confirm the departure of this node in time");
        }
    }

    /// Asks the clients to leave.
    async fn drain(&mut self, duration_max: Duration) {
        let connections = self.host.begin_drain();
        let (host, rng) = (&self.host, &mut self.rng);
        drain_in_batches(host, self.clock, rng, connections, duration_max).await;
        // Some clients may have connected while the listeners were closing.
        let late_connections = self.host.begin_drain();
        self.host.drain(self.clock.now(), &late_connections);
    }
}

/// Asks clients to reconnect. Batches spread the load, because every client then registers all its
/// instances again.
pub(super) async fn drain_in_batches(
    host: &Host,
    clock: Clock,
    rng: &mut Rng,
    mut connections: Vec<TransportId>,
    duration_max: Duration,
) {
    shuffle(&mut connections, rng);
    let instances = host.instances_to_move(clock.now());
    let (batch_len, pause) = pace(connections.len(), instances, duration_max);
    let mut next = Instant::now();
    for batch in connections.chunks(batch_len) {
        tokio::time::sleep_until(next).await;
        host.drain(clock.now(), batch);
        next += pause;
    }
}

/// Returns the number of clients in a batch, and the time from one batch to the next.
fn pace(clients: usize, instances: usize, duration_max: Duration) -> (usize, Duration) {
    let wanted = DRAIN_TIME_PER_CLIENT.mul_f64(clients as f64)
        + DRAIN_TIME_PER_INSTANCE.mul_f64(instances as f64);
    let duration = wanted.min(duration_max);
    let batches = (duration.div_duration_f64(DRAIN_PAUSE) as usize).min(clients).max(1);
    let batch_len = clients.div_ceil(batches).max(1);
    (batch_len, duration.mul_f64(batch_len as f64 / clients.max(1) as f64))
}

fn shuffle<T>(items: &mut [T], rng: &mut Rng) {
    for index in (1..items.len()).rev() {
        let other = rng.below(index as u64 + 1) as usize;
        items.swap(index, other);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_with_more_instances_move_more_slowly() {
        for (clients, instances, seconds_max, batch_len, pause_ms) in [
            (0, 0, 8, 1, 0),
            (5, 0, 0, 5, 0),
            (4_000, 0, 8, 20, 20),
            (4_000, 360_000, 60, 2, 20),
            (4_000, 360_000, 8, 10, 20),
            (4, 40_000, 8, 1, 1_001),
        ] {
            let found = pace(clients, instances, Duration::from_secs(seconds_max));
            assert_eq!(
                found,
                (batch_len, Duration::from_millis(pause_ms)),
                "{clients}, {instances}"
            );
        }
    }
}

//! A lagging node asks its clients to use other nodes, gradually, as in a graceful shutdown.
//!
//! It rejects nobody, because a client may know no other address. Such a client comes back, and is asked again in the next round.

use super::TransportId;
use crate::{Host, mutex::lock};
use base::{Duration, Instant, Now};

/// Time from the end of one round to the next, even if the node recovers in between.
const ROUND_PAUSE: Duration = Duration::from_secs(60);
/// Clients move in batches, because each registers all its instances again.
const BATCH_LEN: usize = 100;
const BATCH_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(crate) struct Shedding {
    /// Connections of the present round that have not been asked yet.
    waiting: Vec<TransportId>,
    next_round: Instant,
}

impl Host {
    /// Asks the next batch of clients to move, if the node still lags.
    pub(crate) fn shed_clients(&self, now: Now) {
        let mut shedding = lock(&self.shedding);
        if !self.health().sheds_load() {
            return shedding.waiting.clear();
        }
        if shedding.waiting.is_empty() && shedding.next_round <= now.instant {
            let connections = lock(&self.connections);
            let clients = connections.iter().filter(|(_, open)| open.connection.facts.is_client);
            shedding.waiting = clients.map(|(transport, _)| *transport).collect();
        }
        let rest = shedding.waiting.len().saturating_sub(BATCH_LEN);
        let batch = shedding.waiting.split_off(rest);
        if !batch.is_empty() || shedding.next_round <= now.instant {
            shedding.next_round = now.instant.after(ROUND_PAUSE);
        }
        let next = if rest > 0 { now.instant.after(BATCH_INTERVAL) } else { shedding.next_round };
        drop(shedding);
        self.set_deadline(|timers| &mut timers.shedding, Some(next));
        self.drain(now, &batch);
    }
}

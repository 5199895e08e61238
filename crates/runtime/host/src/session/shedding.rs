//! A lagging node asks its clients to use other nodes, gradually, as in a graceful shutdown.
//!
//! It rejects nobody, because a client may know no other address. Such a client comes back, and is asked again in the next round.

use super::{Connections, TransportId};
use crate::{Timers, ViewStore, mutex::lock, timers::Timer, wiring::Shared};
use base::{Duration, Instant, Now};
use edge::Views;
use std::sync::{Arc, Mutex};

/// Time from the end of one round to the next, even if the node recovers in between.
const ROUND_PAUSE: Duration = Duration::from_secs(60);
/// Clients move in batches, because each registers all its instances again.
const BATCH_LEN: usize = 100;
const BATCH_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Default)]
struct Round {
    /// Connections of the present round that have not been asked yet.
    waiting: Vec<TransportId>,
    next_round: Instant,
}

/// Chooses the clients that a lagging node asks to move, and when.
pub(super) struct Shedding {
    round: Mutex<Round>,

    connections: Arc<Connections>,
    views: Arc<ViewStore>,
    timers: Arc<Timers>,
}

impl Shedding {
    pub(super) fn new(shared: &Shared, connections: &Arc<Connections>) -> Self {
        Self {
            round: Mutex::default(),
            connections: Arc::clone(connections),
            views: Arc::clone(&shared.views),
            timers: Arc::clone(&shared.timers),
        }
    }

    /// The next clients to ask; `None` if the node no longer lags.
    pub(super) fn next_batch(&self, now: Now) -> Option<Vec<TransportId>> {
        let mut round = lock(&self.round);
        if !self.views.health().sheds_load() {
            round.waiting.clear();
            return None;
        }
        if round.waiting.is_empty() && round.next_round <= now.instant {
            round.waiting = self.connections.of_clients();
        }
        let rest = round.waiting.len().saturating_sub(BATCH_LEN);
        let batch = round.waiting.split_off(rest);
        if !batch.is_empty() || round.next_round <= now.instant {
            round.next_round = now.instant.after(ROUND_PAUSE);
        }
        let next = if rest > 0 { now.instant.after(BATCH_INTERVAL) } else { round.next_round };
        drop(round);
        self.timers.set(Timer::Shedding, Some(next));
        Some(batch)
    }
}

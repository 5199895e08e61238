//! A node asks its clients to use other nodes, gradually, as in a graceful shutdown. It has two
//! reasons:
//!
//! * It lags while a peer serves. Load balancers avoid it, so it asks all its clients, once a
//!   minute.
//! * It is in a minority. It stays ready, because the other nodes may be dead, so new clients keep
//!   arriving. It asks its gRPC clients as they come, with a [`Backoff`] for those that return.
//!
//! It rejects nobody, because a client may know no other address.

mod backoff;

use super::{Connections, TransportId};
use crate::{
    Timers, ViewStore,
    mutex::{Mutex, lock, rank},
    timers::Timer,
    wiring::Shared,
};
use backoff::Backoff;
use base::{Duration, Instant, Now};
use edge::Views;
use std::sync::Arc;

/// Time from the end of a lagging node's round to the next, even if the node recovers in between.
const LAG_PAUSE: Duration = Duration::from_secs(60);
/// The same for a node in a minority.
const MINORITY_PAUSE: Duration = Duration::from_secs(1);
/// Clients move in batches, because each registers all its instances again.
const BATCH_LEN: usize = 100;
const BATCH_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Default)]
struct Round {
    /// Connections of the present round that have not been asked yet.
    waiting: Vec<TransportId>,
    /// Time of the last batch.
    last_batch: Option<Instant>,
    backoff: Backoff,
}

/// Chooses the clients that the node asks to move, and when.
pub(super) struct Shedding {
    round: Mutex<Round, { rank::SHEDDING }>,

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

    /// The next clients to ask; `None` if the node has no reason to move them any more. No session
    /// may be locked.
    pub(super) fn next_batch(&self, now: Now) -> Option<Vec<TransportId>> {
        let mut round = lock(&self.round);
        let health = self.views.health();
        if !health.sheds_load() && !health.is_in_minority {
            *round = Round { last_batch: round.last_batch, ..Round::default() };
            return None;
        }
        let pause = if health.is_in_minority { MINORITY_PAUSE } else { LAG_PAUSE };
        if round.waiting.is_empty() {
            let next_round = round.last_batch.map(|last| last.after(pause));
            if next_round.is_some_and(|next| now.instant < next) {
                self.timers.set(Timer::Shedding, next_round);
                return Some(Vec::new());
            }
            round.waiting = if health.is_in_minority {
                round.backoff.select(now.instant, &self.connections.movable(now))
            } else {
                self.connections.of_clients()
            };
        }
        let rest = round.waiting.len().saturating_sub(BATCH_LEN);
        let wait = if rest > 0 { BATCH_INTERVAL } else { pause };
        self.timers.set(Timer::Shedding, Some(now.instant.after(wait)));
        round.last_batch = Some(now.instant);
        Some(round.waiting.split_off(rest))
    }
}

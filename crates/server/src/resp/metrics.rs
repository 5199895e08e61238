//! Values of the cache for `/metrics`. The store's thread writes them at the end of each turn.

use edge::CacheStatus;
use host::{Histogram, HistogramCounts};
use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

#[derive(Default)]
pub(crate) struct CacheMetrics {
    /// The lock is held only while the value is copied.
    status: Mutex<CacheStatus>,
    turns: Histogram,
    restarts: AtomicU64,
}

impl CacheMetrics {
    pub(super) fn end_turn(&self, took: Duration, status: CacheStatus) {
        self.turns.observe(took);
        *self.status.lock().unwrap_or_else(PoisonError::into_inner) = status;
    }

    pub(super) fn count_restart(&self) {
        self.restarts.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn status(&self) -> CacheStatus {
        *self.status.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Durations of the turns.
    pub(crate) fn turns(&self) -> HistogramCounts {
        self.turns.counts()
    }

    /// Number of restarts of the store after a panic.
    pub(crate) fn restarts(&self) -> u64 {
        self.restarts.load(Ordering::Relaxed)
    }
}

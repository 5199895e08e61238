//! Values of the cache for `/metrics`. The store's thread writes them at the end of each turn.

use base::Instant;
use edge::CacheStatus;
use host::{Histogram, HistogramCounts};
use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use store::SlowWriter;

#[derive(Default)]
pub(crate) struct CacheMetrics {
    /// Name of the store's cache.
    pub(crate) cache: Arc<str>,
    /// `None` unless the store runs. The lock is held only while the value is copied.
    status: Mutex<Option<CacheStatus>>,
    turns: Histogram,
    restarts: AtomicU64,
    /// Start of the present turn, or of the turn since which clients wait for a script or the disk,
    /// in nanoseconds. 0 if the store waits.
    busy_since: AtomicU64,
    /// That of the newest store. One that was left behind still writes to its own.
    slow_writer: Mutex<SlowWriter>,
}

impl CacheMetrics {
    pub(crate) fn new(cache: Arc<str>) -> Self {
        Self { cache, ..Self::default() }
    }

    pub(super) fn begin_turn(&self, now: Instant) {
        if self.busy_since().is_none() {
            self.busy_since.store(now.as_nanos(), Ordering::Relaxed);
        }
    }

    /// Time since which the store has not served its clients.
    pub(crate) fn busy_since(&self) -> Option<Instant> {
        Some(self.busy_since.load(Ordering::Relaxed)).filter(|it| *it > 0).map(Instant::from_nanos)
    }

    /// Creates the [`SlowWriter`] of a new store.
    pub(super) fn new_slow_writer(&self) -> SlowWriter {
        let new = SlowWriter::default();
        *self.slow_writer.lock().unwrap_or_else(PoisonError::into_inner) = new.clone();
        new
    }

    /// See [`SlowWriter::user`].
    pub(super) fn slow_writer(&self) -> Option<Arc<str>> {
        self.slow_writer.lock().unwrap_or_else(PoisonError::into_inner).user()
    }

    pub(super) fn set_idle(&self) {
        self.busy_since.store(0, Ordering::Relaxed);
    }

    pub(super) fn end_turn(&self, took: Duration, status: CacheStatus, is_busy: bool) {
        if !is_busy {
            self.set_idle();
        }
        self.turns.observe(took);
        *self.status.lock().unwrap_or_else(PoisonError::into_inner) = Some(status);
    }

    /// Forgets the last status, which would otherwise pass for the present one.
    pub(super) fn set_stopped(&self) {
        self.set_idle();
        *self.status.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    pub(super) fn count_restart(&self) {
        self.restarts.fetch_add(1, Ordering::Relaxed);
    }

    /// All zeros unless the store runs.
    pub(crate) fn status(&self) -> CacheStatus {
        self.running_status().unwrap_or_default()
    }

    /// `None` unless the store runs.
    pub(crate) fn running_status(&self) -> Option<CacheStatus> {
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

//! Queue of jobs from the store's thread to the worker, and the results of the worker.

use crate::{CachePersist, clock::Clock};
use aof::{BaseWriter, Error};
use base::{Duration, Instant};
use keyspace::SnapshotWriter;
use std::{
    collections::VecDeque,
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};
use store::{FilesStatus, SaveRequest};

/// Maximum number of log bytes in the queue. Above this limit, the store's thread waits for the worker.
const PENDING_BYTES_MAX: usize = 64 << 20;
/// With [`CachePersist::Everysec`], the store waits for the disk if a change is still not durable
/// after this time.
const UNSYNCED_MAX: Duration = Duration::from_secs(1);
/// With [`CachePersist::Everysec`], the worker collects changes for this long and writes them
/// together. Otherwise each turn would wake the worker.
const COLLECT_TIME: Duration = Duration::from_millis(50);

pub(super) enum Job {
    /// Append these bytes to the log.
    Log(Vec<u8>),
    /// Write all keys to a file.
    Save(SaveRequest, SnapshotWriter),
    /// Start over with a base of these keys and a new log. Needed after a disk error or a full
    /// synchronisation.
    Replace(SnapshotWriter),
    /// Result of writing a dump or a base. For a base, the number identifies the attempt, so that
    /// the worker can ignore outdated results.
    Saved(SaveRequest, u64, Result<BaseWriter, Error>),
}

pub(super) struct Queue {
    persist: CachePersist,
    clock: Clock,
    waker: Arc<mio::Waker>,
    state: Mutex<State>,
    /// Signals new jobs to the worker.
    has_jobs: Condvar,
    /// Signals progress to the store's thread.
    has_progress: Condvar,
    durable: AtomicU64,
    has_failed: AtomicBool,
    /// Whether a `Job::Replace` is in progress. No change becomes durable until the new base is
    /// complete, so `UNSYNCED_MAX` does not apply meanwhile.
    is_replacing: AtomicBool,
    /// Whether there is a new status or a request for a base.
    has_news: AtomicBool,
}

#[derive(Default)]
struct State {
    /// Queued jobs, each with the total size of the log up to this job, in bytes.
    jobs: VecDeque<(Job, u64)>,
    end: u64,
    pending: usize,
    /// Time of the oldest change that may not be durable.
    oldest: Option<Instant>,
    /// Whether the worker sleeps until it is notified.
    is_idle: bool,
    /// Whether new parts of the log are discarded. True from a disk error until the next `Job::Replace`.
    drops_log: bool,
    wants_base: bool,
    delays: u64,
    status: FilesStatus,
    stops: bool,
}

impl Queue {
    pub fn new(persist: CachePersist, clock: Clock, waker: Arc<mio::Waker>) -> Self {
        Self {
            persist,
            clock,
            waker,
            state: Mutex::default(),
            has_jobs: Condvar::new(),
            has_progress: Condvar::new(),
            durable: AtomicU64::new(0),
            has_failed: AtomicBool::new(false),
            is_replacing: AtomicBool::new(false),
            has_news: AtomicBool::new(false),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues a part of the log. Waits while the disk is too slow.
    pub fn push_log(&self, bytes: &[u8]) {
        let mut state = self.lock();
        state.end += bytes.len() as u64;
        if state.drops_log {
            return;
        }
        let end = state.end;
        match state.jobs.back_mut() {
            Some((Job::Log(log), log_end)) => {
                log.extend_from_slice(bytes);
                *log_end = end;
            }
            _ => state.jobs.push_back((Job::Log(bytes.to_vec()), end)),
        }
        state.pending += bytes.len();
        let now = self.clock.instant();
        state.oldest.get_or_insert(now);
        if state.is_idle || self.persist == CachePersist::Always {
            self.has_jobs.notify_one();
        }
        if !self.is_behind(&state, now) {
            return;
        }
        state.delays += 1;
        while !state.stops && self.is_behind(&state, self.clock.instant()) {
            state = self.has_progress.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Advances the log position by `length` without queuing any bytes. The next [`Job::Replace`] makes these changes durable.
    pub fn skip_log(&self, length: usize) {
        self.lock().end += length as u64;
    }

    fn is_behind(&self, state: &State, now: Instant) -> bool {
        let age = state.oldest.map_or(Duration::ZERO, |oldest| now.since(oldest));
        // After an error, the store must not wait, because only its thread can begin a new log.
        !self.has_failed()
            && (state.pending > PENDING_BYTES_MAX
                || self.persist == CachePersist::Everysec
                    && age > UNSYNCED_MAX
                    && !self.is_replacing.load(Ordering::Acquire))
    }

    pub fn push(&self, job: Job) {
        let mut state = self.lock();
        if matches!(job, Job::Replace(_)) {
            state.drops_log = false;
            self.is_replacing.store(true, Ordering::Release);
        }
        let end = state.end;
        state.jobs.push_back((job, end));
        self.has_jobs.notify_one();
    }

    /// Waits for jobs until `deadline`, and returns them. The list is empty if there are none. Returns `None` if
    /// [`Self::stop`] was called, and all jobs were taken.
    pub fn take(&self, deadline: Option<Instant>) -> Option<VecDeque<(Job, u64)>> {
        let mut state = self.lock();
        while state.jobs.is_empty() && !state.stops {
            state.is_idle = true;
            let wait = deadline.map(|deadline| deadline.since(self.clock.instant()));
            if wait == Some(Duration::ZERO) {
                break;
            }
            let wait = wait.unwrap_or(Duration::from_secs(3600));
            state =
                self.has_jobs.wait_timeout(state, wait).unwrap_or_else(PoisonError::into_inner).0;
        }
        state.is_idle = false;
        if self.persist == CachePersist::Everysec && !state.jobs.is_empty() {
            let collect =
                self.has_jobs.wait_timeout_while(state, COLLECT_TIME, |state| !state.stops);
            state = collect.unwrap_or_else(PoisonError::into_inner).0;
        }
        if state.stops && state.jobs.is_empty() {
            return None;
        }
        state.pending = 0;
        Some(std::mem::take(&mut state.jobs))
    }

    /// Reports that the log is durable up to position `end`. Changes beyond `end` were made after
    /// `since`, so their age is counted from then.
    pub fn set_durable(&self, end: u64, since: Instant) {
        self.durable.store(end, Ordering::Release);
        let mut state = self.lock();
        state.oldest = (state.end > end).then_some(since);
        drop(state);
        self.has_progress.notify_one();
        if self.persist == CachePersist::Always {
            self.wake();
        }
    }

    /// Reports that the files of a [`Job::Replace`] are complete.
    pub fn end_replacement(&self) {
        self.is_replacing.store(false, Ordering::Release);
    }

    /// Reports the state of the files. `wants_base` asks the store for a new base.
    pub fn set_status(&self, mut status: FilesStatus, wants_base: bool) {
        let has_failed = status.error.is_some();
        let mut state = self.lock();
        if has_failed && !self.has_failed.load(Ordering::Acquire) {
            state.drops_log = true;
            state.jobs.retain(|(job, _)| !matches!(job, Job::Log(_)));
            (state.pending, state.oldest) = (0, None);
        }
        let ended = |status: &FilesStatus| (status.dump.ended, status.base.ended);
        // A client may be waiting for the end of a dump or a base.
        let has_ended = ended(&status) != ended(&state.status);
        status.delays = state.delays;
        state.status = status;
        state.wants_base |= wants_base;
        drop(state);
        let had_failed = self.has_failed.swap(has_failed, Ordering::AcqRel);
        self.has_news.store(true, Ordering::Release);
        self.has_progress.notify_one();
        if wants_base || has_ended || has_failed != had_failed {
            self.wake();
        }
    }

    /// Wakes the store's thread.
    fn wake(&self) {
        // Fails only if the thread has ended.
        let _ = self.waker.wake();
    }

    /// Returns the state of the files if it has changed, and whether the store must begin a new base.
    pub fn take_news(&self) -> Option<(FilesStatus, bool)> {
        if !self.has_news.swap(false, Ordering::AcqRel) {
            return None;
        }
        let mut state = self.lock();
        let wants_base = std::mem::take(&mut state.wants_base);
        let pending_bytes = state.pending as u64;
        Some((FilesStatus { pending_bytes, ..state.status.clone() }, wants_base))
    }

    /// Position of the log up to which it is durable.
    pub fn durable(&self) -> u64 {
        self.durable.load(Ordering::Acquire)
    }

    pub fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Acquire)
    }

    /// Makes the worker end after the queued jobs.
    pub fn stop(&self) {
        self.lock().stops = true;
        self.has_jobs.notify_all();
        self.has_progress.notify_all();
    }

    pub fn is_stopping(&self) -> bool {
        self.lock().stops
    }
}

//! The disk policy: reads the files at the start, then decides what the [`DiskWorker`] writes, and
//! who waits for it.
//!
//! A *dump* is the file that `SAVE` or `BGSAVE` requests. A *base* holds the keys at the start of a
//! log, like the base file of a Redis AOF. Positions in the log count the bytes since the start of
//! the store.

use super::{
    DiskJob, DiskReport, DiskWorker, Notice, Output, Persist,
    worker::{Job, WorkerSetup},
};
use crate::{
    Store,
    cluster::loaded::LoadedKeys,
    disk_space::DiskUse,
    persistence::SaveRequest,
    replication::{LogProgress, Mark},
    state::StoreState,
};
use aof::{Appender, Directory, Error, Recovery};
use base::{Duration, Instant, Rng};
use shards::{DiskState, Position};
use std::{collections::VecDeque, mem, sync::Arc};

/// After a disk error, the store tries to write again at this interval.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum size of the log that the worker has not taken yet.
const PENDING_BYTES_MAX: u64 = 64 << 20;
/// With [`Persist::Everysec`], the maximum age of a change that is not durable.
const UNSYNCED_MAX: Duration = Duration::from_secs(1);
/// A disk that makes nothing durable for this long counts as hung.
const HUNG_AFTER: Duration = Duration::from_secs(10);
/// So does one that takes longer to replace the files than this, plus the time for their size at
/// the following rate.
const REPLACEMENT_GRACE: Duration = Duration::from_secs(30);
const REPLACEMENT_BYTES_PER_SECOND_MIN: u64 = 1 << 20;
/// Changes within this time count as old as the first of them.
const AGE_RESOLUTION: Duration = Duration::from_millis(10);

/// Number of parts of the files that are read before any input. So clients of a small store never
/// see `LOADING`.
const QUIET_PARTS: usize = 16;

type Outputs = VecDeque<Output<'static>>;

pub(super) enum Files {
    /// The keys are only in memory.
    None,
    /// The keys are being read, and this many parts are done. The first turn begins the recovery.
    Loading(Box<(WorkerSetup, Option<Recovery>)>, usize),
    Open(Box<Log>),
}

/// State of the log, as far as it decides about replies.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Durability {
    /// Position for which the replies of this turn must wait, or 0.
    pub awaited: u64,
    /// Position up to which all changes are durable.
    pub durable: u64,
    /// Whether the disk has failed. Changes that are not durable may then be lost in a restart.
    pub has_failed: bool,
}

impl Files {
    pub fn new(files: Option<(Arc<dyn Directory>, Persist)>, store: &mut Store, rng: Rng) -> Self {
        let Some((directory, persist)) = files else { return Self::None };
        store.begin_loading(if persist == Persist::Always { "always" } else { "everysec" });
        Self::Loading(Box::new((WorkerSetup { directory, persist, rng }, None)), 0)
    }

    /// Passes the changes of a turn to the replicas and the log, or reads the next part of the
    /// files.
    ///
    /// # Errors
    /// If the files cannot be read.
    pub fn write(
        &mut self,
        store: &mut Store,
        now: Instant,
        outputs: &mut Outputs,
    ) -> Result<(), Error> {
        let mut changes = Vec::new();
        store.take_log(&mut changes);
        match self {
            Self::None => {}
            Self::Loading(..) => self.load(store, outputs)?,
            Self::Open(log) => {
                log.append(store, changes, now, outputs);
                log.copy_lost_writes(store, outputs);
                log.begin_files(store, now, outputs);
            }
        }
        Ok(())
    }

    fn load(&mut self, store: &mut Store, outputs: &mut Outputs) -> Result<(), Error> {
        let Self::Loading(loading, parts) = mem::replace(self, Self::None) else { return Ok(()) };
        let (mut setup, recovery) = *loading;
        let mut recovery = recovery.map_or_else(|| Recovery::begin(setup.directory.clone()), Ok)?;
        if store.state.persistence.load(&mut recovery, &mut store.state.keyspace)? {
            *self = Self::Loading(Box::new((setup, Some(recovery))), parts + 1);
            return Ok(());
        }
        let read_bytes = recovery.progress().total;
        let cut_bytes = recovery.cut_bytes();
        let mark = recovery.mark().and_then(Mark::parse);
        let loaded_keys = LoadedKeys::of(&recovery);
        let position = loaded_keys.map(LoadedKeys::position);
        store.state.cluster.check_files(mark.is_some(), &store.state.keyspace)?;
        let has_keys = !store.state.keyspace.is_empty();
        // An error here, such as a full disk, is not fatal: the store serves the keys that it has
        // read, and refuses writes.
        let writer = recovery.finish(setup.rng.next_u64() as u32);
        store.state.cluster.choose_authority(position, &mut store.state.role, store.state.now);
        store.end_loading();
        store.state.begin_at(position);
        store.state.replication.restore_database(mark);
        store.state.cluster.note_loaded_keys(loaded_keys);
        store.state.advance_role();
        let keys = store.state.keyspace.len() as u64;
        outputs.push_back(Output::Notice(Notice::Loaded { keys, read_bytes, cut_bytes }));
        let ignored = store.state.persistence.find_ignored_files(&setup.directory).into_iter();
        outputs.extend(ignored.map(|path| Output::Notice(Notice::FileIgnored(path))));
        let is_always = setup.persist == Persist::Always;
        let mut log = Log {
            is_always,
            mark: mark.filter(|_| store.state.cluster.marks_files()),
            stored: position.filter(|_| has_keys),
            ..Log::default()
        };
        let worker = DiskWorker::new(setup, writer, position);
        log.take_report(store, worker.report(store.state.now.instant));
        outputs.push_back(Output::StartDisk(Box::new(worker)));
        *self = Self::Open(Box::new(log));
        Ok(())
    }

    /// Has the log synced without delay, and returns its end.
    pub fn sync(&mut self, outputs: &mut Outputs) -> u64 {
        let Self::Open(log) = self else { return 0 };
        // The replacement ends with a sync anyway.
        if !log.awaits_replacement {
            log.push(Job::Sync, outputs);
        }
        log.end
    }

    /// `None` without files that take changes.
    pub fn progress(&self) -> Option<LogProgress> {
        let Self::Open(log) = self else { return None };
        let progress = LogProgress { end: log.end, durable: log.durable };
        (!log.has_failed && !log.is_replacing).then_some(progress)
    }

    pub fn take_report(&mut self, store: &mut Store, report: DiskReport) {
        if let Self::Open(log) = self {
            log.take_report(store, report);
        }
    }

    /// Decides whether the turn must wait for the disk before it is confirmed.
    pub fn must_wait(&mut self, store: &mut Store, now: Instant) -> bool {
        let Self::Open(log) = self else { return false };
        let is_behind = log.has_appended && log.is_behind(now);
        let must_wait = is_behind || log.awaits_write();
        log.delays += u64::from(is_behind && !log.is_stalled);
        store.state.persistence.note_delays(log.delays);
        log.is_stalled = must_wait;
        log.has_appended = must_wait;
        must_wait
    }

    pub fn check_invariants(&self) {
        let Self::Open(log) = self else { return };
        assert!(log.written <= log.end, "the worker writes only what it was given");
        assert!(log.durable <= log.written, "a change is written before it is durable");
        assert!(log.unsynced.iter().is_sorted(), "the oldest unsynced change comes first");
    }

    /// The last result of [`Self::must_wait`].
    pub fn is_stalled(&self) -> bool {
        matches!(self, Self::Open(log) if log.is_stalled)
    }

    /// Whether the store has only just begun to read its files.
    pub fn is_starting(&self) -> bool {
        matches!(self, Self::Loading(_, parts) if *parts < QUIET_PARTS)
    }

    pub fn is_replacing(&self) -> bool {
        matches!(self, Self::Open(log) if log.is_replacing)
    }

    /// See [`shards::Report::has_old_files`].
    pub fn are_old(&self, store: &Store) -> bool {
        let Self::Open(log) = self else { return false };
        let has_left_stream = log.stored.is_some() && store.state.position().is_none();
        store.state.replication.replaces_files() || log.has_other_keys || has_left_stream
    }

    pub fn disk_state(&self, store: &Store) -> DiskState {
        let Self::Open(log) = self else { return DiskState::Working };
        if log.has_failed || log.is_disk_full {
            DiskState::Failed
        } else if log.is_replacing || store.state.replication.replaces_files() {
            if log.is_replacement_overdue(store) { DiskState::Hung } else { DiskState::Replacing }
        } else if log
            .waits_since
            .is_some_and(|since| store.state.now.instant.since(since) > HUNG_AFTER)
        {
            DiskState::Hung
        } else {
            DiskState::Working
        }
    }

    pub fn durability(&self) -> Durability {
        let Self::Open(log) = self else { return Durability::default() };
        // After a disk error, writes are refused, so replies need not wait. The exception is a turn
        // that has changed keys before it learned of the error: these changes are lost with any
        // policy. Until a replacement is complete, a restart reads the old files, so `everysec`
        // could lose far more than a second.
        let waits_for_fsync = log.is_always || log.awaits_replacement || log.is_replacing;
        let must_be_durable =
            log.is_linearizable || if log.has_failed { log.has_changed } else { waits_for_fsync };
        let holds_replies = must_be_durable && log.confirms_changes && log.durable < log.end;
        let awaited = if holds_replies { log.end } else { 0 };
        Durability {
            awaited,
            durable: log.durable,
            has_failed: log.has_failed && log.awaited_bases.is_none(),
        }
    }

    /// Time of the next turn that continues loading, or retries after a disk error.
    pub fn deadline(&self) -> Option<Instant> {
        match self {
            Self::None => None,
            Self::Loading(..) => Some(Instant::START),
            Self::Open(log) => log.has_failed.then_some(log.retry_at),
        }
    }
}

/// The open log, as the store knows it.
#[derive(Default)]
pub(super) struct Log {
    is_always: bool,
    /// Whether the cache is linearizable. During a rolling restart, this overrides the node's own
    /// policy.
    is_linearizable: bool,
    /// Position after the last turn.
    end: u64,
    /// The last mark that was given to the worker. `None` outside of the mode `auto`.
    mark: Option<Mark>,
    /// Position of the keys in the files, if they have any. It stays behind `mark` while the files
    /// are being replaced.
    stored: Option<Position>,
    /// Whether the store has replaced those keys in memory.
    has_other_keys: bool,
    /// Time since which the worker has had changes to sync, and has not reported.
    waits_since: Option<Instant>,
    /// Position up to which the worker has taken the log.
    written: u64,
    durable: u64,
    /// The end of the log, while the store may append to it.
    appender: Option<Appender>,
    /// Number of the last handover of the log to the worker.
    handover: u64,
    /// End of the last changes that the store has not written itself.
    delegated: u64,
    /// Ends of the groups of changes that are not durable, each with the time of its first change.
    /// Oldest first.
    unsynced: VecDeque<(u64, Instant)>,
    /// Whether the present turn has given changes to the worker.
    has_appended: bool,
    is_stalled: bool,
    delays: u64,
    has_failed: bool,
    retry_at: Instant,
    wants_base: bool,
    /// Estimated size of the last base when it began, if that was in this run.
    base_estimate: Option<u64>,
    /// See [`crate::DiskSpace::is_full`].
    is_disk_full: bool,
    /// After `FLUSHALL` on a failed disk, replies wait until this many attempts to write a base
    /// have ended.
    awaited_bases: Option<u64>,
    /// Whether the files must be replaced, but that has not begun. The worker gets no changes
    /// meanwhile.
    awaits_replacement: bool,
    /// Whether a `Job::Replace` is in progress. No change becomes durable until it ends, so
    /// `UNSYNCED_MAX` does not apply.
    is_replacing: bool,
    /// The store's number of changes after the last turn, and whether that turn has increased it.
    changes: u64,
    has_changed: bool,
    is_replica: bool,
    /// Whether the replies of the turn can acknowledge writes: the store was a primary before or
    /// after it.
    confirms_changes: bool,
}

impl Log {
    fn take_report(&mut self, store: &mut Store, report: DiskReport) {
        let DiskReport { mut status, written, durable, wants_base, last_copy, handover, appender } =
            report;
        self.appender = appender.filter(|_| handover == self.handover);
        store.state.cluster.note_kept_copy(last_copy.as_deref());
        self.written = self.written.max(written);
        self.durable = durable;
        self.has_failed = status.error.is_some();
        self.wants_base |= wants_base;
        self.awaited_bases.take_if(|count| !self.has_failed || status.base.ended >= *count);
        self.unsynced.retain(|(end, _)| *end > durable && !self.has_failed);
        status.pending_bytes = self.delegated.saturating_sub(self.written);
        status.delays = self.delays;
        store.set_files_status(status);
        self.is_replacing &= store.state.persistence.is_saving(SaveRequest::Base);
        self.waits_since = (self.durable < self.end).then_some(store.state.now.instant);
        self.note_stored(store);
    }

    fn note_stored(&mut self, store: &Store) {
        if !self.has_failed && !self.is_replacing && !store.state.replication.replaces_files() {
            self.has_other_keys = false;
            let position = self.mark.and_then(|mark| mark.0).or(self.stored);
            self.stored = position.filter(|_| !store.state.keyspace.is_empty());
        }
    }

    fn append(&mut self, store: &Store, bytes: Vec<u8>, now: Instant, outputs: &mut Outputs) {
        self.is_linearizable = store.state.cluster.is_linearizable();
        self.awaits_replacement = store.state.replication.replaces_files();
        let changes = store.state.keyspace.changes();
        let is_replica = store.state.role.is_replica();
        // Added up until the turn is confirmed, because a stalled turn comes here again.
        let is_again = self.is_stalled;
        self.has_changed =
            changes != mem::replace(&mut self.changes, changes) || is_again && self.has_changed;
        if self.has_failed && !bytes.is_empty() && store.state.keyspace.is_empty() {
            // Empty files may fit where the keys did not. An attempt that is running still has the
            // keys.
            let running = u64::from(store.state.persistence.started(SaveRequest::Base).is_some());
            self.awaited_bases = Some(store.state.persistence.status().base.ended + running + 1);
            self.has_changed = true;
        }
        let was_replica = mem::replace(&mut self.is_replica, is_replica);
        // A store that returns to its files has refused all writes, and no new base will come.
        let may_have_written = !(is_replica && was_replica || store.state.must_return_to_files());
        self.confirms_changes = may_have_written || is_again && self.confirms_changes;
        let StoreState { cluster, replication, role, keyspace, .. } = &store.state;
        let mark = cluster.marks_files().then(|| replication.mark(role, keyspace));
        let has_moved = mem::replace(&mut self.mark, mark) != mark;
        if bytes.is_empty() && !has_moved {
            return;
        }
        // A mark counts as one byte, so that the worker's progress covers it.
        self.end += bytes.len() as u64 + u64::from(has_moved);
        if self.awaits_replacement {
            // After a full sync, the files still hold the old keys. The new base will contain these
            // changes.
            self.written = self.end;
            return;
        }
        match self.unsynced.back_mut() {
            _ if self.is_always || self.is_replacing || self.has_failed => {}
            Some((end, since)) if now.since(*since) < AGE_RESOLUTION => *end = self.end,
            Some(_) | None => self.unsynced.push_back((self.end, now)),
        }
        self.has_appended = true;
        self.waits_since.get_or_insert(now);
        self.note_stored(store);
        let job = match &self.appender {
            Some(log) => Job::Appended(log.append(bytes, mark.map(|it| it.to_string()).as_deref())),
            None => Job::Log(bytes),
        };
        if job.needs_log() {
            self.delegated = self.end;
        }
        self.push(job, outputs);
    }

    /// Whether the end of the process would lose changes whose replies wait for no fsync. After an
    /// error, [`Files::durability`] holds them instead.
    fn awaits_write(&self) -> bool {
        !self.is_always && !self.has_failed && self.written < self.delegated
    }

    /// Whether the disk is too slow. After an error, the store must not wait, because only its
    /// turns can begin a new log.
    fn is_behind(&self, now: Instant) -> bool {
        let is_old =
            self.unsynced.front().is_some_and(|(_, since)| now.since(*since) > UNSYNCED_MAX);
        !self.has_failed && (is_old || self.end - self.written > PENDING_BYTES_MAX)
    }

    /// Whether all new keys have arrived, and wait for a base that should have ended long ago.
    fn is_replacement_overdue(&self, store: &Store) -> bool {
        let StoreState { persistence, keyspace, now, .. } = &store.state;
        let Some(started) = persistence.started(SaveRequest::Base) else { return false };
        let seconds = self.base_estimate.unwrap_or(0) / REPLACEMENT_BYTES_PER_SECOND_MIN;
        !keyspace.is_loading
            && now.instant.since(started) > REPLACEMENT_GRACE + Duration::from_secs(seconds)
    }

    /// Sets the files of a spare aside, if they have writes that their shard has lost.
    fn copy_lost_writes(&mut self, store: &mut Store, outputs: &mut Outputs) {
        if let Some(files) = self.stored
            && !store.state.persistence.is_saving(SaveRequest::Base)
            && let Some(copy) = store.state.cluster.take_spare_copy(files)
        {
            self.push(Job::SetAside(copy), outputs);
        }
    }

    /// Starts the dumps and bases that clients or the worker have requested.
    fn begin_files(&mut self, store: &mut Store, now: Instant, outputs: &mut Outputs) {
        if store.is_running_script() {
            return;
        }
        if store.state.replication.replaces_files() {
            self.retry_at = now.after(RETRY_INTERVAL);
            // The replacement is a new base. If it waited for a requested one, neither would ever
            // begin.
            store.state.persistence.cancel_rewrite();
            if !store.state.persistence.is_saving(SaveRequest::Base)
                && store.state.replication.begin_replacement(&store.state.keyspace)
            {
                self.awaits_replacement = false;
                self.has_other_keys = true;
                self.replace(store, outputs);
            }
            return;
        }
        let must_retry = self.has_failed && (now >= self.retry_at || self.awaited_bases.is_some());
        if must_retry {
            self.retry_at = now.after(RETRY_INTERVAL);
        }
        if (self.plan_space(store, now) || must_retry)
            && !store.state.persistence.is_saving(SaveRequest::Base)
        {
            self.save(store, SaveRequest::Base, outputs);
        }
        while let Some(request) = store.state.persistence.take_save_request() {
            self.save(store, request, outputs);
        }
    }

    /// Decides whether growing writes are accepted, and returns whether a rewrite is due.
    fn plan_space(&mut self, store: &mut Store, now: Instant) -> bool {
        let keys = store.state.keyspace.snapshot_size() as u64;
        let persistence = &mut store.state.persistence;
        let logs = persistence.status().log_bytes + self.end - self.written;
        let deleted =
            self.base_estimate.unwrap_or(persistence.status().base_bytes).saturating_sub(keys);
        let used = DiskUse {
            files: persistence.status().base_bytes + logs,
            keys,
            changes: logs + deleted,
        };
        let space = persistence.space;
        self.is_disk_full = space.is_full(used);
        persistence.note_disk_use(used);
        let may_retry = !persistence.status().base.has_failed || now >= self.retry_at;
        let is_early = !self.has_failed && may_retry && space.needs_rewrite(used);
        if is_early {
            self.retry_at = now.after(RETRY_INTERVAL);
        }
        (mem::take(&mut self.wants_base) || is_early) && space.fits_rewrite(used)
    }

    fn save(&mut self, store: &mut Store, request: SaveRequest, outputs: &mut Outputs) {
        if request == SaveRequest::Base {
            self.base_estimate = Some(store.state.keyspace.snapshot_size() as u64);
        }
        if self.has_failed && request == SaveRequest::Base {
            return self.replace(store, outputs);
        }
        self.push(Job::Save(request, Box::new(store.snapshot(request))), outputs);
    }

    fn replace(&mut self, store: &mut Store, outputs: &mut Outputs) {
        self.is_replacing = true;
        self.base_estimate = Some(store.state.keyspace.snapshot_size() as u64);
        self.unsynced.clear();
        // A retry after a disk error can write the same keys again. Then nothing is overwritten.
        let overwritten = self.stored.filter(|_| self.has_other_keys);
        let aside = store.state.cluster.copy_to_keep(overwritten);
        self.push(Job::Replace(Box::new(store.snapshot(SaveRequest::Base)), aside), outputs);
    }

    fn push(&mut self, job: Job, outputs: &mut Outputs) {
        let mut handover = None;
        if !self.is_always && job.needs_log() {
            self.appender = None;
            self.handover += 1;
            handover = Some(self.handover);
        }
        // The worker would report changes as durable that it never got.
        let end = if self.awaits_replacement { 0 } else { self.end };
        let must_sync = self.is_linearizable && !self.is_always;
        outputs.push_back(Output::Disk(DiskJob { job, end, mark: self.mark, must_sync, handover }));
    }
}

//! Writes the files of a running store. Its steps wait for the disk, so `server` gives it a thread
//! of its own.
//!
//! With [`Persist::Everysec`], the store appends to the log itself, because its replies wait for
//! that write, and must not wait behind an fsync. It borrows an [`Appender`] for this. The store
//! *hands over* the log with each job that writes or replaces it, and takes the next appender only
//! from a report that covers all its handovers. So only one thread appends at a time.

use super::{Notice, Persist};
use crate::{
    cluster::loaded::durable_note,
    persistence::{FilesStatus, SaveRequest, SaveStatus},
    replication::Mark,
};
use aof::{Appender, BaseWriter, Directory, Error, LogWriter, SetAside};
use base::{Duration, Instant, Now, Rng};
use keyspace::SnapshotWriter;
use shards::Position;
use std::{collections::VecDeque, io, sync::Arc};

/// With [`Persist::Everysec`], the worker starts an fsync this long after the first unsynced write.
/// The rest of the second is left for the fsync itself.
const SYNC_AFTER: Duration = Duration::from_millis(400);
/// With [`Persist::Everysec`], jobs are collected for this long. Otherwise each turn would wake the
/// worker.
const COLLECT_TIME: Duration = Duration::from_millis(50);
/// A longer part of the log is not copied behind the previous one, but gets its own write.
const JOINED_BYTES_MAX: usize = 1 << 20;
/// After a base could not be written, the worker waits this long before it requests another.
const BASE_PAUSE: Duration = Duration::from_secs(60);

/// A job for the [`DiskWorker`].
pub struct DiskJob {
    pub(super) job: Job,
    /// Position of the log after this job.
    pub(super) end: u64,
    /// Position of the keys in the replication stream after this job, if the store records it.
    pub(super) mark: Option<Mark>,
    /// Whether the worker must sync after this batch of jobs, even with [`Persist::Everysec`].
    pub(super) must_sync: bool,
    /// The number of this handover, if the job is one.
    pub(super) handover: Option<u64>,
}

impl DiskJob {
    /// A job that does not advance the log.
    fn beside_log(job: Job) -> Self {
        Self { job, end: 0, mark: None, must_sync: false, handover: None }
    }

    /// Whether the caller should pass it on at once, without collecting further jobs.
    #[must_use]
    pub fn is_urgent(&self) -> bool {
        self.must_sync || self.handover.is_some() || matches!(self.job, Job::Sync)
    }
}

pub(super) enum Job {
    /// Sync the log now.
    Sync,
    /// Append these bytes to the log.
    Log(Vec<u8>),
    /// The store has appended a block of this length, or has failed to.
    Appended(Result<u64, Error>),
    /// Write all keys to a file.
    Save(SaveRequest, Box<SnapshotWriter>),
    /// Start over with a base of these keys and a new log. Needed after a disk error or a full
    /// sync.
    Replace(Box<SnapshotWriter>, Option<SetAside>),
    /// Keep a copy of the files, and go on using them.
    SetAside(SetAside),
    Saved(Box<Save>),
}

impl Job {
    /// Whether the store must not append to the log until this job is done.
    pub(super) fn needs_log(&self) -> bool {
        match self {
            Self::Log(_)
            | Self::Appended(Err(_))
            | Self::Save(SaveRequest::Base, _)
            | Self::Replace(..)
            | Self::SetAside(_) => true,
            Self::Sync
            | Self::Appended(Ok(_))
            | Self::Save(SaveRequest::Dump, _)
            | Self::Saved(_) => false,
        }
    }
}

/// Progress of the worker, for [`Input::Disk`](super::Input::Disk).
#[derive(Clone, Debug)]
pub struct DiskReport {
    pub(super) status: FilesStatus,
    pub(super) written: u64,
    pub(super) durable: u64,
    /// Whether the log is so long that a new base should replace it.
    pub(super) wants_base: bool,
    /// Name in the last [`SetAside`] that is done.
    pub(super) last_copy: Option<Box<str>>,
    /// Number of the last handover that is done.
    pub(super) handover: u64,
    /// `None` after an error, and with [`Persist::Always`].
    pub(super) appender: Option<Appender>,
}

/// Output of a [`DiskWorker`].
pub enum DiskOutput {
    /// Pass this to the store.
    Report(DiskReport),
    /// Write this file on another thread, because the worker must keep writing the log.
    Save(Box<Save>),
    /// Write a line to the log of the node.
    Notice(Notice),
}

/// A dump or a base that is being written.
pub struct Save {
    request: SaveRequest,
    /// Number of the attempt to write a base.
    number: u64,
    file: Result<BaseWriter, Error>,
}

impl Save {
    /// Writes the next part. Returns false after the last one, or after an error.
    pub fn write_part(&mut self) -> bool {
        let Ok(file) = &mut self.file else { return false };
        file.write_part().unwrap_or_else(|error| {
            self.file = Err(error);
            false
        })
    }

    /// The job that reports the result to the worker.
    #[must_use]
    pub fn finish(self: Box<Self>) -> DiskJob {
        DiskJob::beside_log(Job::Saved(self))
    }

    /// The job that reports that the caller could not write the file.
    #[must_use]
    pub fn failure(&self, reason: &str) -> DiskJob {
        let file = "a file with all keys".to_owned();
        let source = io::Error::other(reason);
        Box::new(Self { file: Err(Error::Io { file, source }), ..*self }).finish()
    }
}

pub(crate) struct WorkerSetup {
    pub directory: Arc<dyn Directory>,
    pub persist: Persist,
    pub rng: Rng,
}

/// Owner of the files of a running store.
pub struct DiskWorker {
    setup: WorkerSetup,
    /// `None` after an error, until a new log begins.
    writer: Option<LogWriter>,
    /// Position up to which the jobs are done.
    end: u64,
    durable: u64,
    /// Time of the first write since the last sync.
    written_at: Option<Instant>,
    status: FilesStatus,
    dump_started: Instant,
    /// `None` if no base is being written.
    base_started: Option<Instant>,
    /// Earliest time at which the worker itself requests the next base.
    next_base: Instant,
    /// Number of the latest attempt to write a base. Results of earlier attempts are ignored,
    /// because their log has failed.
    last_base: u64,
    /// The last position in the files.
    position: Option<Position>,
    last_copy: Option<Box<str>>,
    handover: u64,
    outputs: VecDeque<DiskOutput>,
}

impl DiskWorker {
    pub(super) fn new(
        setup: WorkerSetup,
        writer: Result<LogWriter, Error>,
        position: Option<Position>,
    ) -> Self {
        let mut worker = Self {
            setup,
            writer: None,
            end: 0,
            durable: 0,
            written_at: None,
            status: FilesStatus::default(),
            dump_started: Instant::START,
            base_started: None,
            next_base: Instant::START,
            last_base: 0,
            position,
            last_copy: None,
            handover: 0,
            outputs: VecDeque::new(),
        };
        match writer {
            Ok(writer) => worker.writer = Some(writer),
            Err(error) => worker.fail(Now::START, error),
        }
        worker
    }

    /// Time for which the caller should collect further jobs after the first one.
    #[must_use]
    pub fn collect_time(&self) -> Duration {
        if self.setup.persist == Persist::Everysec { COLLECT_TIME } else { Duration::ZERO }
    }

    /// Does the jobs in order, with one write for consecutive parts of the log. Then syncs the log,
    /// if that is due.
    pub fn step(&mut self, now: Now, jobs: impl IntoIterator<Item = DiskJob>) {
        let mut must_sync = self.setup.persist == Persist::Always;
        let mut handover = self.handover;
        let note = |job: &DiskJob| {
            must_sync |= job.must_sync;
            handover = job.handover.unwrap_or(handover);
        };
        let mut jobs = jobs.into_iter().inspect(note).peekable();
        while let Some(DiskJob { mut job, mut end, mut mark, .. }) = jobs.next() {
            while let Job::Log(log) = &mut job
                && let Some(DiskJob { job: Job::Log(more), end: later, mark: newer, .. }) = jobs
                    .next_if(
                        |next| matches!(&next.job, Job::Log(it) if it.len() <= JOINED_BYTES_MAX),
                    )
            {
                log.extend_from_slice(&more);
                end = later;
                mark = newer;
            }
            self.end = self.end.max(end);
            self.handle(now, job, mark).unwrap_or_else(|error| self.fail(now, error));
        }
        drop(jobs);
        self.handover = handover;
        let is_due = self.deadline().is_some_and(|deadline| deadline <= now.instant);
        if must_sync || is_due {
            self.sync().unwrap_or_else(|error| self.fail(now, error));
        }
        self.outputs.push_back(DiskOutput::Report(self.report(now.instant)));
    }

    /// Next output, in order.
    pub fn poll(&mut self) -> Option<DiskOutput> {
        self.outputs.pop_front()
    }

    /// Time at which a step is due, even without jobs.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.written_at.map(|time| time.after(SYNC_AFTER))
    }

    /// Makes the log durable, and marks its end as that of a clean stop.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn close(self) -> Result<(), Error> {
        self.writer.map_or(Ok(()), LogWriter::close)
    }

    pub(super) fn report(&self, now: Instant) -> DiskReport {
        let mut status = self.status.clone();
        if let Some(writer) = &self.writer {
            status.log_bytes = writer.length();
            status.base_bytes = writer.base_length();
        }
        let wants_base = self.writer.as_ref().is_some_and(LogWriter::needs_base)
            && self.base_started.is_none()
            && now >= self.next_base;
        let lender = self.writer.as_ref().filter(|_| self.setup.persist == Persist::Everysec);
        DiskReport {
            status,
            written: self.end,
            durable: self.durable,
            wants_base,
            last_copy: self.last_copy.clone(),
            handover: self.handover,
            appender: lender.map(LogWriter::appender),
        }
    }

    fn handle(&mut self, now: Now, job: Job, mark: Option<Mark>) -> Result<(), Error> {
        match job {
            Job::Sync => self.sync()?,
            Job::Log(log) => self.append(now, log, mark)?,
            Job::Appended(length) => self.count_appended(now, length?),
            Job::Save(SaveRequest::Dump, snapshot) => {
                self.dump_started = now.instant;
                let file = BaseWriter::dump(&*self.setup.directory, *snapshot);
                self.begin_save(SaveRequest::Dump, file);
            }
            Job::Save(SaveRequest::Base, snapshot) => {
                let salt = self.setup.rng.next_u64() as u32;
                self.base_started = Some(now.instant);
                let Some(writer) = &mut self.writer else {
                    self.end_base(now, true);
                    return Ok(());
                };
                let file = writer.begin_base(*snapshot, salt)?;
                self.mark_new_log(now, mark)?;
                self.begin_save(SaveRequest::Base, Ok(file));
            }
            Job::Replace(snapshot, aside) => {
                let salt = self.setup.rng.next_u64() as u32;
                self.base_started = Some(now.instant);
                if let Some(aside) = aside {
                    self.set_aside(aside)?;
                }
                let (writer, file) =
                    LogWriter::replace(self.setup.directory.clone(), *snapshot, salt)?;
                self.writer = Some(writer);
                self.mark_new_log(now, mark)?;
                self.begin_save(SaveRequest::Base, Ok(file));
            }
            Job::SetAside(request) => self.copy_open_files(&request)?,
            Job::Saved(save) => match *save {
                Save { request: SaveRequest::Dump, file, .. } => self.end_dump(now, file),
                Save { number, file, .. } if number == self.last_base => {
                    self.replace_base(now, file)?
                }
                Save { .. } => {}
            },
        }
        Ok(())
    }

    fn set_aside(&mut self, request: SetAside) -> Result<(), Error> {
        // Not `Self::sync`, because this log ends before `self.end`.
        if let Some(writer) = &mut self.writer {
            writer.sync()?;
        }
        if let Some(path) = request.run(&*self.setup.directory)? {
            self.outputs.push_back(DiskOutput::Notice(Notice::SetAside(path)));
        }
        self.last_copy = Some(request.name.into());
        Ok(())
    }

    /// A failed copy does not stop the store: its files stay, and their replacement tries again.
    fn copy_open_files(&mut self, request: &SetAside) -> Result<(), Error> {
        self.sync()?;
        let notice = match request.run(&*self.setup.directory) {
            Ok(path) => path.map(Notice::SetAside),
            Err(error) => Some(Notice::SetAsideFailed(error)),
        };
        self.outputs.extend(notice.map(DiskOutput::Notice));
        // The copy shares the current log.
        let Some(writer) = &mut self.writer else { return Ok(()) };
        writer.begin_log(self.setup.rng.next_u64() as u32)
    }

    fn append(&mut self, now: Now, log: Vec<u8>, mark: Option<Mark>) -> Result<(), Error> {
        let Some(writer) = &mut self.writer else { return Ok(()) };
        writer.append(log, mark.map(|mark| mark.to_string()).as_deref())?;
        self.written_at.get_or_insert(now.instant);
        if let Some(Mark(Some(position), _)) = mark {
            let former = self.position.replace(position);
            let begins_epoch = former
                .is_none_or(|it| (it.lineage, it.epoch) != (position.lineage, position.epoch));
            if begins_epoch && self.setup.persist == Persist::Always {
                writer.set_note(durable_note(position))?;
            }
        }
        Ok(())
    }

    fn count_appended(&mut self, now: Now, length: u64) {
        let Some(writer) = &mut self.writer else { return };
        writer.count_appended(length);
        self.written_at.get_or_insert(now.instant);
    }

    /// A base has no mark, and the logs before it will be deleted.
    fn mark_new_log(&mut self, now: Now, mark: Option<Mark>) -> Result<(), Error> {
        if mark.is_some() { self.append(now, Vec::new(), mark) } else { Ok(()) }
    }

    fn begin_save(&mut self, request: SaveRequest, file: Result<BaseWriter, Error>) {
        self.last_base += u64::from(request == SaveRequest::Base);
        let save = Save { request, number: self.last_base, file };
        self.outputs.push_back(DiskOutput::Save(Box::new(save)));
    }

    fn end_dump(&mut self, now: Now, file: Result<BaseWriter, Error>) {
        let result = file.and_then(|file| file.finish_dump(&*self.setup.directory));
        end_task(&mut self.status.dump, now, self.dump_started, result.is_err());
        if let Err(error) = result {
            self.outputs.push_back(DiskOutput::Notice(Notice::DumpFailed(error)));
            aof::remove_incomplete_dump(&*self.setup.directory);
        }
    }

    /// Handles the result of writing a base file. If the base belongs to a new log that replaces a
    /// failed one, the cache accepts changes again once the base is complete.
    fn replace_base(&mut self, now: Now, file: Result<BaseWriter, Error>) -> Result<(), Error> {
        let Some(writer) = &mut self.writer else { return Ok(()) };
        let is_replacement = !writer.is_listed();
        // A failed sync is returned as an error, because the log cannot continue after it. If only
        // the base has failed, the existing files remain usable.
        writer.sync()?;
        match file {
            Ok(file) => {
                // This replaces the manifest, which lists the current files. A failure stops the
                // log, because it is then unknown which files the next start will read.
                writer.finish_base(file)?;
                self.end_base(now, false);
            }
            Err(error) if is_replacement => return Err(error),
            Err(error) => {
                self.outputs.push_back(DiskOutput::Notice(Notice::BaseFailed(error)));
                aof::remove_incomplete_base(&*self.setup.directory)?;
                self.next_base = now.instant.after(BASE_PAUSE);
                self.end_base(now, true);
            }
        }
        if is_replacement {
            self.sync()?;
            if self.status.error.take().is_some() {
                self.outputs.push_back(DiskOutput::Notice(Notice::DiskRecovered));
            }
        }
        Ok(())
    }

    fn end_base(&mut self, now: Now, has_failed: bool) {
        if let Some(started) = self.base_started.take() {
            end_task(&mut self.status.base, now, started, has_failed);
        }
    }

    fn sync(&mut self) -> Result<(), Error> {
        let Some(writer) = &mut self.writer else { return Ok(()) };
        writer.sync()?;
        self.written_at = None;
        // The next start reads only a log that the manifest lists.
        if writer.is_listed() {
            self.durable = self.end;
        }
        Ok(())
    }

    /// Stops writing. The end of the log file is now unknown, so writing resumes only with a new
    /// log.
    fn fail(&mut self, now: Now, error: Error) {
        let reason = match &error {
            Error::Io { source, .. } => source.to_string(),
            other => other.to_string(),
        };
        if self.status.error.replace(reason.into()).is_none() {
            self.outputs.push_back(DiskOutput::Notice(Notice::DiskFailed(error)));
        }
        self.status = self.report(now.instant).status;
        self.writer = None;
        self.written_at = None;
        self.end_base(now, true);
        // Frees space, because the disk may be full. If the removal fails, the next attempt to
        // write reports the disk error.
        let _ = aof::remove_incomplete_base(&*self.setup.directory);
    }
}

fn end_task(status: &mut SaveStatus, now: Now, started: Instant, has_failed: bool) {
    status.ended += 1;
    status.last_seconds = Some(now.instant.since(started).as_secs());
    status.has_failed = has_failed;
    if !has_failed {
        status.completed += 1;
        status.completed_ms = now.unix_ms;
    }
}

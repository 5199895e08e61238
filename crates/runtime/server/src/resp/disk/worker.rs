//! The thread that writes the log.

use super::{
    DiskContext,
    queue::{Job, Queue},
};
use crate::CachePersist;
use aof::{BaseWriter, Error, LogWriter};
use base::{Duration, Instant, Now};
use std::{
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    thread::{self, JoinHandle},
};
use store::{FilesStatus, SaveRequest, SaveStatus};

/// With [`CachePersist::Everysec`], the worker starts an fsync this long after the first unsynced
/// write. The rest of the second is left for the fsync itself.
const SYNC_AFTER: Duration = Duration::from_millis(400);

/// After a base could not be written, the worker waits this long before it requests another.
const BASE_PAUSE: Duration = Duration::from_secs(60);

struct Worker {
    context: DiskContext,
    queue: Arc<Queue>,
    /// `None` after an error, until a new log begins.
    writer: Option<LogWriter>,
    /// Position up to which the log was written.
    end: u64,
    /// Time of the first write since the last sync.
    written_at: Option<Instant>,
    status: FilesStatus,
    savers: Vec<JoinHandle<()>>,
    dump_started: Instant,
    /// `None` if no base is being written.
    base_started: Option<Instant>,
    /// Earliest time at which the worker itself requests the next base.
    next_base: Instant,
    /// Number of the latest attempt to write a base. Results of earlier attempts are ignored, because their log has failed.
    last_base: u64,
}

/// Starts the thread.
pub(super) fn start(
    context: DiskContext,
    queue: Arc<Queue>,
    writer: Result<LogWriter, Error>,
) -> io::Result<JoinHandle<()>> {
    let mut worker = Worker {
        context,
        queue,
        writer: None,
        end: 0,
        written_at: None,
        status: FilesStatus::default(),
        savers: Vec::new(),
        dump_started: Instant::default(),
        base_started: None,
        next_base: Instant::default(),
        last_base: 0,
    };
    match writer {
        Ok(writer) => worker.writer = Some(writer),
        Err(error) => worker.check(Err(error)),
    }
    worker.report();
    let host = worker.context.host.clone();
    let run = move || host.halt_on_panic(|| worker.run());
    thread::Builder::new().name("store-log".to_owned()).spawn(run)
}

impl Worker {
    fn run(mut self) {
        loop {
            let deadline = self.written_at.map(|time| time.after(SYNC_AFTER));
            let Some(jobs) = self.queue.take(deadline) else { break };
            let taken_at = self.context.clock.instant();
            for (job, end) in jobs {
                let result = self.handle(job, end);
                self.check(result);
            }
            let is_due = |time: Instant| taken_at >= time.after(SYNC_AFTER);
            if self.context.persist == CachePersist::Always || self.written_at.is_some_and(is_due) {
                let result = self.sync(taken_at);
                self.check(result);
            }
            self.report();
        }
        if let Some(Err(error)) = self.writer.take().map(LogWriter::close) {
            tracing::error!(%error, "last changes of the cache not written");
        }
        for saver in self.savers {
            // The thread reports its result through the queue, so the result of `join` is not needed.
            let _ = saver.join();
        }
    }

    fn handle(&mut self, job: Job, end: u64) -> Result<(), Error> {
        match job {
            Job::Log(log) => {
                let Some(writer) = &mut self.writer else { return Ok(()) };
                writer.append(&log)?;
                self.end = end;
                let now = self.context.clock.instant();
                self.written_at.get_or_insert(now);
            }
            Job::Save(SaveRequest::Dump, snapshot) => {
                let file = BaseWriter::dump(&*self.context.directory, snapshot);
                self.begin_save(SaveRequest::Dump, file);
            }
            Job::Save(SaveRequest::Base, snapshot) => {
                let salt = self.context.rng.next_u64() as u32;
                self.base_started = Some(self.context.clock.instant());
                if let Some(writer) = &mut self.writer {
                    let file = writer.begin_base(snapshot, salt)?;
                    self.begin_save(SaveRequest::Base, Ok(file));
                } else {
                    self.end_base(true);
                }
            }
            Job::Replace(snapshot) => {
                let salt = self.context.rng.next_u64() as u32;
                self.base_started = Some(self.context.clock.instant());
                let directory = self.context.directory.clone();
                let (writer, file) = LogWriter::replace(directory, snapshot, salt)?;
                (self.writer, self.end) = (Some(writer), end);
                self.begin_save(SaveRequest::Base, Ok(file));
            }
            Job::Saved(SaveRequest::Dump, _, file) => self.end_dump(file),
            Job::Saved(SaveRequest::Base, number, file) => {
                if number == self.last_base && !self.queue.is_stopping() {
                    self.replace_base(file)?;
                }
            }
        }
        Ok(())
    }

    /// Writes a dump or a base on a separate thread, because the worker must keep writing the log
    /// meanwhile.
    fn begin_save(&mut self, request: SaveRequest, file: Result<BaseWriter, Error>) {
        match request {
            SaveRequest::Dump => self.dump_started = self.context.clock.instant(),
            SaveRequest::Base => self.last_base += 1,
        }
        let (queue, number) = (self.queue.clone(), self.last_base);
        let write = move || {
            let write = || {
                file.and_then(|mut file| {
                    while !queue.is_stopping() && file.write_part()? {}
                    Ok(file)
                })
            };
            let panicked = |_| {
                let source = io::Error::other("a bug in Trine");
                Err(Error::Io { file: "a file with all keys".to_owned(), source })
            };
            let file = catch_unwind(AssertUnwindSafe(write)).unwrap_or_else(panicked);
            queue.push(Job::Saved(request, number, file));
        };
        self.savers.retain(|saver| !saver.is_finished());
        match thread::Builder::new().name("store-save".to_owned()).spawn(write) {
            Ok(saver) => self.savers.push(saver),
            Err(source) => {
                let error = Error::Io { file: "cannot start a thread".to_owned(), source };
                self.queue.push(Job::Saved(request, number, Err(error)));
            }
        }
    }

    fn end_dump(&mut self, file: Result<BaseWriter, Error>) {
        if self.queue.is_stopping() {
            return;
        }
        let result = file.and_then(|file| file.finish_dump(&*self.context.directory));
        if let Err(error) = &result {
            tracing::warn!(%error, "dump of the cache not written");
            aof::remove_incomplete_dump(&*self.context.directory);
        }
        let now = self.context.clock.now();
        end_task(&mut self.status.dump, now, self.dump_started, result.is_err());
    }

    /// Handles the result of writing a base file. If the base belongs to a new log that replaces a
    /// failed one, the cache accepts changes again once the base is complete.
    fn replace_base(&mut self, file: Result<BaseWriter, Error>) -> Result<(), Error> {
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
                self.end_base(false);
            }
            Err(error) if is_replacement => return Err(error),
            Err(error) => {
                tracing::warn!(%error, "log of the cache not shortened");
                aof::remove_incomplete_base(&*self.context.directory)?;
                self.next_base = self.context.clock.instant().after(BASE_PAUSE);
                self.end_base(true);
            }
        }
        if is_replacement {
            let had_failed = self.status.error.take().is_some();
            self.sync(self.context.clock.instant())?;
            self.queue.end_replacement();
            if had_failed {
                tracing::info!("cache writes to disk again");
            }
        }
        Ok(())
    }

    fn end_base(&mut self, has_failed: bool) {
        if let Some(started) = self.base_started.take() {
            end_task(&mut self.status.base, self.context.clock.now(), started, has_failed);
        }
    }

    fn sync(&mut self, taken_at: Instant) -> Result<(), Error> {
        let Some(writer) = &mut self.writer else { return Ok(()) };
        writer.sync()?;
        self.written_at = None;
        if writer.is_listed() {
            self.queue.set_durable(self.end, taken_at);
        }
        Ok(())
    }

    /// Stops writing if `result` is an error. The end of the log file is then unknown, so writing resumes only with a new log.
    fn check(&mut self, result: Result<(), Error>) {
        let Err(error) = result else { return };
        let reason = match &error {
            Error::Io { source, .. } => source.to_string(),
            other => other.to_string(),
        };
        if self.status.error.is_none() {
            tracing::error!(%error, "cache cannot write to disk: commands that change keys are refused until it can");
        }
        (self.writer, self.written_at) = (None, None);
        self.end_base(true);
        // Frees space, because the disk may be full. If the removal fails, the next attempt to write reports the disk error.
        let _ = aof::remove_incomplete_base(&*self.context.directory);
        self.status.error = Some(reason.into());
        self.report();
    }

    fn report(&mut self) {
        let mut wants_base = false;
        if let Some(writer) = &self.writer {
            self.status.log_bytes = writer.length();
            self.status.base_bytes = writer.base_length();
            wants_base = writer.needs_base()
                && self.base_started.is_none()
                && self.context.clock.instant() >= self.next_base;
        }
        self.queue.set_status(self.status.clone(), wants_base);
    }
}

fn end_task(status: &mut SaveStatus, now: Now, started: Instant, has_failed: bool) {
    status.ended += 1;
    status.last_seconds = Some(now.instant.since(started).as_secs());
    status.has_failed = has_failed;
    if !has_failed {
        (status.completed, status.completed_ms) = (status.completed + 1, now.unix_ms);
    }
}

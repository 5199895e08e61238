//! Threads that write the files of a store: one for its `store::DiskWorker`, and one for each dump
//! or base.

use super::notices;
use crate::machine::clock::Clock;
use base::Duration;
use host::Host;
use std::{
    io,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::{self, Receiver, Sender},
    },
    thread::{self, JoinHandle},
};
use store::{DiskJob, DiskOutput, DiskReport, DiskWorker, Save};

/// A running worker. Dropping it waits until all its jobs are on the disk.
pub(super) struct DiskThread {
    /// `None` only wakes the thread.
    jobs: Sender<Option<DiskJob>>,
    stops: Arc<AtomicBool>,
    /// Whether an urgent job is in the queue.
    hurries: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

struct Runner {
    clock: Clock,
    jobs: Sender<Option<DiskJob>>,
    stops: Arc<AtomicBool>,
    hurries: Arc<AtomicBool>,
    reports: Sender<DiskReport>,
    /// Wakes the store's thread.
    waker: Arc<mio::Waker>,
    savers: Vec<JoinHandle<()>>,
    host: Arc<Host>,
}

impl DiskThread {
    /// Also returns the queue of the worker's reports.
    ///
    /// # Errors
    /// If the operating system provides no thread.
    pub(super) fn start(
        worker: DiskWorker,
        (host, clock): (Arc<Host>, Clock),
        waker: Arc<mio::Waker>,
    ) -> io::Result<(Self, Receiver<DiskReport>)> {
        let ((jobs, queue), (reports, reported)) = (mpsc::channel(), mpsc::channel());
        let (stops, hurries, savers) = <(Arc<AtomicBool>, Arc<AtomicBool>, _)>::default();
        let runner = Runner {
            clock,
            jobs: jobs.clone(),
            stops: stops.clone(),
            hurries: hurries.clone(),
            reports,
            waker,
            savers,
            host: host.clone(),
        };
        let run = move || host.halt_on_panic(|| runner.run(worker, &queue));
        let thread = Some(thread::Builder::new().name("store-log".to_owned()).spawn(run)?);
        Ok((Self { jobs, stops, hurries, thread }, reported))
    }

    pub(super) fn push(&self, job: DiskJob) {
        let is_urgent = job.is_urgent();
        // Fails only after a panic of the worker, which has halted the node.
        let _ = self.jobs.send(Some(job));
        if let Some(thread) = self.thread.as_ref().filter(|_| is_urgent) {
            self.hurries.store(true, Ordering::Release);
            thread.thread().unpark();
        }
    }
}

impl Drop for DiskThread {
    fn drop(&mut self) {
        self.stops.store(true, Ordering::Release);
        let _ = self.jobs.send(None);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // A panic of the worker has already been logged. The next start restores the changes
            // that reached the disk.
            let _ = thread.join();
        }
    }
}

impl Runner {
    fn run(mut self, mut worker: DiskWorker, queue: &Receiver<Option<DiskJob>>) {
        self.carry_out(&mut worker);
        let mut is_last = false;
        while !is_last {
            let wait =
                worker.deadline().map_or(Duration::MAX, |due| due.since(self.clock.instant()));
            let first = queue.recv_timeout(wait).ok().flatten();
            let until = self.clock.instant().after(worker.collect_time());
            while first.is_some()
                && !self.stops.load(Ordering::Acquire)
                && !self.hurries.swap(false, Ordering::AcqRel)
                && self.clock.instant() < until
            {
                thread::park_timeout(until.since(self.clock.instant()));
            }
            // Read before the queue, so that the last step has every job.
            is_last = self.stops.load(Ordering::Acquire);
            let jobs: Vec<DiskJob> = first.into_iter().chain(queue.try_iter().flatten()).collect();
            // The wake-up of a stop may have been among the jobs.
            if !is_last && self.stops.load(Ordering::Acquire) {
                let _ = self.jobs.send(None);
            }
            worker.step(self.clock.now(), jobs);
            self.carry_out(&mut worker);
        }
        if let Err(error) = worker.close() {
            tracing::error!(%error, "last changes of the cache not written");
        }
        // Savers catch their panics.
        self.savers.into_iter().for_each(|saver| drop(saver.join()));
    }

    fn carry_out(&mut self, worker: &mut DiskWorker) {
        while let Some(output) = worker.poll() {
            match output {
                DiskOutput::Report(report) => {
                    // Both fail only if the store has ended.
                    let _ = self.reports.send(report);
                    let _ = self.waker.wake();
                }
                DiskOutput::Save(save) => self.save(save),
                DiskOutput::Notice(notice) => notices::write(notice, &self.host.views.names()),
            }
        }
    }

    fn save(&mut self, mut save: Box<Save>) {
        let (jobs, stops) = (self.jobs.clone(), self.stops.clone());
        let (no_thread, panicked) =
            (save.failure("cannot start a thread"), save.failure("a bug in Trine"));
        let write = move || {
            while save.write_part() {
                if stops.load(Ordering::Acquire) {
                    return None;
                }
            }
            Some(save.finish())
        };
        let run = move || {
            drop(jobs.send(catch_unwind(AssertUnwindSafe(write)).unwrap_or(Some(panicked))))
        };
        self.savers.retain(|saver| !saver.is_finished());
        match thread::Builder::new().name("store-save".to_owned()).spawn(run) {
            Ok(saver) => self.savers.push(saver),
            Err(_) => drop(self.jobs.send(Some(no_thread))),
        }
    }
}

//! Threads for blocking work: one for the log, one for the tables, one for sessions that the timer
//! has woken, several for jobs.

use crate::machine::clock::Clock;
use host::{DiskDone, DiskLane, DiskWorkers, Host, QueuedJob, Signal, WorkLane};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Wake, Waker},
    thread::{JoinHandle, Thread},
};
use tokio::runtime::{Handle, RuntimeFlavor};

/// Pools of threads are sized for at most this many cores. Further threads would mostly wait for
/// the node's lock, and each one counts against a container's limit of processes.
const CORES_MAX: usize = 16;

/// Number of cores for which to size a pool of threads.
#[must_use]
pub fn cores_used() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from).min(CORES_MAX)
}

/// Worker threads. When they are stopped, they finish the queued work first.
#[derive(Default)]
pub(crate) struct Threads {
    stop: Arc<AtomicBool>,
    handles: Vec<JoinHandle<()>>,
}

impl Threads {
    /// Starts the disk threads, the session thread, and the workers of each lane.
    ///
    /// # Errors
    /// If the operating system cannot create a thread.
    pub(crate) fn start(
        host: &Arc<Host>,
        clock: Clock,
        workers: DiskWorkers,
    ) -> std::io::Result<Self> {
        let mut threads = Self::default();
        let DiskWorkers { mut log, mut tables } = workers;
        let log = threads.spawn("disk-log", host, move |host, stop| {
            run_disk(host, clock, DiskLane::Log, |jobs| log.run(jobs), stop);
        })?;
        unpark_on(host.disk.signal(DiskLane::Log), vec![log]);
        let tables = threads.spawn("disk-tables", host, move |host, stop| {
            run_disk(host, clock, DiskLane::Tables, |jobs| tables.run(jobs), stop);
        })?;
        unpark_on(host.disk.signal(DiskLane::Tables), vec![tables]);
        let sessions =
            threads.spawn("sessions", host, move |host, stop| run_sessions(host, clock, stop))?;
        unpark_on(&host.sessions.signal, vec![sessions]);
        let cores = cores_used();
        let mut job_threads = Vec::new();
        for (lane, name, count) in [
            (WorkLane::General, "bcrypt", cores / 2),
            (WorkLane::Checks, "checks", cores / 4),
            (WorkLane::Heavy, "heavy", cores / 2),
            (WorkLane::Forwarded, "forwarded", cores / 4),
            (WorkLane::Parts, "parts", cores / 4),
        ] {
            for number in 0..count.max(1) {
                let name = format!("{name}-{number}");
                job_threads.push(
                    threads
                        .spawn(&name, host, move |host, stop| run_jobs(host, clock, lane, stop))?,
                );
            }
        }
        unpark_on(&host.work.signal, job_threads);
        Ok(threads)
    }

    fn spawn(
        &mut self,
        name: &str,
        host: &Arc<Host>,
        run: impl FnOnce(&Host, &AtomicBool) + Send + 'static,
    ) -> std::io::Result<Thread> {
        let host = host.clone();
        let stop = self.stop.clone();
        let builder = std::thread::Builder::new().name(name.to_owned());
        let handle = builder.spawn(move || host.halt_on_panic(|| run(&host, &stop)))?;
        let thread = handle.thread().clone();
        self.handles.push(handle);
        Ok(thread)
    }

    /// Lets the threads finish the queued work, and waits for them.
    pub(crate) fn stop(self) {
        self.stop.store(true, Ordering::Release);
        for handle in self.handles {
            handle.thread().unpark();
            // The error can be ignored: if the thread panicked, the panic has already halted the
            // node.
            let _ = handle.join();
        }
    }
}

fn unpark_on(signal: &Signal, threads: Vec<Thread>) {
    signal.listen(Waker::from(Arc::new(UnparkAll(threads))));
    // Work may have been queued before the waker was registered.
    signal.raise();
}

/// Wakes parked threads. The first thread that runs takes the work.
struct UnparkAll(Vec<Thread>);

impl Wake for UnparkAll {
    fn wake(self: Arc<Self>) {
        for thread in &self.0 {
            thread.unpark();
        }
    }
}

fn run_disk(
    host: &Host,
    clock: Clock,
    lane: DiskLane,
    mut run: impl FnMut(Vec<QueuedJob>) -> Vec<DiskDone>,
    stop: &AtomicBool,
) {
    loop {
        let jobs = host.disk.take(lane);
        if jobs.is_empty() {
            if stop.load(Ordering::Acquire) {
                return;
            }
            std::thread::park();
            continue;
        }
        let has_log_write = jobs.iter().any(QueuedJob::is_log_write);
        let start = std::time::Instant::now();
        let done = run(jobs);
        if has_log_write {
            host.counters.fsync.observe(start.elapsed());
        }
        host.disk_done(clock.now(), lane, done);
    }
}

fn run_sessions(host: &Host, clock: Clock, stop: &AtomicBool) {
    while !stop.load(Ordering::Acquire) {
        host.wake_sessions(clock.now());
        std::thread::park();
    }
}

fn run_jobs(host: &Host, clock: Clock, lane: WorkLane, stop: &AtomicBool) {
    loop {
        match host.work.take_from(lane) {
            Some(work) => host.work_done(clock.now(), work.run()),
            None if stop.load(Ordering::Acquire) => return,
            None => std::thread::park(),
        }
    }
}

/// Size of an input from which its handling takes about a millisecond.
const SLOW_INPUT_BYTES: usize = 256 << 10;

/// Handles an input of this size. If it is large, another thread serves the other connections
/// meanwhile.
pub(crate) fn handle_input<T>(bytes: usize, handle: impl FnOnce() -> T) -> T {
    if bytes >= SLOW_INPUT_BYTES { run_slow(handle) } else { handle() }
}

/// Runs slow work of a task, while another thread serves the other connections.
pub(crate) fn run_slow<T>(work: impl FnOnce() -> T) -> T {
    if Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread {
        tokio::task::block_in_place(work)
    } else {
        work()
    }
}

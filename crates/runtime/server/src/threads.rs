//! Threads for blocking work: one for the disk, several for bcrypt.

use crate::clock::Clock;
use host::{DiskWorker, Host, QueuedJob};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Wake, Waker},
    thread::{JoinHandle, Thread},
};
use tokio::runtime::{Handle, RuntimeFlavor};

/// Wakes a parked thread.
struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Worker threads. When they are stopped, they finish the queued work first.
#[derive(Default)]
pub(crate) struct Threads {
    stop: Arc<AtomicBool>,
    handles: Vec<JoinHandle<()>>,
}

impl Threads {
    /// Starts the disk thread, and one bcrypt thread per two cores.
    ///
    /// # Errors
    /// If the operating system cannot create a thread.
    pub(crate) fn start(
        host: &Arc<Host>,
        clock: Clock,
        worker: DiskWorker,
    ) -> std::io::Result<Self> {
        let mut threads = Self::default();
        let (disk_host, stop) = (host.clone(), threads.stop.clone());
        let disk = std::thread::Builder::new().name("disk".to_owned()).spawn(move || {
            disk_host.halt_on_panic(|| run_disk(&disk_host, clock, worker, &stop))
        })?;
        host.disk_signal.listen(Waker::from(Arc::new(Unpark(disk.thread().clone()))));
        disk.thread().unpark();
        threads.handles.push(disk);
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let mut bcrypt_threads = Vec::new();
        for number in 0..(cores / 2).max(1) {
            let (host, stop) = (host.clone(), threads.stop.clone());
            let thread = std::thread::Builder::new()
                .name(format!("bcrypt-{number}"))
                .spawn(move || host.halt_on_panic(|| run_bcrypt(&host, clock, &stop)))?;
            bcrypt_threads.push(thread.thread().clone());
            threads.handles.push(thread);
        }
        host.work_signal.listen(Waker::from(Arc::new(UnparkAll(bcrypt_threads))));
        // The disk thread is already running, and may have queued work before the waker was registered.
        host.work_signal.raise();
        Ok(threads)
    }

    /// Lets the threads finish the queued work, and waits for them.
    pub(crate) fn stop(self) {
        self.stop.store(true, Ordering::Release);
        for handle in self.handles {
            handle.thread().unpark();
            // The error can be ignored: if the thread panicked, the panic has already halted the node.
            let _ = handle.join();
        }
    }
}

/// Wakes all bcrypt threads. The first thread that runs takes the work.
struct UnparkAll(Vec<Thread>);

impl Wake for UnparkAll {
    fn wake(self: Arc<Self>) {
        for thread in &self.0 {
            thread.unpark();
        }
    }
}

fn run_disk(host: &Host, clock: Clock, mut worker: DiskWorker, stop: &AtomicBool) {
    loop {
        let jobs = host.take_disk_jobs();
        if jobs.is_empty() {
            if stop.load(Ordering::Acquire) {
                return;
            }
            std::thread::park();
            continue;
        }
        let has_log_write = jobs.iter().any(QueuedJob::is_log_write);
        let start = std::time::Instant::now();
        let done = worker.run(jobs);
        if has_log_write {
            host.counters.fsync.observe(start.elapsed());
        }
        host.disk_done(clock.now(), done);
    }
}

fn run_bcrypt(host: &Host, clock: Clock, stop: &AtomicBool) {
    loop {
        match host.take_work() {
            Some(work) => host.work_done(clock.now(), work.run()),
            None if stop.load(Ordering::Acquire) => return,
            None => std::thread::park(),
        }
    }
}

/// Size of an input from which its handling takes about a millisecond.
const SLOW_INPUT_BYTES: usize = 256 << 10;

/// Handles an input of this size. If it is large, another thread serves the other connections meanwhile.
pub(crate) fn handle_input<T>(bytes: usize, handle: impl FnOnce() -> T) -> T {
    if bytes >= SLOW_INPUT_BYTES && Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread
    {
        tokio::task::block_in_place(handle)
    } else {
        handle()
    }
}

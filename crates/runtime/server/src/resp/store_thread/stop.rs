//! Stops a store, even if its thread hangs in a command.
//!
//! A thread cannot be ended from outside, but it can be left behind. A `StoreHost` writes and
//! replies only when it is polled, and its thread polls only while it holds the open [`Outlet`].
//! Once that is closed, a new store can use the files and the port.

use super::{super::disk::DiskThread, CacheListener, Mail, StoreThread};
use std::{
    io,
    net::TcpListener,
    sync::{Mutex, MutexGuard, PoisonError, mpsc::RecvTimeoutError},
    time::Duration,
};

/// Time in which a store must end its turn after it was asked to stop.
const GRACE: Duration = Duration::from_secs(1);

/// The parts of a store that outlive its hung thread.
pub(super) struct Shared {
    listener: TcpListener,
    /// `None` after it was closed.
    outlet: Mutex<Option<Outlet>>,
}

/// The right to carry out the outputs of a store.
pub(super) struct Outlet {
    /// An earlier store that may still write the same files.
    pub previous: Option<StoreThread>,
    pub disk: Option<DiskThread>,
}

impl Shared {
    pub(super) fn new(listener: TcpListener, previous: Option<StoreThread>) -> Self {
        Self { listener, outlet: Mutex::new(Some(Outlet { previous, disk: None })) }
    }

    pub(super) fn outlet(&self) -> MutexGuard<'_, Option<Outlet>> {
        self.outlet.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the changes of all completed turns are on disk. Returns whether the outlet was
    /// still open.
    pub(super) fn close(&self) -> bool {
        // Stays locked, so that a second caller waits for the disk, too.
        let mut outlet = self.outlet();
        let Some(Outlet { previous, disk }) = outlet.take() else { return false };
        previous.into_iter().for_each(StoreThread::stop);
        drop(disk);
        true
    }
}

impl StoreThread {
    /// Closes all connections, and waits until the files are closed.
    pub(crate) fn stop(self) {
        self.mailbox.send(Mail::Stop);
        if self.ended.recv_timeout(GRACE) == Err(RecvTimeoutError::Timeout)
            && self.shared.upgrade().is_some_and(|shared| shared.close())
            && self.ended.recv_timeout(GRACE / 10) == Err(RecvTimeoutError::Timeout)
        {
            tracing::warn!(
                "store left behind, because it hangs in a command: its thread, memory and connections stay until the \
                 command ends or the node restarts"
            );
        }
    }

    /// Stops several stores in parallel, so that they flush their logs at the same time.
    pub(crate) fn stop_all(stores: Vec<Self>) {
        std::thread::scope(|scope| {
            for store in stores {
                let span = tracing::Span::current();
                scope.spawn(move || span.in_scope(|| store.stop()));
            }
        });
    }

    /// The port of the store, for its successor. `None` if the store has ended.
    pub(crate) fn listener(&self) -> Option<io::Result<CacheListener>> {
        Some(self.shared.upgrade()?.listener.try_clone().and_then(CacheListener::of))
    }
}

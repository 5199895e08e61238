//! Stops a store, even if its thread hangs in a command.
//!
//! A thread cannot be ended from outside, but it can be left behind. While it runs commands, it lends its files to
//! [`Shared`]. If another thread takes them, the store never writes or replies again, so a new store can use its files and port.

use super::{CacheListener, Files, Loop, Mail, StoreThread};
use std::{
    io, mem,
    net::TcpListener,
    sync::{Mutex, MutexGuard, PoisonError, mpsc::RecvTimeoutError},
    time::Duration,
};

/// Time in which a store must end its turn after it was asked to stop.
const GRACE: Duration = Duration::from_secs(1);

/// The parts of a store that outlive its hung thread.
pub(super) struct Shared {
    listener: TcpListener,
    files: Mutex<Loan>,
}

enum Loan {
    Returned,
    Lent(Files),
    Taken,
}

impl Shared {
    pub(super) fn new(listener: TcpListener) -> Self {
        Self { listener, files: Mutex::new(Loan::Returned) }
    }

    fn files(&self) -> MutexGuard<'_, Loan> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the files if they are lent, and leaves `next` in their place.
    fn take(&self, next: Loan) -> Option<Files> {
        let mut loan = self.files();
        match mem::replace(&mut *loan, next) {
            Loan::Lent(files) => Some(files),
            other => {
                *loan = other;
                None
            }
        }
    }
}

impl Loop {
    /// Calls `commands` without the files. Returns `None` if the store was left behind meanwhile; the thread must then end.
    pub(super) fn lend_files<R>(&mut self, commands: impl FnOnce(&mut Self) -> R) -> Option<R> {
        *self.shared.files() = Loan::Lent(mem::replace(&mut self.files, Files::None));
        let result = commands(self);
        self.files = self.shared.take(Loan::Returned)?;
        Some(result)
    }

    /// Takes back the files after a panic. Returns false if the store was left behind.
    pub(super) fn reclaim_files(&mut self) -> bool {
        if let Some(files) = self.shared.take(Loan::Returned) {
            self.files = files;
        }
        !matches!(*self.shared.files(), Loan::Taken)
    }
}

impl StoreThread {
    /// Closes all connections, and waits until the files are closed.
    pub(crate) fn stop(self) {
        self.mailbox.send(Mail::Stop);
        while self.ended.recv_timeout(GRACE) == Err(RecvTimeoutError::Timeout) {
            // Dropping the files waits until all changes of completed turns are on disk.
            if self.shared.upgrade().and_then(|shared| shared.take(Loan::Taken)).is_some() {
                return tracing::warn!(
                    "store left behind, because it hangs in a command: its thread, memory and connections stay until the \
                     command ends or the node restarts"
                );
            }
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

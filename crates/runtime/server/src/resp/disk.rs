//! Files of a running store. A worker thread writes the log of changes. Other threads write
//! snapshots of all keys: dumps and bases. A *dump* is the file that `SAVE` or `BGSAVE` requests. A
//! *base* holds the keys at the start of a log, like the base file of a Redis AOF.

mod queue;
mod worker;

use crate::{CachePersist, clock::Clock};
use aof::{Directory, Error, LogWriter};
use base::{Duration, Instant, Rng};
use host::Host;
use queue::{Job, Queue};
use std::{sync::Arc, thread::JoinHandle};
use store::{SaveRequest, Store};

/// After a disk error, the store tries to write again at this interval.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Handle through which the store's thread uses its files.
pub(super) struct Disk {
    persist: CachePersist,
    queue: Arc<Queue>,
    worker: Option<JoinHandle<()>>,
    /// Position of the log after the last turn.
    end: u64,
    buffer: Vec<u8>,
    retry_at: Instant,
    /// Whether the disk had failed when this turn began. The worker may have failed since then.
    has_failed: bool,
    wants_base: bool,
    /// Value of the store's change counter at the end of the last turn. `has_changed` is true if
    /// that turn increased it.
    changes: u64,
    has_changed: bool,
    /// Whether the store was a replica after the last turn.
    is_replica: bool,
    /// Whether the replies of the last turn can acknowledge writes. False if the store was a
    /// replica both before and after that turn.
    confirms_changes: bool,
}

/// Dependencies of the worker.
pub(super) struct DiskContext {
    pub(super) directory: Arc<dyn Directory>,
    pub(super) persist: CachePersist,
    pub(super) clock: Clock,
    pub(super) rng: Rng,
    pub(super) waker: Arc<mio::Waker>,
    pub(super) host: Arc<Host>,
}

impl Disk {
    /// # Errors
    /// If the operating system provides no thread.
    pub(super) fn start(
        context: DiskContext,
        writer: Result<LogWriter, Error>,
    ) -> std::io::Result<Self> {
        let persist = context.persist;
        let queue = Arc::new(Queue::new(persist, context.clock, context.waker.clone()));
        let worker = worker::start(context, queue.clone(), writer)?;
        Ok(Self {
            persist,
            queue,
            worker: Some(worker),
            end: 0,
            buffer: Vec::new(),
            retry_at: Instant::default(),
            has_failed: false,
            wants_base: false,
            changes: 0,
            has_changed: false,
            is_replica: false,
            confirms_changes: true,
        })
    }

    /// Reads the state of the files at the beginning of a turn, and answers clients that wait for a file.
    pub(super) fn begin_turn(&mut self, clients: &mut Store) {
        if let Some((status, wants_base)) = self.queue.take_news() {
            self.has_failed = status.error.is_some();
            self.wants_base |= wants_base;
            clients.set_files_status(status);
        }
    }

    /// Passes the changes of this turn to the worker. Waits if the disk is too slow.
    pub(super) fn end_turn(&mut self, clients: &mut Store) {
        let changes = clients.changes();
        self.has_changed = changes != std::mem::replace(&mut self.changes, changes);
        let is_replica = clients.replication().is_replica;
        let was_replica = std::mem::replace(&mut self.is_replica, is_replica);
        self.confirms_changes = !(is_replica && was_replica);
        self.buffer.clear();
        clients.take_log(&mut self.buffer);
        if self.buffer.is_empty() {
            return;
        }
        self.end += self.buffer.len() as u64;
        if clients.replaces_files() {
            // After a full synchronisation, the files still hold the old keys and will be replaced.
            // The new base will contain these changes, so they become durable with it.
            self.queue.skip_log(self.buffer.len());
        } else {
            self.queue.push_log(&self.buffer);
        }
    }

    /// Starts to write the dumps and bases that clients or the worker have requested. Must be
    /// called after [`Self::end_turn`], because the worker must receive all earlier changes first.
    pub(super) fn begin_files(&mut self, clients: &mut Store, now: Instant) {
        if clients.is_running_script() {
            return;
        }
        if clients.replaces_files() {
            self.retry_at = now.after(RETRY_INTERVAL);
            if !clients.is_saving(SaveRequest::Base) && clients.begin_replacement() {
                self.queue.push(Job::Replace(clients.snapshot(SaveRequest::Base)));
            }
            return;
        }
        if std::mem::take(&mut self.wants_base) && !clients.is_saving(SaveRequest::Base) {
            self.save(clients, SaveRequest::Base);
        }
        while let Some(request) = clients.take_save_request() {
            self.save(clients, request);
        }
        if self.has_failed && now >= self.retry_at {
            self.retry_at = now.after(RETRY_INTERVAL);
            if !clients.is_saving(SaveRequest::Base) {
                self.save(clients, SaveRequest::Base);
            }
        }
    }

    fn save(&self, clients: &mut Store, request: SaveRequest) {
        let snapshot = clients.snapshot(request);
        self.queue.push(if self.has_failed && request == SaveRequest::Base {
            Job::Replace(snapshot)
        } else {
            Job::Save(request, snapshot)
        });
    }

    /// Position of the log after the last turn.
    pub(super) fn end(&self) -> u64 {
        self.end
    }

    /// Whether replies must wait until the last changes are durable. After a disk error, writes are refused, so replies
    /// normally do not wait. The exception is a turn that changed keys before this thread learned of the error.
    pub(super) fn holds_replies(&self) -> bool {
        self.persist == CachePersist::Always
            && self.confirms_changes
            && (!self.has_failed || self.has_changed)
            && self.queue.durable() < self.end
    }

    /// Position of the log up to which all changes are durable.
    pub(super) fn durable(&self) -> u64 {
        self.queue.durable()
    }

    /// Whether the disk has failed. Changes that are not yet durable may then be lost in a restart, so their replies
    /// must not be sent.
    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Time at which [`Self::begin_files`] must be called again.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.has_failed.then_some(self.retry_at)
    }

    /// Waits until the worker has written all changes that it has received, and ends the threads.
    pub(super) fn close(&mut self) {
        self.queue.stop();
        if let Some(worker) = self.worker.take() {
            // A panic of the worker has already been logged. The next start restores the changes that reached the disk.
            let _ = worker.join();
        }
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.close();
    }
}

#[cfg(test)]
mod tests;

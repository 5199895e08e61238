//! Signals, by which the host wakes its caller (`server` or `sim`) when a queue has new items. The caller registers a waker
//! for each signal.

use std::{
    sync::{Mutex, PoisonError},
    task::Waker,
};

/// Wakes the thread or task that takes items from a queue. The signal holds only the waker, not the items.
/// [`Self::raise`] does not allocate.
#[derive(Debug, Default)]
pub struct Signal(Mutex<Option<Waker>>);

impl Signal {
    /// Registers the waker, which replaces the previous one.
    pub fn listen(&self, waker: Waker) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(waker);
    }

    /// Calls the waker, because there is an item to fetch.
    pub fn raise(&self) {
        let waker = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

/// The signals of a [`Host`](crate::Host), one for each task or thread that drives it.
#[derive(Debug, Default)]
pub struct Signals {
    /// One for each `DiskLane`.
    pub(crate) disk: [Signal; 2],
    /// Raised when there is work for a worker thread.
    pub work: Signal,
    /// Raised when `deadline` becomes earlier than the last `alarm`.
    pub timer: Signal,
    /// Raised when `wake_sessions` has work.
    pub session: Signal,
    /// Raised when there is an instance to health-check.
    pub check: Signal,
    /// Raised when there is a datagram to send.
    pub udp: Signal,
    /// Raised when there is an address to dial or a link to close, and when the view of the cluster changes.
    pub link: Signal,
    /// Raised when there is an event for the server log, see `take_notices`.
    pub notice: Signal,
    /// Raised when a request was denied, see `take_denials`.
    pub denial: Signal,
    /// Raised when the readiness of the node changes, when `has_left` becomes `true`, and when the node halts.
    pub state: Signal,
}

//! Signals, by which the host wakes its caller (`server` or `sim`) when a queue has new items. The
//! caller registers a waker for each signal.

use crate::mutex::{Mutex, lock};
use std::task::Waker;

/// Wakes the thread or task that takes items from a queue. The signal holds only the waker, not the
/// items. [`Self::raise`] does not allocate.
#[derive(Debug, Default)]
pub struct Signal(Mutex<Option<Waker>>);

impl Signal {
    /// Registers the waker, which replaces the previous one.
    pub fn listen(&self, waker: Waker) {
        *lock(&self.0) = Some(waker);
    }

    /// Calls the waker, because there is an item to fetch.
    pub fn raise(&self) {
        let waker = lock(&self.0).clone();
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

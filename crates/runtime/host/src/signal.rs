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

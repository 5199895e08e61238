//! Wakers that pass a signal of `Host` to the tasks that wait for it.

use std::{
    sync::Arc,
    task::{Wake, Waker},
};
use tokio::sync::Notify;

struct NotifyOne(Arc<Notify>);

impl Wake for NotifyOne {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

struct NotifyAll(Arc<Notify>);

impl Wake for NotifyAll {
    fn wake(self: Arc<Self>) {
        self.0.notify_waiters();
    }
}

/// Creates a waker for one task. If the task is not waiting, its next wait ends immediately, so a
/// signal between two checks is not lost.
pub(crate) fn notify_one() -> (Arc<Notify>, Waker) {
    let notify = Arc::new(Notify::new());
    (notify.clone(), Waker::from(Arc::new(NotifyOne(notify))))
}

/// Creates a waker for all waiting tasks. Each task must register before it checks the state, or it
/// misses a signal.
pub(crate) fn notify_all() -> (Arc<Notify>, Waker) {
    let notify = Arc::new(Notify::new());
    (notify.clone(), Waker::from(Arc::new(NotifyAll(notify))))
}

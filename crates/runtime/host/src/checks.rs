//! Queue of health checks of persistent instances. The host opens no sockets, so its caller connects to the instances and
//! reports the results.

use crate::{Signal, mutex::lock};
use naming::Check;
use std::sync::Mutex;

/// Checks that wait for the caller.
#[derive(Default)]
pub struct Checks {
    waiting: Mutex<Vec<Check>>,
    /// Raised when there is an instance to check.
    pub signal: Signal,
}

impl Checks {
    /// Takes the queued checks. Each one must be completed by a call of `Host::checked`. At most `naming::CHECKS_AT_ONCE_MAX`
    /// run at the same time.
    #[must_use]
    pub fn take(&self) -> Vec<Check> {
        std::mem::take(&mut *lock(&self.waiting))
    }

    pub(crate) fn push(&self, check: Check) {
        lock(&self.waiting).push(check);
        self.signal.raise();
    }
}

//! Calls to other systems: health checks and webhooks. The host opens no sockets, so its caller
//! makes them and reports the results.

use crate::{
    Signal,
    mutex::{Mutex, lock},
};

/// Health checks of persistent instances. `Host::checked` completes each. At most
/// `naming::CHECKS_AT_ONCE_MAX` are pending.
pub type Checks = OutboundCalls<naming::Check>;
/// Events for webhooks. `Host::delivered` completes each. At most one is pending for each webhook.
pub type Deliveries = OutboundCalls<webhook::Delivery>;

/// Calls that wait for the host's caller.
pub struct OutboundCalls<T> {
    waiting: Mutex<Vec<T>>,
    /// Raised when there is a new call.
    pub signal: Signal,
}

impl<T> Default for OutboundCalls<T> {
    fn default() -> Self {
        Self { waiting: Mutex::default(), signal: Signal::default() }
    }
}

impl<T> OutboundCalls<T> {
    /// Takes the queued calls. Each one must be completed.
    #[must_use]
    pub fn take(&self) -> Vec<T> {
        std::mem::take(&mut *lock(&self.waiting))
    }

    pub(crate) fn push(&self, call: T) {
        lock(&self.waiting).push(call);
        self.signal.raise();
    }
}

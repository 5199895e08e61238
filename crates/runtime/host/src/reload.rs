//! Queue of client requests to reload the settings. The `server` crate owns the settings and
//! performs the reload.

use crate::{
    Signal,
    mutex::{Mutex, lock},
};
use base::{ConnectionId, RequestId};

/// Requests that wait for a reload.
#[derive(Default)]
pub struct ReloadRequests {
    waiting: Mutex<Vec<(ConnectionId, RequestId)>>,
    /// Raised when there is a new request. `Host::reloaded` answers it.
    pub signal: Signal,
}

impl ReloadRequests {
    pub(crate) fn push(&self, session: ConnectionId, id: RequestId) {
        lock(&self.waiting).push((session, id));
        self.signal.raise();
    }

    pub(crate) fn take(&self) -> Vec<(ConnectionId, RequestId)> {
        std::mem::take(&mut *lock(&self.waiting))
    }
}

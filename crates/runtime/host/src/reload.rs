//! Queue of client requests to reload the settings. The `server` crate owns the settings and performs the reload.

use crate::{Host, Signal, mutex::lock, session::AnySlot};
use base::{ConnectionId, Now, RequestId};
use edge::{HostReply, Reloaded, SessionEvent};
use std::sync::{Arc, Mutex};

/// Requests that wait for a reload.
#[derive(Default)]
pub struct ReloadRequests {
    waiting: Mutex<Vec<(ConnectionId, RequestId)>>,
    /// Raised when there is a new request. `Host::reloaded` answers it.
    pub signal: Signal,
}

impl Host {
    /// Sets the flag in the server status that shows whether clients must log in.
    pub fn set_auth(&self, is_required: bool) {
        self.views.set_auth(is_required);
    }

    pub(crate) fn request_reload(&self, slot: &dyn AnySlot, id: RequestId) {
        lock(&self.reloads.waiting).push((slot.id(), id));
        self.reloads.signal.raise();
    }

    /// Sends the result of a reload to all clients that have requested one.
    pub fn reloaded(&self, now: Now, result: &Result<Reloaded, Arc<str>>) {
        let waiting = std::mem::take(&mut *lock(&self.reloads.waiting));
        for (session, id) in waiting {
            if let Some(slot) = self.slot(session) {
                let reply = HostReply::Reloaded(result.clone()).into();
                slot.post(SessionEvent::Reply { id, reply });
                self.run(now, &[slot]);
            }
        }
    }
}

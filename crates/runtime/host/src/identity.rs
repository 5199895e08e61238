//! Queue of requests to identity providers. The `server` crate makes the network calls.
//!
//! These requests use no worker thread, so a slow provider cannot delay the logins of local users.

mod queue;

use crate::{
    Signal,
    mutex::{Mutex, lock},
    session::AnySlot,
};
use access::ClientNetwork;
use base::{ConnectionId, Instant, Limit, RequestId};
use edge::IdentityRequest;
use queue::Queue;

/// Identifies a request until it is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IdentityCall(ConnectionId, RequestId);

/// Requests that wait for an identity provider.
#[derive(Default)]
pub struct IdentityRequests {
    queue: Mutex<Queue>,
    /// Raised when there is a new request.
    pub signal: Signal,
}

impl IdentityRequests {
    /// Takes the new requests. `Host::identity_answered` must follow for each.
    #[must_use]
    pub fn take(&self) -> Vec<(IdentityCall, IdentityRequest)> {
        lock(&self.queue).take_new()
    }

    /// # Errors
    /// The limit that the request would exceed.
    pub(crate) fn push(
        &self,
        now: Instant,
        slot: &dyn AnySlot,
        id: RequestId,
        request: IdentityRequest,
        client: ClientNetwork,
    ) -> Result<(), Limit> {
        lock(&self.queue).push(now, IdentityCall(slot.id(), id), client, request)?;
        self.signal.raise();
        Ok(())
    }

    /// Ends a call, and returns the requests that wait for its answer.
    pub(crate) fn finish(&self, call: IdentityCall) -> Vec<(ConnectionId, RequestId)> {
        let calls = lock(&self.queue).finish(call);
        calls.into_iter().map(|IdentityCall(session, id)| (session, id)).collect()
    }
}

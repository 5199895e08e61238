//! Queue of requests to identity providers. The `server` crate makes the network calls.
//!
//! These requests use no worker thread, so a slow provider cannot delay the logins of local users.

mod queue;

use crate::{Host, Signal, mutex::lock, session::AnySlot};
use access::{ClientNetwork, Provider};
use base::{ConnectionId, Instant, Limit, Now, RequestId};
use edge::{HostReply, IdentityError, IdentityReply, IdentityRequest, SessionEvent};
use queue::Queue;
use std::{collections::BTreeMap, sync::Mutex};

/// Identifies a request until it is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct IdentityCall(ConnectionId, RequestId);

/// Requests that wait for an identity provider.
#[derive(Default)]
pub struct IdentityRequests {
    queue: Mutex<Queue>,
    probes: Mutex<BTreeMap<Provider, bool>>,
    /// Raised when there is a new request.
    pub signal: Signal,
}

impl IdentityRequests {
    /// Takes the new requests. `Host::identity_answered` must follow for each.
    #[must_use]
    pub fn take(&self) -> Vec<(IdentityCall, IdentityRequest)> {
        lock(&self.queue).take_new()
    }

    /// Records whether a provider has passed a probe.
    pub fn record_probe(&self, provider: Provider, is_up: bool) {
        lock(&self.probes).insert(provider, is_up);
    }

    /// Whether each provider has passed its last probe.
    #[must_use]
    pub fn probes(&self) -> BTreeMap<Provider, bool> {
        lock(&self.probes).clone()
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
}

impl Host {
    /// Names the configured providers. Only the first call has an effect.
    pub fn enable_providers(&self, providers: Vec<Provider>) {
        self.views.providers.get_or_init(|| providers);
    }

    /// Passes a provider's answer to the sessions that wait for it.
    pub fn identity_answered(
        &self,
        now: Now,
        call: IdentityCall,
        answer: Result<IdentityReply, IdentityError>,
    ) {
        let calls = lock(&self.identity_requests.queue).finish(call);
        let answers = std::iter::repeat_n(answer, calls.len());
        for (IdentityCall(session, id), answer) in calls.into_iter().zip(answers) {
            let Some(slot) = self.slot(session) else { continue };
            slot.post(SessionEvent::Reply { id, reply: HostReply::Identity(answer).into() });
            self.run(now, &[slot]);
        }
    }
}

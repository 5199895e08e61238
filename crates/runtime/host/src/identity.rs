//! Queue of requests to identity providers. The `server` crate makes the network calls.
//!
//! These requests use no worker thread, so a slow provider cannot delay the logins of local users.

use crate::{Host, Signal, mutex::lock, session::AnySlot};
use access::Provider;
use base::{ConnectionId, Now, RequestId};
use edge::{HostReply, IdentityError, IdentityReply, IdentityRequest, SessionEvent};
use std::{collections::BTreeMap, net::IpAddr, sync::Mutex};

/// Maximum number of unanswered requests to one provider.
const CALLS_MAX: usize = 256;
/// Share of `CALLS_MAX` for one client address.
const CALLS_PER_ADDRESS_MAX: usize = 64;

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

#[derive(Default)]
struct Queue {
    new: Vec<(IdentityCall, IdentityRequest)>,
    /// Includes the calls of closed connections, so that a client cannot evade the limits by reconnecting.
    unanswered: BTreeMap<IdentityCall, (Provider, IpAddr)>,
}

impl IdentityRequests {
    /// Takes the new requests. `Host::identity_answered` must follow for each.
    #[must_use]
    pub fn take(&self) -> Vec<(IdentityCall, IdentityRequest)> {
        std::mem::take(&mut lock(&self.queue).new)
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
    /// If too many requests wait for this provider.
    pub(crate) fn push(
        &self,
        slot: &dyn AnySlot,
        id: RequestId,
        request: IdentityRequest,
    ) -> Result<(), ()> {
        let source = slot.connection().facts.source();
        lock(&self.queue).push(IdentityCall(slot.id(), id), source, request)?;
        self.signal.raise();
        Ok(())
    }
}

impl Queue {
    fn push(
        &mut self,
        call: IdentityCall,
        source: IpAddr,
        request: IdentityRequest,
    ) -> Result<(), ()> {
        let provider = request.provider();
        let of_provider = self.unanswered.values().filter(|(other, _)| *other == provider);
        let of_address = of_provider.clone().filter(|(_, other)| *other == source);
        if of_provider.count() >= CALLS_MAX || of_address.count() >= CALLS_PER_ADDRESS_MAX {
            return Err(());
        }
        self.unanswered.insert(call, (provider, source));
        self.new.push((call, request));
        Ok(())
    }
}

impl Host {
    /// Names the configured providers. Only the first call has an effect.
    pub fn enable_providers(&self, providers: Vec<Provider>) {
        self.views.providers.get_or_init(|| providers);
    }

    /// Passes a provider's answer to the session that waits for it.
    pub fn identity_answered(
        &self,
        now: Now,
        call: IdentityCall,
        answer: Result<IdentityReply, IdentityError>,
    ) {
        lock(&self.identity_requests.queue).unanswered.remove(&call);
        let IdentityCall(session, id) = call;
        if let Some(slot) = self.slot(session) {
            slot.post(SessionEvent::Reply { id, reply: HostReply::Identity(answer).into() });
            self.run(now, &[slot]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{HybridTime, NodeId};

    #[test]
    fn provider_calls_are_limited_per_address_and_in_total() {
        let mut queue = Queue::default();
        let accepted = [0, 1, 2, 3, 4].map(|address: u8| {
            let counter = u64::from(address);
            let session = ConnectionId { node: NodeId(1), boot: HybridTime(0), counter };
            let source = IpAddr::from([10, 0, 0, address]);
            let calls = (0..100).map(|id| IdentityCall(session, RequestId(id)));
            calls
                .filter(|call| queue.push(*call, source, IdentityRequest::BeginCode).is_ok())
                .count()
        });
        assert_eq!(accepted, [64, 64, 64, 64, 0]);
    }
}

//! Limits on the requests to identity providers, which anonymous clients can cause.

use super::IdentityCall;
use crate::limits;
use access::{ClientNetwork, Provider};
use base::{Duration, Instant, Limit};
use edge::IdentityRequest;
use std::collections::{BTreeMap, VecDeque};

/// Unanswered requests to one provider.
const UNANSWERED_MAX: Quota = Quota { total: 256, per_address: 64 };
/// Requests to one provider within [`RATE_WINDOW`].
const RECENT_MAX: Quota = Quota { total: 500, per_address: 100 };
/// The second half of each total is reserved for addresses that have used fewer requests than this,
/// so that a flood from a few addresses leaves room for the others. It is enough for one login.
const RESERVED_PER_ADDRESS: usize = 4;
const RATE_WINDOW: Duration = Duration::from_secs(10);
/// Maximum number of calls that share one request.
const SHARED_CALLS_MAX: usize = 1024;

type Route = (ClientNetwork, Provider);

struct Quota {
    total: usize,
    per_address: usize,
}

impl Quota {
    fn has_room(&self, route: Route, used: impl Iterator<Item = Route> + Clone) -> bool {
        let total = used.clone().filter(|(_, provider)| *provider == route.1).count();
        let share = if total < self.total / 2 { self.per_address } else { RESERVED_PER_ADDRESS };
        total < self.total && used.filter(|other| *other == route).count() < share
    }
}

struct Unanswered {
    route: Route,
    request: IdentityRequest,
    calls: Vec<IdentityCall>,
}

#[derive(Default)]
pub(super) struct Queue {
    new: Vec<(IdentityCall, IdentityRequest)>,
    /// Includes the calls of closed connections, so that a client cannot evade the limits by
    /// reconnecting.
    unanswered: BTreeMap<IdentityCall, Unanswered>,
    /// The accepted requests of the last [`RATE_WINDOW`], oldest first.
    recent: VecDeque<(Instant, Route)>,
}

impl Queue {
    /// Equal password checks share one request, so that a whole fleet can log in at once.
    pub(super) fn push(
        &mut self,
        now: Instant,
        call: IdentityCall,
        client: ClientNetwork,
        request: IdentityRequest,
    ) -> Result<(), Limit> {
        let can_share =
            |it: &&mut Unanswered| it.request == request && it.calls.len() < SHARED_CALLS_MAX;
        if matches!(request, IdentityRequest::Bind { .. })
            && let Some(equal) = self.unanswered.values_mut().find(can_share)
        {
            equal.calls.push(call);
            return Ok(());
        }
        let route = (client, request.provider());
        if !UNANSWERED_MAX.has_room(route, self.unanswered.values().map(|it| it.route)) {
            return Err(limits::PROVIDER_CALLS);
        }
        while self.recent.front().is_some_and(|(at, _)| at.after(RATE_WINDOW) <= now) {
            self.recent.pop_front();
        }
        if !RECENT_MAX.has_room(route, self.recent.iter().map(|(_, route)| *route)) {
            return Err(limits::PROVIDER_RATE);
        }
        self.recent.push_back((now, route));
        self.new.push((call, request.clone()));
        self.unanswered.insert(call, Unanswered { route, request, calls: vec![call] });
        Ok(())
    }

    pub(super) fn take_new(&mut self) -> Vec<(IdentityCall, IdentityRequest)> {
        std::mem::take(&mut self.new)
    }

    /// Ends a request, and returns all calls that wait for its answer.
    pub(super) fn finish(&mut self, call: IdentityCall) -> Vec<IdentityCall> {
        self.unanswered.remove(&call).map(|it| it.calls).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{ConnectionId, HybridTime, NodeId, RequestId};
    use edge::Password;

    /// Sends 200 requests from each of six addresses. Returns how many of each are accepted.
    fn flood(
        queue: &mut Queue,
        now: Instant,
        request: &IdentityRequest,
        is_answered: bool,
    ) -> [usize; 6] {
        [0, 1, 2, 3, 4, 5].map(|counter| {
            let session = ConnectionId { node: NodeId(1), boot: HybridTime(0), counter };
            let client = ClientNetwork::of(&format!("10.0.0.{counter}"));
            let mut accepted = 0;
            for call in (0..200).map(|id| IdentityCall(session, RequestId(id))) {
                accepted += usize::from(queue.push(now, call, client, request.clone()).is_ok());
                if is_answered {
                    queue.finish(call);
                }
            }
            accepted
        })
    }

    #[test]
    fn flood_leaves_provider_calls_for_other_addresses() {
        let accepted =
            flood(&mut Queue::default(), Instant::START, &IdentityRequest::BeginCode, false);
        assert_eq!(accepted, [64, 64, 4, 4, 4, 4]);
    }

    #[test]
    fn flood_leaves_provider_rate_for_other_addresses() {
        let mut queue = Queue::default();
        for now in [Instant::START, Instant::START.after(RATE_WINDOW)] {
            assert_eq!(
                flood(&mut queue, now, &IdentityRequest::BeginCode, true),
                [100, 100, 50, 4, 4, 4]
            );
        }
    }

    #[test]
    fn reserve_ends_at_the_total() {
        let route = |address| (ClientNetwork::of(address), Provider::Oidc);
        let used = |count| std::iter::repeat_n(route("10.0.0.1"), count);
        assert!(RECENT_MAX.has_room(route("10.0.0.2"), used(RECENT_MAX.total - 1)));
        assert!(!RECENT_MAX.has_room(route("10.0.0.2"), used(RECENT_MAX.total)));
    }

    #[test]
    fn equal_binds_share_a_request() {
        let mut queue = Queue::default();
        let bind = IdentityRequest::Bind { user: "ann".into(), password: Password("a".into()) };
        assert_eq!(flood(&mut queue, Instant::START, &bind, false), [200; 6]);
        let calls = queue.take_new().into_iter().map(|(call, _)| queue.finish(call).len());
        assert_eq!(calls.collect::<Vec<_>>(), [SHARED_CALLS_MAX, 1200 - SHARED_CALLS_MAX]);
    }
}

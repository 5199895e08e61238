//! Collects denied requests until the server writes them to its log. Identical requests share one
//! log line with a count, so that an attacker cannot fill the log.

use crate::{
    Auditor, HostCounters, Signal, ViewStore,
    anonymous_clients::AnonymousClients,
    lanes::Lanes,
    mutex::{Mutex, lock},
    wiring::Shared,
};
use access::{Denial, DeniedRequest};
use base::{ConnectionId, Now};
use edge::Views;
use nacos::DeniedInstance;
use node::Input;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::Ordering},
};

/// Maximum number of different denied requests that wait for the log. Further ones are only
/// counted.
const DENIALS_LEN_MAX: usize = 256;
/// Maximum number of denied registrations that get a journal event between two calls of
/// `DenialLog::take`.
const REGISTRATIONS_LEN_MAX: usize = 64;

/// Denied requests since the last call of `DenialLog::take`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Denials {
    /// For each reason and each existing user, the first denied request and how often it occurred.
    /// This map is separate from `requests`, so that a flood of invented user names cannot hide the
    /// denials of real users.
    pub of_users: BTreeMap<(Denial, Arc<str>), (DeniedRequest, u64)>,
    /// Counts of the other denied requests.
    pub requests: BTreeMap<DeniedRequest, u64>,
    /// Number of denied requests whose details were dropped because `requests` was full.
    pub others_count: u64,
    /// Denied registrations that have an event in the journal.
    registrations: BTreeSet<(Denial, DeniedInstance)>,
}

impl Denials {
    fn add(&mut self, request: DeniedRequest, user_exists: bool) {
        if user_exists {
            let key = (request.why, Arc::clone(&request.user));
            let (first, count) = self.of_users.entry(key).or_insert_with(|| (request.clone(), 0));
            if *first == request {
                *count += 1;
                return;
            }
        }
        if self.requests.len() < DENIALS_LEN_MAX || self.requests.contains_key(&request) {
            *self.requests.entry(request).or_default() += 1;
        } else {
            self.others_count += 1;
        }
    }

    /// Records a denied registration. Returns `true` if it needs a journal event: it is new, and
    /// `REGISTRATIONS_LEN_MAX` is not reached yet.
    fn add_registration(&mut self, why: Denial, instance: DeniedInstance) -> bool {
        self.registrations.len() < REGISTRATIONS_LEN_MAX
            && self.registrations.insert((why, instance))
    }
}

/// The requests that were denied, or would be if login were required.
pub struct DenialLog {
    denials: Mutex<Denials>,
    anonymous_clients: Mutex<AnonymousClients>,
    /// Raised when a request was denied.
    pub signal: Signal,

    auditor: Arc<Auditor>,
    views: Arc<ViewStore>,
    lanes: Arc<Lanes>,
    counters: Arc<HostCounters>,
}

impl DenialLog {
    pub(crate) fn new(shared: &Shared, auditor: &Arc<Auditor>) -> Self {
        Self {
            denials: Mutex::default(),
            anonymous_clients: Mutex::default(),
            signal: Signal::default(),
            auditor: Arc::clone(auditor),
            views: Arc::clone(&shared.views),
            lanes: Arc::clone(&shared.lanes),
            counters: Arc::clone(&shared.counters),
        }
    }

    /// Takes the denied requests since the last call, for the log.
    #[must_use]
    pub fn take(&self) -> Denials {
        std::mem::take(&mut *lock(&self.denials))
    }

    /// Counts and records a denied request. `needed` describes the right that it needed, and may be
    /// empty.
    pub fn record(&self, now: Now, request: DeniedRequest, needed: &str) {
        let request = self.auditor.mask_user(request);
        self.auditor.record_denial(now, &request, needed);
        self.counters.deny(request.why);
        let user_exists = self.views.access().users.contains_key(&request.user);
        lock(&self.denials).add(request, user_exists);
        self.signal.raise();
    }

    /// Counts and records a request that was admitted only because login is not required.
    pub(crate) fn record_admitted(&self, now: Now, request: nacos::AdmittedRequest) {
        if request.denied.is_login {
            self.auditor.record_denial(now, &request.denied, "");
        }
        self.counters.admitted.fetch_add(1, Ordering::Relaxed);
        lock(&self.anonymous_clients).record(now, request);
    }

    /// Records commands that a store has admitted without a login. It never steps the node, so the
    /// store's thread may call it.
    pub fn record_cache_use(&self, now: Now, used: store::AnonymousUse) {
        lock(&self.anonymous_clients).record_cache_use(now, used);
    }

    /// The clients that have sent such requests.
    pub(crate) fn anonymous_clients(&self) -> Vec<edge::AnonymousClient> {
        lock(&self.anonymous_clients).list()
    }

    /// Adds events about denied registrations to the journal. A repeated denial adds no event until
    /// the next `take`, so that an attacker cannot push other events out of the journal.
    pub(crate) fn record_registrations(
        &self,
        client: ConnectionId,
        why: Denial,
        instances: Vec<DeniedInstance>,
    ) {
        for instance in instances {
            if lock(&self.denials).add_registration(why, instance.clone()) {
                let DeniedInstance { service, address } = instance;
                self.lanes.push(Input::RegistrationDenied { client, service, address, why });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use access::Denial;

    fn wrong_password(user: &str, address: &str) -> DeniedRequest {
        DeniedRequest::new(Denial::WrongPassword, user, address, "/login")
    }

    #[test]
    fn denials_of_users_survive_flood_of_invented_names() {
        let mut denials = Denials::default();
        for name in 0..2 * DENIALS_LEN_MAX {
            denials.add(wrong_password(&name.to_string(), "10.0.0.1"), false);
        }
        for address in ["10.0.0.1", "10.0.0.1", "10.0.0.2"] {
            denials.add(wrong_password("ann", address), true);
        }
        let of_users: Vec<_> = denials.of_users.into_values().collect();
        assert_eq!(of_users, [(wrong_password("ann", "10.0.0.1"), 2)]);
        assert_eq!(denials.others_count, DENIALS_LEN_MAX as u64 + 1);
    }

    #[test]
    fn each_denied_instance_gets_one_event() {
        let mut denials = Denials::default();
        let mut add = |port: usize| {
            let service = naming::ServiceKey {
                namespace: "public".into(),
                group: "g".into(),
                name: "web".into(),
            };
            let address = format!("10.0.0.1:{port}").into();
            denials.add_registration(Denial::TokenExpired, DeniedInstance { service, address })
        };
        assert_eq!([add(1), add(2), add(1)], [true, true, false]);
        let events = (0..1_000).filter(|port| add(*port)).count();
        assert_eq!(events + 2, REGISTRATIONS_LEN_MAX);
    }

    #[test]
    fn denials_over_limit_are_only_counted() {
        let mut denials = Denials::default();
        for user in 0..2 * DENIALS_LEN_MAX {
            for _ in 0..3 {
                let user = user.to_string();
                denials.add(wrong_password(&user, "10.0.0.1"), false);
            }
        }
        assert_eq!(denials.requests.len(), DENIALS_LEN_MAX);
        assert!(denials.requests.values().all(|count| *count == 3));
        assert_eq!(denials.others_count, 3 * DENIALS_LEN_MAX as u64);
    }
}

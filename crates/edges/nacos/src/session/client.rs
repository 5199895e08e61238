//! State of a client connection after its setup: properties of the client, subscriptions and
//! listeners.

use crate::{
    Payload, UdpSubscription,
    session::{
        config_listeners::ConfigListeners, fuzzy_watch::Watches, instances::Instances,
        lock_waits::LockWaits, logins::Logins, subscriptions::Subscriptions,
    },
};
use base::Now;
use config::ConfigKey;
use edge::Views;
use naming::ServiceKey;
use std::sync::Arc;

/// Part of a session that outlives single requests.
#[derive(Debug, Default)]
pub(crate) struct Client {
    /// Whether the client completed its setup on the stream.
    pub(crate) registered: bool,
    /// Number of open gRPC streams. SDKs open only one; if there are several, only the newest
    /// stream is used.
    pub(crate) streams: u32,
    /// Name and version of the SDK from the setup, e.g. `Nacos-Rust-Client:0.8.0`.
    pub(crate) agent: Arc<str>,
    /// Application name from the setup.
    pub(crate) application: Arc<str>,
    /// Address that the client reported in its setup; can be empty.
    pub(crate) address: Arc<str>,
    /// Value of the `Vipserver-Tag` label in the setup. It selects gray versions of configs.
    pub(crate) tag: Option<Arc<str>>,
    /// Labels that the application sent in the setup. They select gray versions of configs.
    pub(crate) labels: config::Labels,
    pub(crate) subscriptions: Subscriptions,
    pub(crate) listening: ConfigListeners,
    pub(crate) watched_services: Watches<ServiceKey>,
    pub(crate) watched_configs: Watches<ConfigKey>,
    pub(crate) lock_waits: LockWaits,
    /// Whether the client's locks are released when the connection closes.
    pub(crate) ends_locks: bool,
    /// UDP subscription that the running operation requested. The session passes it on to the
    /// node's `UdpSession`.
    pub(crate) udp: Option<UdpSubscription>,
    pub(crate) logins: Logins,
    pub(crate) instances: Instances,
    /// Whether pushes wait for a new login, because the token on which they rest has ended.
    pub(crate) is_muted: bool,
    /// The password of a local user that was right in the last request of this gRPC connection.
    pub(crate) accepted_password: Option<access::LoginAttempt>,
    /// Id of the last request that the server sent on the gRPC stream.
    last_request_id: u64,
}

impl Client {
    pub(crate) fn is_streaming(&self) -> bool {
        self.streams > 0
    }

    /// Returns the id for the next request that the server sends on the gRPC stream.
    pub(crate) fn next_request(&mut self) -> u64 {
        self.last_request_id += 1;
        self.last_request_id
    }

    /// Returns all payloads that can be sent on the stream now, counted against the output budget.
    pub(crate) fn sendable(&mut self, now: Now, views: &dyn Views) -> Vec<Payload> {
        let Self {
            subscriptions,
            listening,
            watched_services,
            watched_configs,
            lock_waits,
            last_request_id,
            ..
        } = self;
        let mut next_request = || {
            *last_request_id += 1;
            *last_request_id
        };
        let mut payloads = subscriptions.send(now, views, &mut next_request);
        let pushes = payloads.len();
        payloads.extend(listening.send(now, &mut next_request));
        payloads.extend(watched_services.send(now, &mut next_request));
        payloads.extend(watched_configs.send(now, &mut next_request));
        payloads.extend(lock_waits.send(now.instant, &mut next_request));
        for payload in &mut payloads[pushes..] {
            *payload = std::mem::take(payload).map_body(|body| views.output().count(body));
        }
        payloads
    }
}

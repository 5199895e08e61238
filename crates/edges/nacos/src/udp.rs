//! Pushes to 1.x clients by UDP. Each node has one `UdpSession`.
//!
//! A 1.x client polls its service lists over HTTP every 10 s, and each poll contains the UDP port
//! on which the client listens. Each pair of IP address and port is one subscriber. UDP has no
//! connections, so this session opens a virtual connection to the registry for each subscriber.
//!
//! Datagrams can get lost, so only the polls guarantee that a change is delivered. Pushes just
//! deliver it sooner, by these rules:
//!
//! * An unconfirmed push is repeated once after 10 s. If a newer view is waiting, the timeout is
//!   only 1 s, and the newer view is sent instead.
//! * A subscription ends if no poll renews it for 30 s. When a subscriber's last subscription ends,
//!   its virtual connection is closed.
//! * A confirmation only counts if it comes from the address that the push was sent to, and
//!   contains the timestamp of that push.
//! * If a limit is exceeded (`SUBSCRIBERS_MAX`, `SUBSCRIPTIONS_PER_SUBSCRIBER_MAX`,
//!   `DATAGRAM_BYTES_MAX`), the affected list is not pushed, and the client finds changes at its
//!   next poll.
//!
//! Invariants, where `s` is a subscription:
//!
//! * `timers` = { (s.due, s) }
//! * `in_flight` = { (address, stamp) → s | s.sent has this stamp }
//! * Every subscriber has at least one subscription.
//! * Every subscription has at most one datagram in flight, and holds at most two views.

mod datagram;
mod receiver;

pub use datagram::DATAGRAM_BYTES_MAX;
pub(crate) use receiver::Receiver;

use crate::{naming_ops::fields::resource, wire::service_info};
use access::{Action, LoginStatus, VerifiedLogin};
use base::{ConnectionId, Duration, Instant, Now, RequestId};
use bytes::Bytes;
use edge::Views;
use naming::{ClusterNames, Reply, Request, ServiceKey, ServiceView};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

/// Default limit of subscribers per node.
pub const SUBSCRIBERS_MAX: usize = 10_000;
/// Maximum number of service lists pushed to one subscriber.
pub const SUBSCRIPTIONS_PER_SUBSCRIBER_MAX: usize = 1_000;
/// Lifetime of a subscription after its last poll. Clients poll every 10 s.
const SUBSCRIPTION_TTL: Duration = Duration::from_secs(30);
/// Time after which an unconfirmed push is repeated.
const ACK_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time that a newer view waits for the confirmation of the previous push. After this time,
/// the newer view is sent anyway.
const REPLACE_DELAY: Duration = Duration::from_secs(1);
/// Maximum number of times that the same view is sent.
const SENDS_MAX: u32 = 2;

/// Subscription of a 1.x client, created when it reads a service list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UdpSubscription {
    /// Destination of pushes: the client's own IP address, with the UDP port from its request.
    pub address: SocketAddr,
    pub agent: Arc<str>,
    /// Application name; empty if the client sent none.
    pub application: Arc<str>,
    pub service: ServiceKey,
    /// Cluster names to include; empty means all.
    pub clusters: ClusterNames,
    /// Version of the list that the client just received; 0 if the service does not exist.
    pub version: u64,
    /// The login on which the pushes rest. `None` if they need none.
    pub login: Option<VerifiedLogin>,
}

#[derive(Debug)]
pub enum UdpInput {
    /// A client subscribes, or renews its subscription by polling.
    Subscribe {
        /// Id for a new connection, used only if the subscriber is new.
        connection: ConnectionId,
        subscription: UdpSubscription,
    },
    /// The reply to a `UdpOutput::Ask`.
    Reply { connection: ConnectionId, id: RequestId, reply: edge::Reply },
    /// A new view of a service to which this connection subscribes.
    Push { connection: ConnectionId, view: Arc<ServiceView> },
    Datagram {
        /// Source address, which can be forged.
        from: SocketAddr,
        bytes: Bytes,
    },
    /// The deadline has passed.
    Wake,
}

#[derive(Debug)]
pub enum UdpOutput {
    /// Opens the virtual connection that represents a new subscriber in the registry.
    Open(ConnectionId),
    /// Request to the registry; exactly one `UdpInput::Reply` follows.
    Ask {
        connection: ConnectionId,
        /// Unique within the connection.
        id: RequestId,
        request: Request,
    },
    /// A subscriber confirmed a push, or read a newer view by polling.
    Acknowledged {
        connection: ConnectionId,
        service: ServiceKey,
        /// Version of the view that the subscriber has.
        version: u64,
    },
    /// Closes the virtual connection of a subscriber, because its last subscription has ended.
    Close { connection: ConnectionId, reason: &'static str },
    /// Send this datagram.
    Datagram { to: SocketAddr, bytes: Bytes },
}

/// State machine for all UDP subscribers of a node.
#[derive(Debug)]
pub struct UdpSession {
    subscribers_max: usize,
    refused_count: u64,
    subscribers: BTreeMap<SocketAddr, Subscriber>,
    addresses: BTreeMap<ConnectionId, SocketAddr>,
    subscriptions: BTreeMap<SubscriptionKey, Subscription>,
    timers: BTreeSet<(Instant, SubscriptionKey)>,
    in_flight: BTreeMap<(SocketAddr, u64), SubscriptionKey>,
    pending_requests: BTreeMap<(ConnectionId, RequestId), ServiceKey>,
    last_request_id: RequestId,
    last_stamp_ms: u64,
    /// Most recently encoded push. Subscribers of the same service are processed one after another,
    /// so the encoded bytes can be reused for the next subscriber.
    last_encoded: Option<EncodedPush>,
    outputs: VecDeque<UdpOutput>,
}

/// Identifies a subscription. A client can have one subscription per service and set of cluster
/// names.
type SubscriptionKey = (SocketAddr, ServiceKey, ClusterNames);

#[derive(Debug)]
struct Subscriber {
    connection: ConnectionId,
    subscription_count: usize,
}

#[derive(Debug)]
struct Subscription {
    renewed_at: Instant,
    login: Option<VerifiedLogin>,
    /// Newest version that the subscriber has read or confirmed.
    version: u64,
    /// View to send next, with the number of times that it was already sent.
    unsent: Option<(Arc<ServiceView>, u32)>,
    sent: Option<InFlightPush>,
    /// Next time at which `process` must run for this subscription.
    due: Instant,
}

#[derive(Debug)]
struct InFlightPush {
    stamp: u64,
    view: Arc<ServiceView>,
    /// Number of times that this view was sent.
    sends: u32,
    sent_at: Instant,
}

#[derive(Debug)]
struct EncodedPush {
    view: Arc<ServiceView>,
    clusters: ClusterNames,
    stamp: u64,
    bytes: Option<Bytes>,
}

impl Default for UdpSession {
    fn default() -> Self {
        Self::new(SUBSCRIBERS_MAX)
    }
}

impl UdpSession {
    /// IP addresses of the subscribers.
    pub fn clients(&self) -> impl Iterator<Item = IpAddr> + '_ {
        self.subscribers.keys().map(|address| address.ip().to_canonical())
    }

    /// Creates a session that accepts at most `subscribers_max` subscribers.
    #[must_use]
    pub fn new(subscribers_max: usize) -> Self {
        Self {
            subscribers_max,
            refused_count: 0,
            subscribers: BTreeMap::new(),
            addresses: BTreeMap::new(),
            subscriptions: BTreeMap::new(),
            timers: BTreeSet::new(),
            in_flight: BTreeMap::new(),
            pending_requests: BTreeMap::new(),
            last_request_id: RequestId(0),
            last_stamp_ms: 0,
            last_encoded: None,
            outputs: VecDeque::new(),
        }
    }

    /// Number of subscriptions that were rejected because a limit was reached. The affected clients
    /// get no pushes for these subscriptions and must rely on polling.
    #[must_use]
    pub fn refused_count(&self) -> u64 {
        self.refused_count
    }

    /// Processes one input.
    pub fn step(&mut self, now: Now, views: &impl Views, input: UdpInput) {
        match input {
            UdpInput::Subscribe { connection, subscription } => {
                self.subscribe(now, views, connection, subscription);
            }
            UdpInput::Reply { connection, id, reply } => self.handle_reply(connection, id, &reply),
            UdpInput::Push { connection, view } => self.push(now, views, connection, &view),
            UdpInput::Datagram { from, bytes } => self.datagram(now, views, from, &bytes),
            UdpInput::Wake => {}
        }
        while let Some((_, key)) = self.timers.first().filter(|(due, _)| *due <= now.instant) {
            let key = key.clone();
            self.process(now, views, &key);
        }
    }

    /// Next output, in order of occurrence.
    pub fn poll(&mut self) -> Option<UdpOutput> {
        self.outputs.pop_front()
    }

    /// Latest time for the next `UdpInput::Wake`.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        self.timers.first().map(|(due, _)| *due)
    }

    fn subscribe(
        &mut self,
        now: Now,
        views: &impl Views,
        connection: ConnectionId,
        subscription: UdpSubscription,
    ) {
        let UdpSubscription { address, agent, application, service, clusters, version, login } =
            subscription;
        let key = (address, service, clusters);
        if let Some(subscription) = self.subscriptions.get_mut(&key) {
            subscription.renewed_at = now.instant;
            subscription.login = login;
            if version > subscription.version {
                self.record_version(&key, version);
                self.acknowledge(&key);
            }
            return self.process(now, views, &key);
        }
        if !self.subscribers.contains_key(&address) {
            if self.subscribers.len() >= self.subscribers_max {
                self.refused_count += 1;
                return;
            }
            self.subscribers.insert(address, Subscriber { connection, subscription_count: 0 });
            self.addresses.insert(connection, address);
            self.outputs.push_back(UdpOutput::Open(connection));
        }
        let subscribed = self.subscriptions_to(address, &key.1).next().is_some();
        let subscriber = self.subscribers.get_mut(&address).expect("inserted above if it was new");
        if subscriber.subscription_count >= SUBSCRIPTIONS_PER_SUBSCRIBER_MAX {
            self.refused_count += 1;
            return;
        }
        subscriber.subscription_count += 1;
        let connection = subscriber.connection;
        let due = now.instant.after(SUBSCRIPTION_TTL);
        let subscription =
            Subscription { renewed_at: now.instant, login, version, unsent: None, sent: None, due };
        self.timers.insert((due, key.clone()));
        let service = key.1.clone();
        self.subscriptions.insert(key, subscription);
        if !subscribed {
            // Subscribes to the whole service in the registry, regardless of cluster names. Each
            // push is filtered by cluster name when it is encoded.
            let address = address.to_string().into();
            let transport = naming::PushTransport::Udp;
            let subscriber = naming::Subscriber { address, agent, application, transport };
            let clusters = ClusterNames::from([]);
            let request = Request::Subscribe { service: service.clone(), clusters, subscriber };
            let id = self.request(connection, request);
            self.pending_requests.insert((connection, id), service);
        }
    }

    fn request(&mut self, connection: ConnectionId, request: Request) -> RequestId {
        self.last_request_id = self.last_request_id.next();
        let id = self.last_request_id;
        self.outputs.push_back(UdpOutput::Ask { connection, id, request });
        id
    }

    /// Processes a reply of the registry. A rejected subscription is removed; the next poll of the
    /// client creates it again.
    fn handle_reply(&mut self, connection: ConnectionId, id: RequestId, reply: &edge::Reply) {
        let Some(service) = self.pending_requests.remove(&(connection, id)) else { return };
        if *reply == edge::Reply::Naming(Reply::Done) {
            return;
        }
        let Some(address) = self.addresses.get(&connection).copied() else { return };
        let keys: Vec<SubscriptionKey> =
            self.subscriptions_to(address, &service).cloned().collect();
        for key in keys {
            self.remove(&key, "the registry refused its subscription");
        }
    }

    fn push(
        &mut self,
        now: Now,
        views: &impl Views,
        connection: ConnectionId,
        view: &Arc<ServiceView>,
    ) {
        let Some(address) = self.addresses.get(&connection).copied() else { return };
        let keys: Vec<SubscriptionKey> =
            self.subscriptions_to(address, &view.key).cloned().collect();
        for key in keys {
            let subscription = self.subscriptions.get_mut(&key).expect("listed above");
            let sent = subscription.sent.as_ref().map_or(0, |sent| sent.view.version);
            if view.version > subscription.version.max(sent) {
                subscription.unsent = Some((view.clone(), 0));
                self.process(now, views, &key);
            } else if view.version <= subscription.version {
                // The client already has this view or a newer one, so no push is needed.
                self.acknowledge(&key);
            }
        }
    }

    fn datagram(&mut self, now: Now, views: &impl Views, from: SocketAddr, bytes: &[u8]) {
        let from = SocketAddr::new(from.ip().to_canonical(), from.port());
        let Some(stamp) = datagram::confirmed_stamp(bytes) else { return };
        let Some(key) = self.in_flight.get(&(from, stamp)).cloned() else { return };
        let subscription = self
            .subscriptions
            .get_mut(&key)
            .expect("`in_flight` only contains existing subscriptions");
        let version = subscription
            .sent
            .as_ref()
            .expect("`in_flight` only contains unconfirmed pushes")
            .view
            .version;
        self.record_version(&key, version);
        self.acknowledge(&key);
        self.process(now, views, &key);
    }

    /// Reports to the registry which version of the service list the subscriber has. If the client
    /// subscribes to several sets of cluster names, the oldest version among those subscriptions is
    /// reported.
    fn acknowledge(&mut self, (address, service, _): &SubscriptionKey) {
        let lists = self.subscriptions_to(*address, service);
        let version = lists.map(|key| self.subscriptions[key].version).min();
        let version = version.expect("the caller looked one of them up");
        let subscriber = &self.subscribers[address];
        self.outputs.push_back(UdpOutput::Acknowledged {
            connection: subscriber.connection,
            service: service.clone(),
            version,
        });
    }

    /// Records the version that the subscriber has, and discards views that are not newer.
    fn record_version(&mut self, key: &SubscriptionKey, version: u64) {
        let subscription = self.subscriptions.get_mut(key).expect("looked up by the caller");
        subscription.version = subscription.version.max(version);
        let version = subscription.version;
        subscription.unsent.take_if(|(view, _)| view.version <= version);
        if let Some(sent) = subscription.sent.take_if(|sent| sent.view.version <= version) {
            self.in_flight.remove(&(key.0, sent.stamp));
        }
    }

    /// Handles everything that is due for a subscription, and schedules its next check.
    fn process(&mut self, now: Now, views: &impl Views, key: &SubscriptionKey) {
        let subscription = self.subscriptions.get_mut(key).expect("looked up by the caller");
        let expires_at = subscription.renewed_at.after(SUBSCRIPTION_TTL);
        if expires_at <= now.instant {
            return self.remove(key, "it polls no more");
        }
        if let Some(login) = &subscription.login {
            let access = views.access();
            let allowed =
                access.allows(&login.authorization.principal(), Action::Read, &resource(&key.1));
            if allowed.is_err() || access.login_status(login, now.unix_ms) != LoginStatus::Valid {
                return self.remove(key, "its access has ended");
            }
        }
        if let Some(sent) = subscription.sent.take_if(|sent| {
            sent.sent_at.after(ACK_TIMEOUT) <= now.instant
                || (subscription.unsent.is_some()
                    && sent.sent_at.after(REPLACE_DELAY) <= now.instant)
        }) {
            self.in_flight.remove(&(key.0, sent.stamp));
            if subscription.unsent.is_none() && sent.sends < SENDS_MAX {
                subscription.unsent = Some((sent.view, sent.sends));
            }
        }
        if subscription.sent.is_none()
            && let Some((view, sends)) = subscription.unsent.take()
        {
            self.send(now, views, key, view, sends + 1);
        }
        let subscription = self.subscriptions.get_mut(key).expect("`send` removes no subscription");
        let timeout = if subscription.unsent.is_some() { REPLACE_DELAY } else { ACK_TIMEOUT };
        let due = subscription
            .sent
            .as_ref()
            .map_or(expires_at, |sent| expires_at.min(sent.sent_at.after(timeout)));
        let previous = std::mem::replace(&mut subscription.due, due);
        self.timers.remove(&(previous, key.clone()));
        self.timers.insert((due, key.clone()));
    }

    fn send(
        &mut self,
        now: Now,
        views: &impl Views,
        key: &SubscriptionKey,
        view: Arc<ServiceView>,
        sends: u32,
    ) {
        let view = service_info::newest(views, view);
        let cached = self.last_encoded.take().filter(|push| {
            push.clusters == key.2 && push.view.key == view.key && push.view.version == view.version
        });
        let push = cached.unwrap_or_else(|| {
            // The protocol's timestamp is in nanoseconds, but only whole milliseconds are used. A
            // JavaScript client would round a more precise value, and its confirmation would then
            // contain a different timestamp.
            self.last_stamp_ms = now.unix_ms.max(self.last_stamp_ms + 1);
            let stamp = self.last_stamp_ms.saturating_mul(1_000_000);
            let bytes = datagram::push(views, &view, &key.2, stamp);
            EncodedPush { view: view.clone(), clusters: key.2.clone(), stamp, bytes }
        });
        if let Some(bytes) = push.bytes.clone() {
            let (to, stamp) = (key.0, push.stamp);
            self.outputs.push_back(UdpOutput::Datagram { to, bytes });
            self.in_flight.insert((to, stamp), key.clone());
            let subscription = self.subscriptions.get_mut(key).expect("looked up by the caller");
            subscription.sent = Some(InFlightPush { stamp, view, sends, sent_at: now.instant });
        }
        self.last_encoded = Some(push);
    }

    fn remove(&mut self, key: &SubscriptionKey, reason: &'static str) {
        let (address, service, _) = key;
        let subscription = self.subscriptions.remove(key).expect("looked up by the caller");
        self.timers.remove(&(subscription.due, key.clone()));
        if let Some(sent) = subscription.sent {
            self.in_flight.remove(&(*address, sent.stamp));
        }
        let subscriber =
            self.subscribers.get_mut(address).expect("each subscription has a subscriber");
        subscriber.subscription_count -= 1;
        let connection = subscriber.connection;
        if subscriber.subscription_count == 0 {
            self.subscribers.remove(address);
            self.addresses.remove(&connection);
            self.outputs.push_back(UdpOutput::Close { connection, reason });
        } else if self.subscriptions_to(*address, service).next().is_none() {
            self.request(connection, Request::Unsubscribe { service: service.clone() });
        }
    }

    fn subscriptions_to(
        &self,
        address: SocketAddr,
        service: &ServiceKey,
    ) -> impl Iterator<Item = &SubscriptionKey> {
        let first = (address, service.clone(), ClusterNames::from([]));
        let service = service.clone();
        self.subscriptions
            .range(first..)
            .map(|(key, _)| key)
            .take_while(move |key| key.0 == address && key.1 == service)
    }

    /// Verifies the invariants, and panics if one is broken.
    #[cfg(test)]
    pub(crate) fn assert_consistent(&self) {
        let timers = self
            .subscriptions
            .iter()
            .map(|(key, subscription)| (subscription.due, key.clone()))
            .collect();
        assert_eq!(self.timers, timers);
        let in_flight_entry = |(key, subscription): (&SubscriptionKey, &Subscription)| {
            Some(((key.0, subscription.sent.as_ref()?.stamp), key.clone()))
        };
        let in_flight = self.subscriptions.iter().filter_map(in_flight_entry).collect();
        assert_eq!(self.in_flight, in_flight);
        for (address, subscriber) in &self.subscribers {
            assert_eq!(self.addresses.get(&subscriber.connection), Some(address));
            let subscriptions = self.subscriptions.keys().filter(|key| key.0 == *address).count();
            assert!(
                subscriptions > 0 && subscriptions == subscriber.subscription_count,
                "{address}: {subscriptions}"
            );
        }
        assert_eq!(self.addresses.len(), self.subscribers.len());
        assert!(self.subscriptions.keys().all(|key| self.subscribers.contains_key(&key.0)));
    }
}

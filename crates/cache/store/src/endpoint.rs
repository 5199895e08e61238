//! The decisions of the *primary endpoint*: a port on every node that leads to the primary of a
//! cache in `single` mode.
//!
//! A node relays each connection to one store, byte for byte, and never moves it to another. So it
//! cannot repeat a command.
//!
//! * **Safety is up to the store.** It accepts a relayed client only while it serves as the
//!   primary. When that ends, it closes the connection after the replies that it has already
//!   produced (`cluster/lease.rs`). A wrong route only costs time.
//! * **Liveness is up to the [`Router`].** The relaying node probes the primary in its map. The
//!   answers decide whether new clients are connected, wait or are rejected, and when a silent
//!   store's connections are given up.
//! * **The probes are also heartbeats.** With [`Relays`], the primary's node gives up the clients
//!   of a silent node. They would take list elements that nobody receives, or write late.

use base::{Duration, HybridTime, Instant, NodeId};
use edge::CacheStatus;
use shards::{Epoch, StoreName, View};
use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
};

/// Interval at which a node reads its map, and probes the primary.
pub const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// Longest wait for a primary. It covers a failover that must first elect a consensus leader.
pub const WAIT_MAX: Duration = Duration::from_secs(10);
/// New clients are connected for this long after a confirmation.
const FRESH_FOR: Duration = Duration::from_secs(1);
/// Connections are kept for this long after a confirmation. In that time, a former primary delivers
/// its last replies.
const KEPT_FOR: Duration = Duration::from_secs(5);
/// The primary keeps a node's clients for this long after its last request.
const SILENCE_MAX: Duration = Duration::from_secs(4);
// Once their own node has given up, clients write through another. Their old connections must be
// closed by then.
const _: () = assert!(SILENCE_MAX.as_millis() < KEPT_FOR.as_millis());

/// One term of a store as the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Target {
    /// The store that the map names.
    pub store: StoreName,
    epoch: Epoch,
}

impl Target {
    /// The primary of the cache of `node`. `None` if it has none, or if the cache is sharded.
    #[must_use]
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        let (_, shard) = view.single_shard(node)?;
        Some(Self { store: shard.primary?.store, epoch: shard.epoch })
    }
}

/// What to do with a client that has no store yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route {
    /// Offer it to this store. If the store declines, ask again.
    Connect(Target),
    /// Leave its commands unread, and ask again.
    Wait,
    /// Turn it away, so that it can try another node.
    Reject,
}

/// What one node knows about its way to the primary.
#[derive(Debug)]
pub struct Router {
    started: Instant,
    target: Option<Target>,
    /// When each recent primary last confirmed that it serves.
    confirmed: BTreeMap<Target, Instant>,
}

impl Router {
    /// Begins without a primary.
    #[must_use]
    pub fn new(now: Instant) -> Self {
        Self { started: now, target: None, confirmed: BTreeMap::new() }
    }

    /// Sets the primary that the map names. Returns whether it has changed, so that the probes must
    /// go elsewhere.
    pub fn follow(&mut self, target: Option<Target>) -> bool {
        std::mem::replace(&mut self.target, target) != target
    }

    /// Notes that a probe has found `target` serving.
    pub fn confirm(&mut self, now: Instant, target: Target) {
        self.confirmed.retain(|_, at| now.since(*at) < KEPT_FOR);
        self.confirmed.insert(target, now);
    }

    /// Whether load balancers should use this node. A failover does not change that, because it
    /// affects all nodes alike.
    #[must_use]
    pub fn is_up(&self, now: Instant) -> bool {
        self.confirmed.values().any(|at| now.since(*at) < WAIT_MAX)
    }

    /// Decides about a client that has been waiting since `arrived`.
    #[must_use]
    pub fn route(&self, now: Instant, arrived: Instant) -> Route {
        let is_starting = now.since(self.started) < WAIT_MAX;
        let expects_primary = self.is_up(now) || is_starting;
        if !expects_primary || now.since(arrived) >= WAIT_MAX {
            return Route::Reject;
        }
        let is_fresh =
            |it: &Target| self.confirmed.get(it).is_some_and(|at| now.since(*at) < FRESH_FOR);
        self.target.filter(is_fresh).map_or(Route::Wait, Route::Connect)
    }

    /// The time at which to ask again about the connections to `target`. `None` if they must be
    /// closed now.
    #[must_use]
    pub fn keeps_until(&self, now: Instant, target: Target) -> Option<Instant> {
        Some(self.confirmed.get(&target)?.after(KEPT_FOR)).filter(|until| now < *until)
    }
}

/// A period in which one process of a relaying node was never silent. A client belongs to one
/// contact, so a node that returns does not revive it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contact {
    node: NodeId,
    generation: HybridTime,
    began: Instant,
}

/// What the primary's node knows about the nodes that relay clients to it.
#[derive(Debug, Default)]
pub struct Relays {
    /// The latest contact of each node, and its end unless another request arrives.
    contacts: BTreeMap<NodeId, (Contact, Instant)>,
}

impl Relays {
    /// Notes a probe or an offer. The `generation` of a node grows with each restart.
    pub fn hear(&mut self, now: Instant, node: NodeId, generation: HybridTime) -> Contact {
        self.contacts.retain(|_, (_, until)| now < *until);
        let contact = match self.contacts.get(&node) {
            Some((known, _)) if generation <= known.generation => *known,
            _ => Contact { node, generation, began: now },
        };
        self.contacts.insert(node, (contact, now.after(SILENCE_MAX)));
        contact
    }

    /// The time at which to ask again about the clients of `contact`. `None` if they must be closed
    /// now, and none of their input may run.
    #[must_use]
    pub fn keeps_until(&self, now: Instant, contact: Contact) -> Option<Instant> {
        let (latest, until) = *self.contacts.get(&contact.node)?;
        (latest == contact && now < until).then_some(until)
    }
}

/// Answers a probe from the last status of a store, so a slow command does not delay the answer.
#[must_use]
pub fn is_serving(status: &CacheStatus, now: Instant) -> bool {
    status.slots > 0 && status.has_lease(now)
}

/// The address by which the primary knows a client of the node or proxy at `relay`. A loopback
/// client of another machine must not pass for a local one. It gets that machine's address, as it
/// would on a direct connection.
#[must_use]
pub fn client_address(client: SocketAddr, relay: IpAddr) -> SocketAddr {
    let is_loopback = |ip: IpAddr| ip.to_canonical().is_loopback();
    if is_loopback(client.ip()) && !is_loopback(relay) {
        SocketAddr::new(relay, client.port())
    } else {
        client
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LogIndex;

    fn at(milliseconds: u64) -> Instant {
        Instant::START.after(Duration::from_millis(milliseconds))
    }

    fn target(number: u64) -> Target {
        Target { store: StoreName { node: NodeId(number), number: 1 }, epoch: LogIndex(number) }
    }

    /// The first primary has last confirmed at 20 s.
    fn router() -> Router {
        let mut router = Router::new(at(0));
        router.follow(Some(target(1)));
        router.confirm(at(20_000), target(1));
        router
    }

    #[test]
    fn starting_node_is_down_but_lets_clients_wait() {
        let router = Router::new(at(0));
        assert!(!router.is_up(at(1)));
        assert_eq!(router.route(at(9_999), at(9_000)), Route::Wait);
        assert_eq!(router.route(at(10_000), at(9_000)), Route::Reject);
    }

    #[test]
    fn silent_primary_is_given_up_in_steps() {
        let router = router();
        for (time, route, is_kept, is_up) in [
            (20_999, Route::Connect(target(1)), true, true),
            (21_000, Route::Wait, true, true),
            (25_000, Route::Wait, false, true),
            (30_000, Route::Reject, false, false),
        ] {
            let now = at(time);
            assert_eq!(router.route(now, now), route, "{time}");
            assert_eq!(router.keeps_until(now, target(1)).is_some(), is_kept, "{time}");
            assert_eq!(router.is_up(now), is_up, "{time}");
        }
    }

    #[test]
    fn former_primary_gets_no_clients_but_time_for_its_replies() {
        let mut router = router();
        assert!(router.follow(Some(target(2))));
        assert_eq!(router.route(at(20_100), at(20_100)), Route::Wait);
        router.confirm(at(20_200), target(2));
        assert_eq!(router.route(at(20_200), at(20_100)), Route::Connect(target(2)));
        assert_eq!(router.keeps_until(at(20_200), target(1)), Some(at(25_000)));
    }

    #[test]
    fn client_that_the_store_keeps_declining_is_rejected() {
        assert_eq!(router().route(at(20_000), at(10_000)), Route::Reject);
    }

    #[test]
    fn silent_node_loses_its_clients_even_if_it_returns() {
        let mut relays = Relays::default();
        let [silent, alive] = [1, 2].map(|node| relays.hear(at(0), NodeId(node), HybridTime(1)));
        relays.hear(at(3_000), NodeId(2), HybridTime(1));
        assert_eq!(relays.keeps_until(at(3_999), silent), Some(at(4_000)));
        assert_eq!(relays.keeps_until(at(4_000), silent), None);
        let returned = relays.hear(at(4_000), NodeId(1), HybridTime(1));
        let ends = [silent, alive, returned].map(|it| relays.keeps_until(at(4_000), it));
        assert_eq!(ends, [None, Some(at(7_000)), Some(at(8_000))]);
    }

    #[test]
    fn restarted_node_loses_its_former_clients() {
        let mut relays = Relays::default();
        let former = relays.hear(at(0), NodeId(1), HybridTime(1));
        relays.hear(at(1_000), NodeId(1), HybridTime(2));
        assert_eq!(relays.keeps_until(at(1_000), former), None);
    }

    #[test]
    fn client_of_another_machine_is_never_local() {
        for (client, relay, seen) in [
            ("10.0.0.9:7", "127.0.0.1", "10.0.0.9:7"),
            ("10.0.0.9:7", "10.0.0.2", "10.0.0.9:7"),
            ("127.0.0.1:7", "10.0.0.2", "10.0.0.2:7"),
            ("[::ffff:127.0.0.1]:7", "10.0.0.2", "10.0.0.2:7"),
            ("127.0.0.9:7", "127.0.0.1", "127.0.0.9:7"),
        ] {
            let address = client_address(client.parse().unwrap(), relay.parse().unwrap());
            assert_eq!(address.to_string(), seen);
        }
    }
}

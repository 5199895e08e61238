//! The traffic of idle clusters of different sizes: SWIM, the Redis Cluster bus, and the cache mode
//! `auto`.
//!
//! Whole nodes and stores run with the server's default intervals, and the tap counts their encoded
//! messages. Large clusters take minutes, so the results ship in `traffic.json`. This command
//! records them and the manual's table. Without the variable, it checks that they are current.
//!
//! ```sh
//! UPDATE_GOLDENFILES=1 cargo xtask sim recorded_traffic_is_current --ignored
//! ```

use crate::{scene::exchange_bytes, story::Setup};
use base::{Duration, Instant};
use gossip::Exchange;
use node::PeerPayload;
use serde::{Deserialize, Serialize};
use sim::{CacheLayout, Tapped, TappedMessage, World};

const SEED: u64 = 1;
/// A primary and a replica.
const STORES_PER_NODE: usize = 2;
/// The default of `--cache-node-timeout`. The shorter one of the stories would cause more pings.
const NODE_TIMEOUT: Duration = Duration::from_secs(15);
/// The longest period in SWIM and `auto`: that of the member exchanges and of the load reports.
const NODE_PERIOD: Duration = Duration::from_secs(10);
const FORMATION_TIME_MAX: Duration = Duration::from_secs(40);
/// Time for the gossip about a new cluster to end.
const WARM_UP: Duration = Duration::from_secs(8);

/// The traffic of a cluster without clients or faults. Each node runs a primary and a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    pub nodes: usize,
    pub swim: Rate,
    pub bus: Rate,
    /// Leases, load reports and the version of the slot map.
    pub auto: Rate,
    /// Bytes of one SWIM exchange between two member lists that differ in one record.
    pub incremental_exchange: usize,
    /// Bytes of the same exchange if it sends all members.
    pub full_exchange: usize,
}

/// What all nodes together send in a second, without TCP and TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rate {
    pub messages: usize,
    pub bytes: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Sender {
    Swim,
    Bus,
    Auto,
}

impl Traffic {
    /// The numbers of nodes in the recording.
    pub const SIZES: [usize; 5] = [3, 6, 9, 12, 18];

    pub(super) fn recorded() -> Vec<Self> {
        serde_json::from_str(include_str!("../../traffic.json"))
            .expect("a test checks the recording")
    }

    /// Simulates a cluster of this size in each cache mode.
    ///
    /// # Panics
    /// If a cluster does not form, or violates an invariant.
    #[must_use]
    pub fn measure(nodes: usize) -> Self {
        let idle = CacheLayout { clients: 0, node_timeout: NODE_TIMEOUT, ..CacheLayout::default() };
        let policy = shards::Policy::default();
        let auto = CacheLayout {
            machines: nodes,
            stores_per_machine: STORES_PER_NODE,
            auto: Some(policy),
            ..idle
        };
        // The bus treats all stores alike, wherever they run, and one machine is faster to
        // simulate.
        let manual =
            CacheLayout { machines: 1, stores_per_machine: nodes * STORES_PER_NODE, ..idle };
        let of_nodes = Sample::take(auto, NODE_PERIOD);
        let exchange = |exchange| exchange_bytes(&Setup::default(), nodes, exchange);
        Self {
            nodes,
            swim: of_nodes.rate(Sender::Swim),
            bus: Sample::take(manual, NODE_TIMEOUT).rate(Sender::Bus),
            auto: of_nodes.rate(Sender::Auto),
            incremental_exchange: exchange(Exchange::Incremental),
            full_exchange: exchange(Exchange::Full),
        }
    }
}

/// The sizes of all messages that a settled cluster has sent in some time.
struct Sample {
    time: Duration,
    messages: Vec<(Sender, usize)>,
}

impl Sample {
    fn take(layout: CacheLayout, time: Duration) -> Self {
        let mut world = form(layout);
        world.run(WARM_UP);
        world.take_tapped();
        world.run(time);
        assert_eq!(world.violations(), [""; 0]);
        Self { time, messages: world.take_tapped().iter().filter_map(sender_and_size).collect() }
    }

    fn rate(&self, sender: Sender) -> Rate {
        let sizes = self.messages.iter().filter(|(it, _)| *it == sender).map(|(_, size)| *size);
        let per_second = |total: usize| (total as f64 / self.time.as_secs_f64()).round() as usize;
        Rate { messages: per_second(sizes.clone().count()), bytes: per_second(sizes.sum()) }
    }
}

/// Starts a cluster, and runs it until each store belongs to a shard. Nodes beyond the voters join
/// as learners.
fn form(layout: CacheLayout) -> World {
    let mut world = World::with_learners(SEED, layout);
    loop {
        world.run(Duration::from_secs(1));
        let replicas = (0..layout.stores()).filter_map(|store| world.primary_of(store)).count();
        if world.is_ready() && world.is_cache_settled() && replicas == layout.stores() / 2 {
            return world;
        }
        assert!(
            world.now() < Instant::START.after(FORMATION_TIME_MAX),
            "{layout:?} has not formed: {replicas} replicas, {:?}",
            world.violations()
        );
    }
}

/// Leaves out consensus, join requests, the registry and the replication of keys, which run in both
/// cache modes.
fn sender_and_size(tapped: &Tapped) -> Option<(Sender, usize)> {
    let Tapped::Sent { message, .. } = tapped else { return None };
    match message {
        TappedMessage::Bus { bytes, .. } => Some((Sender::Bus, bytes.len())),
        TappedMessage::Frame { bytes, .. } => match host::message_in_frame(bytes)?.payload {
            PeerPayload::Cluster(message) => matches!(message.body, membership::Body::Gossip(_))
                .then_some((Sender::Swim, bytes.len())),
            PeerPayload::Shards(_) => Some((Sender::Auto, bytes.len())),
            PeerPayload::Consensus(_)
            | PeerPayload::Naming(_)
            | PeerPayload::Proposal(_)
            | PeerPayload::Query(_) => None,
        },
        TappedMessage::Replication { .. } => None,
    }
}

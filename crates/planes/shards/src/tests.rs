//! Tests. Most run the plane of several nodes in a [`world::World`], which checks the [`laws`] at
//! every step.

mod balance;
mod failover;
mod formats;
mod gossip;
mod laws;
mod layout;
mod leases;
mod malformed;
mod moves;
mod node;
mod planner;
mod readiness;
mod removal;
mod scale;
mod seeds;
mod store;
mod traffic;
mod world;

use crate::{NodeStores, Policy, StoreName};
use base::{Duration, NodeId, Rng};

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

const fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// The first store of a node.
const fn store_of(node: NodeId) -> StoreName {
    StoreName { node, number: 1 }
}

fn rng(seed: u64) -> Rng {
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&seed.to_le_bytes());
    Rng::from_seed(bytes)
}

fn node_stores(count: u8, policy: Policy) -> NodeStores {
    let ports = (0..count).map(|number| 6379 + u16::from(number)).collect();
    NodeStores {
        has_bus: false,
        keeps_replicas: false,
        cache: "main".into(),
        zone: "".into(),
        ip: None,
        hostname: "".into(),
        ports,
        memory_mib: 1024,
        policy,
    }
}

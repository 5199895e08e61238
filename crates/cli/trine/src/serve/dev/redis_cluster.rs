//! The Redis Cluster of `trine dev --cache-cluster manual`. Its stores start with the nodes files
//! that `redis-cli --cluster create` would leave behind. From then on, gossip decides.

use super::node_directory;
use server::{Auth, BoundServer, NodesFileInMemory, Settings};
use slots::{NodeAddress, NodeDescription, NodeFlags, NodesFile, SLOTS, SlotSet, StoreId};
use std::{collections::BTreeMap, net::SocketAddr};

/// With fewer primaries, those that survive a failure are no majority, and can elect no replica.
const PRIMARIES_MIN: usize = 3;

/// # Errors
/// Advice for the user, if the cluster cannot be formed with these settings.
pub(super) fn check(settings: &Settings, nodes: usize) -> Result<(), &'static str> {
    if settings.cache.stores > 1 {
        return Err(
            "in manual mode, each node runs one store: use --nodes instead of --cache-stores",
        );
    }
    let has_replicas = nodes > primaries(nodes);
    if has_replicas && settings.auth != Auth::Off && settings.cache.primary_login.is_none() {
        return Err("in manual mode, replicas need an account: leave out --auth, or add \
             `--admin-password-file FILE --cache-primary-user nacos --cache-primary-password-file FILE`");
    }
    let Some(data) = settings.data.as_ref().filter(|_| nodes > 1) else { return Ok(()) };
    // Stored and new nodes files would describe two clusters that both serve the same slots.
    let is_stored = |node| node_directory(data, node).join("cache/nodes.conf").exists();
    if (1..nodes).any(|node| is_stored(node) != is_stored(0)) {
        return Err(
            "the data directory has a Redis Cluster of other nodes: use the former --nodes, or another --data",
        );
    }
    if is_stored(0) && settings.cache.listen.is_some_and(|address| address.port() == 0) {
        return Err(
            "a stored Redis Cluster finds its stores by their ports: use a fixed --listen-redis from the first start on",
        );
    }
    Ok(())
}

/// The first nodes file of each node whose store has a bus.
pub(super) fn nodes_files(nodes: &[BoundServer]) -> Vec<Option<NodesFileInMemory>> {
    let addresses: Vec<_> = nodes.iter().filter_map(BoundServer::store_and_bus).collect();
    let stores = layout(&addresses);
    let file_of = |node: &BoundServer| {
        let own = addresses.iter().position(|it| Some(*it) == node.store_and_bus())?;
        let mut nodes = stores.clone();
        nodes[own].flags.set(NodeFlags::MYSELF, true);
        let trusted = nodes.iter().map(|store| store.id).collect();
        Some(NodesFileInMemory::new(NodesFile { nodes, trusted, ..NodesFile::default() }))
    };
    nodes.iter().map(file_of).collect()
}

fn primaries(stores: usize) -> usize {
    (stores / 2).max(PRIMARIES_MIN).min(stores)
}

/// The first stores share the slots, and the others replicate them in the same order.
fn layout(addresses: &[[SocketAddr; 2]]) -> Vec<NodeDescription> {
    let shards = primaries(addresses.len());
    let describe = |(position, [store, bus]): (usize, &[SocketAddr; 2])| {
        let shard = position % shards;
        let is_primary = position == shard;
        let first_slot = |shard| u16::try_from(shard * SLOTS / shards).expect("at most 16384");
        let slots = first_slot(shard)..first_slot(shard + 1);
        NodeDescription {
            id: id(position),
            address: NodeAddress {
                ip: Some(store.ip()),
                port: store.port(),
                plain_port: 0,
                bus_port: bus.port(),
            },
            hostname: String::new(),
            flags: if is_primary { NodeFlags::PRIMARY } else { NodeFlags::REPLICA },
            primary: (!is_primary).then(|| id(shard)),
            ping_sent: 0,
            pong_received: 0,
            config_epoch: shard as u64 + 1,
            connected: false,
            slots: if is_primary { slots.collect() } else { SlotSet::default() },
            migrating: BTreeMap::new(),
            importing: BTreeMap::new(),
        }
    };
    addresses.iter().enumerate().map(describe).collect()
}

/// `1111…` for the first store and so on, which makes `CLUSTER NODES` easy to read.
fn id(position: usize) -> StoreId {
    let digits = (position + 1).to_string().repeat(StoreId::DIGITS);
    StoreId::parse(digits.as_bytes()).expect("there are at most nine nodes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn layout_of_any_size_gives_each_slot_one_primary() {
        for (stores, primaries) in (1..=9).zip([1, 2, 3, 3, 3, 3, 3, 4, 4]) {
            let layout = layout(&vec![[SocketAddr::from(([127, 0, 0, 1], 1)); 2]; stores]);
            assert_eq!(layout.iter().filter(|store| store.primary.is_none()).count(), primaries);
            assert!(layout.iter().flat_map(|store| store.slots.iter()).eq(SlotSet::all().iter()));
        }
    }
}

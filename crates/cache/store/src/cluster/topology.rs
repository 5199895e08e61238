//! The map of the mode `auto` in the terms of Redis Cluster, for redirects and `CLUSTER` commands.

use keyspace::CommandError;
use shards::{Epoch, ShardId, StoreName, View};
use slots::{
    ClusterInfo, NodeAddress, NodeDescription, NodeFlags, SLOTS, Shard, ShardNode, SlotMap,
    SlotOwner, SlotSet, StoreId,
};
use std::sync::Arc;

pub(super) fn store_id(store: StoreName) -> StoreId {
    StoreId::from_bytes(store.id())
}

/// The cache of one store. Spares are not shown to clients, which would send them commands without
/// keys.
pub(crate) struct Topology {
    pub me: StoreName,
    pub view: Arc<View>,
}

impl Topology {
    /// The shards of this store's cache that have a primary.
    pub(super) fn led_shards(&self) -> impl Iterator<Item = (ShardId, &shards::Shard, StoreName)> {
        let cache = self.view.nodes.get(&self.me.node).map(|node| &node.stores.cache);
        let shards = cache.into_iter().flat_map(|cache| self.view.map.shards_of(cache));
        shards.filter_map(|(id, shard)| Some((id, shard, shard.primary?.store)))
    }

    /// The primary of the only shard, by the present map.
    pub(super) fn single_primary(&self) -> Option<StoreName> {
        Some(self.view.single_shard(self.me.node)?.1.primary?.store)
    }

    pub fn node(&self, store: StoreName) -> ShardNode {
        let node = self.view.nodes.get(&store.node);
        let shard = self.view.map.shard_of(store);
        let port = node.and_then(|node| node.stores.port(store.number)).unwrap_or(0);
        let is_replica = shard.is_some_and(|(_, shard)| !shard.is_primary(store));
        let is_reported = shard.is_some_and(|(id, _)| !is_replica && self.view.has_failed(id));
        ShardNode {
            id: store_id(store),
            address: NodeAddress {
                ip: node.and_then(|it| it.stores.ip),
                port,
                ..Default::default()
            },
            hostname: node.map_or_else(String::new, |node| node.stores.hostname.to_string()),
            is_replica,
            offset: 0,
            is_loading: is_replica && shard.is_some_and(|(_, it)| !it.in_sync.contains(&store)),
            failed: is_reported || is_replica && node.is_none_or(|node| !node.is_up),
        }
    }

    /// `has_keys` says whether this store, if it is a replica, has keys of its shard and may serve
    /// reads.
    pub fn slot_map(&self, has_keys: bool) -> SlotMap {
        let owner = |Shard { slots, mut nodes, .. }| {
            let primary = nodes.remove(0);
            nodes.retain(|replica| !replica.failed && !replica.is_loading);
            SlotOwner { slots, primary, replicas: nodes }
        };
        // Clients cannot be sent to a primary whose address is unknown.
        let owners = self.shards().into_iter().map(owner).filter(|it| it.primary.address.port != 0);
        let primary = self.view.map.shard_of(self.me).and_then(|(_, shard)| shard.primary);
        let primary = primary.map(|it| it.store).filter(|store| *store != self.me && has_keys);
        SlotMap::new(store_id(self.me), primary.map(store_id), owners.collect())
    }

    pub fn shards(&self) -> Vec<Shard> {
        let describe = |(_, shard, primary): (_, &shards::Shard, _)| Shard {
            id: None,
            slots: shard.slot_set(),
            nodes: [primary].into_iter().chain(shard.replicas()).map(|it| self.node(it)).collect(),
        };
        self.led_shards().map(describe).collect()
    }

    pub fn nodes(&self) -> Vec<NodeDescription> {
        let mut nodes = Vec::new();
        for ((_, shard, _), described) in self.led_shards().zip(self.shards()) {
            let primary = described.nodes[0].id;
            let mut slots = described.slots;
            for node in described.nodes.into_iter().filter(|node| node.address.port != 0) {
                let primary = node.is_replica.then_some(primary);
                let slots =
                    if node.is_replica { SlotSet::default() } else { std::mem::take(&mut slots) };
                nodes.push(self.describe(node, primary, shard.epoch, slots));
            }
        }
        if !nodes.iter().any(|node| node.flags.any(NodeFlags::MYSELF)) {
            let spare = ShardNode { is_replica: false, ..self.node(self.me) };
            nodes.push(self.describe(spare, None, Epoch::default(), SlotSet::default()));
        }
        nodes
    }

    fn describe(
        &self,
        node: ShardNode,
        primary: Option<StoreId>,
        epoch: Epoch,
        slots: SlotSet,
    ) -> NodeDescription {
        let mut flags = if node.is_replica { NodeFlags::REPLICA } else { NodeFlags::PRIMARY };
        flags.set(NodeFlags::MYSELF, node.id == store_id(self.me));
        flags.set(NodeFlags::FAIL, node.failed);
        let (ping_sent, pong_received, migrating, importing) = Default::default();
        let ShardNode { id, address, hostname, failed, .. } = node;
        let config_epoch = epoch.0;
        let connected = !failed;
        NodeDescription {
            id,
            address,
            hostname,
            flags,
            primary,
            ping_sent,
            pong_received,
            config_epoch,
            connected,
            slots,
            migrating,
            importing,
        }
    }

    /// Whether most voters seem to be down. No primary on this side of the partition can then keep
    /// its lease.
    pub fn is_isolated(&self) -> bool {
        let voters = &self.view.map.voters.current;
        let known = voters.iter().filter_map(|voter| self.view.nodes.get(voter));
        known.filter(|node| !node.is_up).count() * 2 > voters.len()
    }

    /// Whether this store's shard has slots, and no working primary.
    pub fn lacks_primary(&self) -> bool {
        let shard = self.view.map.shard_of(self.me);
        shard.is_some_and(|(id, shard)| !shard.slots.is_empty() && self.view.has_failed(id))
    }

    /// The cluster counts as available once all slots have an owner. A failed shard stops no other
    /// one.
    pub fn info(&self) -> ClusterInfo {
        let nodes = self.nodes();
        let owners = || nodes.iter().filter(|node| !node.slots.is_empty());
        let slots_assigned = owners().map(|node| node.slots.len()).sum();
        let slots_fail = owners().filter(|node| !node.connected).map(|it| it.slots.len()).sum();
        let me = nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF));
        ClusterInfo {
            cluster_ok: slots_assigned == SLOTS,
            slots_assigned,
            slots_ok: slots_assigned - slots_fail,
            slots_pfail: 0,
            slots_fail,
            known_nodes: nodes.len(),
            size: owners().count(),
            current_epoch: nodes.iter().map(|node| node.config_epoch).max().unwrap_or(0),
            my_epoch: me.map_or(0, |node| node.config_epoch),
            sent: Vec::new(),
            received: Vec::new(),
        }
    }

    fn find(&self, id: StoreId) -> Result<NodeDescription, CommandError> {
        let unknown = || CommandError::Other(format!("ERR Unknown node {id}").into());
        self.nodes().into_iter().find(|node| node.id == id).ok_or_else(unknown)
    }

    pub fn replicas(&self, id: StoreId) -> Result<Vec<NodeDescription>, CommandError> {
        if self.find(id)?.primary.is_some() {
            return Err("ERR The specified node is not a master".into());
        }
        Ok(self.nodes().into_iter().filter(|node| node.primary == Some(id)).collect())
    }

    pub fn failure_reports(&self, id: StoreId) -> Result<usize, CommandError> {
        self.find(id)?;
        let led = self.led_shards().find(|(.., primary)| store_id(*primary) == id);
        Ok(led.and_then(|(shard, ..)| self.view.reports.get(&shard)).map_or(0, |it| it.len()))
    }
}

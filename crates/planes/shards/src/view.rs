//! Published state of the plane.

use crate::{
    HotSlot, Map, NodeStores, Refusal, Shard, ShardId, StoreName, StoreSet, map::is_majority,
};
use base::NodeId;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The caches of the cluster, as one node sees them. Immutable; replaced as a whole.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// The newest map that this node knows, from the log or from another node.
    pub map: Arc<Map>,
    /// The nodes that have announced stores, except those in [`Self::manual`].
    pub nodes: BTreeMap<NodeId, NodeView>,
    /// The nodes whose stores are in the mode `manual`, each with the name of its cache.
    pub manual: BTreeMap<NodeId, Arc<str>>,
    /// For each reported primary, the voters that report it.
    pub reports: BTreeMap<ShardId, BTreeSet<NodeId>>,
    /// The shards of this node that stay without a primary, each with the stores that it waits for.
    /// Without any, it waits for an operator to accept a loss.
    pub waiting: BTreeMap<ShardId, Vec<StoreName>>,
    /// The shards with a hot slot. Only voters know them.
    pub hot_slots: BTreeMap<ShardId, HotSlot>,
    /// True from the start of a node with stores until it can vote and its replicas are in sync.
    /// Stopping another node meanwhile can interrupt the cache.
    pub is_starting: bool,
    /// The shards of which this node has a complete copy: in sync, and on a working disk.
    pub copies: BTreeSet<ShardId>,
    /// The stores of this node that cannot use their files, in any mode, each with the reason.
    pub damaged: BTreeMap<u8, Arc<str>>,
}

/// A node with stores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    /// Its stores and their addresses.
    pub stores: NodeStores,
    /// Whether gossip considers it alive.
    pub is_up: bool,
    /// Whether it gives up its primaries, because it stops or lags.
    pub is_leaving: bool,
    /// Its stores that cannot keep keys, because their disks have failed or hang, because they do
    /// not run, or because they cannot reach their primaries to get in sync.
    pub unfit: StoreSet,
}

impl View {
    /// Whether a shard has no primary yet, or a majority of the voters reports it.
    #[must_use]
    pub fn has_failed(&self, shard: ShardId) -> bool {
        let is_reported = |reporters: &BTreeSet<NodeId>| {
            is_majority(&self.map.voters.current, |voter| reporters.contains(&voter))
        };
        self.map.shards.get(&shard).is_some_and(|shard| shard.primary.is_none())
            || self.reports.get(&shard).is_some_and(is_reported)
    }

    /// Checks that an operator may move slots between two shards.
    ///
    /// # Errors
    /// If either has no working primary, or the target is no safe place for the slots.
    pub fn check_move(&self, from: ShardId, to: ShardId) -> Result<(), Refusal> {
        let source = self.map.shards.get(&from).ok_or(Refusal::UnknownShard(from))?;
        let target = self.map.shards.get(&to).ok_or(Refusal::UnknownShard(to))?;
        if let Some(failed) = [from, to].into_iter().find(|id| self.has_failed(*id)) {
            return Err(Refusal::Failed(failed));
        }
        if self.map.goals.retiring.contains(&to) {
            return Err(Refusal::Retiring(to));
        }
        if !target.may_receive_from(source) {
            return Err(Refusal::Unreplicated(to));
        }
        Ok(())
    }

    /// Whether a store belongs to a shard that has never had a primary.
    #[must_use]
    pub fn awaits_first_primary(&self, store: StoreName) -> bool {
        self.map.shards.values().any(|it| it.primary.is_none() && it.stores.contains(&store))
    }

    /// Memory limit of a shard in bytes: that of its smallest store whose node has announced one.
    #[must_use]
    pub fn capacity(&self, shard: &Shard) -> u64 {
        shard.capacity(|node| Some(&self.nodes.get(&node)?.stores))
    }

    /// The only shard of the cache of `node`, if that cache is for clients without support for
    /// Redis Cluster.
    #[must_use]
    pub fn single_shard(&self, node: NodeId) -> Option<(ShardId, &Shard)> {
        let cache = &self.nodes.get(&node)?.stores.cache;
        let mut shards = self.map.shards_of(cache);
        shards.next().filter(|(_, it)| self.map.policy(it).is_single && shards.next().is_none())
    }

    /// Whether a store is available, and can keep the keys that it receives.
    #[must_use]
    pub fn is_fit(&self, store: StoreName) -> bool {
        self.is_available(store) && !self.nodes[&store.node].unfit.contains(store.number)
    }

    /// The first of the stores with the most memory.
    pub(crate) fn largest(&self, stores: impl Iterator<Item = StoreName>) -> Option<StoreName> {
        stores
            .min_by_key(|store| Reverse(self.nodes.get(&store.node).map(|it| it.stores.memory_mib)))
    }

    /// Whether a shard has a replica to which its primary could hand over.
    pub(crate) fn has_successor(&self, shard: &Shard) -> bool {
        shard.in_sync.iter().any(|store| self.is_fit(*store))
    }

    /// Whether the node of a store is up and does not stop.
    #[must_use]
    pub fn is_available(&self, store: StoreName) -> bool {
        self.nodes.get(&store.node).is_some_and(|node| node.is_up && !node.is_leaving)
    }
}

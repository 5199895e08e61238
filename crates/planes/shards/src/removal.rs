//! The removal of a cache whose nodes have all left the cluster.
//!
//! Only an operator can decide it, with [`crate::Request::RemoveCache`]. The planner cannot tell
//! such a cache from one whose nodes are about to return with new ids and their old files, as after
//! `trine cluster recover`. They need the lineages in the map to get their keys back (`rejoin.rs`).
//!
//! The asked node checks the members, because only gossip knows the cache of a node that has no
//! store in a shard. The entry then checks that no store has joined a shard since. A node that
//! returns in between has therefore either stopped the removal, or acknowledged no write.

use crate::{Command, Lineage, Map, Output, Reply, Shards, command::Rejection};
use base::{ConnectionId, LogIndex, NodeId, RequestId};
use std::{collections::BTreeSet, sync::Arc};

/// Reason why a cache was not removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemovalRefusal {
    /// The cache does not exist, or runs outside the map. Such a cache ends with its last node.
    NotInMap,
    /// A member has a store of the cache. It may be down.
    HasNodes,
    /// Gossip has no record of this member, so it may have a store of the cache.
    UnknownMember(NodeId),
    /// The cache has changed between the request and its entry.
    Changed,
}

impl Shards {
    /// Refuses the request, or proposes its entry, whose outcome is then the reply.
    pub(crate) fn request_removal(&mut self, to: ConnectionId, id: RequestId, cache: Arc<str>) {
        let output = match self.check_abandoned(&cache) {
            Ok(()) => {
                let command = Command::RemoveCache { cache, seen: self.map.version };
                Output::Propose { to, id, command }
            }
            Err(why) => Output::Reply { to, id, reply: Reply::Removal(Err(why)) },
        };
        self.outputs.push_back(output);
    }

    /// Fails if a member has or may have a store of the cache.
    fn check_abandoned(&self, cache: &Arc<str>) -> Result<(), RemovalRefusal> {
        if !self.map.caches.contains_key(cache) || self.members.has_standalone_cache {
            return Err(RemovalRefusal::NotInMap);
        }
        let is_member = |node: &NodeId| !self.members.removed.contains(node);
        let members = || self.peers.iter().filter(|(id, _)| is_member(id));
        let mut placed = self.map.shards_of(cache).flat_map(|(_, shard)| &shard.stores);
        let mut announced = members().flat_map(|(_, peer)| &peer.announcement.stores);
        if placed.any(|store| is_member(&store.node)) || announced.any(|it| it.cache == *cache) {
            return Err(RemovalRefusal::HasNodes);
        }
        match members().find(|(_, peer)| peer.generation.is_none()) {
            Some((id, _)) => Err(RemovalRefusal::UnknownMember(*id)),
            None => Ok(()),
        }
    }
}

impl Map {
    /// Applies [`Command::RemoveCache`].
    pub(crate) fn remove_abandoned(
        &mut self,
        index: LogIndex,
        cache: &str,
        seen: LogIndex,
    ) -> Result<(), Rejection> {
        if self.shards_of(cache).any(|(_, shard)| shard.version > seen) {
            return Err(Rejection::Outdated);
        }
        let lineages: BTreeSet<Lineage> = self.shards_of(cache).map(|(_, it)| it.lineage).collect();
        self.remove_cache(index, cache)?;
        self.losses.retain(|loss| !lineages.contains(&loss.lineage));
        Ok(())
    }

    /// Removes a cache with its shards, moves and goals.
    pub(crate) fn remove_cache(&mut self, index: LogIndex, cache: &str) -> Result<(), Rejection> {
        let Self { caches, shards, moves, goals, .. } = self;
        caches.remove(cache).ok_or(Rejection::Outdated)?;
        shards.retain(|_, shard| *shard.cache != *cache);
        moves.open.retain(|_, open| shards.contains_key(&open.to));
        moves.ended.retain(|ended| shards.contains_key(&ended.moved.to));
        goals.retiring.retain(|shard| shards.contains_key(shard));
        goals.resizing.remove(cache);
        goals.version = index;
        Ok(())
    }
}

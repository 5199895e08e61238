//! The removal of a cache whose nodes have all left the cluster.
//!
//! Only an operator can decide it, with [`crate::Request::AcceptLoss`]. The planner cannot tell
//! such a cache from one whose nodes are about to return with new ids and their old files, as after
//! `trine cluster recover`. They need the lineages in the map to get their keys back (`rejoin.rs`).

use crate::{Command, Lineage, Map, Shards, command::Rejection, shards::Peer};
use base::LogIndex;
use std::{collections::BTreeSet, sync::Arc};

impl Shards {
    /// The entry that removes a cache, unless a member has or may have a store of it.
    pub(crate) fn removal_of(&self, cache: &Arc<str>) -> Option<Command> {
        let mut placed = self.map.shards_of(cache).flat_map(|(_, shard)| &shard.stores);
        let may_run_it = |peer: &Peer| {
            peer.generation.is_none()
                || peer.announcement.stores.as_ref().is_some_and(|stores| stores.cache == *cache)
        };
        let mut members = self.peers.iter().filter(|(id, _)| !self.members.removed.contains(id));
        let is_abandoned = placed.all(|store| self.members.removed.contains(&store.node))
            && !members.any(|(_, peer)| may_run_it(peer));
        is_abandoned.then(|| Command::RemoveCache { cache: cache.clone(), seen: self.map.version })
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

//! Refuses cache settings that would hide keys, or start a second cache beside the one that has
//! them.
//!
//! A node checks once, when it has caught up: an older state could refuse it for good. Until then
//! it does not record its mode in the log, and the planner does not act on its announcement. So a
//! refusal changes nothing.
//!
//! An operator who wants to give keys up moves their files away.
//! `docs/operate/cache/README.md#change-the-caches-mode` lists all changes.

use crate::{Halt, Settings, planes::Planes};
use base::NodeId;
use shards::{Map, NodeStores, SLOTS, Shard};

/// The settings that decide which keys this node serves.
#[derive(Debug)]
pub(crate) struct CacheSettings {
    mode: Mode,
    /// See [`Settings::has_cache_writes`].
    has_writes: bool,
}

#[derive(Debug)]
enum Mode {
    Off,
    /// `single` without replicas.
    Standalone,
    /// `manual`, with stores that the map cannot adopt.
    Unannounced,
    Announced(NodeStores),
}

impl CacheSettings {
    pub(crate) fn of(settings: &Settings) -> Self {
        let mode = match &settings.shards.stores {
            Some(stores) => Mode::Announced(stores.clone()),
            None if settings.cluster.stores => Mode::Unannounced,
            None if settings.cluster.cache => Mode::Standalone,
            None => Mode::Off,
        };
        Self { mode, has_writes: settings.has_cache_writes }
    }

    /// The reason why the node must not run with these settings.
    fn conflict(&self, cluster: &membership::View, map: &Map) -> Option<String> {
        match &self.mode {
            Mode::Announced(stores) => self
                .second_cache(stores, cluster)
                .or_else(|| renamed_cache(stores, cluster, map))
                .or_else(|| dropped_store(stores, cluster.me.node, map)),
            Mode::Standalone if self.has_writes => partial_cache(cluster, map),
            Mode::Off if self.has_writes => last_copy(cluster, map),
            Mode::Off | Mode::Standalone | Mode::Unannounced => None,
        }
    }

    /// The mode `manual` keeps the keys that it finds, and serves no others until an operator
    /// assigns slots.
    fn second_cache(&self, stores: &NodeStores, cluster: &membership::View) -> Option<String> {
        let owner = cluster.cache.filter(|_| !stores.has_bus)?;
        let name = cluster.names.of(owner);
        (owner != cluster.me.node || self.has_writes).then(|| format!("{name} has the keys of a `single` cache without replicas, and a cache with replicas or shards would start without them. \
                 To switch, take a backup, change {name} first with its directory `cache` moved away, and restore the keys at the end"))
    }

    /// # Errors
    /// If the node must stop, because of its cache settings.
    pub(crate) fn check(&self, planes: &Planes) -> Result<(), Halt> {
        let cluster = planes.membership.view_from_scratch();
        let map = planes.shards.view_from_scratch().map;
        match self.conflict(&cluster, &map) {
            Some(conflict) => Err(Halt::permanent(format!(
                "the cache settings would hide keys: {conflict}. Nothing was changed: start the node with its former settings, \
                 and see \"Change the cache's mode\" in the manual"
            ))),
            None => Ok(()),
        }
    }
}

/// The shards with a store on `node`, each with the number of that store.
fn shards_on(node: NodeId, map: &Map) -> impl Iterator<Item = (u8, &Shard)> {
    map.shards.values().filter_map(move |shard| {
        Some((shard.stores.iter().find(|store| store.node == node)?.number, &**shard))
    })
}

fn renamed_cache(stores: &NodeStores, cluster: &membership::View, map: &Map) -> Option<String> {
    let me = cluster.me.node;
    let former = match shards_on(me, map).next() {
        Some((_, shard)) => &shard.cache,
        // A node with only spares would form a new, empty cache at its old address.
        None if !stores.has_bus
            && cluster.with_stores.contains(&me)
            && !map.caches.contains_key(&stores.cache) =>
        {
            map.caches.keys().next()?
        }
        None => return None,
    };
    (*former != stores.cache).then(|| format!("the keys belong to the cache `{former}`, and a cache cannot be renamed to `{}`. To give this node to another cache, \
             run `trine cache drain`, and start it once without a cache", stores.cache))
}

fn dropped_store(stores: &NodeStores, me: NodeId, map: &Map) -> Option<String> {
    let (number, _) = shards_on(me, map)
        .find(|(number, shard)| stores.port(*number).is_none() && !shard.slots.is_empty())?;
    Some(format!(
        "store {number} holds a shard, and would no longer run. To run fewer stores, use `trine cache drain` first"
    ))
}

fn partial_cache(cluster: &membership::View, map: &Map) -> Option<String> {
    let me = cluster.me.node;
    let is_partial = |(number, shard): (u8, &Shard)| {
        number == 1 && shard.primary.is_some() && shard.slots_len() < SLOTS.into()
    };
    (cluster.cache != Some(me) && shards_on(me, map).any(is_partial)).then(|| "this node has only one shard of the cache, which `single` without replicas would serve as the whole. To switch, take a backup, \
         move the directories `cache*` away, and restore the keys at the end".to_owned())
}

/// The cache of the last node can be turned off: nobody serves wrong keys, and they return with the
/// setting.
fn last_copy(cluster: &membership::View, map: &Map) -> Option<String> {
    let me = cluster.me.node;
    let is_last = |(_, shard): (u8, &Shard)| {
        !shard.slots.is_empty()
            && shard.in_sync.is_empty()
            && shard.primary.is_some_and(|primary| primary.store.node == me)
    };
    let is_needed = match cluster.cache {
        Some(owner) => owner == me && cluster.members.len() > 1,
        None => {
            cluster.with_stores.iter().any(|node| *node != me) && shards_on(me, map).any(is_last)
        }
    };
    is_needed.then(|| "the cache is turned off, but this node has the only copy of some keys. To give them up, move the directories `cache*` away".to_owned())
}

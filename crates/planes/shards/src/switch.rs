//! A *switch* changes who assigns the slots of a running cache: the cluster bus (`manual`) or the
//! map (`auto`).
//!
//! It is a two-phase commit, with the consensus log as its record:
//!
//! 1. An entry opens the switch, and names all stores of the cache.
//! 2. Each store stops acknowledging writes, makes its keys durable, and sends its [`Consent`] or a
//!    [`Veto`] to the leader. A store with a running bus first seals it, which lasts beyond a
//!    restart.
//! 3. If all have consented, and their slots add up, one entry adopts or releases the cache. Any
//!    other entry cancels the switch.
//!
//! A store resumes only when it has seen one of these entries. So the leases of bus and map never
//! overlap, and no write is lost.

mod coordinator;

pub(crate) use coordinator::Poll;

use crate::{
    Map, Policy, Position, Ranges, Shard, StoreName, command::Rejection, map::are_ranges,
    map::slot_set,
};
use base::LogIndex;
use serde::{Deserialize, Serialize};
use slots::{NodeAddress, NodeDescription, NodeFlags, NodesFile, SlotSet, StoreId};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
};

/// Who assigns the slots of a cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// The map does not have the cache.
    Manual,
    /// A switch to `Auto` is open.
    Adopting,
    /// The map has the cache.
    Auto,
    /// A switch to `Manual` is open.
    Releasing,
}

/// The switches of all caches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Switches {
    /// The newest one. No other can be open.
    pub last: Option<Switch>,
    /// For each cache that the map has given up, the Redis Cluster with which its buses begin.
    pub released: BTreeMap<Arc<str>, Released>,
}

/// One attempt to change the mode of a cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Switch {
    /// Log index of the entry that has opened it.
    pub id: LogIndex,
    /// Name of the cache.
    pub cache: Arc<str>,
    /// True on the way to `auto`.
    pub is_adoption: bool,
    /// The stores that must consent.
    pub stores: BTreeSet<StoreName>,
    /// `None` while it is open.
    pub outcome: Option<Result<(), Cancellation>>,
}

/// Why a switch has changed nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cancellation {
    /// The store that the reason is about, if there is one.
    pub store: Option<StoreName>,
    /// The reason.
    pub veto: Veto,
}

/// A reason against a switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Veto {
    #[error("it has not consented in time: it is down, busy or loading, or its disk has failed")]
    Silent,
    #[error("it has just restarted")]
    Restarted,
    #[error(
        "its Redis Cluster has {members} members, and the nodes run {stores} stores: all stores must be members, and no other server"
    )]
    OtherMembers { members: u32, stores: u32 },
    #[error("it considers the Redis Cluster down, or a member failing: see `trine cache slots`")]
    Unhealthy,
    #[error("it is migrating or importing a slot: finish that with `redis-cli --cluster fix`")]
    Migrating,
    #[error("it has {0} replicas, and the planner would remove some: set --cache-replicas {0}")]
    MoreReplicas(u32),
    #[error(
        "it has no valid login for a primary: set --cache-primary-user to a user who may read `cache/*`, and put its password into --cache-primary-password-file"
    )]
    NoLogin,
    #[error("its bus would refuse {0}: add the addresses of all nodes to `bus_allow` in [cache]")]
    NotAllowed(IpAddr),
    #[error("the primaries do not have each slot exactly once, probably because of a failover")]
    Disagreement,
    #[error("the map has changed meanwhile, or has no room for these shards")]
    MapChanged,
}

/// The promise of a store to acknowledge no write until the switch has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consent {
    /// Its bus, and the slots that it leads.
    pub member: BusMember,
    /// Its keys are durable up to here.
    pub position: Option<Position>,
}

/// A store as a member of a Redis Cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BusMember {
    /// Id of its bus.
    pub id: [u8; 20],
    /// Its announced address.
    pub ip: Option<IpAddr>,
    /// Its announced ports, for clients and of the bus.
    pub ports: (u16, u16),
    /// Host name for clients. May be empty.
    pub hostname: String,
    /// Id of its primary, if it is a replica.
    pub primary: Option<[u8; 20]>,
    /// Empty unless it is a primary.
    pub slots: Ranges,
}

/// The end of a switch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    /// The map takes the cache.
    Adopt(Policy, Vec<AdoptedShard>),
    /// The buses take the cache.
    Release(Vec<BusMember>),
    /// The mode stays.
    Cancel(Cancellation),
}

/// A primary of a Redis Cluster, with its replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdoptedShard {
    /// The slots of the primary.
    pub slots: Ranges,
    /// The primary comes first.
    pub stores: Vec<StoreName>,
    /// The final position of the primary. Only a store that has it can win the first election.
    pub floor: Position,
}

/// The layout of a cache at its release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Released {
    /// Log index of the release.
    pub index: LogIndex,
    members: Vec<BusMember>,
}

impl Released {
    /// The nodes file for the bus with this id. `None` if it is no member.
    #[must_use]
    pub fn nodes_file(&self, me: StoreId) -> Option<NodesFile> {
        let describe = |(member, config_epoch): (&BusMember, u64)| {
            let BusMember { id, ip, ports: (port, bus_port), primary, .. } = *member;
            let id = StoreId::from_bytes(id);
            let primary = primary.map(StoreId::from_bytes);
            let mut flags = primary.map_or(NodeFlags::PRIMARY, |_| NodeFlags::REPLICA);
            flags.set(NodeFlags::MYSELF, id == me);
            NodeDescription {
                id,
                address: NodeAddress { ip, port, plain_port: 0, bus_port },
                hostname: member.hostname.clone(),
                flags,
                primary,
                ping_sent: 0,
                pong_received: 0,
                config_epoch,
                connected: true,
                slots: slot_set(&member.slots),
                migrating: BTreeMap::new(),
                importing: BTreeMap::new(),
            }
        };
        let nodes: Vec<_> = self.members.iter().zip(1..).map(describe).collect();
        let trusted = nodes.iter().map(|node| node.id).collect();
        // The parser checks that the file has `me`, and that its lines fit together.
        let text = NodesFile { nodes, trusted, ..NodesFile::default() }.to_string();
        NodesFile::parse(text.as_bytes()).ok()
    }
}

/// Whether these owners have each slot exactly once.
fn is_partition<'a>(mut owners: impl Iterator<Item = &'a Ranges>) -> bool {
    let add = |seen: SlotSet, ranges: &Ranges| {
        let slots = are_ranges(ranges).then(|| slot_set(ranges))?;
        (&seen & &slots).is_empty().then(|| &seen | &slots)
    };
    owners.try_fold(SlotSet::default(), add) == Some(SlotSet::all())
}

impl Switches {
    /// The switch that is open.
    #[must_use]
    pub fn open(&self) -> Option<&Switch> {
        self.last.as_ref().filter(|switch| switch.outcome.is_none())
    }

    /// Ends the open switch, unless the entry at `index` has just opened it.
    pub(crate) fn end(&mut self, index: LogIndex, outcome: Result<(), Cancellation>) {
        if let Some(switch) = self.last.as_mut().filter(|switch| switch.id != index) {
            switch.outcome.get_or_insert(outcome);
        }
    }

    pub(crate) fn is_valid(&self) -> bool {
        self.released.values().all(|it| is_partition(it.members.iter().map(|it| &it.slots)))
    }
}

impl From<Veto> for Cancellation {
    fn from(veto: Veto) -> Self {
        Self { store: None, veto }
    }
}

impl Map {
    /// The mode of a cache whose stores have buses.
    #[must_use]
    pub fn mode(&self, cache: &str) -> Mode {
        let is_switching = self.switches.open().is_some_and(|switch| *switch.cache == *cache);
        match (self.caches.contains_key(cache), is_switching) {
            (false, false) => Mode::Manual,
            (false, true) => Mode::Adopting,
            (true, false) => Mode::Auto,
            (true, true) => Mode::Releasing,
        }
    }

    pub(crate) fn begin_switch(
        &mut self,
        id: LogIndex,
        cache: Arc<str>,
        stores: BTreeSet<StoreName>,
    ) {
        let is_adoption = !self.caches.contains_key(&cache);
        self.switches.last = Some(Switch { id, cache, is_adoption, stores, outcome: None });
    }

    pub(crate) fn end_switch(
        &mut self,
        index: LogIndex,
        id: LogIndex,
        decision: Decision,
    ) -> Result<(), Rejection> {
        let open = self.switches.open().filter(|switch| switch.id == id);
        let cache = open.ok_or(Rejection::Outdated)?.cache.clone();
        let outcome = match decision {
            Decision::Adopt(policy, shards) => {
                self.adopt(index, cache, policy, shards).map_err(Into::into)
            }
            Decision::Release(members) => {
                self.release(cache, Released { index, members }).map_err(Into::into)
            }
            Decision::Cancel(cancellation) => Err(cancellation),
        };
        self.switches.end(index, outcome);
        Ok(())
    }

    fn adopt(
        &mut self,
        index: LogIndex,
        cache: Arc<str>,
        policy: Policy,
        shards: Vec<AdoptedShard>,
    ) -> Result<(), Veto> {
        if !is_partition(shards.iter().map(|shard| &shard.slots)) {
            return Err(Veto::Disagreement);
        }
        let shard = |AdoptedShard { slots, stores, floor }| Shard {
            in_sync: stores.iter().copied().collect(),
            floor: Some(floor),
            ..Shard::new(index, cache.clone(), floor.lineage, slots, stores)
        };
        self.create(&cache, policy, shards.into_iter().map(shard)).map_err(|_| Veto::MapChanged)
    }

    fn release(&mut self, cache: Arc<str>, released: Released) -> Result<(), Veto> {
        if !is_partition(released.members.iter().map(|member| &member.slots)) {
            return Err(Veto::Disagreement);
        }
        self.remove_cache(released.index, &cache).map_err(|_| Veto::MapChanged)?;
        self.switches.released.insert(cache, released);
        Ok(())
    }
}

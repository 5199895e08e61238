//! State that a store keeps as a member of a cluster.

use super::{
    ClusterBus, ClusterView,
    manual::{ManualMember, refuse},
    shard::ShardMember,
    switch::Switcher,
    topology::store_id,
};
use crate::{replication::Replication, role::RoleState};
use base::Instant;
use keyspace::{ClientId, CommandError, EvictionPolicy, KeyLocation, command::Command};
use shards::{Run, StoreName};
use slots::{Bus, ClusterInfo, NodeDescription, Shard, ShardNode, SlotMap, SlotSet, StoreId};
use std::{mem, sync::Arc};

/// Form in which redirects and `CLUSTER SLOTS` give the address of a store. The variants are the
/// values of Redis's setting `cluster-preferred-endpoint-type`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PreferredEndpoint {
    /// By IP address.
    #[default]
    Ip,
    /// By host name.
    Hostname,
    /// No host is given: clients reuse the host through which they reached this store.
    Unknown,
}

impl PreferredEndpoint {
    /// Value of `cluster-preferred-endpoint-type`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Ip => "ip",
            Self::Hostname => "hostname",
            Self::Unknown => "unknown-endpoint",
        }
    }

    /// Host that clients use to connect to `node`. `None` for `Unknown`, which gives clients no
    /// host.
    pub(crate) fn host(self, node: &ShardNode) -> Option<String> {
        match self {
            Self::Ip => Some(ip(node)),
            Self::Hostname if node.hostname.is_empty() => Some("?".to_owned()),
            Self::Hostname => Some(node.hostname.clone()),
            Self::Unknown => None,
        }
    }
}

/// IP address of a store, or an empty text if it is unknown.
pub(crate) fn ip(node: &ShardNode) -> String {
    node.address.ip.map_or_else(String::new, |ip| ip.to_string())
}

/// The kind of cluster that a store belongs to.
#[derive(Clone)]
pub enum Membership {
    /// The mode `manual`: a Redis Cluster with this bus. The store has this name if the map adopts
    /// it.
    Bus(Arc<ClusterBus>, StoreName),
    /// The mode `auto`, in which the store has this name.
    Shards(StoreName),
    /// The mode `single` with replicas. The map can later give the cache more shards.
    Single(StoreName),
}

/// The source of slot map, lease and role.
pub(super) enum Authority {
    Bus(Box<ManualMember>),
    Node(Box<ShardMember>),
}

/// The store as a member of a cluster.
pub(crate) struct Member {
    pub(super) authority: Authority,
    /// `None` without a bus.
    pub(super) switcher: Option<Box<Switcher>>,
    pub(super) view: Arc<ClusterView>,
    pub(super) endpoint: PreferredEndpoint,
    /// Whether clients see a standalone server, in the mode `single` with replicas.
    pub(super) is_standalone: bool,
    /// Whether the map gives its cache `shards::Acks::Durable`.
    pub(super) is_linearizable: bool,
    /// The configured eviction policy, while a linearizable cache overrides it.
    pub(super) suspended_eviction: Option<EvictionPolicy>,
    pub(super) writers: Writers,
}

/// Clients whose replies in this turn confirm a write. These replies are sent only if the write
/// lease is still valid at the end of the turn. In a linearizable cache, this includes every reply
/// that shows a key.
#[derive(Default)]
pub(super) struct Writers(Vec<ClientId>);

impl Writers {
    pub fn add(&mut self, client: ClientId) {
        if self.0.last() != Some(&client) {
            self.0.push(client);
        }
    }

    /// Ends the turn. A script that is still running replies in a later one, so its client also
    /// stays if it has written.
    pub fn take(&mut self, script_client: Option<ClientId>) -> Vec<ClientId> {
        let writers = mem::take(&mut self.0);
        self.0.extend(script_client.filter(|client| writers.contains(client)));
        writers
    }
}

impl Member {
    pub(super) fn new(membership: Membership, endpoint: PreferredEndpoint, run: Run) -> Self {
        let is_standalone = matches!(membership, Membership::Single(_));
        let (name, switcher) = match membership {
            Membership::Bus(bus, name) => (name, Some(Box::new(Switcher::new(bus, name, run)))),
            Membership::Shards(name) | Membership::Single(name) => (name, None),
        };
        let (view, authority) = match switcher.as_deref().and_then(Switcher::open_bus) {
            Some(bus) => (bus.view(), Authority::Bus(Box::new(ManualMember::new(bus.clone())))),
            None => {
                let shard = ShardMember::new(name, run);
                let view = ClusterView::of_map(shard.topology.slot_map(false), 0);
                (view, Authority::Node(Box::new(shard)))
            }
        };
        Self {
            authority,
            switcher,
            view,
            endpoint,
            is_standalone,
            is_linearizable: false,
            suspended_eviction: None,
            writers: Writers::default(),
        }
    }

    pub fn map(&self) -> &SlotMap {
        &self.view.map
    }

    pub fn endpoint(&self) -> PreferredEndpoint {
        self.endpoint
    }

    /// The cluster bus, while it decides.
    pub fn bus(&self) -> Option<&ClusterBus> {
        self.manual().map(ManualMember::bus)
    }

    /// The state of the mode `manual`.
    pub(super) fn manual(&self) -> Option<&ManualMember> {
        match &self.authority {
            Authority::Bus(manual) => Some(manual),
            Authority::Node(_) => None,
        }
    }

    /// The slots that no client may use, because their owner is about to change.
    pub(super) fn paused_slots(&self) -> Option<&SlotSet> {
        self.shard()?.moves.paused_slots()
    }

    /// The state of the mode `auto`.
    pub(super) fn shard(&self) -> Option<&ShardMember> {
        match &self.authority {
            Authority::Bus(_) => None,
            Authority::Node(shard) => Some(shard),
        }
    }

    pub(super) fn shard_mut(&mut self) -> Option<&mut ShardMember> {
        match &mut self.authority {
            Authority::Bus(_) => None,
            Authority::Node(shard) => Some(shard),
        }
    }

    /// Host of a store for the clients of Sentinel, which always need one.
    pub fn sentinel_host(&self, node: &ShardNode) -> String {
        self.endpoint.host(node).unwrap_or_else(|| ip(node))
    }

    /// Whether the owner of this slot is about to change.
    pub fn is_paused(&self, slot: u16) -> bool {
        self.paused_slots().is_some_and(|slots| slots.contains(slot))
    }

    /// Content of `CLUSTER NODES`.
    pub fn nodes(&self) -> Vec<NodeDescription> {
        match &self.authority {
            Authority::Bus(manual) => manual.bus().read(Bus::nodes),
            Authority::Node(shard) => shard.topology.nodes(),
        }
    }

    /// Content of `CLUSTER SHARDS`.
    pub fn shards(&self, replication: &Replication) -> Vec<Shard> {
        match &self.authority {
            Authority::Bus(manual) => manual.bus().read(Bus::shards),
            Authority::Node(shard) => {
                let mut shards = shard.topology.shards();
                // A store knows only its own offset, and those that its replicas have confirmed.
                let own = (shard.topology.me, replication.offset());
                for (store, offset) in replication.store_offsets().chain([own]) {
                    let nodes = shards.iter_mut().flat_map(|shard| &mut shard.nodes);
                    nodes
                        .filter(|node| node.id == store_id(store))
                        .for_each(|node| node.offset = offset);
                }
                shards
            }
        }
    }

    /// Content of `CLUSTER REPLICAS`.
    pub fn replicas(&self, id: StoreId) -> Result<Vec<NodeDescription>, CommandError> {
        match &self.authority {
            Authority::Bus(manual) => manual.bus().read(|bus| bus.replicas(id)).map_err(refuse),
            Authority::Node(shard) => shard.topology.replicas(id),
        }
    }

    /// Content of `CLUSTER COUNT-FAILURE-REPORTS`.
    pub fn failure_reports(&self, id: StoreId) -> Result<usize, CommandError> {
        match &self.authority {
            Authority::Bus(manual) => {
                manual.bus().read(|bus| bus.count_failure_reports(id)).map_err(refuse)
            }
            Authority::Node(shard) => shard.topology.failure_reports(id),
        }
    }

    /// Content of `CLUSTER MYSHARDID`. Version 1 of the bus has no ids of shards, so there it is
    /// the id of the primary.
    pub fn shard_id(&self) -> String {
        match self.shard().and_then(ShardMember::shard) {
            Some((_, shard)) => format!("{:040x}", shard.lineage),
            None => self.map().primary.unwrap_or(self.map().me).to_string(),
        }
    }

    /// Content of `CLUSTER INFO`.
    pub fn info(&self) -> ClusterInfo {
        match &self.authority {
            Authority::Bus(manual) => {
                let mut info = manual.bus().read(Bus::info);
                // The bus is ahead of the store while it saves the nodes file.
                info.cluster_ok &= self.view.map.cluster_ok;
                info
            }
            Authority::Node(shard) => {
                let mut info = shard.topology.info();
                info.cluster_ok &= !self.has_lost_lease() && !shard.topology.is_isolated();
                info
            }
        }
    }

    /// Whether the keys of this store's shard are unavailable, as far as the store knows.
    pub fn is_down(&self) -> bool {
        match &self.authority {
            Authority::Bus(_) => !self.view.map.cluster_ok,
            Authority::Node(shard) => {
                self.has_lost_lease()
                    || shard.topology.is_isolated()
                    || shard.topology.lacks_primary()
            }
        }
    }

    /// Whether a read of an own slot is allowed. With a bus, as in Redis, it always is.
    pub fn may_read(&self, now: Instant) -> bool {
        self.shard().is_none() || self.view.has_lease(now)
    }

    /// Fast check whether this store can run a command. It succeeds if the command has one key, and
    /// this store serves the key's slot. A write also needs a valid write lease. If the result is
    /// false, the caller does the full check.
    pub fn admit_fast(
        &mut self,
        client: ClientId,
        command: &Command,
        at: KeyLocation,
        role: &RoleState,
        now: Instant,
    ) -> bool {
        command.has_one_key
            && self.view.map.serves(at.slot)
            && !self.is_paused(at.slot)
            && if command.is_write {
                !role.lacks_replica() && self.begin_write(client, now)
            } else {
                self.may_read(now) && (!self.is_linearizable || self.begin_read(client, role))
            }
    }

    /// Whether the slot of a sharded channel belongs to this store or to its primary. If so,
    /// subscriptions to the channel can continue on this store.
    pub fn serves_channel(&self, channel: &[u8]) -> bool {
        let map = &self.view.map;
        let owner = map.owner(slots::slot(channel)).map(|owner| owner.primary.id);
        owner.is_some() && (owner == Some(map.me) || owner == map.primary)
    }

    /// Returns whether the write lease is valid. If it is, records `client` as a writer of this
    /// turn.
    pub fn begin_write(&mut self, client: ClientId, now: Instant) -> bool {
        let has_lease = self.view.has_lease(now);
        if has_lease {
            self.writers.add(client);
        }
        has_lease
    }

    /// Whether a reply of this turn confirms a write or a `CLUSTER` command.
    pub fn has_unconfirmed(&self) -> bool {
        !self.writers.0.is_empty() || self.manual().is_some_and(ManualMember::has_commanders)
    }
}

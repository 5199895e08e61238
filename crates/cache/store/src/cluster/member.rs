//! State that a store keeps as a member of a cluster.

use super::{ClusterBus, ClusterView, moves::SlotPause, shard::ShardMember, switch::Switcher};
use crate::{Store, state::StoreState};
use base::{Instant, Now};
use keyspace::{ClientId, CommandError, EvictionPolicy, KeyLocation, command::Command};
use shards::StoreName;
use slots::{Bus, ClusterInfo, Keys, NodeDescription, SLOTS, Shard, ShardNode, SlotSet};
use std::sync::Arc;

/// Form in which redirects and `CLUSTER SLOTS` give the address of a store. The variants are the values of Redis's
/// setting `cluster-preferred-endpoint-type`.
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

    /// Host that clients use to connect to `node`. `None` for `Unknown`, which gives clients no host.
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
    /// The mode `manual`: a Redis Cluster with this bus. The store has this name if the map adopts it.
    Bus(Arc<ClusterBus>, StoreName),
    /// The mode `auto`, in which the store has this name.
    Shards(StoreName),
    /// The mode `single` with replicas. The map can later give the cache more shards.
    Single(StoreName),
}

/// The source of slot map, lease and role.
pub(crate) enum Authority {
    Bus(Arc<ClusterBus>),
    Node(Box<ShardMember>),
}

/// Answer to commands that need a cluster bus.
const NO_BUS: &str = "ERR Trine assigns the slots and roles of this cache itself: see `trine cache plan` and `trine cache failover`";

/// The store as a member of a cluster.
pub(crate) struct Member {
    pub authority: Authority,
    /// `None` without a bus.
    pub switcher: Option<Box<Switcher>>,
    pub view: Arc<ClusterView>,
    pub endpoint: PreferredEndpoint,
    /// Whether clients see a standalone server, in the mode `single` with replicas.
    pub is_standalone: bool,
    /// Whether the map gives its cache `shards::Acks::Durable`.
    pub is_linearizable: bool,
    /// The configured eviction policy, while a linearizable cache overrides it.
    pub suspended_eviction: Option<EvictionPolicy>,
    /// Sequence number of the last `CLUSTER` command that has run on the bus.
    pub last_command: u64,
    /// Number of `CLUSTER` commands whose changes are durable.
    pub commands_done: u64,
    /// Clients that have run a `CLUSTER` command on the bus in this turn.
    commanders: Vec<ClientId>,
    /// Id of the primary that this store must replicate, as last reported by the cluster bus.
    pub primary: Option<slots::StoreId>,
    /// Slots that this store has lost. Their keys must be deleted.
    pub lost_slots: SlotSet,
    /// The slots that no client may use, because their owner is about to change.
    pub paused: Option<Box<SlotPause>>,
    /// Clients whose replies in this turn confirm a write. These replies are sent only if the write lease is still valid.
    /// In a linearizable cache, this includes every reply that shows a key.
    writers: Vec<ClientId>,
}

impl Member {
    /// The cluster bus. In the mode `auto` there is none, and the result is the error for the client.
    pub fn bus(&self) -> Result<&Arc<ClusterBus>, CommandError> {
        match &self.authority {
            Authority::Bus(bus) => Ok(bus),
            Authority::Node(_) => Err(NO_BUS.into()),
        }
    }

    /// The state of the mode `auto`.
    pub fn shard(&self) -> Option<&ShardMember> {
        match &self.authority {
            Authority::Bus(_) => None,
            Authority::Node(shard) => Some(shard),
        }
    }

    pub fn shard_mut(&mut self) -> Option<&mut ShardMember> {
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
        self.paused.as_ref().is_some_and(|pause| pause.slots.contains(slot))
    }

    /// Content of `CLUSTER NODES`.
    pub fn nodes(&self) -> Vec<NodeDescription> {
        match &self.authority {
            Authority::Bus(bus) => bus.read(Bus::nodes),
            Authority::Node(shard) => shard.topology.nodes(),
        }
    }

    /// Content of `CLUSTER SHARDS`.
    pub fn shards(&self) -> Vec<Shard> {
        match &self.authority {
            Authority::Bus(bus) => bus.read(Bus::shards),
            Authority::Node(shard) => shard.topology.shards(),
        }
    }

    /// Content of `CLUSTER INFO`.
    pub fn info(&self) -> ClusterInfo {
        match &self.authority {
            Authority::Bus(bus) => bus.read(Bus::info),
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

    /// Whether writes need a replica, and there is none.
    pub fn lacks_replica(&self) -> bool {
        self.shard().is_some_and(ShardMember::lacks_replica)
    }

    /// Fast check whether this store can run a command. It succeeds if the command has one key, and this store serves the
    /// key's slot. A write also needs a valid write lease. If the result is false, the caller does the full check.
    pub fn serves(
        &mut self,
        client: ClientId,
        command: &Command,
        at: KeyLocation,
        now: Instant,
    ) -> bool {
        command.has_one_key
            && self.view.map.serves(at.slot)
            && !self.is_paused(at.slot)
            && if command.is_write {
                !self.lacks_replica() && self.begin_write(client, now)
            } else {
                self.may_read(now) && (!self.is_linearizable || self.begin_read(client))
            }
    }

    /// Whether the slot of a sharded channel belongs to this store or to its primary. If so, subscriptions to the channel
    /// can continue on this store.
    pub fn serves_channel(&self, channel: &[u8]) -> bool {
        let map = &self.view.map;
        let owner = map.owner(slots::slot(channel)).map(|owner| owner.primary.id);
        owner.is_some() && (owner == Some(map.me) || owner == map.primary)
    }

    /// Runs a `CLUSTER` command that changes the cluster.
    pub fn run(
        &mut self,
        client: ClientId,
        now: Now,
        command: slots::Command,
        keys: Keys,
    ) -> Result<bool, CommandError> {
        let bus = self.bus()?.clone();
        let (result, number) = bus.run(now, command, keys);
        self.last_command = number;
        self.commanders.push(client);
        self.view = bus.view();
        result.map_err(|error| CommandError::Other(format!("ERR {error}").into()))
    }

    /// Lost slots whose keys must be deleted. Always empty on a replica, because replication replaces all its keys anyway.
    pub fn foreign_slots(&self) -> SlotSet {
        if self.view.map.primary.is_some() || self.lost_slots.is_empty() {
            return SlotSet::default();
        }
        self.lost_slots.clone()
    }

    /// Marks slots as lost, so that their keys are deleted. A slot that the store owns again or is importing is not marked,
    /// because it contains new keys.
    pub fn lose_slots(&mut self, slots: &SlotSet) {
        let lost = slots - &self.served(slots);
        self.lost_slots = &self.lost_slots | &lost;
    }

    /// The subset of `slots` that this store owns or imports.
    fn served(&self, slots: &SlotSet) -> SlotSet {
        let map = &self.view.map;
        slots.iter().filter(|slot| map.is_mine(*slot) || map.importing.contains(*slot)).collect()
    }

    /// Returns whether the write lease is valid. If it is, records `client` as a writer of this turn.
    pub fn begin_write(&mut self, client: ClientId, now: Instant) -> bool {
        let has_lease = self.view.has_lease(now);
        if has_lease {
            self.add_writer(client);
        }
        has_lease
    }

    /// Whether a reply of this turn confirms a write or a `CLUSTER` command.
    pub fn has_unconfirmed(&self) -> bool {
        !self.writers.is_empty() || !self.commanders.is_empty()
    }

    /// Records that a reply to `client` in this turn confirms a write. The reply is sent only if the write lease is
    /// still valid at the end of the turn.
    pub fn add_writer(&mut self, client: ClientId) {
        if self.writers.last() != Some(&client) {
            self.writers.push(client);
        }
    }
}

impl StoreState {
    /// Deletes the remaining old keys of each slot that the store has lost and now owns or imports
    /// again. Otherwise, clients could read keys from before the loss.
    pub fn clear_regained_slots(&mut self) {
        let Some(member) = &mut self.cluster else { return };
        let regained = member.served(&member.lost_slots);
        member.lost_slots = &member.lost_slots - &regained;
        for slot in regained.iter() {
            self.delete_keys(slot, usize::MAX);
        }
    }

    /// Tells the cluster bus which slots contain keys. Called after the store has loaded its files, because the files may contain
    /// keys of slots that the store does not own.
    pub fn adopt_slots(&self) {
        let Some(bus) = self.bus() else { return };
        let slots = (0..SLOTS as u16).filter(|slot| self.keyspace.slot_len(*slot) > 0).collect();
        let now = self.now;
        bus.change(|bus| bus.adopt_keys(now, &slots));
    }

    /// The cluster bus, if the store has one.
    pub fn bus(&self) -> Option<&Arc<ClusterBus>> {
        self.cluster.as_ref()?.bus().ok()
    }
}

/// Functions for a store in a cluster.
impl Store {
    /// Makes the store a member of a cluster.
    pub fn join_cluster(&mut self, membership: Membership, endpoint: PreferredEndpoint) {
        let is_standalone = matches!(membership, Membership::Single(_));
        let (name, switcher) = match membership {
            Membership::Bus(bus, name) => (name, Some(Box::new(Switcher::new(bus, name)))),
            Membership::Shards(name) | Membership::Single(name) => (name, None),
        };
        let (view, authority) = match switcher.as_deref().and_then(Switcher::open_bus) {
            Some(bus) => (bus.view(), Authority::Bus(bus.clone())),
            None => {
                let shard = ShardMember::new(name, &self.state.facts.run_id);
                let view = ClusterView::of_map(shard.topology.slot_map(false), 0);
                (view, Authority::Node(Box::new(shard)))
            }
        };
        let member = Member {
            authority,
            switcher,
            view,
            endpoint,
            is_standalone,
            is_linearizable: false,
            suspended_eviction: None,
            last_command: 0,
            commands_done: 0,
            commanders: Vec::new(),
            primary: None,
            lost_slots: SlotSet::default(),
            paused: None,
            writers: Vec::new(),
        };
        self.state.cluster = Some(member);
        self.state.keyspace.is_in_cluster = !is_standalone;
        self.state.keyspace.awaits_sharding = !is_standalone;
    }

    /// Ends the writes of a turn. Returns the clients that have written in this turn.
    /// If the lease has expired, another store may have taken over the slots. These clients are then disconnected
    /// without a reply.
    pub fn confirm_writes(&mut self, has_lease: bool) -> Vec<ClientId> {
        let Some(member) = &mut self.state.cluster else { return Vec::new() };
        let writers = std::mem::take(&mut member.writers);
        // A script that is still running replies in a later turn. If it has written, its client stays in `writers` until then.
        member
            .writers
            .extend(self.state.scripts.client().filter(|client| writers.contains(client)));
        if !writers.is_empty() && !has_lease {
            self.drop_replies(&writers);
        }
        writers
    }

    /// Whether the store may still acknowledge writes that it has already run. Always true outside a cluster.
    #[must_use]
    pub fn has_write_lease(&self, now: Instant) -> bool {
        let member = self.state.cluster.as_ref();
        member.is_none_or(|member| member.view.has_lease(now) && !member.lacks_replica())
    }

    /// The clients whose replies of this turn must wait for the barrier: those that have changed the cluster, or the
    /// `writers` if writes wait for replicas.
    pub fn take_barred(&mut self, writers: &[ClientId]) -> Vec<ClientId> {
        let Some(member) = &mut self.state.cluster else { return Vec::new() };
        match &member.authority {
            Authority::Bus(_) => std::mem::take(&mut member.commanders),
            Authority::Node(shard) if shard.awaits_replicas() => writers.to_vec(),
            Authority::Node(_) => Vec::new(),
        }
    }

    /// The barrier after this turn. With a bus it counts `CLUSTER` commands, also those that were refused or changed
    /// nothing. Otherwise it counts the bytes of the stream.
    #[must_use]
    pub fn barrier(&self, has_lease: bool) -> Barrier {
        let Some(member) = &self.state.cluster else { return Barrier::default() };
        match &member.authority {
            Authority::Bus(_) => {
                Barrier { needed: member.last_command, reached: member.commands_done }
            }
            // Without a lease, the waiting writes end with an unknown outcome.
            Authority::Node(shard) if !has_lease || !shard.awaits_replicas() => {
                Barrier { needed: 0, reached: u64::MAX }
            }
            Authority::Node(shard) => {
                let replication = &self.state.replication;
                let mut reached = shard.replicated(replication).unwrap_or(0);
                if member.is_linearizable {
                    // A replica that disconnects takes nothing back, so reads of an idle shard go on.
                    reached = reached.max(shard.acknowledged_offset());
                }
                Barrier { needed: replication.backlog.end, reached }
            }
        }
    }
}

/// Progress outside of the store that some replies wait for: of the nodes file, or of the replicas.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Barrier {
    pub needed: u64,
    pub reached: u64,
}

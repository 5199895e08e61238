//! Describes the store, the other members of its Redis Cluster, and their hash slots for operators.

use crate::{Facts, cluster::Cluster, replication::LinkStatus, store::Store};
use base::Instant;
use edge::{
    CacheRequest, KeyOrSlot, KeyRedirect, OwnerChange, SlotState, StoreDescription, StoreHealth,
    StoreOverview, WriteObstacle,
};
use keyspace::Keyspace;
use slots::{Bus, KeyAccess, KeysPresent, NodeDescription, NodeFlags, Route, SLOTS, StoreId};

impl Store {
    pub(super) fn store_state(&self) -> StoreOverview {
        let status = self.status();
        let progress = self.state.cluster.progress(&self.state.replication, &self.state.keyspace);
        let link = self.state.role.link_status();
        let link_failure = link.and_then(|link| link.last_failure).map(str::to_owned);
        let slow_writer = self.state.scripts.slow_writer.user().map(|user| user.to_string());
        let ignored_files = self.state.persistence.ignored_files();
        let (myself, others) = self.describe_stores();
        let databases = self.state.keyspace.database_sizes();
        let databases = databases.map(|(database, keys, _)| (database, keys as u64)).collect();
        StoreOverview {
            status,
            databases,
            link_failure,
            slow_writer,
            ignored_files,
            myself,
            others,
            progress,
        }
    }

    /// This store, and the others that it knows.
    fn describe_stores(&self) -> (StoreDescription, Vec<StoreDescription>) {
        let Some(member) = self.state.cluster.member() else {
            return (describe_single(&self.state.facts), Vec::new());
        };
        let me = member.map().me;
        let nodes = member.nodes();
        let others =
            nodes.iter().filter(|node| node.id != me && !node.flags.any(NodeFlags::HANDSHAKE));
        (find(&nodes, me), others.map(describe).collect())
    }

    pub(super) fn slot_state(&self, subject: &KeyOrSlot) -> SlotState {
        let slot = match subject {
            KeyOrSlot::Key(key) => slots::slot(key),
            KeyOrSlot::Slot(slot) => *slot,
        };
        let state = &self.state;
        let mut overview = match state.cluster.member().map(|member| (member, member.bus())) {
            Some((_, Some(bus))) => bus.read(|bus| slot_in_cluster(bus, slot)),
            Some((member, None)) => {
                let owner = member.nodes().into_iter().find(|node| node.slots.contains(slot));
                let is_mine = member.map().is_mine(slot);
                SlotState {
                    slot,
                    owner: owner.as_ref().map(describe),
                    is_mine,
                    ..SlotState::default()
                }
            }
            None => {
                let owner = Some(describe_single(&state.facts));
                SlotState { slot, owner, is_mine: true, ..SlotState::default() }
            }
        };
        overview.started_unix_ms = state.statistics.started().unix_ms;
        if overview.is_mine {
            overview.obstacles.extend(self.write_obstacles());
        }
        overview
    }

    /// Reasons why this store refuses writes to its slots. Only problems of this store are listed;
    /// `slot_in_cluster` reports a failure of the whole cluster.
    fn write_obstacles(&self) -> impl Iterator<Item = WriteObstacle> {
        let state = &self.state;
        let status = self.status();
        let link = state.role.link_status();
        let primary = link.as_ref().map(LinkStatus::shown_address);
        let obstacles = [
            (!status.has_lease(state.now.instant)).then_some(WriteObstacle::NoLease),
            state.keyspace.is_loading.then_some(WriteObstacle::Loading),
            primary.map(|(host, port)| WriteObstacle::Replica(format!("{host}:{port}"))),
            state.persistence.status().error.as_ref().map(|it| WriteObstacle::Disk(it.to_string())),
            state
                .persistence
                .lacks_space()
                .then(|| WriteObstacle::Disk("it has no room for more keys".to_owned())),
            state.keyspace.is_out_of_memory().then_some(WriteObstacle::Memory {
                bytes_max: status.memory_bytes_max,
                eviction: status.eviction,
            }),
            state.pauses.holds_writes().then_some(WriteObstacle::Paused),
        ];
        obstacles.into_iter().flatten()
    }
}

/// Returns a redirect if an operator requests a key that this store does not serve. Routing is the
/// same as for Redis clients.
pub(super) fn redirect(
    request: &CacheRequest,
    cluster: &Cluster,
    keyspace: &mut Keyspace,
    now: Instant,
) -> Option<KeyRedirect> {
    let member = cluster.member()?;
    let (key, writes) = match request {
        CacheRequest::Key { key, .. } => (key, false),
        CacheRequest::Write { key, .. } => (key, true),
        _ => return None,
    };
    let slot = slots::slot(key);
    let is_here = keyspace.contains(key);
    // An operator's request is sent to all stores. A store that is importing the key's slot
    // answers only if the request is a read and the key has already arrived.
    let access = KeyAccess { slot, writes, asking: is_here && !writes, ..KeyAccess::default() };
    let present = || if is_here { KeysPresent::All } else { KeysPresent::None };
    let other = |id| find(&member.nodes(), id);
    match member.map().route(access, present) {
        Route::Local if !member.may_read(now) => Some(KeyRedirect::ClusterDown(slot)),
        Route::Local => None,
        Route::Moved(owner) => Some(KeyRedirect::Moved(slot, other(owner.id))),
        Route::Ask(target) => Some(KeyRedirect::Migrating(slot, other(target.id))),
        Route::SlotUnassigned => Some(KeyRedirect::Unassigned(slot)),
        Route::ClusterDown => Some(KeyRedirect::ClusterDown(slot)),
        Route::TryAgain => unreachable!("the request has one key"),
    }
}

fn describe_single(facts: &Facts) -> StoreDescription {
    let address = format!(":{}", facts.port);
    let slots = vec![(0, SLOTS as u16 - 1)];
    StoreDescription { address, slots, ..StoreDescription::default() }
}

fn slot_in_cluster(bus: &Bus, slot: u16) -> SlotState {
    let nodes = bus.nodes();
    let info = bus.info();
    let owner = nodes.iter().find(|node| node.slots.contains(slot));
    let cluster_down = (!info.cluster_ok).then(|| WriteObstacle::ClusterDown {
        unassigned: SLOTS - info.slots_assigned,
        unreachable: info.slots_pfail + info.slots_fail,
    });
    let target = owner.and_then(|owner| owner.migrating.get(&slot));
    SlotState {
        slot,
        owner: owner.map(describe),
        is_mine: owner.is_some_and(|owner| owner.id == bus.id()),
        change: bus.owner_change(slot).map(|change| OwnerChange {
            unix_ms: change.unix_ms,
            previous: change.previous.map(|id| find(&nodes, id).address),
            cause: change.cause,
        }),
        failover_obstacle: bus.failover_obstacle(slot),
        migrating_to: target.map(|id| find(&nodes, *id).address),
        obstacles: cluster_down.into_iter().collect(),
        ..SlotState::default()
    }
}

/// Describes the store with this id. If the cluster bus no longer knows that store, the id is shown
/// in place of the address.
fn find(nodes: &[NodeDescription], id: StoreId) -> StoreDescription {
    let forgotten = || {
        let id = id.to_string();
        StoreDescription { address: id.clone(), id: Some(id), ..StoreDescription::default() }
    };
    nodes.iter().find(|node| node.id == id).map_or_else(forgotten, describe)
}

fn describe(node: &NodeDescription) -> StoreDescription {
    let ip = node.address.ip;
    let port = node.address.port;
    let address = match ip {
        Some(ip) => std::net::SocketAddr::new(ip, port).to_string(),
        None if node.flags.any(NodeFlags::MYSELF) => format!(":{port}"),
        None => node.id.to_string(),
    };
    let health = if node.flags.any(NodeFlags::FAIL) {
        StoreHealth::Failed
    } else if node.flags.any(NodeFlags::PFAIL) {
        StoreHealth::Suspect
    } else {
        StoreHealth::Ok
    };
    StoreDescription {
        id: Some(node.id.to_string()),
        address,
        is_replica: node.flags.any(NodeFlags::REPLICA),
        primary: node.primary.map(|id| id.to_string()),
        epoch: node.config_epoch,
        health,
        slots: node.slots.ranges().collect(),
    }
}

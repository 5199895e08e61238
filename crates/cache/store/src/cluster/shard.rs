//! A store of the mode `auto`: it obeys the orders of its node, and reports its position.
//!
//! # Invariants
//!
//! * The keys change only with the stream. A store that does not lead is a replica, even if it has
//!   no primary, so it neither expires nor evicts keys.
//! * A lease takes effect after the map of the same order, and only while the store leads its
//!   epoch.

use super::{
    ClusterView, last_copy::LastCopy, lease::LeaseWatch, load::LoadMeter, loaded::KeyOrigin,
    member::Authority, move_request::MoveRequest, moves::Moves, outbox::Outbox,
    single::other_database, switch::Switcher, topology::Topology,
};
use crate::{
    Store, ToNode,
    replication::{Link, PrimaryAddress, Upstream, number_in},
    role::{Assignment, RoleState},
    state::StoreState,
};
use base::{Duration, LogIndex};
use keyspace::{ClientId, CommandError, Subscription};
use shards::{
    AssignedRole, DiskState, Order, Position, Publication, Report, Request, Run, StoreName,
};
use std::{mem, sync::Arc};

/// The state that a store has only while its node decides.
pub(super) struct ShardMember {
    pub run: Run,
    pub topology: Topology,
    /// Number of the last order.
    order: u64,
    /// Whether the slot map lets this store serve reads as a replica.
    has_keys: bool,
    pub keys: KeyOrigin,
    pub lease: LeaseWatch,
    pub moves: Moves,
    pub move_request: Option<MoveRequest>,
    pub last_copy: LastCopy,
    load: LoadMeter,
    pub outbox: Outbox,
}

impl ShardMember {
    /// Begins without a map, and with a report to the node.
    pub fn new(me: StoreName, run: Run) -> Self {
        Self {
            run,
            topology: Topology { me, view: Arc::default() },
            order: 0,
            has_keys: false,
            keys: KeyOrigin::default(),
            lease: LeaseWatch::default(),
            moves: Moves::default(),
            move_request: None,
            last_copy: LastCopy::default(),
            load: LoadMeter::default(),
            outbox: Outbox::default(),
        }
    }

    pub(super) fn shard(&self) -> Option<(shards::ShardId, &Arc<shards::Shard>)> {
        self.topology.view.map.shard_of(self.topology.me)
    }

    /// The shard whose primary this run is by the map. It may not have begun to lead.
    pub(super) fn led_shard(&self) -> Option<shards::ShardId> {
        let (id, shard) = self.shard()?;
        shard.primary.filter(|it| (it.store, it.run) == (self.topology.me, self.run)).map(|_| id)
    }

    fn assignment(&self, role: AssignedRole) -> Assignment {
        match role {
            AssignedRole::Wait => Assignment::Waiting,
            AssignedRole::Lead(leading) => Assignment::Leading(leading),
            AssignedRole::Follow(store, epoch) => {
                let node = self.topology.node(store);
                let upstream = Upstream::Store(store, epoch);
                Assignment::Replica(PrimaryAddress {
                    host: super::ip(&node),
                    port: node.address.port,
                    upstream,
                })
            }
        }
    }

    pub fn map_version(&self) -> LogIndex {
        self.topology.view.map.version
    }

    /// Whether another store belongs to the same shard.
    pub fn includes(&self, store: StoreName) -> bool {
        self.shard().is_some_and(|(_, shard)| shard.stores.contains(&store))
    }

    /// `CLUSTER FAILOVER`: asks the node to make this store the primary.
    pub fn request_handover(&mut self) -> Result<(), CommandError> {
        let me = self.topology.me;
        let shard = match self.shard() {
            Some((id, shard)) if shard.in_sync.contains(&me) => id,
            Some((_, shard)) if !shard.is_primary(me) => {
                return Err("ERR this replica is not in sync with its master".into());
            }
            Some(_) | None => {
                return Err("ERR You should send CLUSTER FAILOVER to a replica".into());
            }
        };
        self.outbox.ask(Request::HandOver { shard, to: Some(me) });
        Ok(())
    }

    pub fn check_invariants(&self, role: &RoleState, position: Option<Position>) {
        self.moves.check_invariants(&self.topology.view.map);
        let Some(leading) = role.leading() else { return };
        assert!(self.keys.is_loaded(), "a store reads its files before it leads");
        let is_named = self.shard().is_some_and(|(_, it)| it.is_primary(self.topology.me));
        assert!(is_named, "a lease takes effect after its map");
        let position = position.expect("a primary has a position");
        assert_eq!(position.lineage, leading.lineage, "a primary writes the stream of its shard");
        assert_eq!(position.epoch, leading.epoch, "a primary writes the stream of its epoch");
        for earlier in [leading.start, role.acknowledged()].into_iter().flatten() {
            assert!(position.offset >= earlier.offset, "a primary keeps what was acknowledged");
        }
    }
}

impl StoreState {
    /// Begins to wait for the node's orders, with the keys of this position. Does nothing unless
    /// the store obeys its node.
    pub fn begin_at(&mut self, position: Option<Position>) {
        let Some(shard) = self.cluster.shard_mut() else { return };
        shard.keys.end_loading();
        shard.outbox.request_report();
        self.replication.join_shard(position, &self.keyspace);
        self.reset_role();
    }

    /// Brings lease, pauses and slot moves in line with the role. Does nothing unless the store
    /// obeys its node.
    pub fn apply_role_to_shard(&mut self) {
        if let Some(mut lease) = self.lease_handler() {
            lease.apply_role();
        }
        let led = self.cluster.shard().and_then(ShardMember::led_shard);
        if let Some(mut moves) = self.move_handler() {
            moves.apply_map(led);
        }
        if let Some(shard) = self.cluster.shard_mut() {
            shard.continue_move_request(&self.role, self.now.instant);
        }
    }
}

impl Store {
    /// Carries out an order of the node.
    pub fn obey_node(&mut self, order: Order) {
        if Some(order.run) != number_in(&self.state.facts.run_id) {
            return;
        }
        let now = self.state.now.instant;
        let applies = self.state.cluster.switcher_mut().is_none_or(|it| it.take_order(&order, now));
        let Order { number, view, role, .. } = order;
        let position = self.state.position();
        let StoreState { cluster, keyspace, tracking, clients, scripts, .. } = &mut self.state;
        let Some(member) = &mut cluster.member else { return };
        let Authority::Node(shard) = &mut member.authority else { return };
        let primary = shard.topology.single_primary();
        shard.order = number;
        shard.outbox.request_report();
        if !applies {
            return self.deliver();
        }
        let is_new =
            !Arc::ptr_eq(&mem::replace(&mut shard.topology.view, view), &shard.topology.view);
        let role = shard.assignment(role);
        let own = shard.shard().map(|(_, shard)| shard.clone());
        // Below the floor, it may lack slots that have moved to its shard.
        let floor = own.as_ref().and_then(|shard| shard.floor);
        let has_keys = position.zip(floor).is_some_and(|(position, floor)| position.reaches(floor));
        if mem::replace(&mut shard.has_keys, has_keys) != has_keys || is_new {
            let view =
                ClusterView::of_map(shard.topology.slot_map(has_keys), member.view.number + 1);
            keyspace.own_slots(&own.map(|shard| shard.slot_set()).unwrap_or_default());
            tracking.report_changes(keyspace, ClientId::default());
            member.announce_primary(primary, keyspace, clients, scripts);
            self.apply_slot_map(view);
        }
        self.state.cluster.apply_policy(&mut self.state.keyspace);
        self.state.assign_role(role);
        self.deliver();
    }

    /// Sends the messages of other stores to the subscribers.
    pub fn deliver_publications(&mut self, publications: &[Publication]) {
        for Publication { channel, message } in publications {
            self.state.keyspace.pubsub.publish(Subscription::Channel, channel, message);
        }
        self.deliver();
    }

    /// The next message for the node, at the end of a turn. `holds_replies` says whether any reply
    /// is still waiting, and `disk_wait` for how long the oldest output has waited for the disk.
    pub fn take_node_mail(
        &mut self,
        holds_replies: bool,
        disk_wait: Duration,
        disk: DiskState,
        has_old_files: bool,
    ) -> Option<ToNode> {
        let Some(shard) = self.state.cluster.shard_mut() else {
            return self.state.cluster.switcher_mut()?.take_report().map(ToNode::Report);
        };
        if let Some(mail) = shard.outbox.pop() {
            return Some(mail);
        }
        let holds_writes = self.state.role.is_handing_over();
        if !shard.outbox.wants_report() && !holds_writes {
            return None;
        }
        let is_busy = holds_replies || self.state.has_running_command();
        // No confirmation is read during a script. Whole seconds keep the report from changing in
        // every turn.
        let delay = disk_wait.max(self.state.scripts.running_time(self.state.now.instant));
        let delay = Duration::from_secs(delay.as_secs());
        let report = self.report(holds_writes && !is_busy, delay, disk, has_old_files)?;
        let StoreState { cluster, role, keyspace, statistics, now, .. } = &mut self.state;
        let ShardMember { topology, load, outbox, .. } = cluster.shard_mut()?;
        if let Some((_, led)) = role.leading().and(topology.view.map.shard_of(topology.me))
            && let Some(load) = load.take(led, keyspace, statistics, now.instant)
        {
            return Some(ToNode::Load(load));
        }
        outbox.report(report)
    }

    fn report(
        &self,
        is_final: bool,
        delay: Duration,
        disk: DiskState,
        has_old_files: bool,
    ) -> Option<Report> {
        let StoreState { cluster, role, replication, keyspace, now, .. } = &self.state;
        let shard = cluster.shard()?;
        let (key_state, last_write) = shard.keys.describe(self.state.position());
        Some(Report {
            run: shard.run,
            order: shard.order,
            key_state,
            last_write,
            disk,
            has_old_files,
            room: self.state.persistence.room(),
            acknowledged: role.acknowledged(),
            is_active: role.leading().is_some() || role.link().is_some_and(Link::is_online),
            receives_keys: role.link().is_some_and(|link| link.is_transfer_moving(now.instant)),
            has_refused: role.has_refused(),
            is_final,
            runs_script: self.state.scripts.is_running(),
            has_databases: other_database(keyspace).is_some(),
            replicas: replication.confirmations(role).collect(),
            delay,
            moved: shard.moves.report(),
            switch: cluster.switcher().and_then(Switcher::answer),
        })
    }
}

#[cfg(test)]
mod tests;

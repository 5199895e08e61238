//! State that a store keeps as a member of a cluster.

use super::{ClusterBus, ClusterView};
use crate::{Store, state::StoreState};
use base::{Instant, Now};
use keyspace::{ClientId, KeyLocation, command::Command};
use slots::{Keys, SLOTS, ShardNode, SlotSet};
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

/// The store as a member of a cluster.
pub(crate) struct Member {
    pub bus: Arc<ClusterBus>,
    pub view: Arc<ClusterView>,
    pub endpoint: PreferredEndpoint,
    /// Sequence number of the last `CLUSTER` command that has run on the bus.
    pub last_command: u64,
    /// Number of `CLUSTER` commands whose changes are durable.
    pub commands_done: u64,
    /// Clients that have run a `CLUSTER` command on the bus in this turn.
    commanders: Vec<ClientId>,
    /// A role change that must wait until the store has loaded its files or has finished a script. The inner value is the
    /// address of the new primary, or `None` if this store becomes a primary.
    pub next_role: Option<Option<(String, u16)>>,
    /// Id of the primary that this store must replicate, as last reported by the cluster bus.
    pub primary: Option<slots::StoreId>,
    /// Slots that this store has lost. Their keys must be deleted.
    pub lost_slots: SlotSet,
    /// Clients whose replies in this turn confirm a write. These replies are sent only if the write lease is still valid.
    writers: Vec<ClientId>,
}

impl Member {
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
            && (!command.is_write || self.begin_write(client, now))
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
    ) -> Result<bool, slots::CommandError> {
        let (result, number) = self.bus.run(now, command, keys);
        self.last_command = number;
        self.commanders.push(client);
        self.view = self.bus.view();
        result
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
        let Some(member) = &self.cluster else { return };
        let slots = (0..SLOTS as u16).filter(|slot| self.keyspace.slot_len(*slot) > 0).collect();
        let now = self.now;
        member.bus.change(|bus| bus.adopt_keys(now, &slots));
    }
}

/// Functions for a store in a cluster.
impl Store {
    /// Makes the store a member of a cluster.
    pub fn join_cluster(&mut self, bus: Arc<ClusterBus>, endpoint: PreferredEndpoint) {
        let view = bus.view();
        let member = Member {
            bus,
            view,
            endpoint,
            last_command: 0,
            commands_done: 0,
            commanders: Vec::new(),
            next_role: None,
            primary: None,
            lost_slots: SlotSet::default(),
            writers: Vec::new(),
        };
        self.state.cluster = Some(member);
        self.state.keyspace.is_in_cluster = true;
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
        self.state.cluster.as_ref().is_none_or(|member| member.view.has_lease(now))
    }

    /// Clients that have changed the cluster in this turn. Their replies must wait until the changes are durable.
    pub fn take_cluster_commanders(&mut self) -> Vec<ClientId> {
        let member = self.state.cluster.as_mut();
        member.map(|member| std::mem::take(&mut member.commanders)).unwrap_or_default()
    }

    /// Returns two counts of `CLUSTER` commands: those that have run on the bus, and those whose changes are durable.
    /// Commands that were refused by the bus or changed nothing count too.
    #[must_use]
    pub fn cluster_commands(&self) -> (u64, u64) {
        let member = self.state.cluster.as_ref();
        member.map_or((0, 0), |member| (member.last_command, member.commands_done))
    }
}

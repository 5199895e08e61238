//! Conversion between the bus and the nodes file.

use super::member::Member;
use super::members::Members;
use super::{Bus, Output};
use crate::{NodeAddress, NodeDescription, NodeFlags, NodesFile, SlotSet, StoreId};
use base::Instant;

pub fn single_member(id: StoreId, now: Instant) -> Members {
    let flags = NodeFlags::MYSELF | NodeFlags::PRIMARY;
    Members::new(Member::new(id, flags, NodeAddress::default(), now))
}

/// Creates the members that a nodes file describes.
pub fn members(file: &NodesFile, now: Instant) -> Members {
    let myself = file.myself().expect("a parsed file describes the store itself");
    let mut members = Members::new(member(myself, now));
    for node in file.nodes.iter().filter(|node| node.id != myself.id) {
        members.insert(member(node, now));
    }
    for node in &file.nodes {
        if let Some(primary) = node.primary {
            members.demote(node.id, Some(primary));
        }
    }
    // Drops the slots of replicas. A file from Redis can list such slots, because Redis allows
    // `ADDSLOTS` on a replica.
    for replica in members.iter_mut().filter(|member| member.is_replica()) {
        replica.slots = SlotSet::default();
    }
    let any_replica = file.nodes.iter().any(|node| node.primary.is_some());
    for member in members.iter_mut().filter(|member| member.is_voter()) {
        member.flags.set(NodeFlags::MIGRATE_TO, any_replica);
    }
    members
}

fn member(node: &NodeDescription, now: Instant) -> Member {
    let mut member = Member::new(node.id, node.flags, node.address, now);
    member.hostname.clone_from(&node.hostname);
    member.slots = node.slots.clone();
    // The line of a replica contains the epoch of its primary, not its own epoch.
    member.config_epoch = if node.primary.is_some() { 0 } else { node.config_epoch };
    member.ping_sent = (node.ping_sent > 0).then_some(now);
    member.pong_received = (node.pong_received > 0).then_some(now);
    member.failed = node.flags.any(NodeFlags::FAIL).then_some(now);
    member
}

impl Bus {
    pub(super) fn restore(&mut self, file: &NodesFile) {
        let epochs = file.nodes.iter().map(|node| node.config_epoch);
        self.current_epoch = epochs.fold(file.current_epoch, u64::max);
        self.last_vote_epoch = file.last_vote_epoch;
        if let Some(myself) = file.myself() {
            self.migrating.clone_from(&myself.migrating);
            self.importing.clone_from(&myself.importing);
        }
        // A file without this list was written by another server, which trusts its whole shard.
        let shard = self.members.shard_primary(self.members.me()).id;
        for member in self.members.iter_mut() {
            let is_in_shard = member.primary == Some(shard) && file.trusted.is_empty();
            member.is_trusted =
                member.id == shard || is_in_shard || file.trusted.contains(&member.id);
        }
        self.follow_primary();
    }

    /// Content of the nodes file: all stores except those in handshake, whose ids are not known
    /// yet.
    pub(super) fn nodes_file(&self) -> NodesFile {
        let members = self.members.iter().filter(|member| !member.in_handshake());
        let others = self.members.iter().filter(|it| it.id != self.id() && !it.in_handshake());
        let trusted = others.filter(|member| member.is_trusted).map(|member| member.id);
        NodesFile {
            trusted: core::iter::once(self.id()).chain(trusted).collect(),
            nodes: members.map(|member| self.describe(member)).collect(),
            current_epoch: self.current_epoch,
            last_vote_epoch: self.last_vote_epoch,
            sealed: self.sealed,
        }
    }

    /// Applies the settings to the store's own entry.
    pub(super) fn announce_myself(&mut self) {
        let Self { settings, members, .. } = self;
        let me = members.me_mut();
        let ip = settings.announce.ip.or(me.address.ip);
        me.address = NodeAddress { ip, ..settings.announce };
        me.hostname.clone_from(&settings.announce_hostname);
        me.flags.set(NodeFlags::NO_FAILOVER, settings.replica_no_failover);
    }

    /// Whether this store is a replica whose primary has sent it no message since the start.
    #[must_use]
    pub fn is_primary_unheard(&self) -> bool {
        self.members.me().primary.is_some_and(|id| self.members[id].data_received.is_none())
    }

    /// Outputs the primary that the store must replicate, if its address is known.
    pub(super) fn follow_primary(&mut self) {
        let primary = self.members.me().primary.map(|primary| &self.members[primary]);
        if let Some(primary) = primary.filter(|primary| primary.address.ip.is_some()) {
            let (primary, address) = (primary.id, primary.address);
            self.output(Output::Follow { primary, address });
        }
    }
}

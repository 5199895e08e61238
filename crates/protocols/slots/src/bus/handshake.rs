//! Addresses and identities of other stores.

use super::member::Member;
use super::{Bus, LinkId};
use crate::message::{Body, Gossip, Header, MessageFlags};
use crate::{NodeAddress, NodeFlags, StoreId};
use alloc::format;
use base::Duration;

/// Lower limit for the handshake timeout. Redis uses the node timeout, which can be too short on an
/// overloaded machine.
const TIMEOUT_MIN: Duration = Duration::from_secs(15);
/// Interval at which `MEET` is repeated to a member that does not know this store.
const MEET_INTERVAL: Duration = Duration::from_secs(1);

impl Bus {
    /// Learns the IP address of this store from a connection that another store has opened. A
    /// configured address takes precedence. The address in the nodes file does not, because the
    /// machine may have got another one.
    pub(super) fn learn_own_address(&mut self, link: LinkId, is_meet: bool) {
        let known = self.members.me().address.ip;
        let local = self.links.get(&link).and_then(|link| link.local_ip);
        let wanted = self.settings.announce.ip.is_none() && (is_meet || !self.knows_own_ip);
        self.knows_own_ip |= local.is_some();
        if let Some(ip) = local.filter(|ip| wanted && known != Some(*ip)) {
            self.members.me_mut().address.ip = Some(ip);
            self.log(format!("own address learned ip={ip}"));
            self.changed();
        }
    }

    /// Adds the unknown sender of a `MEET` under a temporary id. Its real id is accepted when it
    /// answers at its announced address.
    pub(super) fn add_meeting_store(&mut self, link: LinkId, header: &Header) {
        let ip = Some(header.address.ip.unwrap_or(self.links[&link].peer_ip));
        self.start_handshake(NodeAddress { ip, ..header.address }, NodeFlags::HANDSHAKE);
    }

    /// Adds a store whose id is not known yet, under a random id.
    pub(super) fn start_handshake(&mut self, address: NodeAddress, flags: NodeFlags) {
        let same = |member: &Member| member.in_handshake() && member.address.bus() == address.bus();
        if !self.members.iter().any(same) {
            let id = StoreId::random(&mut self.rng);
            self.members.insert(Member::new(id, flags, address, self.now.instant));
        }
        // Only the command of an administrator sets the flag `MEET`.
        if let Some(member) = self.members.iter_mut().find(|member| same(member)) {
            member.is_trusted |= flags.any(NodeFlags::MEET);
        }
    }

    /// Checks that an outbound connection leads to the expected store, and completes a pending
    /// handshake. Closes the connection and returns `false` if it leads to another store, or if the
    /// handshake finds a store that is already a member.
    pub(super) fn verify_peer(
        &mut self,
        id: LinkId,
        sender: Option<StoreId>,
        header: &Header,
    ) -> bool {
        let link = &self.links[&id];
        let Some(expected) = link.member.filter(|_| !link.inbound) else { return true };
        if self.members[expected].in_handshake() {
            return match sender {
                Some(sender) => {
                    if sender != self.id() {
                        self.update_address(id, sender, header);
                    }
                    if self.members[expected].is_trusted {
                        self.trust(sender);
                    }
                    self.remove_member(expected);
                    false
                }
                None => {
                    self.complete_handshake(id, expected, header);
                    true
                }
            };
        }
        if expected == header.sender {
            return true;
        }
        self.warn(format!(
            "address reused by another node member={expected} found={}",
            header.sender
        ));
        let member = &mut self.members[expected];
        member.flags.set(NodeFlags::NO_ADDRESS, true);
        member.former_bus_port = core::mem::take(&mut member.address).bus_port;
        member.ping_sent = Some(self.now.instant);
        self.disconnect(Some(id));
        self.changed();
        false
    }

    fn complete_handshake(&mut self, link: LinkId, temporary: StoreId, header: &Header) {
        self.members.rename(temporary, header.sender);
        if let Some(link) = self.links.get_mut(&link) {
            link.member = Some(header.sender);
        }
        let role = header.flags.0 & (NodeFlags::PRIMARY | NodeFlags::REPLICA).0;
        let member = &mut self.members[header.sender];
        member.flags.set(NodeFlags::HANDSHAKE | NodeFlags::MEET, false);
        member.flags.set(NodeFlags(role), true);
        member.needs_members = true;
        member.may_not_know_me = true;
        self.log(format!("node joined member={}", header.sender));
        self.changed();
        self.introduce(header.sender);
    }

    /// Whether this member was added more than a handshake timeout ago.
    pub(super) fn is_past_handshake_timeout(&self, member: &Member) -> bool {
        self.now.instant.since(member.created) > self.settings.node_timeout.max(TIMEOUT_MIN)
    }

    /// Gives up a handshake.
    pub(super) fn abandon_handshake(&mut self, id: StoreId) {
        let member = &self.members[id];
        if let Some(address) = member.address.bus().filter(|_| member.flags.any(NodeFlags::MEET)) {
            self.warn(format!(
                "CLUSTER MEET got no answer: check the address and repeat the command address={address}"
            ));
        }
        self.remove_member(id);
    }

    /// Whether `MEET` must be repeated, because the member seems to have given up its own handshake
    /// with this store. Always false if the member has known this store before. Such a member has
    /// forgotten this store on purpose, by `CLUSTER FORGET` or `CLUSTER RESET`.
    pub(super) fn needs_meet(&self, id: StoreId) -> bool {
        let member = &self.members[id];
        member.may_not_know_me
            && member.inbound.is_none()
            && self.is_past_handshake_timeout(member)
            && self.is_ping_due(member, MEET_INTERVAL)
    }

    /// Announces a new store to all other stores. Random gossip would take seconds in a large
    /// cluster.
    fn introduce(&mut self, id: StoreId) {
        let entry = self.gossip_entry(id);
        for other in self.members.others() {
            let link = self.members[other].link;
            if other != id && !self.members[other].in_handshake() {
                let mut gossip = self.gossip();
                gossip.entries.push(entry);
                self.send(link, Body::Pong(gossip), MessageFlags::default());
            }
        }
    }

    /// Sends the list of members to a new store. Must follow the answer to that store's first ping:
    /// before this answer, the new store does not know this store, and would ignore the list.
    pub(super) fn send_members(&mut self, link: LinkId, sender: StoreId) {
        if core::mem::take(&mut self.members[sender].needs_members) {
            let hidden = NodeFlags::MYSELF | NodeFlags::HANDSHAKE | NodeFlags::NO_ADDRESS;
            let members = self.members.iter().filter(|member| !member.flags.any(hidden));
            let entries = members.map(|member| self.gossip_entry(member.id)).collect();
            let gossip = Gossip { entries, ..self.gossip() };
            self.send(Some(link), Body::Ping(gossip), MessageFlags::default());
        }
    }

    /// Adopts the address that a store announces.
    pub(super) fn update_address(&mut self, link: LinkId, sender: StoreId, header: &Header) {
        let ip = header.address.ip.unwrap_or(self.links[&link].peer_ip);
        let address = NodeAddress { ip: Some(ip), ..header.address };
        let member = &self.members[sender];
        if member.link != Some(link) && member.address != address {
            self.log(format!("address changed member={sender} ip={ip} port={}", address.port));
            self.set_address(sender, address);
        }
    }

    /// Changes the address of a store, and closes the connection to the old address.
    pub(super) fn set_address(&mut self, id: StoreId, address: NodeAddress) {
        let member = &mut self.members[id];
        member.address = address;
        member.flags.set(NodeFlags::NO_ADDRESS, false);
        let link = member.link;
        self.disconnect(link);
        self.changed();
        if self.members.me().primary == Some(id) {
            self.follow_primary();
        }
    }

    /// Removes a store with its slots and connections.
    pub(super) fn remove_member(&mut self, id: StoreId) {
        let member = &self.members[id];
        let (link, inbound) = (member.link, member.inbound);
        self.disconnect(link);
        self.disconnect(inbound);
        self.migrating.retain(|_, other| *other != id);
        self.importing.retain(|_, other| *other != id);
        if let Some(member) = self.members.remove(id) {
            self.unclaimed = &self.unclaimed - &member.slots;
        }
        self.changed();
    }
}

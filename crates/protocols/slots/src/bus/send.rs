//! Builds and sends messages.

use super::member::Member;
use super::traffic::Traffic;
use super::{Bus, LinkId, Output};
use crate::message::{Body, Extension, Gossip, GossipEntry, Header, Message, MessageFlags};
use crate::message::{Publication, SlotUpdate};
use crate::{NodeFlags, StoreId};
use alloc::sync::Arc;
use alloc::vec::Vec;
use base::{Instant, Now};

/// Flags of a store that may be sent in gossip. All other flags are left out, because Redis 7.0
/// stores the flags that it receives without a check.
pub(super) const GOSSIP_FLAGS: u16 =
    NodeFlags::PRIMARY.0 | NodeFlags::REPLICA.0 | NodeFlags::FAILING.0 | NodeFlags::NO_FAILOVER.0;

impl Bus {
    /// Sends a message for subscribers to all other stores or, for a sharded channel, to the other
    /// stores of this shard.
    pub fn publish(&mut self, now: Now, publication: Publication, sharded: bool) {
        self.begin(now);
        let me = self.members.me();
        let shard = me.primary.unwrap_or(me.id);
        let body = if sharded { Body::PublishShard } else { Body::Publish };
        self.broadcast(
            &Message { header: self.header(MessageFlags::default()), body: body(publication) },
            |member| !sharded || member.id == shard || member.primary == Some(shard),
        );
        self.finish();
    }

    /// Sends a message if the connection is open. While the store hangs, its bus sends nothing,
    /// because any message would make other stores believe that the store works.
    pub(super) fn send(&mut self, link: Option<LinkId>, body: Body, mut flags: MessageFlags) {
        let Some(link) = link.filter(|link| self.can_send(*link)) else { return };
        if matches!(body, Body::Ping(_) | Body::Meet(_))
            && let Some(link) = self.links.get_mut(&link).filter(|link| !link.inbound)
        {
            link.ping_sent(self.now.instant);
        }
        let is_heartbeat = matches!(body, Body::Ping(_) | Body::Pong(_) | Body::Meet(_));
        flags.add_if(is_heartbeat, MessageFlags::CHECKS_REPLICAS);
        let message = Message { header: self.header(flags), body };
        self.send_frame(link, message.body.kind(), message.encode().into());
    }

    /// Sends a message to all other stores for which `filter` is true. It is encoded once.
    pub(super) fn broadcast(&mut self, message: &Message, filter: impl Fn(&Member) -> bool) {
        let frame: Arc<[u8]> = message.encode().into();
        for id in self.members.others() {
            let member = &self.members[id];
            let link = member.link.filter(|_| !member.in_handshake() && filter(member));
            if let Some(link) = link.filter(|link| self.can_send(*link)) {
                self.send_frame(link, message.body.kind(), Arc::clone(&frame));
            }
        }
    }

    pub(super) fn can_send(&self, link: LinkId) -> bool {
        !self.store_hangs() && self.links.get(&link).is_some_and(|link| link.open)
    }

    fn send_frame(&mut self, link: LinkId, kind: u16, frame: Arc<[u8]>) {
        Traffic::count(&mut self.traffic.sent, kind);
        self.output(Output::Send { link, frame });
    }

    /// Sends a ping, and records its time unless an older ping is still unanswered.
    pub(super) fn ping(&mut self, member: StoreId) {
        let gossip = self.gossip();
        let meets = self.members[member].flags.any(NodeFlags::MEET) || self.needs_meet(member);
        let member = &mut self.members[member];
        member.ping_sent.get_or_insert(self.now.instant);
        let link = member.link;
        let body = if meets { Body::Meet(gossip) } else { Body::Ping(gossip) };
        self.send(link, body, MessageFlags::default());
    }

    /// Announces the state of this store to all stores for which `filter` is true.
    pub(super) fn broadcast_pong(&mut self, filter: impl Fn(&Self, StoreId) -> bool) {
        for id in self.members.others() {
            if !self.members[id].in_handshake() && filter(self, id) {
                let gossip = self.gossip();
                self.send(self.members[id].link, Body::Pong(gossip), MessageFlags::default());
            }
        }
    }

    /// Sends the present slots of `owner` to a store that has claimed some of them with an old
    /// epoch.
    pub(super) fn send_update(&mut self, receiver: StoreId, owner: StoreId) {
        let owner = &self.members[owner];
        let update = SlotUpdate {
            config_epoch: owner.config_epoch,
            owner: owner.id,
            slots: &owner.slots - &self.unclaimed,
        };
        self.send(self.members[receiver].link, Body::Update(update), MessageFlags::default());
    }

    pub(super) fn header(&self, mut flags: MessageFlags) -> Header {
        let me = self.members.me();
        let shard = self.members.shard_primary(me);
        flags.add_if(self.has_paused(), MessageFlags::PAUSED);
        Header {
            current_epoch: self.current_epoch,
            config_epoch: shard.config_epoch,
            offset: self.report.offset,
            sender: me.id,
            slots: shard.slots.clone(),
            primary: me.primary,
            address: self.settings.announce,
            flags: NodeFlags(me.flags.0 & (GOSSIP_FLAGS | NodeFlags::MYSELF.0)),
            cluster_ok: self.availability.is_ok(),
            message_flags: flags,
        }
    }

    /// Creates the gossip for one message: some random stores, and all suspected stores.
    pub(super) fn gossip(&mut self) -> Gossip {
        let ids: Vec<StoreId> = self.members.iter().map(|member| member.id).collect();
        let mut candidates = ids.len().saturating_sub(2);
        let wanted = (ids.len() / 10).max(3).min(candidates);
        let mut chosen = Vec::new();
        for _ in 0..wanted * 3 {
            if candidates == 0 || chosen.len() == wanted {
                break;
            }
            let id = ids[self.rng.below(ids.len() as u64) as usize];
            let member = &self.members[id];
            if member.flags.any(NodeFlags::MYSELF | NodeFlags::PFAIL) || chosen.contains(&id) {
                continue;
            }
            candidates -= 1;
            let reachable = member.link.is_some() || !member.slots.is_empty();
            if reachable && !member.flags.any(NodeFlags::HANDSHAKE | NodeFlags::NO_ADDRESS) {
                chosen.push(id);
            }
        }
        let hidden = NodeFlags::HANDSHAKE | NodeFlags::NO_ADDRESS;
        let suspects = self.members.iter().filter(|member| member.flags.any(NodeFlags::PFAIL));
        chosen.extend(suspects.filter(|member| !member.flags.any(hidden)).map(|member| member.id));
        let hostname = &self.settings.announce_hostname;
        let hostname = (!hostname.is_empty()).then(|| Extension::Hostname(hostname.clone()));
        Gossip {
            entries: chosen.into_iter().map(|id| self.gossip_entry(id)).collect(),
            extensions: hostname.into_iter().collect(),
        }
    }

    pub(super) fn gossip_entry(&self, id: StoreId) -> GossipEntry {
        let member = &self.members[id];
        let seconds = |time: Option<Instant>| (self.unix_ms(time) / 1000) as u32;
        GossipEntry {
            id,
            ping_sent: seconds(member.ping_sent),
            pong_received: seconds(member.pong_received),
            address: member.address,
            flags: NodeFlags(member.flags.0 & GOSSIP_FLAGS),
        }
    }

    /// Wall-clock time of an event in milliseconds since 1970, or 0 without an event.
    pub(super) fn unix_ms(&self, time: Option<Instant>) -> u64 {
        time.map_or(0, |time| {
            let age = self.now.instant.since(time).as_millis() as u64;
            self.now.unix_ms.saturating_sub(age)
        })
    }
}

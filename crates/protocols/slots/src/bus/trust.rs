//! The stores for which this store deletes its keys, and to which it sends the password for its
//! primary.
//!
//! Any server that reaches the bus can join the cluster and claim slots. This store accepts the
//! claim, but acts on it only if it *trusts* the claimer. It trusts a store
//!
//! - that an administrator has named, with `CLUSTER MEET`, `REPLICATE` or `SETSLOT`;
//! - that has logged in to it as a replica;
//! - that its primary has listed as a replica. A store of Trine lists only replicas that it trusts.
//!   Other servers list every replica in their gossip.
//!
//! This stops unchanged servers of Redis. It does not stop a program that forges ids, because the
//! bus has no authentication.

use super::member::Member;
use super::{Bus, Output};
use crate::message::{Body, Gossip, Header, MessageFlags};
use crate::{NodeFlags, SlotSet, StoreId};
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use base::{Duration, Instant, Now};
use core::net::IpAddr;

/// Time for which a login waits until the bus knows its store.
const LOGIN_TIME: Duration = Duration::from_secs(60);
/// Maximum number of such logins. The oldest is dropped.
const LOGINS_MAX: usize = 64;

/// A client that has requested the replication stream, and has the right to receive it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaLogin {
    /// Id of its store. Trine and Valkey 9 send it.
    pub id: Option<StoreId>,
    /// Address that the replica has announced, or else that of its connection.
    pub ip: Option<IpAddr>,
    /// Port on which the replica serves clients.
    pub port: u16,
}

#[derive(Debug, Default)]
pub(super) struct Logins(Vec<(ReplicaLogin, Instant)>);

impl Bus {
    /// Reports that a replica has logged in to this store.
    pub fn replica_logged_in(&mut self, now: Now, login: ReplicaLogin) {
        self.begin(now);
        self.logins.0.retain(|(earlier, _)| *earlier != login);
        if self.logins.0.len() == LOGINS_MAX {
            self.logins.0.remove(0);
        }
        self.logins.0.push((login, now.instant));
        self.trust_logins();
        self.finish();
    }

    /// Trusts the stores of the waiting logins, as far as they are known.
    pub(super) fn trust_logins(&mut self) {
        for (login, time) in core::mem::take(&mut self.logins.0) {
            match self.store_of(&login) {
                Some(id) => self.trust(id),
                None if self.now.instant.since(time) < LOGIN_TIME => {
                    self.logins.0.push((login, time));
                }
                None => {}
            }
        }
    }

    fn store_of(&self, login: &ReplicaLogin) -> Option<StoreId> {
        let mut known = self.members.iter().filter(|member| !member.in_handshake());
        if login.id.is_some() {
            return known.find(|member| Some(member.id) == login.id).map(|member| member.id);
        }
        let (exact, others): (Vec<&Member>, _) = known
            .filter(|member| member.address.port == login.port)
            .partition(|member| member.address.ip == login.ip);
        // A machine with several addresses can connect from one that it has not announced.
        let mut found = if exact.is_empty() { others } else { exact };
        found.retain(|member| member.primary == Some(self.id()));
        if let [only] = found[..] { Some(only.id) } else { None }
    }

    /// Trusts a store, and acts on its earlier claims.
    pub(super) fn trust(&mut self, id: StoreId) {
        if self.members[id].is_trusted || id == self.id() {
            return;
        }
        self.members[id].is_trusted = true;
        self.changed_durably();
        self.list_replicas();
        if let Some(lost) = self.members[id].refused_claim.take() {
            let me = self.members.me();
            let is_replaced = self.members.shard_primary(me).slots.is_empty();
            let lost = &lost - &me.slots;
            self.yield_to(id, lost, is_replaced && self.members[id].is_voter());
        }
    }

    /// Acts on a claim that has taken slots of this shard: follows the claimer, or deletes the keys
    /// of the `lost` slots.
    pub(super) fn yield_to(&mut self, claimer: StoreId, lost: SlotSet, follows: bool) {
        if !follows && lost.is_empty() {
            return;
        }
        let member = &mut self.members[claimer];
        if !member.is_trusted {
            let earlier = member.refused_claim.take();
            member.refused_claim = Some(earlier.as_ref().map_or(lost.clone(), |it| it | &lost));
            if earlier.is_none() {
                let address = member.address.bus().map(|it| it.to_string()).unwrap_or_default();
                self.warn(format!(
                    "slots taken by a store that no administrator has named, so this store keeps its keys and does not \
                     follow it: if it belongs to the cluster, name it with CLUSTER MEET; otherwise remove it with \
                     CLUSTER FORGET, and correct bus_allow member={claimer} address={address}"
                ));
            }
        } else if follows {
            self.log(format!("primary changed, because all slots moved primary={claimer}"));
            self.follow(claimer);
        } else {
            self.output(Output::DeleteKeys(lost));
        }
    }

    /// Whether this store has lost a slot to a store that it does not trust, and has therefore kept
    /// its keys.
    #[must_use]
    pub fn keeps_keys_of(&self, slot: u16) -> bool {
        let mut claims = self.members.iter().filter_map(|member| member.refused_claim.as_ref());
        claims.any(|kept| kept.contains(slot))
    }

    /// Records that the keys in these slots are no longer those from before a refused claim.
    pub(super) fn stop_keeping(&mut self, slots: &SlotSet) {
        for kept in self.members.iter_mut().filter_map(|member| member.refused_claim.as_mut()) {
            *kept = &*kept - slots;
        }
    }

    /// Tells each replica of this store about the others, because one of them may become its
    /// primary.
    pub(super) fn list_replicas(&mut self) {
        let trusted = || self.members.replicas(self.id()).filter(|member| member.is_trusted);
        let entries: Vec<_> = trusted().map(|member| self.gossip_entry(member.id)).collect();
        let links: Vec<_> =
            trusted().filter(|member| member.checks_replicas).map(|member| member.link).collect();
        for link in links.into_iter().filter(|_| entries.len() > 1) {
            let gossip = Gossip { entries: entries.clone(), ..self.gossip() };
            self.send(link, Body::Pong(gossip), MessageFlags::LISTS_REPLICAS);
        }
    }

    /// Trusts the replicas that the primary of this store lists in a heartbeat.
    pub(super) fn trust_listed(&mut self, sender: StoreId, header: &Header, gossip: &Gossip) {
        if self.members.me().primary != Some(sender) {
            return;
        }
        let is_list = header.message_flags.all(MessageFlags::LISTS_REPLICAS);
        for entry in &gossip.entries {
            let Some(member) = self.members.get(entry.id) else { continue };
            let is_in_gossip = !self.members[sender].checks_replicas
                && entry.flags.any(NodeFlags::REPLICA)
                && member.primary == Some(sender);
            if is_list || is_in_gossip {
                self.trust(entry.id);
            }
        }
    }
}

//! Handles the gossip in heartbeats: failure reports, new stores and new addresses.

use super::Bus;
use super::member::Member;
use super::send::GOSSIP_FLAGS;
use crate::message::{Extension, Gossip, GossipEntry};
use crate::{NodeFlags, StoreId};
use alloc::string::String;
use base::Duration;

/// Maximum clock skew between two stores. Reported times that are further in the future are
/// ignored.
const STORE_CLOCK_SKEW_MAX_MS: u64 = 500;

impl Bus {
    pub(super) fn receive_gossip(&mut self, sender: StoreId, gossip: &Gossip) {
        for entry in &gossip.entries {
            if entry.id == self.id() {
                continue;
            }
            match self.members.get(entry.id) {
                Some(_) => self.update_member(sender, entry),
                None => self.add_member(entry),
            }
        }
        let mut hostname = String::new();
        for extension in &gossip.extensions {
            match extension {
                Extension::Hostname(name) => hostname.clone_from(name),
                Extension::ShardId(id) => self.members[sender].shard = Some(*id),
                _ => {}
            }
        }
        if self.members[sender].hostname != hostname {
            self.members[sender].hostname = hostname;
            self.changed();
        }
    }

    fn update_member(&mut self, sender: StoreId, entry: &GossipEntry) {
        let fails = entry.flags.any(NodeFlags::FAILING);
        self.report_failure(sender, entry.id, fails && self.members[sender].is_voter());
        if fails {
            return;
        }
        self.adopt_pong_time(entry);
        let member = &self.members[entry.id];
        let moved = member.address.bus() != entry.address.bus()
            || member.address.port != entry.address.port;
        let usable = !entry.flags.any(NodeFlags::NO_ADDRESS) && entry.address.ip.is_some();
        if member.flags.any(NodeFlags::FAILING) && usable && moved {
            self.set_address(entry.id, entry.address);
        }
    }

    /// Adopts the time at which the gossip's sender last received a pong from the member. This
    /// store then need not ping the member itself. Does nothing if the member has an unanswered
    /// ping or a failure report.
    fn adopt_pong_time(&mut self, entry: &GossipEntry) {
        let received_ms = u64::from(entry.pong_received) * 1000;
        let age = Duration::from_millis(self.now.unix_ms.saturating_sub(received_ms));
        let now = self.now.instant.as_nanos();
        let received = now.checked_sub(age.as_nanos() as u64).map(base::Instant::from_nanos);
        let member = &mut self.members[entry.id];
        let healthy = member.ping_sent.is_none() && member.failure_reports.is_empty();
        let plausible = received_ms <= self.now.unix_ms + STORE_CLOCK_SKEW_MAX_MS;
        if healthy && plausible && received > member.pong_received {
            member.pong_received = received;
        }
    }

    /// Adds a store from the gossip of another member, unless the store was removed recently.
    fn add_member(&mut self, entry: &GossipEntry) {
        let forgotten = self.forgotten.get(&entry.id).is_some_and(|end| self.now.instant < *end);
        if forgotten || entry.flags.any(NodeFlags::NO_ADDRESS) || entry.address.ip.is_none() {
            return;
        }
        let flags = NodeFlags(entry.flags.0 & GOSSIP_FLAGS);
        if self.members.insert(Member::new(entry.id, flags, entry.address, self.now.instant)) {
            self.changed();
        }
    }
}

//! Work that depends on time: connections, pings, suspicions.

use super::{Bus, Instant};
use crate::{NodeFlags, StoreId};
use base::{Duration, Now};

/// Time between two ticks.
const INTERVAL: Duration = Duration::from_millis(100);
/// Number of ticks between two pings to a randomly chosen store.
const RANDOM_PING_TICKS: u64 = 10;
/// Number of stores that are drawn for a random ping. The store whose latest pong is oldest
/// receives the ping.
const RANDOM_PING_CANDIDATES: usize = 5;

impl Bus {
    /// Does the work that is due. The host calls this method at [`Self::deadline`].
    pub fn tick(&mut self, now: Now) {
        self.begin(now);
        self.next_tick = now.instant.after(INTERVAL);
        if self.sealed.is_some() {
            return;
        }
        self.ticks += 1;
        self.forgotten.retain(|_, end| now.instant < *end);
        self.connect_members();
        self.trust_logins();
        self.end_search();
        if self.ticks.is_multiple_of(RANDOM_PING_TICKS) {
            self.list_replicas();
            self.ping_random_member();
        }
        for id in self.members.others() {
            self.check_member(id);
        }
        self.expire_manual_failover();
        if self.members.me().is_replica() {
            self.proceed_with_failover();
            self.migrate_to_orphan();
            // Moves the next tick forward to the time of the vote request. The delays that separate
            // the elections of different shards are shorter than the tick interval.
            let request = self.election.next_request(now.instant);
            self.next_tick = request.map_or(self.next_tick, |time| time.min(self.next_tick));
        }
        if !self.availability.is_ok() {
            self.update_availability();
        }
        self.finish();
    }

    fn connect_members(&mut self) {
        for id in self.members.others() {
            let member = &self.members[id];
            if member.flags.any(NodeFlags::NO_ADDRESS) {
                continue;
            }
            if member.in_handshake() && self.is_past_handshake_timeout(member) {
                self.abandon_handshake(id);
            } else if member.link.is_none() {
                self.connect(id);
            }
        }
    }

    fn ping_random_member(&mut self) {
        let ids = self.members.others();
        if ids.is_empty() {
            return;
        }
        let draws =
            (0..RANDOM_PING_CANDIDATES).map(|_| ids[self.rng.below(ids.len() as u64) as usize]);
        let candidates = draws.map(|id| &self.members[id]).filter(|member| {
            member.link.is_some() && member.ping_sent.is_none() && !member.in_handshake()
        });
        if let Some(id) =
            candidates.min_by_key(|member| member.pong_received).map(|member| member.id)
        {
            self.ping(id);
        }
    }

    /// Pings a store if a ping is due, and suspects a store that does not answer.
    fn check_member(&mut self, id: StoreId) {
        let timeout = self.settings.node_timeout;
        let member = &self.members[id];
        if member.in_handshake() {
            return;
        }
        if member.flags.any(NodeFlags::NO_ADDRESS) {
            return self.check_store_without_address(id);
        }
        // Time since an event. An event that never happened is infinitely old.
        let age =
            |time: Option<Instant>| time.map_or(Duration::MAX, |time| self.now.instant.since(time));
        let silence = age(member.ping_sent).min(age(member.data_received));
        let pending = member.ping_sent.is_some();
        let link = member.link.map(|link| &self.links[&link]);
        let link_age = link.map(|link| self.now.instant.since(link.created));
        // A ping that stays unanswered means a broken connection, for example after a restart of
        // the other store. This holds even if messages from that store still arrive, because they
        // can use the other connection.
        let oldest_ping = link.and_then(|link| link.pings.front());
        let unanswered = oldest_ping.is_some_and(|time| age(Some(*time)) > timeout);
        let broken = unanswered || (pending && silence > timeout / 2);
        if broken && link_age.is_some_and(|age| age > timeout) {
            // The next tick opens another connection.
            let link = member.link;
            self.disconnect(link);
        } else if link_age.is_some() && !pending && age(member.pong_received) > timeout / 2
            || self.needs_lease_ping(id)
            || self.needs_meet(id)
            || self.awaits_failover_by(id)
        {
            self.ping(id);
        }
        let is_silent = pending && silence > timeout && self.has_lease_expired(id);
        if is_silent && !self.members[id].flags.any(NodeFlags::FAILING) {
            self.members[id].flags.set(NodeFlags::PFAIL, true);
            self.changed();
        }
    }
}

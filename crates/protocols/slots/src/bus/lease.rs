//! The write lease of a primary, an addition to the protocol that other implementations do not
//! notice.
//!
//! A primary acknowledges writes only while a majority of the voters has recently answered its
//! pings. After answering, a voter does not vote for a replica of this primary for one node
//! timeout. The lease is shorter than a node timeout, and starts when the ping was *sent*. A lease
//! and an election both need a majority, so at least one voter takes part in both. The lease
//! therefore ends before any replica can win.
//!
//! A primary counts towards its own majority, so it has no lease while it has an open vote for its
//! own successor. It is not enough to leave the primary out of the count, because another voter of
//! that election may have been replaced since.
//!
//! Only voters that are *confirmed*, by a majority of their own, extend a lease. Unconfirmed voters
//! do confirm each other, or a cluster could never start. Replaced voters must not keep each other
//! confirmed that way. Every majority contains a witness of the first replacement among its
//! members. So each answer lists the stores that its sender *contests*, and these count only if
//! they are confirmed.
//!
//! All voters must implement the lease. It does not protect against `CLUSTER FAILOVER FORCE` and
//! `TAKEOVER`.

use super::member::Member;
use super::{Bus, Instant, LinkId, Output};
use crate::message::{Body, Gossip, GossipEntry, Header, MessageFlags};
use crate::{NodeFlags, StoreId};
use alloc::vec::Vec;
use base::Duration;

/// Maximum time for which a new primary delays writes while it waits for its first lease. If it has
/// no lease by then, it refuses the writes.
const FIRST_LEASE_WAIT: Duration = Duration::from_secs(1);

impl Bus {
    /// Time until which this store may acknowledge writes for its slots, or `None` if it must not.
    #[must_use]
    pub fn write_lease(&self) -> Option<Instant> {
        let me = self.members.me();
        let is_owner = me.is_voter() && !self.may_be_replaced(me);
        let end = self.lease_end(|voter| voter.lease_ping).filter(|_| is_owner)?;
        Some(self.manual_failover.limit_lease(end))
    }

    /// End of the lease that a majority of the voters has granted. For each voter, `ping` returns
    /// the send time of the latest ping whose answer counts.
    fn lease_end(&self, ping: impl Fn(&Member) -> Option<Instant>) -> Option<Instant> {
        let others = self.members.voters().filter(|voter| voter.id != self.id());
        let others = others.filter(|voter| !self.may_be_replaced(voter));
        let mut pings: Vec<Instant> = others.filter_map(ping).collect();
        pings.sort_unstable_by(|a, b| b.cmp(a));
        // This store counts towards the majority, so it needs one answer fewer than the quorum.
        let start = match self.strict_quorum() - 1 {
            0 => self.now.instant,
            needed => *pings.get(needed - 1)?,
        };
        Some(start.after(self.settings.node_timeout * 4 / 5))
    }

    /// Whether this store has an open vote for a successor of `voter`.
    fn may_be_replaced(&self, voter: &Member) -> bool {
        self.open_votes.may_replace(voter.id, voter.config_epoch, &voter.slots)
    }

    /// Records a voter's answer to the ping that was sent at time `ping`. The answer extends the
    /// lease, unless it has the flag `REPLACED` or `UNCONFIRMED`, or the ping is older than
    /// `lease_start`.
    pub(super) fn extend_lease(&mut self, voter: StoreId, ping: Instant, header: &Header) {
        let flags = header.message_flags;
        // A replica knows nothing of the votes that it inherits with its promotion.
        let is_primary = header.primary.is_none();
        if is_primary && ping >= self.lease_start && !flags.all(MessageFlags::REPLACED) {
            let voter = &mut self.members[voter];
            voter.confirming_ping = Some(ping);
            if !flags.all(MessageFlags::UNCONFIRMED) {
                voter.lease_ping = Some(ping);
            }
        }
    }

    /// Counts the voters. A lower count takes effect only after a delay, because a voter that
    /// becomes a replica is missing in the count until its successor is known.
    pub(super) fn count_voters(&mut self) {
        let (now, count) = (self.now.instant, self.members.voters().count());
        let (previous, time) = self.voters_len;
        if count >= previous || now.since(time) > self.settings.node_timeout * 2 {
            self.voters_len = (count, now);
        }
    }

    /// Majority of the voters, for elections and write leases. Unlike `Members::quorum`, it does
    /// not shrink while roles change, because two stores must never both have a majority.
    pub(super) fn strict_quorum(&self) -> usize {
        self.voters_len.0 / 2 + 1
    }

    /// Ends the lease, and pings all voters for a new one. Answers to earlier pings no longer
    /// count.
    pub(super) fn restart_lease(&mut self) {
        self.lease_start = self.now.instant;
        for member in self.members.iter_mut() {
            member.confirming_ping = None;
            member.lease_ping = None;
        }
        for id in self.members.others() {
            if self.members[id].is_voter() {
                self.ping(id);
            }
        }
    }

    /// Delays writes on a new primary until it has its first lease. Getting the lease takes a round
    /// trip, and redirected clients can arrive sooner.
    pub(super) fn begin_lease_wait(&mut self) {
        self.awaits_lease = true;
        self.output(Output::PauseWrites(self.now.instant.after(FIRST_LEASE_WAIT)));
    }

    pub(super) fn end_lease_wait(&mut self) {
        if core::mem::take(&mut self.awaits_lease) {
            self.output(Output::ResumeWrites);
        }
    }

    /// Whether the write lease needs another ping to this member. Voters ping each other five times
    /// per node timeout, because regular pings can be further apart than the lease lasts.
    pub(super) fn needs_lease_ping(&self, id: StoreId) -> bool {
        let member = &self.members[id];
        let voters = self.members.me().is_voter() && member.is_voter();
        // A voter that has granted nothing may close its open vote, or be confirmed, at any moment.
        let last_ping = member.link.and_then(|link| self.links[&link].last_ping);
        let is_urgent = member.lease_ping < last_ping;
        let interval = if is_urgent { Duration::ZERO } else { self.settings.node_timeout / 5 };
        voters && self.is_ping_due(member, interval)
    }

    /// Answers a ping. The flags of the answer decide whether it extends the write lease of the
    /// receiver.
    pub(super) fn answer(&mut self, link: LinkId, sender: Option<StoreId>, header: &Header) {
        let mut flags = MessageFlags::default();
        // A store that may have handed over is the only witness of that, and confirms nobody.
        let replaced = self.may_be_replaced(self.members.me())
            || sender.is_some_and(|sender| !self.confirms_owner(sender, header));
        flags.add_if(replaced, MessageFlags::REPLACED);
        flags.add_if(!self.is_confirmed(), MessageFlags::UNCONFIRMED);
        let mut gossip = self.gossip();
        if self.members.me().is_voter() && sender.is_some_and(|id| self.members[id].is_voter()) {
            self.add_contested(&mut gossip);
        }
        self.send(Some(link), Body::Pong(gossip), flags);
    }

    /// Adds the stores that may still take themselves for voters, although they may be replaced.
    fn add_contested(&self, gossip: &mut Gossip) {
        let hidden = NodeFlags::MYSELF | NodeFlags::HANDSHAKE | NodeFlags::NO_ADDRESS;
        let primaries = self.members.iter().filter(|it| it.is_primary() && !it.flags.any(hidden));
        for member in primaries.filter(|it| it.slots.is_empty() || self.may_be_replaced(it)) {
            gossip.entries.retain(|entry| entry.id != member.id);
            gossip.entries.push(GossipEntry { is_contested: true, ..self.gossip_entry(member.id) });
        }
    }

    /// Whether this store is sure that it still owns its slots.
    pub(super) fn is_confirmed(&self) -> bool {
        !self.may_be_replaced(self.members.me()) && self.has_confirmations()
    }

    /// Whether a majority has recently confirmed that this store still owns its slots.
    pub(super) fn has_confirmations(&self) -> bool {
        let is_recent = |time| self.now.instant.since(time) < self.settings.node_timeout;
        let end = self.lease_end(|voter| {
            let is_contested = voter.contested.is_some_and(is_recent);
            if is_contested { voter.lease_ping } else { voter.confirming_ping }
        });
        end.is_some_and(|end| self.now.instant < end)
    }

    /// Whether the sender owns the slots that it claims, as far as this store knows.
    fn confirms_owner(&self, sender: StoreId, header: &Header) -> bool {
        let known = &self.members[sender];
        let stale = !(&header.slots - &known.slots).is_empty();
        let replaced = self.open_votes.may_replace(sender, header.config_epoch, &header.slots);
        !known.flags.any(NodeFlags::PRIMARY) || !(stale || replaced)
    }
}

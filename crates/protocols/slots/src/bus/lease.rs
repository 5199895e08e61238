//! The fence: a primary acknowledges writes only while it holds a lease. Elections do not depend on
//! it, and it never waits for a particular store.
//!
//! 1. The lease lasts while a majority of the voters has answered a ping that the primary *sent*
//!    within the [`lease_time`].
//! 2. An answer does not count if its sender knows a newer owner of the primary's slots.
//! 3. Voters ping each other once per ping interval, and suspect a store only after it has been
//!    silent for the lease time.
//! 4. After a promotion, and after the pause of a planned failover, only new answers count.
//!
//! A lease and a failure both need a majority, so one voter takes part in both. That voter suspects
//! the primary only when its last answer has expired. A primary that stays silent has therefore
//! lost its lease before the election begins. This assumes that no store takes over the address of
//! another, because [`Bus::check_store_without_address`] declares that failure without a majority.
//!
//! A primary that returns in the middle of the election can get a new lease, from voters that do
//! not know the result yet. They cannot tell a winner that is cut off from a dead candidate, so to
//! refuse would stop the shard where Redis recovers. One such voter can be enough, because the
//! earlier answers of a minority may still count.

use super::{Bus, Instant, LinkId, Output};
use crate::StoreId;
use crate::message::{Body, Header, MessageFlags};
use alloc::vec::Vec;
use base::Duration;

/// Maximum time for which a primary delays writes while it waits for new answers. If it has no
/// lease by then, it refuses the writes.
const LEASE_WAIT: Duration = Duration::from_secs(1);

/// Time between two pings from one voter to another.
fn ping_interval(node_timeout: Duration) -> Duration {
    node_timeout / 15
}

/// Time for which the answer to a ping counts for the write lease, from when the ping was sent.
///
/// The latest ping can be one interval old when an interruption begins. The lease includes that
/// interval, so that it outlasts the interruptions that Redis tolerates.
#[must_use]
pub fn lease_time(node_timeout: Duration) -> Duration {
    node_timeout + ping_interval(node_timeout)
}

impl Bus {
    /// Time until which this store may acknowledge writes for its slots, or `None` if it must not.
    #[must_use]
    pub fn write_lease(&self) -> Option<Instant> {
        if !self.members.me().is_voter() {
            return None;
        }
        let others = self.members.voters().filter(|voter| voter.id != self.id());
        let mut pings: Vec<Instant> = others.filter_map(|voter| voter.lease_ping).collect();
        pings.sort_unstable_by(|a, b| b.cmp(a));
        // This store counts towards the majority, so it needs one answer fewer than the quorum.
        let start = match self.members.quorum() - 1 {
            0 => self.now.instant,
            needed => *pings.get(needed - 1)?,
        };
        let end = start.after(lease_time(self.settings.node_timeout));
        Some(self.manual_failover.limit_lease(end))
    }

    /// Records the answer to the ping that was sent at time `ping`. The answers of all stores are
    /// kept, so that the lease has no gap when one of them becomes a voter.
    pub(super) fn extend_lease(&mut self, sender: StoreId, ping: Instant, header: &Header) {
        if ping >= self.lease_start && !header.message_flags.all(MessageFlags::REPLACED) {
            self.members[sender].lease_ping = Some(ping);
        }
    }

    /// Ends the lease, and pings all voters for a new one. Answers to earlier pings no longer
    /// count.
    pub(super) fn restart_lease(&mut self) {
        self.lease_start = self.now.instant;
        for member in self.members.iter_mut() {
            member.lease_ping = None;
        }
        for id in self.members.others() {
            if self.members[id].is_voter() {
                self.ping(id);
            }
        }
    }

    /// Delays writes until this primary has a lease. Getting it takes a round trip, and clients
    /// can arrive sooner.
    pub(super) fn begin_lease_wait(&mut self) {
        self.awaits_lease = true;
        self.output(Output::PauseWrites(self.now.instant.after(LEASE_WAIT)));
    }

    /// Resumes writes if the lease has arrived, or if this store no longer needs one.
    pub(super) fn check_lease_wait(&mut self) {
        if self.awaits_lease && (self.write_lease().is_some() || !self.members.me().is_voter()) {
            self.awaits_lease = false;
            self.output(Output::ResumeWrites);
        }
    }

    /// Whether the lease needs another ping to this member. It does not wait for the previous
    /// answer, or the lease would have gaps at round trips that Redis tolerates.
    pub(super) fn needs_lease_ping(&self, id: StoreId) -> bool {
        let member = &self.members[id];
        let link = member.link.map(|link| &self.links[&link]).filter(|link| link.open);
        let interval = ping_interval(self.settings.node_timeout);
        let is_old = |ping| self.now.instant.since(ping) >= interval;
        let are_voters = self.members.me().is_voter() && member.is_voter();
        are_voters && link.is_some_and(|link| link.last_ping.is_none_or(is_old))
    }

    /// Whether every lease that this store may have extended for a member has ended. Its previous
    /// process may have answered until the start.
    pub(super) fn has_lease_expired(&self, id: StoreId) -> bool {
        let last_message = self.members[id].data_received.unwrap_or(self.started);
        self.now.instant.since(last_message) > lease_time(self.settings.node_timeout)
    }

    /// Answers a ping, whose header is `header`.
    pub(super) fn answer(&mut self, link: LinkId, header: &Header) {
        let mut flags = MessageFlags::default();
        flags.add_if(self.newer_owner(header.sender, header).is_some(), MessageFlags::REPLACED);
        let gossip = self.gossip();
        self.send(Some(link), Body::Pong(gossip), flags);
    }
}

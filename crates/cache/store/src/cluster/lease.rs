//! What clients see while the map names this store as primary, but it has no lease.
//!
//! Another store may take over at any moment, and this one would not learn of its writes. So client-side caches are
//! invalidated at once. Commands wait for [`LEASE_WAIT`], because most gaps are short. After that, they are rejected, and
//! blocked clients are released.

use super::{Authority, Member, Redirect};
use crate::{
    pause::{Pause, PauseSource},
    state::StoreState,
};
use base::{Duration, Instant};
use keyspace::{ClientId, CommandError};

/// Commands wait this long for a lease, before they are rejected.
pub(super) const LEASE_WAIT: Duration = Duration::from_secs(1);

/// The wait for a lease, or for the successor after a handover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LeaseWait {
    None,
    Until(Instant),
    Expired,
}

impl Member {
    fn lacks_lease(&self, now: Instant) -> bool {
        self.view.slots_len > 0 && !self.view.has_lease(now)
    }

    /// Whether this store owns slots, and has stopped waiting for their lease.
    pub(super) fn has_lost_lease(&self) -> bool {
        self.view.slots_len > 0
            && self.shard().is_some_and(|shard| shard.lease_wait == LeaseWait::Expired)
    }
}

impl StoreState {
    /// Begins, continues or ends the wait for a lease. A former primary waits in the same way until its successor leads, or
    /// the two would send clients back and forth.
    pub fn follow_lease(&mut self) {
        let now = self.now.instant;
        let Some(member) = &mut self.cluster else { return };
        let lacks_lease = member.lacks_lease(now);
        let Authority::Node(shard) = &mut member.authority else { return };
        shard.observe_link(&self.replication);
        match (shard.lease_wait, lacks_lease || shard.awaits_successor) {
            (LeaseWait::None, true) => {
                let until = now.after(LEASE_WAIT);
                shard.lease_wait = LeaseWait::Until(until);
                self.pauses.set(
                    PauseSource::Lease,
                    Some(Pause { until, only_writes: false }),
                    &mut self.keyspace,
                );
                self.tracking.forget_all();
            }
            (LeaseWait::Until(until), true) if until <= now => {
                shard.lease_wait = LeaseWait::Expired;
                if lacks_lease {
                    self.release_clients();
                }
            }
            (LeaseWait::Until(_) | LeaseWait::Expired, false) => {
                shard.lease_wait = LeaseWait::None;
                self.pauses.set(PauseSource::Lease, None, &mut self.keyspace);
            }
            (LeaseWait::None, false) | (LeaseWait::Until(_) | LeaseWait::Expired, true) => {}
        }
    }

    /// The end of the running lease. The store must notice it even if no client sends anything.
    pub fn lease_deadline(&self) -> Option<Instant> {
        let (_, end) = self.shard()?.lease()?;
        (end > self.now.instant).then_some(end)
    }

    /// Ends every wait for something that only a serving primary can deliver.
    fn release_clients(&mut self) {
        let redirect = if self.is_sharded() { Redirect::ClusterDown } else { Redirect::ReadOnly };
        let error = CommandError::from(redirect);
        let blocked: Vec<ClientId> =
            self.keyspace.waiting_keys().map(|(client, _)| client).collect();
        for client in blocked {
            self.keyspace.refuse_waiting(client, &error);
        }
        self.replication.expire_waits();
        if !self.is_sharded() {
            self.close_data_clients(|session| !session.subscriptions.is_empty());
        }
    }
}

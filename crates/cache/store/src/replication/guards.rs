//! Settings that make a store refuse commands while it has too few replicas, or no connection to
//! its primary.

use super::{ReplicaState, Replication};
use crate::{role::RoleState, state::NO_REPLICAS};
use base::{Duration, Instant};
use keyspace::CommandError;

/// Conditions under which a store refuses commands. With the default values, it refuses none.
#[derive(Debug)]
pub(crate) struct Guards {
    /// `min-replicas-to-write`: number of up-to-date replicas that a primary needs to accept
    /// writes. `lag_max` defines when a replica is up to date.
    pub replicas_min: usize,
    /// `min-replicas-max-lag`: maximum time since a replica's last message for the replica to count
    /// as up to date. If it is zero, `replicas_min` is ignored.
    pub lag_max: Duration,
    /// `replica-serve-stale-data`: whether a replica serves reads while it is not connected to its
    /// primary.
    pub serves_stale: bool,
}

impl Default for Guards {
    fn default() -> Self {
        Self { replicas_min: 0, lag_max: Duration::from_secs(10), serves_stale: true }
    }
}

impl Replication {
    /// Refuses a write during an import, or if fewer than `replicas_min` replicas are up to date.
    pub fn check_write(&self, now: Instant) -> Result<(), CommandError> {
        self.client_writes.check(now)?;
        let Guards { replicas_min, lag_max, .. } = self.guards;
        // Compares the lag in whole seconds, as Redis does, because replicas report their offset
        // only once a second.
        let keeping_up = self.replicas.values().filter(|replica| {
            replica.state == ReplicaState::Online
                && now.since(replica.last_message).as_secs() <= lag_max.as_secs()
        });
        if lag_max == Duration::ZERO || keeping_up.count() >= replicas_min {
            return Ok(());
        }
        Err(NO_REPLICAS.into())
    }

    /// Refuses a command if this store is a replica without a connection to its primary, and
    /// `serves_stale` is false.
    pub fn check_freshness(&self, role: &RoleState) -> Result<(), CommandError> {
        if self.guards.serves_stale || !role.is_stale() {
            return Ok(());
        }
        Err("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
            .into())
    }
}

//! Settings with which a store refuses commands while its replication is impaired.

use super::{ReplicaState, Replication};
use base::{Duration, Instant};
use cache::CommandError;

/// By default, a store refuses nothing.
#[derive(Debug)]
pub(crate) struct Guards {
    /// `min-replicas-to-write`: a primary refuses writes while fewer replicas keep up with it.
    pub replicas_min: usize,
    /// `min-replicas-max-lag`: time since the last message of a replica that keeps up. Zero switches the check off.
    pub lag_max: Duration,
    /// `replica-serve-stale-data`: whether a replica serves reads while it is not connected to its primary.
    pub serves_stale: bool,
}

impl Default for Guards {
    fn default() -> Self {
        Self { replicas_min: 0, lag_max: Duration::from_secs(10), serves_stale: true }
    }
}

impl Replication {
    /// Refuses a write if too few replicas keep up.
    pub fn check_replicas_min(&self, now: Instant) -> Result<(), CommandError> {
        let Guards { replicas_min, lag_max, .. } = self.guards;
        // Like Redis, counts whole seconds, because replicas report once a second.
        let keeping_up = self.replicas.values().filter(|replica| {
            replica.state == ReplicaState::Online
                && now.since(replica.last_message).as_secs() <= lag_max.as_secs()
        });
        if lag_max == Duration::ZERO || keeping_up.count() >= replicas_min {
            return Ok(());
        }
        Err("NOREPLICAS Not enough good replicas to write.".into())
    }

    /// Refuses a command on a replica that has lost its primary, unless it may serve stale keys.
    pub fn check_freshness(&self) -> Result<(), CommandError> {
        if self.guards.serves_stale || self.link.as_ref().is_none_or(|link| link.is_online()) {
            return Ok(());
        }
        Err("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
            .into())
    }
}

//! `FAILOVER`: a primary and one of its replicas exchange their roles, and lose no write.
//!
//! The primary pauses writes, and waits until the replica has confirmed the earlier ones. It then follows the replica, and
//! promotes it with `PSYNC ID OFFSET FAILOVER`. The paused writes fail with `READONLY`.
//!
//! Unless an operator aborts, the store takes its role back only if the replica is sure not to be a primary.

use super::ReplicaState;
use crate::{
    pause::{Pause, PauseSource},
    role::Role,
    state::StoreState,
};
use base::Instant;

#[derive(Debug, Default)]
pub(crate) struct Handover {
    /// Host and port of the replica. Without one, the first that has all writes.
    pub target: Option<(String, u16)>,
    pub until: Option<Instant>,
    /// Whether the target is promoted at `until`, even if it lacks writes.
    pub is_forced: bool,
    /// End of the last write. Unknown while the transaction of `FAILOVER` can still write.
    offset: Option<u64>,
    /// Number of `PSYNC … FAILOVER` that the replica may have obeyed.
    pub(super) promotions: u32,
}

impl StoreState {
    pub(crate) fn begin_handover(&mut self, handover: Handover) {
        self.replication.handover = Some(handover);
        self.pauses.set(PauseSource::FailoverCommand, Some(Pause::WRITES), &mut self.keyspace);
    }

    /// Ends the handover. The store keeps its present role.
    pub(crate) fn end_handover(&mut self) {
        if self.replication.handover.take().is_some() {
            self.pauses.set(PauseSource::FailoverCommand, None, &mut self.keyspace);
        }
    }

    /// Ends the handover as primary.
    pub(crate) fn abort_handover(&mut self) {
        self.assign_role(Role::Primary);
        self.end_handover();
    }

    /// Follows the target once it has all writes, or gives up.
    pub(super) fn check_handover(&mut self) {
        if self.waiting_handover().is_none() {
            return;
        }
        self.flush_log();
        let replication = &mut self.replication;
        let Some(handover) = &mut replication.handover else { return };
        replication.wants_offsets |= handover.offset.is_none();
        let offset = *handover.offset.get_or_insert(replication.backlog.end);
        let complete = (replication.replicas.values())
            .filter(|it| it.state == ReplicaState::Online && it.offset >= offset)
            .map(|it| (it.endpoint().0.to_owned(), it.port))
            .find(|it| handover.target.as_ref().is_none_or(|target| target == it));
        let is_late = handover.until.is_some_and(|until| until <= self.now.instant);
        match complete.or_else(|| handover.target.clone().filter(|_| is_late && handover.is_forced))
        {
            Some(target) => self.assign_role(Role::replica_of(Some(target))),
            None if is_late => self.end_handover(),
            None => {}
        }
    }

    /// Handles a failed connection to the target. `is_refusal`: it has answered the last promotion with an error.
    pub(super) fn fail_handover(&mut self, is_refusal: bool) {
        let Some(handover) = &self.replication.handover else { return };
        if handover.promotions == u32::from(is_refusal) {
            self.abort_handover();
        } else if is_refusal {
            // Redis refuses a promotion that it has already obeyed.
            self.end_handover();
        }
    }

    pub(super) fn handover_deadline(&self) -> Option<Instant> {
        let handover = self.waiting_handover()?;
        handover.offset.map_or(Some(self.now.instant), |_| handover.until)
    }

    /// The handover, if this store is still the primary and no command is under way.
    fn waiting_handover(&self) -> Option<&Handover> {
        let handover = self.replication.handover.as_ref()?;
        let is_quiet = !self.has_running_command();
        (is_quiet && !self.role.is_replica()).then_some(handover)
    }

    /// The field `master_failover_state` of `INFO`.
    pub(crate) fn handover_state(&self) -> &'static str {
        match (&self.replication.handover, &self.replication.link) {
            (None, _) => "no-failover",
            (Some(_), None) => "waiting-for-sync",
            (Some(_), Some(_)) => "failover-in-progress",
        }
    }
}

//! `FAILOVER`: a primary and one of its replicas exchange their roles, and lose no write.
//!
//! The primary pauses writes, and waits until the replica has confirmed the earlier ones. It then
//! follows the replica, and promotes it with `PSYNC ID OFFSET FAILOVER`. The paused writes fail
//! with `READONLY`.
//!
//! Unless an operator aborts, the store takes its role back only if the replica is sure not to be a
//! primary.

use super::{ReplicaState, Replication};
use crate::{
    pause::{Pause, PauseSource, Pauses},
    role::{Assignment, RoleState},
    state::StoreState,
};
use base::Instant;
use keyspace::{ClientId, Keyspace};

/// A running `FAILOVER`.
#[derive(Debug, Default)]
pub(crate) struct Failover {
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

/// What a running failover requires of its store.
pub(crate) enum FailoverStep {
    /// Become a replica of this host and port, and promote it.
    Follow((String, u16)),
    /// End the failover in the present role.
    End,
    /// End it as the primary.
    Abort,
}

impl Failover {
    /// Decides after a failed connection to the target. `is_refusal`: it has answered the last
    /// promotion with an error.
    pub(super) fn after_failure(&self, is_refusal: bool) -> Option<FailoverStep> {
        if self.promotions == u32::from(is_refusal) {
            return Some(FailoverStep::Abort);
        }
        // Redis refuses a promotion that it has already obeyed.
        is_refusal.then_some(FailoverStep::End)
    }

    pub(super) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.offset.map_or(Some(now), |_| self.until)
    }
}

impl Replication {
    pub fn is_failing_over(&self) -> bool {
        self.failover.is_some()
    }

    /// Checks that a failover can begin.
    fn admit_failover(&self, failover: &Failover, role: &RoleState) -> Result<(), &'static str> {
        if self.failover.is_some() {
            return Err("ERR FAILOVER already in progress.");
        }
        if role.is_replica() || role.is_pending() {
            return Err("ERR FAILOVER is not valid when server is a replica.");
        }
        if self.replicas.values().all(|it| it.state == ReplicaState::Greeting) {
            return Err("ERR FAILOVER requires connected replicas.");
        }
        if failover.is_forced && (failover.until.is_none() || failover.target.is_none()) {
            return Err(
                "ERR FAILOVER with force option requires both a timeout and target HOST and IP.",
            );
        }
        let Some((host, port)) = &failover.target else { return Ok(()) };
        match self.replicas.values().find(|it| it.endpoint() == (host, *port)) {
            None => Err("ERR FAILOVER target HOST and PORT is not a replica."),
            Some(it) if it.state != ReplicaState::Online => {
                Err("ERR FAILOVER target replica is not online.")
            }
            Some(_) => Ok(()),
        }
    }

    /// Pauses writes, and begins to wait for the target.
    pub fn begin_failover(
        &mut self,
        failover: Failover,
        role: &RoleState,
        pauses: &mut Pauses,
        keyspace: &mut Keyspace,
    ) -> Result<(), &'static str> {
        self.admit_failover(&failover, role)?;
        self.failover = Some(failover);
        pauses.set(PauseSource::FailoverCommand, Some(Pause::WRITES), keyspace);
        Ok(())
    }

    pub(super) fn end_failover(&mut self, pauses: &mut Pauses, keyspace: &mut Keyspace) {
        if self.failover.take().is_some() {
            pauses.set(PauseSource::FailoverCommand, None, keyspace);
        }
    }

    /// Chooses the target once it has all writes, or gives up. The stream must include the last
    /// write.
    fn advance_failover(&mut self, now: Instant) -> Option<FailoverStep> {
        let failover = self.failover.as_mut()?;
        if failover.offset.is_none() {
            self.offset_requests.ask_once();
        }
        let offset = *failover.offset.get_or_insert(self.backlog.end);
        let complete = (self.replicas.values())
            .filter(|it| it.state == ReplicaState::Online && it.offset >= offset)
            .map(|it| (it.endpoint().0.to_owned(), it.port))
            .find(|it| failover.target.as_ref().is_none_or(|target| target == it));
        let is_late = failover.until.is_some_and(|until| until <= now);
        match complete.or_else(|| failover.target.clone().filter(|_| is_late && failover.is_forced))
        {
            Some(target) => Some(FailoverStep::Follow(target)),
            None => is_late.then_some(FailoverStep::End),
        }
    }

    /// The field `master_failover_state` of `INFO`.
    pub fn failover_state(&self, role: &RoleState) -> &'static str {
        match self.failover {
            None => "no-failover",
            Some(_) if role.is_replica() => "failover-in-progress",
            Some(_) => "waiting-for-sync",
        }
    }
}

impl StoreState {
    /// The failover, if this store is still the primary and no command is under way.
    pub(super) fn waiting_failover(&self) -> Option<&Failover> {
        self.replication
            .failover
            .as_ref()
            .filter(|_| !self.has_running_command() && !self.role.is_replica())
    }

    pub(super) fn check_failover(&mut self) {
        if self.waiting_failover().is_none() {
            return;
        }
        self.flush_log();
        if let Some(step) = self.replication.advance_failover(self.now.instant) {
            self.take_failover_step(step);
        }
    }

    pub fn take_failover_step(&mut self, step: FailoverStep) {
        match step {
            FailoverStep::Follow(target) => {
                return self.assign_role(Assignment::replica_of(Some(target)));
            }
            FailoverStep::Abort => self.assign_role(Assignment::Primary),
            FailoverStep::End => {}
        }
        self.replication.end_failover(&mut self.pauses, &mut self.keyspace);
    }

    /// Makes the target of a failover the primary. Unlike its other replicas, the former primary
    /// stays connected.
    pub fn accept_promotion(&mut self, former_primary: ClientId) {
        let kept = self.replication.replicas.remove_entry(&former_primary);
        self.assign_role(Assignment::Primary);
        self.replication.replicas.extend(kept);
    }
}

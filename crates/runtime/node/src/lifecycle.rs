//! How far the node has come between its start and its stop. The crate's documentation describes
//! the phases.

use crate::{Output, outbox::Outbox};
use base::{Duration, Instant};
use std::collections::BTreeSet;

/// Startup phase of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// Reads its state tables.
    Restoring,
    /// Belongs to no cluster yet; consensus does not run.
    Forming,
    /// Consensus runs; the replicated state is not yet known to be current and initialized.
    Joining,
    /// The node has caught up: it has applied the log up to the read index that it requested while
    /// joining.
    Ready,
    /// Stopped by `Output::Halt`. Further inputs are ignored.
    Halted,
}

/// Steps that must be done before a leaving node may stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LeaveStep {
    /// The registry has handed off its registrations and written the warm-start snapshot, or has
    /// timed out.
    Registry,
    /// The other members know that this node leaves.
    Cluster,
    /// The commit index is durable, or its write has timed out.
    CommitIndex,
}

impl LeaveStep {
    const ALL: [Self; 3] = [Self::Registry, Self::Cluster, Self::CommitIndex];
}

pub(crate) struct Lifecycle {
    started: Instant,
    phase: Phase,
    serves: bool,
    has_requested_secrets: bool,
    /// Shutdown steps that were completed since `Input::Leave`.
    left: BTreeSet<LeaveStep>,
}

impl Lifecycle {
    pub(crate) fn new(started: Instant) -> Self {
        Self {
            started,
            phase: Phase::Restoring,
            serves: false,
            has_requested_secrets: false,
            left: BTreeSet::new(),
        }
    }

    pub(crate) fn uptime(&self, now: Instant) -> Duration {
        now.since(self.started)
    }

    pub(crate) fn phase(&self) -> Phase {
        self.phase
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        self.phase == Phase::Ready
    }

    pub(crate) fn is_halted(&self) -> bool {
        self.phase == Phase::Halted
    }

    pub(crate) fn enter(&mut self, phase: Phase) {
        self.phase = phase;
    }

    /// Whether the registry is served. Once true, it stays true.
    pub(crate) fn serves(&self) -> bool {
        self.serves
    }

    pub(crate) fn begin_serving(&mut self) {
        self.serves = true;
    }

    /// Asks the host for the initial secrets of a new cluster, unless it was asked already.
    pub(crate) fn request_secrets(&mut self, outbox: &mut Outbox) {
        if !self.has_requested_secrets {
            self.has_requested_secrets = true;
            outbox.push(Output::NeedSecrets);
        }
    }

    /// Allows another request, because the secrets could not be proposed.
    pub(crate) fn secrets_discarded(&mut self) {
        self.has_requested_secrets = false;
    }

    /// Completes a step of the shutdown. After the last one, tells the host that the node may stop.
    pub(crate) fn left(&mut self, done: LeaveStep, outbox: &mut Outbox) {
        if self.left.insert(done) && self.left.len() == LeaveStep::ALL.len() {
            outbox.push(Output::Left);
        }
    }
}

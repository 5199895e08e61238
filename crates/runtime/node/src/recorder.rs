//! Records what happens in the node: events in the journal, each with its cause, and the counters
//! behind the metrics.

use base::{HybridClock, NodeId, Now};
use edge::{Counters, Reply};
use journal::{Cause, Journal, Kind, Subject};

pub(crate) struct Recorder {
    journal: Journal,
    cause: Cause,
    counters: Counters,
}

impl Recorder {
    pub(crate) fn new(me: NodeId, journal_bytes_max: usize) -> Self {
        let journal = Journal::new(me, journal_bytes_max);
        Self { journal, cause: Cause::Start, counters: Counters::default() }
    }

    pub(crate) fn journal(&self) -> &Journal {
        &self.journal
    }

    /// The counters of events, replies and the journal. The planes have the remaining values.
    pub(crate) fn counters(&self) -> Counters {
        Counters {
            journal_bytes: self.journal.bytes(),
            journal_events: self.journal.len(),
            journal_dropped: self.journal.dropped(),
            journal_oldest_unix_ms: self.journal.oldest().map(|event| event.unix_ms),
            ..self.counters.clone()
        }
    }

    pub(crate) fn cause(&self) -> Cause {
        self.cause
    }

    /// Sets the cause of the events that follow.
    pub(crate) fn set_cause(&mut self, cause: Cause) {
        self.cause = cause;
    }

    pub(crate) fn record(
        &mut self,
        now: Now,
        clock: &mut HybridClock,
        is_leader: bool,
        kind: Kind,
        subject: Subject,
    ) {
        self.count(&kind, is_leader);
        self.journal.record(now, clock, self.cause, kind, subject);
    }

    pub(crate) fn count_reply(&mut self, reply: &Reply) {
        self.counters.count(reply);
    }

    /// Counts a message whose hybrid time was too far ahead.
    pub(crate) fn count_rejected_time(&mut self) {
        self.counters.clock_skew_rejected += 1;
    }

    fn count(&mut self, kind: &Kind, is_leader: bool) {
        let counter = match kind {
            Kind::ConnectionLost => &mut self.counters.lost_connections,
            Kind::Expired => &mut self.counters.expired,
            Kind::OrphanHidden => &mut self.counters.orphans_hidden,
            Kind::Pushed { .. } => &mut self.counters.pushed,
            // All nodes apply the registration of a persistent instance. Only the leader counts it.
            Kind::Registered if !matches!(self.cause, Cause::Log(_)) || is_leader => {
                &mut self.counters.registered
            }
            Kind::BecameLeader { .. } => &mut self.counters.leader_changes,
            Kind::Registered
            | Kind::Deregistered
            | Kind::BecameUnhealthy
            | Kind::BecameHealthy
            | Kind::Orphaned
            | Kind::Adopted
            | Kind::Listed { .. }
            | Kind::Subscribed(_)
            | Kind::Unsubscribed(_)
            | Kind::Refused(_)
            | Kind::Notified(_)
            | Kind::AccessChanged
            | Kind::Opened
            | Kind::Closed(_)
            | Kind::Published { .. }
            | Kind::Removed { .. }
            | Kind::Started
            | Kind::Ready
            | Kind::Halted(_)
            | Kind::Edited
            | Kind::Replaced(_)
            | Kind::Granted { .. }
            | Kind::Queued(_)
            | Kind::WaitEnded(_)
            | Kind::Released { .. }
            | Kind::LeaseEnded { .. }
            | Kind::LeaseAbandoned { .. }
            | Kind::GrayPublished { .. }
            | Kind::GrayRemoved { .. }
            | Kind::RolloutStarted { .. }
            | Kind::RolloutPublished { .. }
            | Kind::RolloutReplaced { .. }
            | Kind::RolledBack { .. }
            | Kind::Shard(_)
            | Kind::InstanceEdited { .. } => return,
        };
        *counter += 1;
    }
}

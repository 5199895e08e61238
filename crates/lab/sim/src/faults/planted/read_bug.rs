//! Planted bugs in the proof of freshness.

use super::PlantedBug;
use base::{Consistency, Demand, Instant, READ_BUDGET_MAX};
use edge::{Reply, Request};
use node::{Input, Output, PeerPayload, ViewUpdate};

/// State of these bugs in one run of a node.
#[derive(Default)]
pub(super) struct ReadBug {
    now: Option<Instant>,
    /// Time of the node's own proof.
    confirmed: Option<Instant>,
    /// Time from which the bug counts the staleness.
    claimed: Option<Instant>,
}

impl ReadBug {
    pub(super) fn input(&mut self, bug: PlantedBug, now: Instant, input: &mut Input) {
        self.now = Some(now);
        match (bug, input) {
            (PlantedBug::StalenessFromHeartbeat, Input::Peer { message, .. }) => {
                if let PeerPayload::Consensus(message) = &message.payload
                    && message.inspect().name == "Heartbeat"
                {
                    self.claimed = Some(now);
                }
            }
            (
                PlantedBug::ReadBudgetIgnored,
                Input::Request { request: Request::Fresh(Demand::Auto { budget, .. }), .. },
            ) => *budget = READ_BUDGET_MAX,
            _ => {}
        }
    }

    pub(super) fn output(&mut self, bug: PlantedBug, output: &mut Output) {
        match output {
            Output::Publish(ViewUpdate::ReadStatus(status)) => {
                if bug == PlantedBug::StalenessFromEndOfRound && status.confirmed != self.confirmed
                {
                    (self.confirmed, self.claimed) = (status.confirmed, self.now);
                }
                status.confirmed = status.confirmed.max(self.claimed);
                if bug == PlantedBug::IndexAheadOfViews {
                    status.applied = status.applied.next();
                }
            }
            Output::Reply { reply: Reply::Fresh(fresh), .. }
                if fresh.level == Consistency::Stale =>
            {
                let claimed = self.now.zip(self.claimed).map(|(now, claimed)| now.since(claimed));
                fresh.staleness = fresh.staleness.into_iter().chain(claimed).min();
            }
            _ => {}
        }
    }
}

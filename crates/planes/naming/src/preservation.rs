//! Self-preservation: not hearing a client is no proof that it has died. The name is Eureka's.
//!
//! A stale instance costs a caller a retry, but a missing one is an outage. So while there is a
//! reason for [`Doubt`], an instance that would end passes through one or two stages instead:
//!
//! ```text
//! listed ──no sign of life──► held ──────────► fallback ──────────► removed
//!                             in every list    only in a list without another instance that takes traffic
//! ```
//!
//! ```text
//! absences    evidence: which peers are silent
//! mass_loss   evidence: whether many providers are lost together, with the help of `overdue`
//! listing     the decision: which stage, why, and until when
//! fallbacks   local copies of lost registrations; they are in no digest, and are sent to no peer
//! deletions   tombstones of a silence: they survive a restart, and go to the peers that return
//! ```
//!
//! Evidence ends both stages: a deregistration, a new registration of the address, or another
//! application at the same IP address and port (`ephemeral::reuse`).

pub(crate) mod absences;
pub(crate) mod deletions;
pub(crate) mod fallbacks;
pub(crate) mod listing;
pub(crate) mod mass_loss;
pub(crate) mod overdue;

pub use absences::{Member, Presence, Silence};
pub use listing::{Doubt, SLOW_ORPHAN_LISTED_TIME};

use crate::{InstanceAddress, Naming, Refusal, Reply, ServiceKey, peers::PeerBody};
use base::{Duration, NodeId};
use std::sync::Arc;

/// Why an instance without a recent sign of life is still known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Preserved {
    /// Whether it is listed only while no other instance of its service and cluster name takes
    /// traffic. If not, it is in all lists, in its last known state.
    pub is_fallback: bool,
    /// The reason to believe that it is alive.
    pub doubt: Doubt,
    /// Remaining time of this stage.
    pub left: Duration,
}

/// The fallbacks that a node lists because many providers were lost together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LostInstances {
    /// Their number.
    pub count: usize,
    /// Time after which all of them have ended.
    pub left: Duration,
}

impl Naming {
    /// The listed fallbacks of a mass loss.
    #[must_use]
    pub fn lost_instances(&self) -> LostInstances {
        let groups = self.ephemeral.fallbacks().groups();
        let now = self.context.time.instant();
        let left = groups.listed_lost_until().map_or(Duration::ZERO, |end| end.since(now));
        LostInstances { count: groups.listed_lost(), left }
    }

    /// The peers because of which this node preserves instances.
    #[must_use]
    pub fn silences(&self) -> Vec<Silence> {
        self.context.absences.silences(self.context.time.instant())
    }

    pub(crate) fn preserved(&self, service: &ServiceKey, address: InstanceAddress) -> Reply {
        let service = self.views.shared_key(service);
        Reply::Preserved(self.ephemeral.preserved_at(&self.context, &service, &Arc::new(address)))
    }

    /// Takes an operator's word that a silent node is dead. The reachable peers follow.
    pub(crate) fn declare_dead(&mut self, node: NodeId) -> Result<Reply, Refusal> {
        let is_accepted = self.context.absences.declare_dead(node);
        if is_accepted { Ok(Reply::Done) } else { Err(Refusal::NotSilent) }
    }

    pub(crate) fn review_losses(&mut self) {
        if self.context.mass_loss.next_report() <= self.context.time.instant() {
            self.report_losses();
        }
        self.ephemeral.follow_mass_loss(&mut self.context);
    }

    /// Tells all nodes, including this one, which providers this node misses.
    pub(crate) fn report_losses(&mut self) {
        if !self.ephemeral.has_losses_to_report() {
            return;
        }
        let context = &mut self.context;
        context.mass_loss.note_report(context.time.instant());
        let report = self.ephemeral.loss_report(context);
        for peer in context.nodes.linked.clone() {
            context.send(peer, PeerBody::Losses(report.clone()));
        }
        self.ephemeral.receive_loss_report(context, context.nodes.this, report);
    }

    /// Ends the silences that are over, and passes all changes on: to Distro, the snapshot and the
    /// peers.
    pub(crate) fn review_absences(&mut self) {
        let context = &mut self.context;
        let now = context.time.instant();
        context.absences.review(now, |peer| {
            Some(context.time.on_real_clock(self.ephemeral.registrations().covered_at(peer)?))
        });
        if context.absences.take_change(now) {
            self.ephemeral.absences_changed(context);
            self.warm_start.mark_absences_outdated(context);
        }
        if let Some(report) = context.absences.take_report(now) {
            for peer in context.nodes.linked.clone() {
                context.send(peer, PeerBody::Absences(report.clone()));
            }
        }
    }
}

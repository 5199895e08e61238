//! Self-preservation: not hearing a client is no proof that it has died. The name is Eureka's.
//!
//! [`crate::ephemeral`] draws the states of an instance, and states the five rules. This module has
//! the evidence and the decisions that the rules need.
//!
//! ```text
//! silences    evidence: which peers are silent
//! mass_loss   evidence: whether many providers are lost together, with `silent_providers`
//! listing     the decision: held or fallback, why, and until when
//! lost        the records of lost clients, among them the fallbacks
//! deletions   the tombstones of a silence, which must survive a restart
//! ```

pub(crate) mod deletions;
pub(crate) mod endpoints;
pub(crate) mod listing;
pub(crate) mod lost;
pub(crate) mod mass_loss;
pub(crate) mod silences;
pub(crate) mod silent_providers;

pub use listing::{Doubt, SLOW_ORPHAN_LISTED_TIME};
pub use silences::{Member, Presence, Silence};

use crate::{InstanceAddress, Naming, Refusal, Reply, ServiceKey, peers::PeerBody};
use base::{Duration, NodeId};
use std::sync::Arc;

/// Why an instance without a recent sign of life is still known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Preserved {
    /// Whether it is listed only while no other instance of its service takes traffic. If not, it
    /// is in all lists, in its last known state.
    pub is_fallback: bool,
    /// The reason to believe that it is alive.
    pub doubt: Doubt,
    /// Remaining time of this stage.
    pub left: Duration,
}

/// The fallbacks that a node lists, apart from those of a connection that has just closed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LostInstances {
    /// Their number.
    pub count: usize,
    /// Time after which all of them have ended.
    pub left: Duration,
}

impl Naming {
    /// The listed fallbacks, whatever their cause.
    #[must_use]
    pub fn lost_instances(&self) -> LostInstances {
        self.ephemeral.lost().listed(self.context.time.instant())
    }

    /// The peers because of which this node preserves instances.
    #[must_use]
    pub fn silences(&self) -> Vec<Silence> {
        self.context.silences.lasting(self.context.time.instant())
    }

    pub(crate) fn preserved(&self, service: &ServiceKey, address: InstanceAddress) -> Reply {
        let service = self.views.shared_key(service);
        Reply::Preserved(self.ephemeral.preserved_at(&self.context, &service, &Arc::new(address)))
    }

    /// Takes an operator's word that a silent node is dead. The reachable peers follow.
    pub(crate) fn declare_dead(&mut self, node: NodeId) -> Result<Reply, Refusal> {
        let is_accepted = self.context.silences.declare_dead(node);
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
    pub(crate) fn review_silences(&mut self) {
        let context = &mut self.context;
        let now = context.time.instant();
        context.silences.review(now, |peer| {
            Some(context.time.on_real_clock(self.ephemeral.registrations().covered_at(peer)?))
        });
        if context.silences.take_change(now) {
            self.ephemeral.silences_changed(context);
            self.warm_start.mark_silences_outdated(context);
        }
        if let Some(report) = context.silences.take_report(now) {
            for peer in context.nodes.linked.clone() {
                context.send(peer, PeerBody::Silences(report.clone()));
            }
        }
    }
}

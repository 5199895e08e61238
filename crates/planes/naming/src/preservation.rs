//! Self-preservation: the silence of a node is no evidence that its clients have died. The name is Eureka's.
//!
//! A stale instance costs a caller a retry, but a missing one is an outage. So while any peer is silent ([`absences`]), an
//! instance that would expire passes through two stages instead:
//!
//! ```text
//! listed ──no sign of life──► held ──hold time──► fallback ──silence limit──► removed
//!                             in every list       only in a list without another instance that takes traffic
//! ```
//!
//! * An orphan is held by Distro ([`distro::Holds`]), counted from the start of the silence.
//! * An HTTP instance is held by its owner (`ephemeral::beat`), counted from its last heartbeat on this side.
//! * A fallback is a local copy outside of Distro ([`fallbacks`]). It is in no digest, and is sent to no peer.
//!
//! Evidence ends both stages at once: a deregistration, a closed connection, or a new registration of the address.

pub(crate) mod absences;
pub(crate) mod deletions;
pub(crate) mod fallbacks;

pub use absences::{Member, Presence, Silence};

use crate::{InstanceAddress, Naming, Refusal, Reply, ServiceKey, peers::PeerBody};
use base::{Duration, NodeId};
use std::sync::Arc;

/// The reason why an instance without a recent sign of life is still known, with the time that remains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Preserved {
    /// It is listed in its last known state.
    Held(Duration),
    /// It is listed only while no other instance of its service and cluster name takes traffic.
    Fallback(Duration),
}

impl Naming {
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

    /// Ends the silences that are over, and passes all changes on: to Distro, the snapshot and the peers.
    pub(crate) fn review_absences(&mut self) {
        let context = &mut self.context;
        let now = context.time.instant();
        context.absences.review(now, |peer| {
            Some(context.time.on_real_clock(self.ephemeral.registrations().agreed_at(peer)?))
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

//! Messages between the registries of two nodes, and the work that involves other nodes.

mod catch_up;
pub(crate) mod forwarding;
mod handoff;
mod verify;

pub use catch_up::{CATCH_UP_TIMEOUT, CatchUp, Convergence};
pub use forwarding::FORWARD_TIMEOUT;
pub use handoff::LEAVE_TIMEOUT;
pub use verify::{Comparison, Difference, VERIFY_TIMEOUT, VerifyReport};

use crate::{
    Naming, Registration,
    ephemeral::key::RegistrationKey,
    health_check::{CheckKey, Opinion, OpinionRequest},
    preservation::{mass_loss::LossReport, silences::SilenceReport},
};
use base::{ConnectionId, HybridTime, Instant, NodeId};
use catch_up::CatchUpProgress;
use distro::Input;
use forwarding::{ForwardReply, ForwardRequest, Forwarding};
use handoff::{Handoff, HandoffRecord};
use serde::{Deserialize, Serialize};
use verify::{Verifications, VerifyReply, VerifyRequest};

/// A message between the registries of two nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PeerMessage(pub(crate) PeerBody);

/// Content of a message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum PeerBody {
    /// Distro message about registrations.
    Registrations(distro::Message<RegistrationKey, Registration>),
    /// Distro message about the health statuses of persistent instances.
    HealthStatuses(distro::Message<CheckKey, bool>),
    /// Forwards a client's request to the responsible node. If lost, the sender executes the
    /// request itself.
    ForwardRequest(Box<ForwardRequest>),
    /// Requests a comparison of service lists. If lost, the sender reports the peer as silent.
    VerifyRequest(VerifyRequest),
    /// Reply to `VerifyRequest`. If lost, the requesting node reports the peer as silent.
    VerifyReply(VerifyReply),
    /// Reply to `ForwardRequest`. If lost, the node that forwarded the request executes it itself.
    ForwardReply(ForwardReply),
    /// Hands off records of a stopping node. If lost, they become orphans.
    HandoffBatch(Vec<HandoffRecord>),
    /// Acknowledges one `HandoffBatch`. If lost, the stopping node waits until its time limit.
    HandoffAck,
    /// Never sent. It keeps the numbers of the following variants.
    ConnectionClosed(ConnectionId),
    /// Requests that the receiver builds all its lists anew, as part of a repair. If lost, the
    /// operator's next comparison still shows the difference.
    RebuildViews,
    /// The members that the sender cannot reach. It is repeated for as long as there are any.
    Silences(Vec<SilenceReport>),
    /// Asks for a second opinion after a failed health check. If lost, the sender concludes without
    /// it.
    OpinionRequest(OpinionRequest),
    /// Reply to `OpinionRequest`. If lost, the requesting node concludes without it.
    Opinion(OpinionRequest, Opinion),
    /// The providers that the sender misses. It is repeated for as long as there are any.
    Losses(LossReport),
}

impl PeerMessage {
    /// The Distro message about registrations, if this is one.
    pub fn registrations_mut(
        &mut self,
    ) -> Option<&mut distro::Message<RegistrationKey, Registration>> {
        if let PeerBody::Registrations(message) = &mut self.0 { Some(message) } else { None }
    }

    /// Estimated size of a message whose encoding reads whole lists, and so must not happen within
    /// a step.
    #[must_use]
    pub fn deferred_bytes(&self) -> Option<usize> {
        if let PeerBody::VerifyReply(reply) = &self.0 { Some(reply.bytes) } else { None }
    }

    /// Whether a client waits for the message. Such a message must not queue behind long ones.
    #[must_use]
    pub fn is_awaited(&self) -> bool {
        match &self.0 {
            PeerBody::ForwardRequest(_) | PeerBody::ForwardReply(_) => true,
            // These messages must not overtake the deltas. Otherwise records in transit would look
            // like differences.
            PeerBody::VerifyRequest(_) | PeerBody::VerifyReply(_) => false,
            PeerBody::Registrations(_)
            | PeerBody::HealthStatuses(_)
            | PeerBody::OpinionRequest(_)
            | PeerBody::Opinion(..)
            | PeerBody::HandoffBatch(_)
            | PeerBody::HandoffAck
            | PeerBody::ConnectionClosed(_)
            | PeerBody::Silences(_)
            | PeerBody::Losses(_)
            | PeerBody::RebuildViews => false,
        }
    }
}

/// Work that involves other nodes.
#[derive(Debug)]
pub(crate) struct Peers {
    pub(crate) forwarding: Forwarding,
    pub(crate) verifications: Verifications,
    pub(crate) catch_up: CatchUpProgress,
    /// Progress of an orderly stop; `None` before `Input::Leave`.
    pub(crate) handoff: Option<Handoff>,
}

impl Peers {
    /// Requests are numbered from `generation` on, so a reply to an earlier run matches none of
    /// them.
    pub(crate) fn new(now: Instant, generation: HybridTime) -> Self {
        Self {
            forwarding: Forwarding::new(generation),
            verifications: Verifications::new(generation),
            catch_up: CatchUpProgress::new(now),
            handoff: None,
        }
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let requests = [self.forwarding.deadline(), self.verifications.deadline()];
        let states = [self.catch_up.deadline(), self.handoff.as_ref().and_then(Handoff::deadline)];
        requests.into_iter().chain(states).flatten().min()
    }
}

impl Naming {
    pub(crate) fn peer_up(&mut self, peer: NodeId) {
        self.context.nodes.linked.insert(peer);
        self.context.silences.linked(self.context.time.instant(), peer);
        self.peers.forwarding.mark_responsive(peer);
        // The peer must know of a mass loss before it receives the tombstones.
        self.report_losses();
        self.ephemeral.step(&mut self.context, Input::PeerUp { peer });
        self.health_checks.step(&mut self.context, Input::PeerUp { peer });
    }

    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        self.context.nodes.linked.remove(&peer);
        self.peers.forwarding.give_up(self.context.time.instant(), peer);
        self.peers.verifications.give_up(peer);
        self.reply_to_verifications();
        if let Some(handoff) = &mut self.peers.handoff {
            handoff.give_up(peer);
            self.continue_leaving();
        }
        self.ephemeral.step(&mut self.context, Input::PeerDown { peer });
        self.health_checks.step(&mut self.context, Input::PeerDown { peer });
    }

    pub(crate) fn node_alive(&mut self, owner: NodeId, generation: HybridTime) {
        if owner != self.context.nodes.this {
            self.context.nodes.alive.insert(owner);
            // Advances this node's clock past the peer's generation, which is later than all
            // versions that the peer issued before its restart. Otherwise subscribers that move
            // here from that peer could ignore this node's views as outdated.
            self.ephemeral.clock().observe(self.context.time.now(), generation);
        }
        self.ephemeral.step(&mut self.context, Input::OwnerAlive { owner, generation });
        self.health_checks.step(&mut self.context, Input::OwnerAlive { owner, generation });
    }

    pub(crate) fn node_gone(&mut self, owner: NodeId, last_seen: Instant) {
        self.context.nodes.alive.remove(&owner);
        self.peers.forwarding.give_up(self.context.time.instant(), owner);
        let last_seen = self.context.time.on_activity_clock(last_seen);
        self.ephemeral.step(&mut self.context, Input::OwnerGone { owner, last_seen });
        self.health_checks.step(&mut self.context, Input::OwnerGone { owner, last_seen });
    }

    /// Sends the changes that wait for others to share their delta.
    fn flush_deltas(&mut self) {
        self.ephemeral.step(&mut self.context, Input::Flush);
        self.health_checks.step(&mut self.context, Input::Flush);
    }

    pub(crate) fn receive(&mut self, from: NodeId, PeerMessage(body): PeerMessage) {
        self.note_exchange(from);
        let now = self.context.time.instant();
        self.context.silences.record_activity(now, from);
        self.review_silences();
        match body {
            PeerBody::Registrations(mut message) => {
                if let distro::Message::DeltaAck { .. } = message {
                    self.peers.forwarding.mark_responsive(from);
                }
                self.peers.catch_up.receive(now, self.ephemeral.registrations(), &message);
                self.ephemeral.share_texts(&mut self.context, &mut self.views, &mut message);
                self.ephemeral.step(&mut self.context, Input::Received { from, message });
            }
            PeerBody::HealthStatuses(message) => {
                self.peers.catch_up.receive(now, self.health_checks.statuses(), &message);
                self.health_checks.step(&mut self.context, Input::Received { from, message });
            }
            PeerBody::OpinionRequest(request) => {
                self.health_checks.receive_request(&mut self.context, from, request);
            }
            PeerBody::Opinion(request, opinion) => {
                let state = self.replicated.state();
                self.health_checks.receive_opinion(
                    &mut self.context,
                    state,
                    from,
                    &request,
                    opinion,
                );
            }
            PeerBody::ForwardRequest(request) => self.execute_forwarded(from, *request),
            PeerBody::ForwardReply(reply) => self.receive_forward_reply(from, reply),
            PeerBody::VerifyRequest(request) => {
                self.flush_deltas();
                verify::reply(&mut self.context, &self.views, from, request);
            }
            PeerBody::VerifyReply(reply) => self.receive_verify_reply(from, reply),
            PeerBody::HandoffBatch(batch) => {
                handoff::take_over(&mut self.context, &mut self.ephemeral, from, batch);
            }
            PeerBody::HandoffAck => {
                if let Some(handoff) = &mut self.peers.handoff {
                    handoff.acknowledged(from);
                    self.continue_leaving();
                }
            }
            PeerBody::ConnectionClosed(_) => {}
            PeerBody::Losses(report) => {
                self.ephemeral.receive_loss_report(&mut self.context, from, report)
            }
            PeerBody::RebuildViews => self.begin_rebuild(),
            PeerBody::Silences(report) => self.context.silences.receive(now, &report),
        }
    }
}

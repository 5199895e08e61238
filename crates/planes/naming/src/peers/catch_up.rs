//! Tracks whether this node's registry matches the registries of the other nodes, after a start and
//! from then on.
//!
//! A restarted node first knows only its warm-start snapshot, and then the records its peers have
//! sent so far. Until it has all of them, services would look smaller than they are. `CatchUp`
//! describes the progress, and readiness follows from it. A node is ready when the digests of all
//! reachable peers have matched its own once, or after `CATCH_UP_TIMEOUT` without progress, which
//! is reported. A node without peers is ready at once if it knows no other members, otherwise after
//! this timeout. A node that is ready stays ready.
//!
//! The timeout does not run while peers are known to serve the registry, but messages flow both
//! ways with none of them, for example because they cannot dial this node. Its lists would lack
//! instances that other nodes show.

use super::PeerBody;
use crate::{Naming, Refusal, Reply};
use base::{Duration, Instant, NodeId};
use distro::{Distro, Input, Key, Message, RECORDS_PER_DELTA, Record};
use std::collections::BTreeSet;

/// Time without progress after which a node serves even if it has not caught up.
pub const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
/// Progress counts for this long. A difference that is compared again and again must not keep a
/// node from serving.
const PROGRESS_TIME_MAX: Duration = Duration::from_secs(300);

/// Progress of a node since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CatchUp {
    /// The node has no peers, or does not know any yet.
    #[default]
    NoPeers,
    /// The node has peers, but not all of their records.
    InProgress,
    /// The digests of all peers have matched those of the node.
    Complete,
    /// The node did not catch up in time.
    TimedOut,
}

/// Difference between the registries of this node and a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Convergence {
    /// The peer that is compared.
    pub peer: NodeId,
    /// Whether there is a link to the peer.
    pub linked: bool,
    /// Time since the digests of both nodes last matched. They are compared every
    /// [`distro::DIGEST_PERIOD`]. `None` if they have never matched on this link.
    pub lag: Option<Duration>,
    /// Number of records that must still be sent to the peer.
    pub unsent: usize,
}

/// Time of the node's start, and its progress since then.
#[derive(Debug)]
pub(crate) struct CatchUpProgress {
    started_at: Instant,
    progress_at: Instant,
    state: CatchUp,
    /// Whether the node no longer waits for its peers, so `state` never changes again.
    is_final: bool,
    /// Peers with which messages have flowed both ways during the wait.
    exchanged_with: BTreeSet<NodeId>,
    /// Whether one of these peers serves the registry.
    has_source: bool,
}

impl CatchUpProgress {
    pub(super) fn new(started_at: Instant) -> Self {
        Self {
            started_at,
            progress_at: started_at,
            state: CatchUp::NoPeers,
            is_final: false,
            exchanged_with: BTreeSet::new(),
            has_source: false,
        }
    }

    /// Time at which this node stops waiting for its peers.
    pub(super) fn deadline(&self) -> Option<Instant> {
        (!self.is_final).then(|| self.progress_at.after(CATCH_UP_TIMEOUT))
    }

    /// Notes a message of a peer, before `known` has processed it.
    pub(super) fn receive<K: Key, V: Clone>(
        &mut self,
        now: Instant,
        known: &Distro<K, V>,
        message: &Message<K, V>,
    ) {
        if !self.is_final && is_progress(known, message) {
            self.advance(now);
        }
    }

    /// Notes that the node is restoring, comparing or receiving a registry that is too large for
    /// one step.
    fn advance(&mut self, now: Instant) {
        self.progress_at = now.min(self.started_at.after(PROGRESS_TIME_MAX));
    }

    fn is_late(&self, now: Instant) -> bool {
        self.progress_at.after(CATCH_UP_TIMEOUT) <= now
    }
}

/// Whether a message is a piece of a longer comparison or transfer. The everyday changes of one
/// peer do not count, or they would prolong the wait for another that never answers.
fn is_progress<K: Key, V: Clone>(known: &Distro<K, V>, message: &Message<K, V>) -> bool {
    let Message::Delta { records, .. } = message else {
        return matches!(message, Message::Versions { until: Some(_), .. });
    };
    // The last place stays empty if a deletion and its successor would need two.
    let is_full = records.len() >= RECORDS_PER_DELTA - 1;
    let is_new =
        |it: &Record<K, V>| known.state(&it.key).is_none_or(|own| own.version < it.version);
    is_full && records.iter().any(is_new)
}

impl Naming {
    /// Progress of this node since its start.
    #[must_use]
    pub fn caught_up(&self) -> CatchUp {
        self.peers.catch_up.state
    }

    /// Whether clients can read from the registry: the node has caught up, is the only member, or
    /// has waited for `CATCH_UP_TIMEOUT`. `members` is the number of nodes in the cluster, as far
    /// as this node knows.
    #[must_use]
    pub fn is_ready(&self, members: usize) -> bool {
        match self.peers.catch_up.state {
            CatchUp::Complete | CatchUp::TimedOut => true,
            CatchUp::InProgress => false,
            CatchUp::NoPeers => {
                members <= 1 || self.peers.catch_up.is_late(self.context.time.instant())
            }
        }
    }

    /// Whether the digests of a peer have matched those of this node on the present link.
    #[must_use]
    pub fn has_matched(&self, peer: NodeId) -> bool {
        self.matched_at(peer).is_some()
    }

    /// Compares this node with each of its peers.
    #[must_use]
    pub fn convergence(&self) -> Vec<Convergence> {
        let now = self.context.time.activity().instant;
        let (registrations, statuses) =
            (self.ephemeral.registrations(), self.health_checks.statuses());
        let nodes = &self.context.nodes;
        nodes
            .others()
            .into_iter()
            .map(|peer| Convergence {
                peer,
                linked: nodes.linked.contains(&peer),
                lag: self.matched_at(peer).map(|at| now.since(at)),
                unsent: registrations.unsent_count(peer) + statuses.unsent_count(peer),
            })
            .collect()
    }

    pub(super) fn note_exchange(&mut self, peer: NodeId) {
        if !self.peers.catch_up.is_final && self.context.nodes.linked.contains(&peer) {
            self.peers.catch_up.exchanged_with.insert(peer);
        }
    }

    pub(crate) fn peer_serves(&mut self, peer: NodeId) {
        let progress = &mut self.peers.catch_up;
        progress.has_source |= progress.exchanged_with.contains(&peer);
        if !progress.has_source && !progress.is_final {
            progress.started_at = self.context.time.instant();
            progress.progress_at = progress.started_at;
        }
    }

    /// Updates the progress since the start.
    pub(crate) fn review_catch_up(&mut self) {
        if self.peers.catch_up.is_final {
            return;
        }
        if self.warm_start.is_restoring() {
            self.peers.catch_up.advance(self.context.time.instant());
        }
        let others = self.context.nodes.others();
        let is_complete = others.iter().all(|peer| self.matched_at(*peer).is_some())
            && !self.warm_start.is_restoring();
        let progress = &mut self.peers.catch_up;
        let is_late = progress.is_late(self.context.time.instant());
        progress.state = match (others.is_empty(), is_complete) {
            (true, _) => CatchUp::NoPeers,
            (false, true) => CatchUp::Complete,
            (false, false) if is_late => CatchUp::TimedOut,
            (false, false) => CatchUp::InProgress,
        };
        progress.is_final = is_late || progress.state == CatchUp::Complete;
    }

    /// Starts a full comparison of all records with a peer. Both nodes also build their lists anew,
    /// so that equal records mean equal lists.
    pub(crate) fn repair(&mut self, peer: NodeId) -> Result<Reply, Refusal> {
        if !self.context.nodes.linked.contains(&peer) {
            return Err(Refusal::NoLink(peer));
        }
        self.ephemeral.step(&mut self.context, Input::Repair { peer });
        self.health_checks.step(&mut self.context, Input::Repair { peer });
        self.context.send(peer, PeerBody::RebuildViews);
        self.begin_rebuild();
        Ok(Reply::Done)
    }

    /// Time when the digests of a peer last matched, for registrations and health statuses
    /// together. On the activity clock.
    fn matched_at(&self, peer: NodeId) -> Option<Instant> {
        let registrations = self.ephemeral.registrations().agreed_at(peer)?;
        Some(registrations.min(self.health_checks.statuses().agreed_at(peer)?))
    }
}

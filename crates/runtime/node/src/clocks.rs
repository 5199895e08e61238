//! What this node has learned from the clocks of the other nodes.

use crate::{clock_watch::ClockWatch, outbox::Outbox};
use base::{NodeId, Now};
use membership::{AgreedClock, Cluster};
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub(crate) struct Clocks {
    agreed: AgreedClock,
    watch: ClockWatch,
    /// Linked nodes whose hybrid time was ignored, because it was too far ahead.
    ahead: BTreeSet<NodeId>,
}

impl Clocks {
    pub(crate) fn agreed(&self) -> AgreedClock {
        self.agreed
    }

    pub(crate) fn follow(&mut self, now: Now, cluster: &Cluster) {
        self.agreed.follow(now, cluster.time(now));
    }

    /// Tells the operator when the wall clock of a peer begins or ceases to differ from the local
    /// one.
    pub(crate) fn compare(&mut self, now: Now, peer: NodeId, sent_ms: u64, outbox: &mut Outbox) {
        if let Some(notice) = self.watch.observe(now, peer, sent_ms) {
            outbox.notice(notice);
        }
    }

    /// Notes that the hybrid time of a peer was ignored. Returns whether this is the first time on
    /// its link.
    pub(crate) fn note_ahead(&mut self, peer: NodeId) -> bool {
        self.ahead.insert(peer)
    }

    pub(crate) fn peer_down(&mut self, peer: NodeId) {
        self.ahead.remove(&peer);
    }
}

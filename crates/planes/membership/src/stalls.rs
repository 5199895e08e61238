//! Detection of paths that carry small packets, but lose large ones, as with a wrong MTU.
//!
//! On such a path, TCP repeats the first large packet until the link times out, and everything
//! behind that packet waits. So the bulk lane *stalls*, while heartbeats and probes still arrive on
//! the urgent lane, and all nodes look healthy. Only the receiver can tell. It publishes the sender
//! in its gossip record, because the answer to a query would wait on a stalled lane, too.
//!
//! This only informs operators. `succession` moves the leadership away from such links.
//!
//! The cache's links are not watched. If the bulk lane is idle, a wrong MTU shows only as replicas
//! that are not in sync, although the path from their primary is at fault.

use crate::{
    Cluster,
    membership::VOTERS_MAX,
    reach::{nodes_fact, nodes_in},
};
use base::{Duration, Instant, NodeId};
use gossip::{Description, Fact};
use std::collections::BTreeMap;

/// Time for which a voter must be unreachable and yet be heard. Random loss rarely holds up one
/// lane for so long. With `UNREACHABLE_AFTER`, it stays below the 10 s after which the sender
/// replaces the link.
const CONFIRMATION_TIME: Duration = Duration::from_secs(5);
/// A stall is reported for this long after its end, because each new link works until its first
/// large message.
const REPORT_TIME: Duration = Duration::from_secs(30);

/// Key of the `gossip::Fact` that lists the voters whose bulk lane has stalled.
const STALLED_FACT: u16 = 8;

/// The voters whose bulk lane to this node stalls, or did so recently.
#[derive(Debug, Default)]
pub(crate) struct Stalls {
    /// Start of each present stall.
    began: BTreeMap<NodeId, Instant>,
    /// Last time at which a stall had lasted for `CONFIRMATION_TIME`.
    confirmed: BTreeMap<NodeId, Instant>,
}

impl Stalls {
    /// `stalled` has the voters that are heard only on the urgent lane now.
    fn update(&mut self, now: Instant, stalled: &[NodeId]) {
        self.began.retain(|node, _| stalled.contains(node));
        for &node in stalled {
            if now.since(*self.began.entry(node).or_insert(now)) >= CONFIRMATION_TIME {
                self.confirmed.insert(node, now);
            }
        }
        self.confirmed.retain(|_, at| now.since(*at) < REPORT_TIME);
    }

    pub(crate) fn reported(&self) -> Vec<NodeId> {
        self.confirmed.keys().copied().take(VOTERS_MAX - 1).collect()
    }

    /// `None` if there is nothing to report.
    pub(crate) fn fact(&self) -> Option<Fact> {
        nodes_fact(STALLED_FACT, &self.reported())
    }
}

pub(crate) fn stalled_at(description: &Description) -> impl Iterator<Item = NodeId> {
    nodes_in(description, STALLED_FACT)
}

impl Cluster {
    /// Publishes and logs the stalls. The unreachable voters must be up to date.
    pub(crate) fn update_stalls(&mut self) {
        let now = self.now.instant;
        let unreachable = self.unreachable.iter().copied();
        let stalled: Vec<NodeId> = unreachable.filter(|node| self.is_heard(*node)).collect();
        let before = self.stalls.reported();
        self.stalls.update(now, &stalled);
        let after = self.stalls.reported();
        if after == before {
            return;
        }
        for node in after.into_iter().filter(|node| !before.contains(node)) {
            let sender = self.replicated.names.of(node);
            self.log_warning(format!(
                "small packets from {sender} arrive, but large ones do not: check the MTU"
            ));
        }
        self.view_is_old = true;
        self.gossip_step(gossip::Input::SetLocal(self.description()));
    }
}

//! Decides what the results of an instance's checks mean, and for which nodes.

use super::CHECKS_PER_STATUS_CHANGE;
use crate::nodes::Nodes;
use base::{Duration, Instant, NodeId};
use std::collections::BTreeSet;

/// Time after which the failures of two nodes count like those of a majority. A partition would
/// have been detected by then, so the checking node merely lacks some links, and no other node will
/// take over its instances.
const MAJORITY_WAIT_TIME: Duration = Duration::from_secs(30);

/// Result of one check, including the second opinions.
#[derive(Debug)]
pub(super) enum Finding {
    Reached,
    /// This node has failed, but another one has reached the instance.
    ReachedByPeer,
    /// These nodes have failed, and none has reported a success.
    Failed(BTreeSet<NodeId>),
}

impl Finding {
    pub(super) fn is_healthy(&self) -> bool {
        !matches!(self, Self::Failed(_))
    }
}

/// The nodes for which a finding holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    Cluster,
    ThisNode,
}

/// The latest consecutive findings that agree about the health of an instance.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Streak {
    is_healthy: bool,
    length: u8,
    /// Number of findings at its end that are `ReachedByPeer`.
    overruled: u8,
    /// Time of the first finding since this node was last in a minority.
    in_majority_since: Option<Instant>,
}

impl Streak {
    /// Adds a finding, and returns its scope. `None` if too few nodes have confirmed a failure.
    pub(super) fn add(&mut self, now: Instant, nodes: &Nodes, finding: &Finding) -> Option<Scope> {
        if finding.is_healthy() != self.is_healthy {
            *self = Self { is_healthy: finding.is_healthy(), ..Self::default() };
        }
        self.length = self.length.saturating_add(1);
        self.overruled = match finding {
            Finding::ReachedByPeer => self.overruled.saturating_add(1),
            Finding::Reached | Finding::Failed(_) => 0,
        };
        if !nodes.shares_checks() {
            self.in_majority_since = None;
            return Some(Scope::ThisNode);
        }
        let waited = now.since(*self.in_majority_since.get_or_insert(now));
        let Finding::Failed(failed) = finding else { return Some(Scope::Cluster) };
        let is_confirmed = nodes.is_majority(|voter| failed.contains(voter))
            || (failed.len() >= 2 && waited >= MAJORITY_WAIT_TIME);
        is_confirmed.then_some(Scope::Cluster)
    }

    /// Whether it is long enough to change the health status.
    pub(super) fn is_decisive(&self) -> bool {
        self.length >= CHECKS_PER_STATUS_CHANGE
    }

    /// Whether the instance is healthy only because other nodes reach it.
    pub(super) fn is_overruled(&self) -> bool {
        self.overruled >= CHECKS_PER_STATUS_CHANGE
    }
}

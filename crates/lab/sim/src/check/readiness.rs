//! `/readyz` tells the truth, and fails open:
//!
//! 1. A node does not stay ready while it makes no progress and can reach a serving peer.
//! 2. Some node is ready whenever a node with data has been running for a while.
//!
//! Unlike the other checkers, this one watches every world while it runs, so it also covers hand-written scenarios.

use super::seconds;
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
/// Longest time for which a node may be ready without progress.
const STUCK_MAX: Duration = Duration::from_secs(15);
/// Longest time without any ready node, if a running node was ready before. It has to notice that its peers are gone.
const FAIL_OPEN_MAX: Duration = Duration::from_secs(10);
/// The same for a node that has not been ready since its start. It waits a minute for the rest of its cluster.
const FIRST_READY_MAX: Duration = Duration::from_secs(70);

/// A running node at one moment.
#[derive(Clone, Debug)]
pub(crate) struct NodeSample {
    pub(crate) machine: usize,
    /// Differs after each restart.
    pub(crate) run: u64,
    /// Whether `/readyz` returns 200.
    pub(crate) is_ready: bool,
    /// Whether it has the data to answer clients that connect directly.
    pub(crate) has_data: bool,
    /// Whether it knows a leader, and has a working disk.
    pub(crate) follows_log: bool,
    pub(crate) applied: u64,
    /// Machines to which it has dialed a working link.
    pub(crate) reaches: Vec<usize>,
}

impl NodeSample {
    fn is_behind_serving(&self, peer: &Self) -> bool {
        let is_serving = peer.is_ready && peer.follows_log;
        is_serving && peer.applied > self.applied && self.reaches.contains(&peer.machine)
    }
}

/// A condition that must not last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    Stuck { applied: u64 },
    NoneReady { was_ready: bool },
}

impl Suspicion {
    fn time_max(self) -> Duration {
        match self {
            Self::Stuck { .. } => STUCK_MAX,
            Self::NoneReady { was_ready: true } => FAIL_OPEN_MAX,
            Self::NoneReady { was_ready: false } => FIRST_READY_MAX,
        }
    }

    fn describe(self, machine: usize) -> String {
        match self {
            Self::Stuck { applied } => {
                format!("m{machine} is ready, but stays at entry {applied} behind a serving peer")
            }
            Self::NoneReady { .. } => format!("no node is ready, although m{machine} has data"),
        }
    }
}

/// A machine, and one run of its node.
type Run = (usize, u64);

#[derive(Debug, Default)]
pub(crate) struct ReadinessChecker {
    next_sample: Instant,
    were_ready: BTreeSet<Run>,
    /// The suspicions of the last sample, each with the time of its beginning.
    suspicions: BTreeMap<(Run, Suspicion), Instant>,
}

impl ReadinessChecker {
    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.next_sample <= now
    }

    /// Takes the state of all running nodes, and returns the new violations.
    pub(crate) fn observe(&mut self, now: Instant, nodes: &[NodeSample]) -> Vec<String> {
        self.next_sample = now.after(SAMPLE_INTERVAL);
        let earlier = std::mem::take(&mut self.suspicions);
        let mut violations = Vec::new();
        for node in nodes {
            let run = (node.machine, node.run);
            if node.is_ready {
                self.were_ready.insert(run);
            }
            let Some(suspicion) = self.suspect(node, nodes) else { continue };
            let since = earlier.get(&(run, suspicion)).copied().unwrap_or(now);
            if now.since(since) > suspicion.time_max() {
                let what = suspicion.describe(node.machine);
                violations.push(format!(
                    "readiness: {} to {}: {what}",
                    seconds(since),
                    seconds(now)
                ));
            } else {
                self.suspicions.insert((run, suspicion), since);
            }
        }
        violations
    }

    fn suspect(&self, node: &NodeSample, all: &[NodeSample]) -> Option<Suspicion> {
        if node.is_ready && all.iter().any(|peer| node.is_behind_serving(peer)) {
            return Some(Suspicion::Stuck { applied: node.applied });
        }
        let was_ready = self.were_ready.contains(&(node.machine, node.run));
        let is_needed = node.has_data && !all.iter().any(|any| any.is_ready);
        is_needed.then_some(Suspicion::NoneReady { was_ready })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::at;

    fn node(machine: usize, is_ready: bool, applied: u64) -> NodeSample {
        let reaches = vec![1 - machine];
        NodeSample {
            machine,
            run: 1,
            is_ready,
            has_data: true,
            follows_log: true,
            applied,
            reaches,
        }
    }

    /// The second of the first violation, given the nodes at each second.
    fn first_violation(nodes: impl Fn(u64) -> Vec<NodeSample>) -> Option<u64> {
        let mut checker = ReadinessChecker::default();
        (0..100).find(|second| !checker.observe(at(*second), &nodes(*second)).is_empty())
    }

    #[test]
    fn ready_node_behind_serving_peer_must_progress() {
        assert_eq!(first_violation(|_| vec![node(0, true, 1), node(1, true, 2)]), Some(16));
        assert_eq!(first_violation(|s| vec![node(0, true, s), node(1, true, 200)]), None);
        assert_eq!(first_violation(|s| vec![node(0, s < 15, 1), node(1, true, 2)]), None);
    }

    #[test]
    fn last_node_with_data_must_be_ready() {
        assert_eq!(first_violation(|_| vec![node(0, false, 1)]), Some(71));
        assert_eq!(first_violation(|s| vec![node(0, s == 0, 1)]), Some(12));
    }
}

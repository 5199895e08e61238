//! `/readyz` tells the truth, and fails open:
//!
//! 1. A node does not stay ready while it makes no progress and can reach a serving peer.
//! 2. Some node is ready whenever a node with data has been running for a while. The exception is a
//!    node that has never been ready and has authenticated no peer, for as long as a majority of
//!    the members keep rejecting its secret.
//!
//! Unlike the other checkers, this one watches every world while it runs, so it also covers
//! hand-written scenarios.

use super::seconds;
use base::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
/// Longest time for which a node may be ready without progress.
const STUCK_MAX: Duration = Duration::from_secs(15);
/// Longest time without any ready node, if a running node was ready before. It has to notice that
/// its peers are gone.
const FAIL_OPEN_MAX: Duration = Duration::from_secs(10);
/// The same for a node that has not been ready since its start. It waits a minute for the rest of
/// its cluster.
const FIRST_READY_MAX: Duration = Duration::from_secs(70);
/// Longest time for which a rejection excuses a node: 15 s, and a margin until the node has
/// reviewed its health.
const REJECTION_AGE_MAX: Duration = Duration::from_secs(17);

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
    /// Number of members of its cluster, including itself.
    pub(crate) members: usize,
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
    have_authenticated: BTreeSet<Run>,
    /// For each dialer, the last time at which each machine has rejected its secret.
    rejections: BTreeMap<Run, BTreeMap<usize, Instant>>,
    /// The suspicions of the last sample, each with the time of its beginning.
    suspicions: BTreeMap<(Run, Suspicion), Instant>,
}

impl ReadinessChecker {
    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.next_sample <= now
    }

    pub(crate) fn record_rejection(&mut self, now: Instant, dialer: Run, by: usize) {
        self.rejections.entry(dialer).or_default().insert(by, now);
    }

    pub(crate) fn record_authenticated(&mut self, run: Run) {
        self.have_authenticated.insert(run);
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
            let is_excused = suspicion == Suspicion::NoneReady { was_ready: false }
                && self.is_secret_rejected(now, node);
            if now.since(since) > suspicion.time_max() && !is_excused {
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

    fn is_secret_rejected(&self, now: Instant, node: &NodeSample) -> bool {
        let run = (node.machine, node.run);
        let Some(times) = self.rejections.get(&run) else { return false };
        let rejecting = times.values().filter(|at| now.since(**at) <= REJECTION_AGE_MAX).count();
        rejecting > node.members / 2 && !self.have_authenticated.contains(&run)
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
            members: 3,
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

    /// The second of the first violation by a lone unready node, which these machines reject until
    /// the second 80.
    fn first_violation_if_rejected(mut checker: ReadinessChecker, by: &[usize]) -> Option<u64> {
        for second in 0..100 {
            for machine in by {
                checker.record_rejection(at(second.min(80)), (0, 1), *machine);
            }
            if !checker.observe(at(second), &[node(0, false, 1)]).is_empty() {
                return Some(second);
            }
        }
        None
    }

    #[test]
    fn only_lasting_rejections_by_a_majority_excuse() {
        assert_eq!(first_violation_if_rejected(ReadinessChecker::default(), &[1, 2]), Some(98));
        assert_eq!(first_violation_if_rejected(ReadinessChecker::default(), &[1]), Some(71));
    }

    #[test]
    fn rejections_excuse_no_node_that_was_linked_or_ready() {
        let mut linked = ReadinessChecker::default();
        linked.record_authenticated((0, 1));
        assert_eq!(first_violation_if_rejected(linked, &[1, 2]), Some(71));
        let mut ready = ReadinessChecker::default();
        ready.observe(at(0), &[node(0, true, 1)]);
        assert_eq!(first_violation_if_rejected(ready, &[1, 2]), Some(11));
    }

    #[test]
    fn last_node_with_data_must_be_ready() {
        assert_eq!(first_violation(|_| vec![node(0, false, 1)]), Some(71));
        assert_eq!(first_violation(|s| vec![node(0, s == 0, 1)]), Some(12));
    }
}

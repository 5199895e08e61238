//! Suspicions: their accusers, and the time left to refute them.

use crate::{Generation, Incarnation, logarithm};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use base::{Duration, Instant, NodeId};

/// Duration of a suspicion after `confirmations` independent confirmations (Lifeguard, §IV.B):
///
/// ```text
/// max(min, max − (max − min) · log(confirmations + 1) / log(confirmations_max + 1))
/// ```
///
/// A single accuser may itself be disconnected, so its suspicion lasts long. Several independent
/// accusers are probably right.
pub(crate) fn timeout(
    min: Duration,
    max: Duration,
    confirmations: usize,
    confirmations_max: usize,
) -> Duration {
    if confirmations_max == 0 || confirmations >= confirmations_max {
        return min;
    }
    let span = max.saturating_sub(min);
    let numerator = logarithm::log2(confirmations as u64 + 1);
    let shrink =
        logarithm::multiply(span, numerator, logarithm::log2(confirmations_max as u64 + 1));
    max.saturating_sub(shrink).max(min)
}

/// Suspicion of one member.
#[derive(Debug)]
pub(crate) struct Suspicion {
    pub(crate) generation: Generation,
    pub(crate) incarnation: Incarnation,
    since: Instant,
    min: Duration,
    max: Duration,
    /// Number of confirmations that reduce the duration to `min`.
    confirmations_max: usize,
    /// The accuser, followed by the confirmers.
    by: Vec<NodeId>,
    due: Instant,
}

impl Suspicion {
    /// The accuser and the confirmers that shorten the suspicion, oldest first.
    pub(crate) fn by(&self) -> &[NodeId] {
        &self.by
    }
}

/// All suspicions by member.
#[derive(Debug, Default)]
pub(crate) struct Suspicions {
    by_node: BTreeMap<NodeId, Suspicion>,
    by_due: BTreeSet<(Instant, NodeId)>,
}

/// Parameters of a new suspicion.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Parameters {
    pub(crate) generation: Generation,
    pub(crate) incarnation: Incarnation,
    pub(crate) min: Duration,
    pub(crate) max: Duration,
    pub(crate) confirmations_max: usize,
}

impl Suspicions {
    pub(crate) fn get(&self, node: NodeId) -> Option<&Suspicion> {
        self.by_node.get(&node)
    }

    pub(crate) fn len(&self) -> usize {
        self.by_node.len()
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.by_due.first().map(|(due, _)| *due)
    }

    /// Starts a suspicion, replacing one of an earlier incarnation.
    pub(crate) fn begin(&mut self, now: Instant, node: NodeId, parameters: Parameters, by: NodeId) {
        self.end(node);
        let Parameters { generation, incarnation, min, max, confirmations_max } = parameters;
        let due = now.after(timeout(min, max, 0, confirmations_max));
        self.by_due.insert((due, node));
        let by = Vec::from([by]);
        let suspicion =
            Suspicion { generation, incarnation, since: now, min, max, confirmations_max, by, due };
        self.by_node.insert(node, suspicion);
    }

    /// Adds a confirmation. Returns `true` if it shortens the suspicion, and should therefore be
    /// spread.
    pub(crate) fn confirm(&mut self, now: Instant, node: NodeId, by: NodeId) -> bool {
        let Some(suspicion) = self.by_node.get_mut(&node) else { return false };
        if suspicion.by.contains(&by) || suspicion.by.len() > suspicion.confirmations_max {
            return false;
        }
        suspicion.by.push(by);
        let lasts = timeout(
            suspicion.min,
            suspicion.max,
            suspicion.by.len() - 1,
            suspicion.confirmations_max,
        );
        self.by_due.remove(&(suspicion.due, node));
        // The new deadline is not set in the past, because `detect_pause` would take an overdue
        // deadline for a pause of this process.
        suspicion.due = suspicion.since.after(lasts).max(now);
        self.by_due.insert((suspicion.due, node));
        true
    }

    /// Removes a suspicion that was refuted or has expired.
    pub(crate) fn end(&mut self, node: NodeId) {
        if let Some(suspicion) = self.by_node.remove(&node) {
            self.by_due.remove(&(suspicion.due, node));
        }
    }

    /// Removes and returns an expired suspicion.
    pub(crate) fn take_due(&mut self, now: Instant) -> Option<(NodeId, Suspicion)> {
        let (_, node) = *self.by_due.first().filter(|(due, _)| *due <= now)?;
        let suspicion = self.by_node.remove(&node).expect("both maps have the same nodes");
        self.by_due.remove(&(suspicion.due, node));
        Some((node, suspicion))
    }

    /// Extends all suspicions by the length of a pause, because refutations could not arrive.
    pub(crate) fn postpone(&mut self, lost: Duration) {
        self.by_due.clear();
        for (node, suspicion) in &mut self.by_node {
            suspicion.since = suspicion.since.after(lost);
            suspicion.due = suspicion.due.after(lost);
            self.by_due.insert((suspicion.due, *node));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn confirmations_shorten_suspicion_as_in_paper() {
        let (min, max) = (Duration::from_secs(5), Duration::from_secs(30));
        // max − (max − min) · log(c + 1) / log(4), which is 30, 17.5, 10.2 and 5 seconds.
        let millis = |c| timeout(min, max, c, 3).as_millis();
        assert_eq!(millis(0), 30_000);
        assert_eq!(millis(1), 17_500);
        assert!((10_180..10_190).contains(&millis(2)), "{}", millis(2));
        assert_eq!(millis(3), 5_000);
        assert_eq!(millis(9), 5_000);
        assert_eq!(timeout(min, max, 0, 0), min, "no other node can confirm");
    }
}

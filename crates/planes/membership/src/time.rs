//! The wall clock time that the members agree on, for decisions that delete data.
//!
//! Every message carries the wall clock of its sender. A node keeps the last reading of each member, and advances it with
//! its own monotonic clock. The *cluster time* is the median of these readings and the node's own clock, so a minority of
//! wrong clocks cannot move it out of the range of the right ones.
//!
//! An even number of clocks has two medians. Data is dated by the later one and expires by the earlier one, so a
//! disagreement can only delay an expiry. A single node compares its clock with the reading from its own start.

use crate::Cluster;
use base::{NodeId, Now};

/// A clock within this distance of the median counts as right. Readings are behind by the delay of their messages.
const TOLERANCE_MS: u64 = 60_000;

/// The time that the members agree on, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterTime {
    /// Time that a majority of the known clocks has reached. Data expires by this time.
    pub reached_ms: u64,
    /// Time for dating new data. It is that of the node's own clock, unless the other clocks contradict it.
    pub stamp_ms: u64,
}

impl ClusterTime {
    fn new(own_ms: u64, others_ms: impl Iterator<Item = u64>) -> Self {
        let mut clocks: Vec<u64> = others_ms.chain([own_ms]).collect();
        clocks.sort_unstable();
        let earlier = clocks[(clocks.len() - 1) / 2];
        let later = clocks[clocks.len() / 2];
        Self {
            // One clock proves nothing.
            reached_ms: if clocks.len() > 1 { earlier } else { 0 },
            stamp_ms: if own_ms.abs_diff(later) <= TOLERANCE_MS { own_ms } else { later },
        }
    }
}

impl Cluster {
    /// The time that the members agree on.
    #[must_use]
    pub fn time(&self, now: Now) -> ClusterTime {
        let is_alone = self.membership.voters.len() + self.membership.learners.len() == 1;
        let readings = self.clocks.values().chain(is_alone.then_some(&self.started_at));
        let advance = |reading: &Now| {
            let age_ms = now.instant.since(reading.instant).as_millis() as u64;
            reading.unix_ms.saturating_add(age_ms)
        };
        ClusterTime::new(now.unix_ms, readings.map(advance))
    }

    pub(crate) fn record_clock(&mut self, node: NodeId, unix_ms: u64) {
        if self.membership.is_member(node) {
            self.clocks.insert(node, Now { unix_ms, ..self.now });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RIGHT_MS: u64 = 1_900_000_000_000;

    #[test]
    fn one_wrong_clock_never_advances_an_expiry() {
        for wrong_ms in [0, u64::MAX] {
            for len in 2..=5 {
                for wrong in 0..len {
                    let clock = |node| if node == wrong { wrong_ms } else { RIGHT_MS };
                    let time = ClusterTime::new(clock(0), (1..len).map(clock));
                    assert!((time.reached_ms..=time.stamp_ms).contains(&RIGHT_MS), "{time:?}");
                    assert!(len == 2 || time.reached_ms == time.stamp_ms, "{time:?}");
                }
            }
        }
        assert_eq!(ClusterTime::new(RIGHT_MS, [].into_iter()).reached_ms, 0);
    }
}

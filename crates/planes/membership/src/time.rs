//! The wall clock time that the members agree on, for decisions that delete data or end logins.
//!
//! Every message carries the wall clock of its sender. A node keeps the last reading of each
//! member, and advances it with its own monotonic clock. The *cluster time* is the median of these
//! readings and the node's own clock, so a minority of wrong clocks cannot move it out of the range
//! of the right ones.
//!
//! An even number of clocks has two medians. Data is dated by the later one and expires by the
//! earlier one, so a disagreement can only delay an expiry. A single node compares its clock with
//! the reading from its own start.

use crate::Cluster;
use base::{NodeId, Now};

/// A clock within this distance of the median counts as right. Readings are behind by the delay of
/// their messages.
const TOLERANCE_MS: u64 = 60_000;
/// An [`AgreedClock`] that is further from the cluster time than this is set again.
const DRIFT_MAX_MS: u64 = 5_000;

/// The time that the members agree on, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClusterTime {
    /// Time that a majority of the known clocks has reached. Data expires by this time.
    pub reached_ms: u64,
    /// Time for dating new data. It is that of the node's own clock, unless the other clocks
    /// contradict it.
    pub stamp_ms: u64,
    /// How far the node's own clock is ahead of the more distant median; negative if it is behind.
    /// 0 within the tolerance, and for a single node.
    pub skew_ms: i64,
    /// The time between the medians that is closest to the node's own. `None` if too few clocks are
    /// known to outvote one.
    majority_ms: Option<u64>,
}

/// A reading of the cluster time, with which sessions correct the wall clock. The default corrects
/// nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AgreedClock(Option<Now>);

impl AgreedClock {
    /// Returns `now`, with the time of the majority if the own clock is wrong.
    #[must_use]
    pub fn correct(self, now: Now) -> Now {
        match self.0.map(|reading| advance(reading, now)) {
            Some(unix_ms) if unix_ms.abs_diff(now.unix_ms) > TOLERANCE_MS => Now { unix_ms, ..now },
            Some(_) | None => now,
        }
    }

    /// Takes a new reading, unless the present one is still accurate.
    pub fn follow(&mut self, now: Now, time: ClusterTime) {
        let is_accurate = self.0.zip(time.majority_ms).is_some_and(|(reading, majority_ms)| {
            advance(reading, now).abs_diff(majority_ms) <= DRIFT_MAX_MS
        });
        if !is_accurate {
            self.0 = time.majority_ms.map(|unix_ms| Now { unix_ms, ..now });
        }
    }
}

/// The time that a wall clock shows now, given an earlier reading of it.
fn advance(reading: Now, now: Now) -> u64 {
    let age_ms = now.instant.since(reading.instant).as_millis() as u64;
    reading.unix_ms.saturating_add(age_ms)
}

impl ClusterTime {
    fn new(own_ms: u64, others_ms: impl Iterator<Item = u64>) -> Self {
        let mut clocks: Vec<u64> = others_ms.chain([own_ms]).collect();
        clocks.sort_unstable();
        let earlier = clocks[(clocks.len() - 1) / 2];
        let later = clocks[clocks.len() / 2];
        let distant = std::cmp::max_by_key(earlier, later, |median| median.abs_diff(own_ms));
        let distance_ms = i64::try_from(own_ms.abs_diff(distant)).unwrap_or(i64::MAX);
        let skew_ms = if own_ms > distant { distance_ms } else { -distance_ms };
        Self {
            // One clock proves nothing.
            reached_ms: if clocks.len() > 1 { earlier } else { 0 },
            stamp_ms: if own_ms.abs_diff(later) <= TOLERANCE_MS { own_ms } else { later },
            skew_ms: if skew_ms.unsigned_abs() <= TOLERANCE_MS { 0 } else { skew_ms },
            majority_ms: (clocks.len() > 2).then(|| own_ms.clamp(earlier, later)),
        }
    }
}

impl Cluster {
    /// The time that the members agree on.
    #[must_use]
    pub fn time(&self, now: Now) -> ClusterTime {
        let is_alone = self.membership.voters.len() + self.membership.learners.len() == 1;
        let readings = self.clocks.values().chain(is_alone.then_some(&self.started_at));
        let time = ClusterTime::new(now.unix_ms, readings.map(|reading| advance(*reading, now)));
        // The clock of a single node may have jumped because somebody has corrected it.
        if is_alone { ClusterTime { skew_ms: 0, ..time } } else { time }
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
                    assert_eq!(time.majority_ms, (len > 2).then_some(RIGHT_MS));
                    assert_eq!(time.skew_ms != 0, wrong == 0 || len == 2, "{time:?}");
                }
            }
        }
        assert_eq!(ClusterTime::new(RIGHT_MS, [].into_iter()).reached_ms, 0);
    }
}

//! Age of a forwarded write when it reaches the leader.
//!
//! TCP retransmits after a partition, so a forwarded write may arrive very late. By then its client
//! may have received "outcome unknown", and the write could overwrite newer data. Therefore the
//! leader appends a forwarded write only within [`FORWARD_TIMEOUT`] after it was sent, and the
//! sender waits at least that long before it answers "outcome unknown". So the write cannot enter
//! the log after the reply.
//!
//! The age is measured without comparing clocks. The write carries the newest hybrid time that its
//! sender has received from the leader, and the leader remembers when it sent that timestamp. The
//! write was created after that moment, so the time since that moment is an upper bound of its age.
//! If the sender has received nothing from the leader for a while, the write looks older than it
//! is. The leader refuses such a write, and the sender repeats it with the hybrid time of the
//! refusal.

use base::{Duration, HybridTime, Instant};
use std::collections::VecDeque;

/// Time after sending in which a forwarded write may still be appended. The texts of
/// `Unavailable::SlowLink` name it.
pub(super) const FORWARD_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Resolution of the stored times. The measured age of a write can be too great by this much.
const RESOLUTION: Duration = Duration::from_millis(50);

/// Hybrid times of sent messages and when they were sent, for the last [`FORWARD_TIMEOUT`]. Both
/// values increase from front to back.
#[derive(Debug, Default)]
pub(super) struct SentTimes(VecDeque<(Instant, HybridTime)>);

impl SentTimes {
    /// Records that a message with this time is being sent.
    pub(super) fn note(&mut self, now: Instant, time: HybridTime) {
        if self.0.back().is_some_and(|(at, _)| now.since(*at) < RESOLUTION) {
            return;
        }
        while self.0.front().is_some_and(|(at, _)| now.since(*at) > FORWARD_TIMEOUT) {
            self.0.pop_front();
        }
        self.0.push_back((now, time));
    }

    /// Whether this node sent the given hybrid time within the last [`FORWARD_TIMEOUT`].
    pub(super) fn is_recent(&self, now: Instant, time: HybridTime) -> bool {
        let mut recent = self.0.iter().filter(|(at, _)| now.since(*at) <= FORWARD_TIMEOUT);
        recent.next().is_some_and(|(_, oldest)| *oldest <= time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Instant {
        Instant::START.after(Duration::from_millis(ms))
    }

    #[test]
    fn sent_time_is_recent_until_the_timeout() {
        let mut sent = SentTimes::default();
        assert!(
            !sent.is_recent(at(0), HybridTime(u64::MAX)),
            "nothing was sent in this generation"
        );
        for n in 0..100 {
            sent.note(at(n * 100), HybridTime(n));
        }
        let timeout = FORWARD_TIMEOUT.as_millis() as u64;
        assert!(sent.is_recent(at(9_000 + timeout), HybridTime(90)));
        assert!(!sent.is_recent(at(9_001 + timeout), HybridTime(90)));
        assert!(!sent.is_recent(at(9_900), HybridTime(0)));
        assert!(!sent.is_recent(at(60_000), HybridTime(99)), "after a pause nothing is recent");
    }

    #[test]
    fn sent_times_are_bounded() {
        let mut sent = SentTimes::default();
        for n in 0..10_000 {
            sent.note(at(n), HybridTime(n));
        }
        assert!(sent.0.len() <= 31, "{}", sent.0.len());
        assert!(sent.is_recent(at(10_000), HybridTime(9_999)));
        assert!(!sent.is_recent(at(10_000), HybridTime(8_000)));
    }
}

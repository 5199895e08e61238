//! Compares the wall clocks of other nodes with the local one. A wrong clock that no majority
//! corrects makes login tokens expire early or late, so operators are warned.

use crate::Notice;
use base::{Duration, Instant, NodeId, Now};
use std::collections::BTreeMap;

/// Difference above which a clock is reported as wrong.
const DIFFERENCE_MAX_S: u64 = 60;
/// Difference up to which a clock that was reported as wrong counts as right again. The gap to
/// [`DIFFERENCE_MAX_S`] keeps the reports from flapping.
const AGREEMENT_S: u64 = 30;
/// Time for which a difference must last before it is reported. This avoids false reports after a
/// network delay: delayed messages make the sender's clock look slow, but only for the moment in
/// which they all arrive.
const SETTLED: Duration = Duration::from_secs(5);

/// Nodes whose clocks differ, or may differ.
#[derive(Debug, Default)]
pub(crate) struct ClockWatch(BTreeMap<NodeId, Observation>);

#[derive(Debug, Default)]
struct Observation {
    /// Whether the clock was reported as wrong.
    differs: bool,
    /// Time since which every message has contradicted `differs`. After [`SETTLED`], `differs` is
    /// flipped.
    contradicted: Option<Instant>,
}

impl ClockWatch {
    /// Compares the send time of a message from `member` with the local wall clock. Returns a
    /// notice when that member's clock begins or ceases to count as wrong.
    pub(crate) fn observe(&mut self, now: Now, member: NodeId, sent_ms: u64) -> Option<Notice> {
        let ahead_ms = signed(sent_ms).saturating_sub(signed(now.unix_ms));
        // Rounded to seconds, because the message was a few milliseconds on its way.
        let ahead_s = ahead_ms.saturating_add(500).div_euclid(1_000);
        let seen = self.0.entry(member).or_default();
        let limit = if seen.differs { AGREEMENT_S } else { DIFFERENCE_MAX_S };
        let differs = ahead_s.unsigned_abs() > limit;
        let mut notice = None;
        if differs == seen.differs {
            seen.contradicted = None;
        } else if now.instant.since(*seen.contradicted.get_or_insert(now.instant)) >= SETTLED {
            *seen = Observation { differs, contradicted: None };
            notice = Some(if differs {
                Notice::ClockDiffers { member, ahead_s }
            } else {
                Notice::ClockAgrees { member }
            });
        }
        if !seen.differs && seen.contradicted.is_none() {
            self.0.remove(&member);
        }
        notice
    }
}

fn signed(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBER: NodeId = NodeId(2);

    /// Observes one message per second, each from a clock that is ahead by the given seconds.
    /// Returns the notices and their times.
    fn reports(watch: &mut ClockWatch, from_s: u64, ahead: &[i64]) -> Vec<(u64, Notice)> {
        let mut reports = Vec::new();
        for (second, ahead_s) in (from_s..).zip(ahead) {
            let now = Now::START.after(Duration::from_secs(10_000 + second));
            let sent_ms = now.unix_ms.saturating_add_signed(ahead_s * 1_000);
            reports.extend(watch.observe(now, MEMBER, sent_ms).map(|notice| (second, notice)));
        }
        reports
    }

    #[test]
    fn clock_difference_is_reported_once() {
        for ahead_s in [61, -61, 3_600, -3_600] {
            let mut watch = ClockWatch::default();
            let differs = Notice::ClockDiffers { member: MEMBER, ahead_s };
            assert_eq!(reports(&mut watch, 0, &[ahead_s; 100]), [(5, differs)]);
            let near = 45 * ahead_s.signum();
            assert_eq!(reports(&mut watch, 100, &[near; 100]), [], "neither wrong nor right");
            let agrees = Notice::ClockAgrees { member: MEMBER };
            assert_eq!(reports(&mut watch, 200, &[1; 100]), [(205, agrees)]);
            assert!(watch.0.is_empty());
        }
    }

    #[test]
    fn delayed_messages_report_no_clock_difference() {
        let mut watch = ClockWatch::default();
        let waited: Vec<i64> = [-300, -200, -100, 0].into_iter().cycle().take(100).collect();
        assert_eq!(reports(&mut watch, 0, &waited), []);
        assert!(watch.0.is_empty());
    }

    #[test]
    fn extreme_peer_times_do_not_panic() {
        let mut watch = ClockWatch::default();
        for sent_ms in [0, u64::MAX] {
            assert_eq!(watch.observe(Now::START, MEMBER, sent_ms), None);
        }
    }
}

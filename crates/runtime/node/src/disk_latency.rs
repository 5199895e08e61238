//! Disk latency of the Raft log. A leader with a full or slow disk delays all writes, so another
//! node should lead.

use base::{Duration, Instant};
use consensus::WriteId;
use std::collections::VecDeque;

/// A write is slow if it takes this many times the median of earlier writes.
const SLOW_FACTOR: u32 = 10;
/// A write that takes at most this long never counts as slow.
const SLOW_MIN: Duration = Duration::from_millis(200);
/// Total duration of consecutive slow writes after which the disk counts as slow. Idle time does
/// not count.
const SLOW_FOR: Duration = Duration::from_secs(10);
/// Number of writes for the median. Slow writes are not included.
const WRITES_MAX: usize = 64;
/// Minimum number of writes for a median. Before that, no write counts as slow.
const WRITES_MIN: usize = 16;

/// Durations of log writes.
#[derive(Debug, Default)]
pub(crate) struct DiskLatency {
    took: VecDeque<Duration>,
    /// The write in progress. There is at most one.
    in_progress: Option<(WriteId, Instant)>,
    /// Total duration of the slow writes since the last fast one.
    slow: Duration,
}

impl DiskLatency {
    pub(crate) fn write_started(&mut self, id: WriteId, now: Instant) {
        self.in_progress = Some((id, now));
    }

    pub(crate) fn write_finished(&mut self, id: WriteId, now: Instant) {
        let Some((_, began)) = self.in_progress.take_if(|(in_progress, _)| *in_progress == id)
        else {
            return;
        };
        let took = now.since(began);
        if self.is_slow(took) {
            self.slow += took;
            return;
        }
        self.slow = Duration::ZERO;
        if self.took.len() == WRITES_MAX {
            self.took.pop_front();
        }
        self.took.push_back(took);
    }

    /// Whether the disk is slow: the writes since the last fast one took at least [`SLOW_FOR`]
    /// together.
    pub(crate) fn is_degraded(&self, now: Instant) -> bool {
        let in_progress = self.in_progress.map(|(_, began)| now.since(began));
        let slow = in_progress.filter(|took| self.is_slow(*took)).unwrap_or_default();
        self.slow + slow >= SLOW_FOR
    }

    fn is_slow(&self, took: Duration) -> bool {
        if took <= SLOW_MIN || self.took.len() < WRITES_MIN {
            return false;
        }
        let mut sorted: Vec<Duration> = self.took.iter().copied().collect();
        sorted.sort_unstable();
        took > sorted[sorted.len() / 2] * SLOW_FACTOR
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Makes `count` consecutive writes that take `millis` each.
    fn write(disk_latency: &mut DiskLatency, now: &mut Instant, count: u64, millis: u64) {
        for _ in 0..count {
            disk_latency.write_started(WriteId(now.as_nanos()), *now);
            let id = WriteId(now.as_nanos());
            *now = now.after(Duration::from_millis(millis));
            disk_latency.write_finished(id, *now);
        }
    }

    #[test]
    fn disk_is_degraded_after_ten_slow_seconds() {
        let (mut disk_latency, mut now) = (DiskLatency::default(), Instant::START);
        write(&mut disk_latency, &mut now, 10, 3000);
        assert!(!disk_latency.is_degraded(now), "that may be how the disk is");
        let mut disk_latency = DiskLatency::default();
        write(&mut disk_latency, &mut now, 64, 4);
        write(&mut disk_latency, &mut now, 9, 1000);
        now = now.after(Duration::from_secs(60));
        assert!(!disk_latency.is_degraded(now), "idle time is not slow");
        write(&mut disk_latency, &mut now, 1, 1000);
        assert!(disk_latency.is_degraded(now));
        write(&mut disk_latency, &mut now, 1, 150);
        assert!(!disk_latency.is_degraded(now), "it is itself again");
        disk_latency.write_started(WriteId(1), now);
        assert!(!disk_latency.is_degraded(now.after(Duration::from_secs(9))));
        assert!(disk_latency.is_degraded(now.after(Duration::from_secs(10))));
    }
}

//! Measures the CPU time of each turn of a store. Unlike the elapsed time, CPU time does not grow
//! while other programs run.
//!
//! Reading the CPU clock is a system call, which costs as much as a pipelined command. So
//! consecutive short turns share one reading as their start value. At the end of a turn, the clock
//! is read only if the turn may be the longest so far.

use crate::machine::platform::thread_cpu;
use base::{Duration, Instant};

/// A turn reuses the last reading of the CPU clock if that reading is at most this old. The
/// measured CPU time of a turn can therefore be too high by up to this duration.
const READING_AGE_MAX: Duration = Duration::from_micros(250);

#[derive(Default)]
pub(super) struct TurnMeter {
    /// CPU time of the thread at `read_at`.
    cpu: Duration,
    read_at: Option<Instant>,
}

impl TurnMeter {
    pub fn begin_turn(&mut self, now: Instant) {
        if self.read_at.is_none_or(|read_at| now.since(read_at) > READING_AGE_MAX) {
            (self.cpu, self.read_at) = (thread_cpu(), Some(now));
        }
    }

    /// CPU time of the turn that just ended, whose wall time was `elapsed`. Returns `None` if the
    /// turn cannot be the longest so far, because `elapsed` does not exceed `longest`.
    pub fn end_turn(&self, elapsed: Duration, longest: Duration) -> Option<Duration> {
        (elapsed > longest).then(|| thread_cpu().saturating_sub(self.cpu).min(elapsed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn turn_counts_work_but_not_waiting() {
        let (work, hour) = (Duration::from_millis(2), Duration::from_secs(3600));
        let mut meter = TurnMeter::default();
        meter.begin_turn(Instant::START);
        let begin = thread_cpu();
        while thread_cpu() < begin + work {}
        let measured = meter.end_turn(hour, Duration::ZERO).expect("it may be the longest");
        assert!(work <= measured && measured <= thread_cpu());
        assert_eq!(meter.end_turn(work, hour), None);
    }
}

//! The progress of one phase of an import: a bar on a terminal, and otherwise a line now and then.

use super::Import;
use crate::progress::Bar;
use std::time::Duration;
use tokio::time::Instant;

/// Time between two lines, and before the first.
const LINE_INTERVAL: Duration = Duration::from_secs(5);
const MEBIBYTE: usize = 1 << 20;

/// A phase of an import.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Counts the bytes of the files.
    Reading,
    /// Counts the keys of a full sync, whose total is unknown.
    Loading,
    /// Counts the keys whose slots were compared.
    Copying,
}

pub(super) struct Meter {
    pub phase: Phase,
    bar: Bar,
    last_line: Instant,
}

impl Meter {
    pub(super) fn new(phase: Phase) -> Self {
        let bar = match phase {
            Phase::Reading => Bar::of_bytes("reading the files", Some(0)),
            Phase::Loading => Bar::of_count("loading the keys of the source"),
            Phase::Copying => Bar::of_items("copying and comparing keys"),
        };
        Self { phase, bar, last_line: Instant::now() }
    }

    pub(super) fn set(&mut self, done: usize, total: usize) {
        self.bar.set(done, total);
        if self.bar.is_hidden()
            && let Some(line) = self.take_line(Instant::now(), done, total)
        {
            Import::message(&line);
        }
    }

    fn take_line(&mut self, now: Instant, done: usize, total: usize) -> Option<String> {
        if now.duration_since(self.last_line) < LINE_INTERVAL {
            return None;
        }
        self.last_line = now;
        let percent = (100 * done as u64).checked_div(total as u64).unwrap_or(0);
        Some(match self.phase {
            Phase::Reading => {
                format!("reading: {} of {} MiB ({percent} %)", done / MEBIBYTE, total / MEBIBYTE)
            }
            Phase::Loading => format!("loading: {done} keys"),
            Phase::Copying => {
                format!("copying and comparing: {done} of {total} keys ({percent} %)")
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_keep_their_interval() {
        let mut meter = Meter::new(Phase::Copying);
        let start = meter.last_line;
        let line =
            |step: u32| meter.take_line(start + LINE_INTERVAL * step / 10, step as usize, 40);
        let lines: Vec<String> = (0..25).filter_map(line).collect();
        let expected = ["10 of 40 keys (25 %)", "20 of 40 keys (50 %)"];
        assert_eq!(lines, expected.map(|it| format!("copying and comparing: {it}")));
    }
}

//! The lines of `redis.log`. Any cache user can write them, so they must not flood the server log.

use crate::{Notice, rate_limit::RateWindow};
use base::{Duration, Instant};
use lua::LogLevel;
use std::{cmp::Ordering, collections::VecDeque};

const WINDOW: Duration = Duration::from_secs(10);
/// Maximum number of lines in a window. Further ones are dropped.
const LINES_MAX: usize = 100;
/// Longer lines are truncated.
const LINE_CHARS_MAX: usize = 1_024;

/// Lines that wait for the server log.
#[derive(Debug)]
pub(crate) struct ScriptLog {
    notices: VecDeque<Notice>,
    /// Debug lines are counted separately, because the server usually discards them.
    by_is_debug: RateWindow<bool>,
}

impl ScriptLog {
    pub(crate) fn new() -> Self {
        Self { notices: VecDeque::new(), by_is_debug: RateWindow::new(WINDOW) }
    }

    pub(crate) fn push(&mut self, now: Instant, level: LogLevel, line: &str) {
        let is_debug = matches!(level, LogLevel::Debug | LogLevel::Verbose);
        let count = self.by_is_debug.used(now, is_debug);
        match (*count).cmp(&LINES_MAX) {
            Ordering::Less => {
                self.notices.push_back(Notice::Script(level, format!("{line:.LINE_CHARS_MAX$}")));
            }
            Ordering::Equal if !is_debug => self.notices.push_back(Notice::ScriptLogLimited),
            Ordering::Equal | Ordering::Greater => {}
        }
        *count += 1;
    }

    pub(crate) fn pop(&mut self) -> Option<Notice> {
        self.notices.pop_front()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_limited_in_each_window() {
        let mut log = ScriptLog::new();
        let mut flood = |now, level| {
            let written = (0..1_000).filter_map(|_| {
                log.push(now, level, "line");
                log.pop()
            });
            written.count()
        };
        assert_eq!(flood(Instant::START, LogLevel::Debug), LINES_MAX);
        assert_eq!(flood(Instant::START, LogLevel::Warning), LINES_MAX + 1);
        assert_eq!(flood(Instant::START, LogLevel::Notice), 0);
        assert_eq!(flood(Instant::START.after(WINDOW), LogLevel::Notice), LINES_MAX + 1);
    }
}

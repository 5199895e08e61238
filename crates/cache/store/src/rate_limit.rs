//! A rate limit with fixed windows.

use base::{Duration, Instant};
use std::collections::BTreeMap;

/// Counts what each key has used. All counts start again when the window ends.
#[derive(Debug)]
pub(crate) struct RateWindow<K> {
    length: Duration,
    end: Instant,
    used: BTreeMap<K, usize>,
}

impl<K: Ord> RateWindow<K> {
    pub(crate) fn new(length: Duration) -> Self {
        Self { length, end: Instant::START, used: BTreeMap::new() }
    }

    /// The count of a key in the present window.
    pub(crate) fn used(&mut self, now: Instant, key: K) -> &mut usize {
        if self.end <= now {
            self.end = now.after(self.length);
            self.used.clear();
        }
        self.used.entry(key).or_default()
    }
}

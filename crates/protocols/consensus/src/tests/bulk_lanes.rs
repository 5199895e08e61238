//! Bulk lanes with a limited bandwidth, so that urgent messages overtake their messages.

use base::{Duration, Instant};
use std::collections::BTreeMap;

/// The messages that wait for their turn on the network.
pub struct BulkLanes<M> {
    bytes_per_s: u64,
    /// Time at which each lane has sent all its messages, by sender and receiver.
    idle_at: BTreeMap<(u64, u64), Instant>,
    /// Messages by the time of their last byte, sender and receiver.
    waiting: BTreeMap<(Instant, u64, u64), M>,
}

impl<M> BulkLanes<M> {
    pub fn new(bytes_per_s: u64) -> Self {
        Self { bytes_per_s, idle_at: BTreeMap::new(), waiting: BTreeMap::new() }
    }

    pub fn push(&mut self, now: Instant, from: u64, to: u64, bytes: usize, message: M) {
        let nanos = (bytes as u64 * 1_000_000_000).div_ceil(self.bytes_per_s);
        let idle_at = self.idle_at.entry((from, to)).or_insert(now);
        *idle_at = now.max(*idle_at).after(Duration::from_nanos(nanos));
        self.waiting.insert((*idle_at, from, to), message);
    }

    pub fn deadline(&self) -> Option<Instant> {
        self.waiting.keys().next().map(|(at, ..)| *at)
    }

    /// Takes the next message that is due, with its sender and receiver.
    pub fn pop(&mut self, now: Instant) -> Option<(u64, u64, M)> {
        let first = self.waiting.first_entry().filter(|first| first.key().0 <= now)?;
        let ((_, from, to), message) = first.remove_entry();
        Some((from, to, message))
    }
}

//! Pipelining: a leader sends entries to a follower without waiting for each acknowledgement, up to
//! a limit.

use crate::{
    APPENDS_IN_FLIGHT_MAX,
    log::{Entry, Log, Stamp},
};
use std::collections::VecDeque;

#[derive(Clone, Debug)]
pub(crate) struct Window {
    /// Index of the next entry to send.
    next: u64,
    /// Last index of each unacknowledged message, oldest first.
    in_flight: VecDeque<u64>,
}

impl Window {
    /// Creates the window of a follower that has the log up to `index`.
    pub(crate) fn after(index: u64) -> Self {
        Self { next: index + 1, in_flight: VecDeque::new() }
    }

    /// Last index that the follower has, or that is on its way there.
    pub(crate) fn sent(&self) -> u64 {
        self.next - 1
    }

    /// Whether every message is acknowledged.
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// Whether the next entry is compacted, so that the follower needs a snapshot.
    pub(crate) fn is_behind<S: Stamp>(&self, log: &Log<S>) -> bool {
        self.next <= log.start().index
    }

    /// Entries for the next message, at most up to `last`, with the index of the first one.
    pub(crate) fn take<S: Stamp>(
        &mut self,
        log: &Log<S>,
        last: u64,
    ) -> Option<(u64, Vec<Entry<S>>)> {
        if self.next > last || self.is_behind(log) || self.in_flight.len() >= APPENDS_IN_FLIGHT_MAX
        {
            return None;
        }
        let (first, entries) = (self.next, log.batch(self.next, last));
        self.next += entries.len() as u64;
        self.in_flight.push_back(self.sent());
        Some((first, entries))
    }

    /// The follower has the log up to `index`.
    pub(crate) fn acknowledge(&mut self, index: u64) {
        self.next = self.next.max(index + 1);
        let done = self.in_flight.partition_point(|last| *last <= index);
        self.in_flight.drain(..done);
    }
}

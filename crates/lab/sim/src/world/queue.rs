//! Future events, in order of virtual time.

use base::Instant;
use std::collections::BTreeMap;

/// Events by time. Events of the same time keep the order in which they were scheduled.
#[derive(Debug)]
pub struct EventQueue<T> {
    events: BTreeMap<(Instant, u64), T>,
    planned: u64,
}

impl<T> Default for EventQueue<T> {
    fn default() -> Self {
        Self { events: BTreeMap::new(), planned: 0 }
    }
}

impl<T> EventQueue<T> {
    pub fn push(&mut self, at: Instant, event: T) {
        self.planned += 1;
        self.events.insert((at, self.planned), event);
    }

    #[must_use]
    pub fn first(&self) -> Option<Instant> {
        self.events.first_key_value().map(|((at, _), _)| *at)
    }

    pub fn pop(&mut self) -> Option<(Instant, T)> {
        self.events.pop_first().map(|((at, _), event)| (at, event))
    }
}

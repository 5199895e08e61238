//! Future events in virtual time.

use base::Instant;
use std::collections::BTreeMap;

/// Events in the order of their times. Events of the same time keep the order in which they were
/// scheduled.
#[derive(Debug)]
pub struct EventQueue<E> {
    events: BTreeMap<(Instant, u64), E>,
    scheduled_count: u64,
}

impl<E> Default for EventQueue<E> {
    fn default() -> Self {
        Self { events: BTreeMap::new(), scheduled_count: 0 }
    }
}

impl<E> EventQueue<E> {
    /// Adds an event.
    pub fn schedule(&mut self, time: Instant, event: E) {
        self.scheduled_count += 1;
        self.events.insert((time, self.scheduled_count), event);
    }

    /// Takes the next event, with its time.
    pub fn pop(&mut self) -> Option<(Instant, E)> {
        self.events.pop_first().map(|((time, _), event)| (time, event))
    }

    /// Takes the next event if it is due at `end` or earlier.
    pub fn pop_until(&mut self, end: Instant) -> Option<(Instant, E)> {
        let ((time, _), _) = self.events.first_key_value()?;
        if *time <= end { self.pop() } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_sort_by_time_then_by_scheduling() {
        let [early, late] = [1, 2].map(Instant::from_nanos);
        let mut events = EventQueue::default();
        events.schedule(late, 'c');
        events.schedule(early, 'b');
        events.schedule(early, 'a');
        assert_eq!(events.pop_until(early), Some((early, 'b')));
        assert_eq!(events.pop_until(early), Some((early, 'a')));
        assert_eq!(events.pop_until(early), None);
        assert_eq!(events.pop(), Some((late, 'c')));
    }
}

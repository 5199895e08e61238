//! The events that one receiver has not accepted yet.

use crate::{Event, model::Position};
use base::LogIndex;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, ops::Bound, sync::Arc};

/// Maximum number of events in one backlog. Not a setting, because all nodes must drop the same
/// events.
pub const BACKLOG_EVENTS_MAX: usize = 10_000;
/// Maximum size of one backlog. With [`WEBHOOKS_MAX`](crate::WEBHOOKS_MAX), all take at most
/// 64 MiB.
pub const BACKLOG_BYTES_MAX: usize = 8 << 20;

/// What a full backlog has dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Losses {
    pub(crate) events: u64,
    /// Time of the last loss, in Unix milliseconds.
    pub(crate) last_ms: Option<u64>,
}

#[derive(Debug, Default)]
pub(crate) struct Backlog {
    events: BTreeMap<Position, Arc<Event>>,
    bytes: usize,
    losses: Losses,
}

impl Backlog {
    pub(crate) fn len(&self) -> usize {
        self.events.len()
    }

    pub(crate) fn losses(&self) -> Losses {
        self.losses
    }

    pub(crate) fn restore_losses(&mut self, losses: Losses) {
        self.losses = losses;
    }

    pub(crate) fn oldest(&self) -> Option<&Arc<Event>> {
        self.events.values().next()
    }

    pub(crate) fn first_after(&self, position: Position) -> Option<&Arc<Event>> {
        self.events
            .range((Bound::Excluded(position), Bound::Unbounded))
            .next()
            .map(|(_, event)| event)
    }

    pub(crate) fn insert(&mut self, event: Arc<Event>) {
        self.bytes += event.bytes();
        let replaced = self.events.insert(event.position(), event);
        assert!(replaced.is_none(), "each event has its own position");
    }

    /// Drops the oldest events until the rest fits. Returns their positions.
    pub(crate) fn trim(&mut self, now_ms: u64) -> Vec<Position> {
        let mut dropped = Vec::new();
        while self.len() > BACKLOG_EVENTS_MAX || self.bytes > BACKLOG_BYTES_MAX {
            dropped.push(self.pop_oldest());
            self.losses = Losses { events: self.losses.events + 1, last_ms: Some(now_ms) };
        }
        dropped
    }

    pub(crate) fn has_events_through(&self, index: LogIndex) -> bool {
        self.oldest().is_some_and(|event| event.index <= index)
    }

    /// Returns the positions of the removed events.
    pub(crate) fn remove_through(&mut self, index: LogIndex) -> Vec<Position> {
        let mut removed = Vec::new();
        while self.has_events_through(index) {
            removed.push(self.pop_oldest());
        }
        removed
    }

    fn pop_oldest(&mut self) -> Position {
        let (position, event) = self.events.pop_first().expect("the caller has seen an event");
        self.bytes -= event.bytes();
        position
    }
}

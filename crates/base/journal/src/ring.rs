//! The event ring of one node, and merging the events of several nodes.

use crate::{Cause, Event, EventId, Kind, Subject};
use alloc::{collections::VecDeque, vec::Vec};
use base::{HybridClock, HybridTime, NodeId, Now};

/// Maximum size of the ring that is allocated at the start.
const RESERVED_BYTES_MAX: usize = 64 << 20;

/// Estimated size of an event in bytes, without its texts.
const EVENT_BYTES: usize = 160;

/// A ring buffer of events. When it is full, the oldest events are dropped. `dropped` counts them,
/// so readers can tell that the history is incomplete.
#[derive(Debug)]
pub struct Journal {
    node: NodeId,
    events: VecDeque<Event>,
    bytes: usize,
    bytes_max: usize,
    dropped: u64,
    /// The journal contains every event after this time.
    complete_since: HybridTime,
}

impl Journal {
    /// Creates an empty journal of `node` with a limit of about `bytes_max` bytes.
    #[must_use]
    pub fn new(node: NodeId, bytes_max: usize) -> Self {
        // Growing would copy all events within one step. Untouched pages need no memory.
        let events =
            VecDeque::with_capacity(bytes_max.min(RESERVED_BYTES_MAX) / size_of::<Event>() + 1);
        let complete_since = HybridTime(0);
        Self { node, events, bytes: 0, bytes_max, dropped: 0, complete_since }
    }

    /// Records an event and returns its id.
    pub fn record(
        &mut self,
        now: Now,
        clock: &mut HybridClock,
        cause: Cause,
        kind: Kind,
        subject: Subject,
    ) -> EventId {
        let id = EventId { at: clock.tick(now), node: self.node };
        let event = Event { id, unix_ms: now.unix_ms, cause, kind, subject };
        if self.events.is_empty() && self.dropped == 0 {
            // The history starts with this event, because the journal does not survive a restart.
            self.complete_since = id.at;
        }
        self.bytes += bytes_of(&event);
        self.events.push_back(event);
        while self.bytes > self.bytes_max {
            let oldest = self.events.pop_front().expect("counted bytes belong to an event");
            self.bytes -= bytes_of(&oldest);
            self.dropped += 1;
            self.complete_since = oldest.id.at;
        }
        id
    }

    /// Returns the newest `len_max` events that match `filter`, oldest first.
    pub fn select(&self, len_max: usize, filter: impl Fn(&Event) -> bool) -> Vec<Event> {
        let mut found: Vec<Event> =
            self.events.iter().rev().filter(|event| filter(event)).take(len_max).cloned().collect();
        found.reverse();
        found
    }

    /// Returns the first `len_max` events after `position`, oldest first. The flag is true if
    /// events may be missing between `position` and the first returned event.
    #[must_use]
    pub fn after(&self, position: HybridTime, len_max: usize) -> (Vec<Event>, bool) {
        let start = self.events.partition_point(|event| event.id.at <= position);
        let events: Vec<Event> = self.events.range(start..).take(len_max).cloned().collect();
        let has_gap = !events.is_empty() && position < self.complete_since;
        (events, has_gap)
    }

    /// Estimated size of all events in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Number of stored events.
    #[must_use]
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Whether the journal is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// The oldest stored event.
    #[must_use]
    pub fn oldest(&self) -> Option<&Event> {
        self.events.front()
    }

    /// Number of events dropped since the node started.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.dropped
    }
}

/// Merges the journals of several nodes by hybrid time, which is consistent with causality.
/// Duplicates are removed.
#[must_use]
pub fn merge(journals: Vec<Vec<Event>>) -> Vec<Event> {
    let mut all: Vec<Event> = journals.into_iter().flatten().collect();
    all.sort_by_key(|event| event.id);
    all.dedup_by_key(|event| event.id);
    all
}

fn bytes_of(event: &Event) -> usize {
    let subject = match &event.subject {
        Subject::Instance { namespace, service, address } => {
            namespace.len() + service.len() + address.len()
        }
        Subject::Service { namespace, service } => namespace.len() + service.len(),
        Subject::Config { namespace, group, data_id } => {
            namespace.len() + group.len() + data_id.len()
        }
        Subject::Access(name) | Subject::Lock(name) => name.len(),
        Subject::Connection(_) | Subject::Node | Subject::Shard(_) | Subject::Cache => 0,
    };
    let kind = match &event.kind {
        Kind::Granted { owner: text, .. }
        | Kind::Queued(text)
        | Kind::WaitEnded(text)
        | Kind::Refused(text)
        | Kind::Closed(text)
        | Kind::Halted(text)
        | Kind::Replaced(text)
        | Kind::Published { md5: text, .. }
        | Kind::GrayPublished { version: text, .. }
        | Kind::GrayRemoved { version: text, .. }
        | Kind::RolloutStarted { md5: text, .. } => text.len(),
        Kind::Shard(event) => event.bytes(),
        Kind::InstanceEdited { weight, .. } => weight.as_ref().map_or(0, |text| text.len()),
        Kind::Registered
        | Kind::Deregistered
        | Kind::ConnectionLost
        | Kind::BecameUnhealthy
        | Kind::BecameHealthy
        | Kind::Expired
        | Kind::Orphaned
        | Kind::Adopted
        | Kind::OrphanHidden
        | Kind::Listed { .. }
        | Kind::Pushed { .. }
        | Kind::Subscribed(_)
        | Kind::Unsubscribed(_)
        | Kind::Removed { .. }
        | Kind::Notified(_)
        | Kind::AccessChanged
        | Kind::Opened
        | Kind::Started
        | Kind::Ready
        | Kind::BecameLeader { .. }
        | Kind::Edited
        | Kind::Released { .. }
        | Kind::LeaseEnded { .. }
        | Kind::LeaseAbandoned { .. }
        | Kind::RolloutPublished { .. }
        | Kind::RolloutReplaced { .. }
        | Kind::RolledBack { .. } => 0,
    };
    EVENT_BYTES + subject + kind
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::vec;

    fn filled(node: u64, events: usize, bytes_max: usize) -> Journal {
        let mut journal = Journal::new(NodeId(node), bytes_max);
        let mut clock = HybridClock::default();
        for _ in 0..events {
            journal.record(Now::START, &mut clock, Cause::Timer, Kind::Ready, Subject::Node);
        }
        journal
    }

    #[test]
    fn journal_drops_oldest_events_at_limit() {
        let journal = filled(1, 10, 3 * EVENT_BYTES);
        let kept = journal.select(usize::MAX, |_| true);
        assert_eq!((kept.len(), journal.dropped()), (3, 7));
        assert_eq!(kept[0].id.at.0, 8);
    }

    #[test]
    fn read_after_position_reports_dropped_events() {
        let journal = filled(1, 10, 3 * EVENT_BYTES);
        let read = |position, len_max| {
            let (events, has_gap) = journal.after(HybridTime(position), len_max);
            (events.iter().map(|event| event.id.at.0).collect::<Vec<_>>(), has_gap)
        };
        assert_eq!(read(6, 2), (vec![8, 9], true));
        assert_eq!(read(7, 9), (vec![8, 9, 10], false));
        assert_eq!(read(10, 9), (vec![], false));
        let started = filled(1, 1, 10_000);
        assert!(started.after(HybridTime(0), 9).1, "events of the last run are unknown");
    }

    #[test]
    fn merge_sorts_by_hybrid_time_and_removes_duplicates() {
        let a = filled(1, 2, 10_000).select(usize::MAX, |_| true);
        let b = filled(2, 2, 10_000).select(usize::MAX, |_| true);
        let merged = merge(vec![b, a.clone(), a]);
        let order: Vec<_> = merged.iter().map(|e| (e.id.at.0, e.id.node.0)).collect();
        assert_eq!(order, [(1, 1), (1, 2), (2, 1), (2, 2)]);
    }
}

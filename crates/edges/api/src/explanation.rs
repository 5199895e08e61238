//! Explains why an instance, config, lock or hash slot is in its state. Derives the causes from
//! journal events and the current state. Causes are plain data; the module `text` turns them into
//! English.

mod advice;
mod config;
mod instance;
mod lock;
mod shard;
mod slot;
mod text;

pub(crate) use advice::Arguments;
pub(crate) use config::explain_config;
pub(crate) use instance::{InstanceFacts, explain_instance};
pub(crate) use lock::{explain_lock, explain_past_lock};
pub(crate) use shard::explain_shard;
pub(crate) use slot::explain_slot;

use api_types::{EventGap, Finding, Time, moment};
use base::NodeId;
use journal::{Cause, Event, Kind, Subject};
use text::English;

/// Events and times for an explanation.
pub(crate) struct Timeline<'a> {
    /// Node whose state is explained.
    pub(crate) node: NodeId,
    /// Time that the explanation refers to, in Unix milliseconds. Usually the current time.
    pub(crate) now_ms: u64,
    pub(crate) subject: &'a Subject,
    /// Events of the subject and related ones, oldest first.
    pub(crate) events: &'a [Event],
    /// Number of events that the journals have dropped.
    pub(crate) dropped: u64,
    /// Nodes that did not answer. Their events are missing.
    pub(crate) silent: &'a [NodeId],
    pub(crate) names: &'a membership::Names,
}

/// Explanation of a state.
#[derive(Debug)]
pub(crate) struct Explanation {
    /// Start of the sentence, such as `n1 lists 10.0.0.1:8080`.
    opening: String,
    /// Whether the subject exists on this node.
    pub(crate) exists: bool,
    /// Causes in the order of the sentence. There is at least one.
    causes: Vec<api_types::Cause>,
}

impl Explanation {
    /// Index of the main cause in `causes`. If the subject exists, the first cause only says why it
    /// exists, so a second cause is more relevant and becomes the main one.
    fn main(&self) -> usize {
        usize::from(self.exists && self.causes.len() > 1)
    }

    pub(crate) fn main_cause(&self) -> &api_types::Cause {
        &self.causes[self.main()]
    }

    /// The main cause and the others, with advice.
    pub(crate) fn findings(&self, arguments: &Arguments) -> (Finding, Vec<Finding>) {
        let mut findings: Vec<Finding> =
            self.causes.iter().map(|cause| advice::finding(cause, arguments)).collect();
        (findings.remove(self.main()), findings)
    }

    /// The explanation in a sentence. `at_ms` is the time whose state is explained.
    pub(crate) fn sentence(&self, at_ms: u64, now_ms: u64) -> String {
        let mut sentence =
            if at_ms < now_ms { format!("at {}: ", moment(at_ms, now_ms)) } else { String::new() };
        sentence += &self.opening;
        for (index, cause) in self.causes.iter().enumerate() {
            let text = cause.text(now_ms);
            sentence += &if index == 0 { text } else { format!(". {}", text::capitalized(&text)) };
        }
        sentence + "."
    }
}

impl Timeline<'_> {
    pub(crate) fn node_name(&self) -> String {
        self.names.of(self.node)
    }

    /// Events of the subject itself. Orphan events of other nodes are left out, because each node
    /// decides from its own links whether the owner of an instance is gone.
    fn own_events(&self) -> impl DoubleEndedIterator<Item = &Event> {
        self.events.iter().filter(|event| {
            let is_local = matches!(event.kind, Kind::Orphaned | Kind::OrphanHidden);
            event.subject == *self.subject && (event.id.node == self.node || !is_local)
        })
    }

    /// Newest event of the subject itself that matches.
    fn last(&self, wanted: impl Fn(&Kind) -> bool) -> Option<&Event> {
        self.own_events().rev().find(|event| wanted(&event.kind))
    }

    fn time_of(&self, event: &Event) -> Time {
        // Every node records an applied log entry, and records it again when it replays its log
        // after a restart. The first of these events has the time of the change.
        let is_same = |other: &&Event| {
            (other.cause, &other.kind, &other.subject) == (event.cause, &event.kind, &event.subject)
        };
        let first = match event.cause {
            Cause::Log(_) => self.events.iter().find(is_same),
            Cause::Connection(_) | Cause::Peer(_) | Cause::Timer | Cause::Start => None,
        };
        Time { unix_ms: first.unwrap_or(event).unix_ms }
    }

    /// Reason why the events contain no explanation.
    fn gap(&self) -> EventGap {
        if !self.silent.is_empty() {
            return EventGap::NodesSilent { silent: self.names.of_all(self.silent) };
        }
        if self.dropped > 0 {
            return EventGap::EventsDropped { count: self.dropped };
        }
        match self.last_start() {
            Some(start) => EventGap::NodeRestarted {
                node: self.names.of(start.id.node),
                at: self.time_of(start),
            },
            None => EventGap::NoEvent { node: self.node_name() },
        }
    }

    /// Latest restart that may have erased events of the subject. For an instance, a restart of any
    /// node counts, because only its client's node records the removal. For configs and locks, only
    /// restarts of this node count, because every node records their changes.
    fn last_start(&self) -> Option<&Event> {
        let is_instance = matches!(self.subject, Subject::Instance { .. });
        self.events.iter().rev().find(|event| {
            event.kind == Kind::Started && (is_instance || event.id.node == self.node)
        })
    }
}

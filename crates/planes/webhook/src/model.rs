//! Events, and the filters that select them.

use base::{LogIndex, matches_pattern};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of webhooks in the settings of a node.
pub const WEBHOOKS_MAX: usize = 8;
/// Estimated memory of an event without its texts. It is a constant, because all nodes must drop
/// the same events.
const EVENT_BYTES_MIN: usize = 256;

/// All types of events. Every node must queue the same events, so a further type needs a new
/// protocol version.
pub const EVENT_TYPES: &[&str] = &[
    "config.publish",
    "config.remove",
    "config.describe",
    "config.gray.publish",
    "config.gray.remove",
    "config.gray.promote",
    "config.rollout.start",
    "config.rollout.stop",
    "config.rollout.complete",
    "config.rollout.rollback",
    "config.history.import",
    "config.history.purge",
    "config.request.create",
    "config.request.approve",
    "config.request.reject",
    "config.request.withdraw",
    "config.bypass",
    "namespace.protect",
    "namespace.unprotect",
    "namespace.remove",
];

/// The webhooks of one node, by name.
pub type Subscriptions = BTreeMap<Arc<str>, Filter>;

/// A committed change. It contains names, but never the content of a config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The log entry that has made the change.
    pub index: LogIndex,
    /// Number of the event within its entry, from 0. Entries before protocol 5 have only one.
    pub part: u8,
    /// Time of the change, in Unix milliseconds.
    pub at_ms: u64,
    /// One of [`EVENT_TYPES`].
    pub kind: Box<str>,
    /// Name of the user. Empty without a login.
    pub actor: Box<str>,
    /// The affected namespaces.
    pub namespaces: BTreeSet<Box<str>>,
    /// Names of the affected items.
    pub resource: Box<str>,
    /// Further facts, such as a reason.
    pub detail: Box<str>,
}

/// The place of an event in the order of delivery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub(crate) index: LogIndex,
    pub(crate) part: u8,
}

impl Event {
    /// The same in each attempt and on each node. It includes the time, because a restored cluster
    /// reuses log indexes.
    #[must_use]
    pub fn id(&self) -> String {
        match self.part {
            0 => format!("msg_{}_{}", self.at_ms, self.index.0),
            part => format!("msg_{}_{}_{part}", self.at_ms, self.index.0),
        }
    }

    pub(crate) fn position(&self) -> Position {
        Position { index: self.index, part: self.part }
    }

    pub(crate) fn bytes(&self) -> usize {
        let texts = [&self.kind, &self.actor, &self.resource, &self.detail];
        EVENT_BYTES_MIN
            + texts.into_iter().chain(&self.namespaces).map(|it| it.len()).sum::<usize>()
    }
}

/// Selects events with patterns, in which `*` matches any text. An empty list selects everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filter {
    /// Patterns for the type.
    pub events: Vec<String>,
    /// Patterns for any of the namespaces.
    pub namespaces: Vec<String>,
}

impl Filter {
    pub(crate) fn matches(&self, event: &Event) -> bool {
        let selects = |patterns: &[String], text: &str| {
            patterns.is_empty() || patterns.iter().any(|pattern| matches_pattern(pattern, text))
        };
        selects(&self.events, &event.kind)
            && event.namespaces.iter().any(|id| selects(&self.namespaces, id))
    }
}

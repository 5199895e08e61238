//! Inputs, commands and outputs of [`Audit`](crate::Audit).

use crate::{Outcome, Record};
use base::{ConnectionId, NodeId, RequestId, Row};
use serde::{Deserialize, Serialize};
use std::{convert::Infallible, sync::Arc};

/// Input of the plane.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// A search. It is answered at once.
    Request {
        /// Connection of the client.
        from: ConnectionId,
        /// Unique within the connection.
        id: RequestId,
        /// The search.
        request: Request,
    },
    /// Replicate a record of this node that belongs to no log entry.
    Submit(Arc<Record>),
    /// Load rows of the state tables, in the order of their keys.
    Restore(Vec<Row>),
    /// Clear the replicated state. The rows of a snapshot follow.
    Reset,
    /// The deadline has passed.
    Wake,
}

/// Output of the plane. It publishes no view, because searches are rare and writes are not.
pub type Output = plane::Output<Command, Reply, Infallible>;

/// Command in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Appends records, unless this or a later batch of the node was applied before.
    Append {
        /// The proposing node.
        node: NodeId,
        /// Grows with each batch of the node, also across restarts.
        batch: u64,
        /// Oldest first.
        records: Vec<Arc<Record>>,
    },
    /// Changes nothing. Its entry carries the event of a procedure, which begins once that record
    /// is committed.
    Announce,
}

/// One step of a search, from newer to older records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// Selects the records.
    pub filter: Arc<Filter>,
    /// Only records with a lower id.
    pub before: Option<u64>,
    /// Maximum number of records.
    pub limit: usize,
}

/// Result of one step of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reply {
    /// Records with their ids, newest first. A step can end before it has found any.
    pub records: Vec<(u64, Arc<Record>)>,
    /// `before` of the next step. `None` if no older records exist.
    pub next: Option<u64>,
}

/// Conditions that a record must all meet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    /// The exact actor.
    pub actor: Option<String>,
    /// The exact address.
    pub address: Option<String>,
    /// Beginning of the action.
    pub action: Option<String>,
    /// Part of the resource or the detail.
    pub contains: Option<String>,
    /// The result.
    pub outcome: Option<Outcome>,
    /// Earliest time, in Unix milliseconds.
    pub since_ms: Option<u64>,
    /// Latest time, in Unix milliseconds.
    pub until_ms: Option<u64>,
}

impl Filter {
    pub(crate) fn matches(&self, record: &Record) -> bool {
        let event = &record.event;
        let is_named = |text: &str| event.resource.contains(text) || event.detail.contains(text);
        self.actor.as_deref().is_none_or(|actor| *actor == *event.actor)
            && self.address.as_deref().is_none_or(|address| *address == *event.address)
            && self.action.as_deref().is_none_or(|action| event.action.starts_with(action))
            && self.outcome.is_none_or(|outcome| outcome == record.outcome)
            && self.since_ms.is_none_or(|since_ms| since_ms <= record.at_ms)
            && self.until_ms.is_none_or(|until_ms| record.at_ms <= until_ms)
            && self.contains.as_deref().is_none_or(is_named)
    }
}

//! Inputs, commands and outputs of [`Webhooks`](crate::Webhooks).

use crate::{Event, Subscriptions};
use base::{Duration, LogIndex, NodeId, Row};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, convert::Infallible, sync::Arc};

/// Input of the plane.
#[derive(Clone, Debug, PartialEq)]
pub enum Input {
    /// Result of a [`Delivery`].
    Delivered {
        /// Name of the webhook.
        webhook: Arc<str>,
        /// Whether the receiver has accepted the event.
        result: Result<(), Failure>,
    },
    /// Whether this node is the leader.
    Leads(bool),
    /// The node has replayed its log. Until then, it would send events whose acknowledgements
    /// follow.
    CaughtUp,
    /// The members of the cluster.
    Members(BTreeSet<NodeId>),
    /// Load rows of the state tables.
    Restore(Vec<Row>),
    /// All rows are loaded.
    Restored,
    /// Clear the replicated state. The rows of a snapshot follow.
    Reset,
    /// The deadline has passed, or an entry was applied.
    Wake,
}

/// The plane has no clients.
pub type Reply = Infallible;

/// Output of the plane.
pub type Output = plane::Output<Command, Reply, Infallible, Delivery>;

/// Send an event to the receiver of a webhook. Exactly one [`Input::Delivered`] follows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// Name of a webhook in the settings of this node.
    pub webhook: Arc<str>,
    /// The event.
    pub event: Arc<Event>,
}

/// A [`Delivery`] that the receiver has not accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The cause, for operators.
    pub reason: Arc<str>,
    /// The pause that the receiver has requested, or zero.
    pub retry_after: Duration,
}

/// Command in the log. Repeating one does no harm.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the subscriptions of a node, and discards the backlogs that no node subscribes to.
    Subscribe {
        /// The node.
        node: NodeId,
        /// Empty if the node has no webhooks, or was removed.
        subscriptions: Subscriptions,
    },
    /// Removes the events that a receiver has accepted.
    Acknowledge {
        /// Name of the webhook.
        webhook: Arc<str>,
        /// Index of the last accepted event.
        through: LogIndex,
    },
}

/// A webhook, as one node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// Name of the webhook.
    pub name: Arc<str>,
    /// Only the leader knows of failures.
    pub state: DeliveryState,
    /// Number of events in the backlog.
    pub pending: usize,
    /// Age of the oldest of them.
    pub delay: Duration,
    /// Number of events that the full backlog has ever dropped.
    pub dropped: u64,
    /// Whether that has happened within the last day.
    pub has_dropped_recently: bool,
}

/// Whether events reach the receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeliveryState {
    /// No problem is known.
    Working,
    /// The log lacks the subscription, so changes cause no events yet.
    Inactive,
    /// Events wait for this reason.
    Failing(Arc<str>),
}

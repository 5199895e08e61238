//! Journal events and explanations.

use super::{Cause, Finding, Trigger};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Event of a node's journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// Hybrid time of the event. Unique together with the node.
    pub id: String,
    /// Wall clock time of the event.
    pub at: String,
    /// Node that recorded the event.
    pub node: String,
    /// Subject of the event.
    pub subject: String,
    /// Human-readable description of the event.
    pub what: String,
    /// Human-readable description of `trigger`.
    pub cause: String,
    /// Type of the event, such as `registered`.
    pub kind: String,
    /// Further data of the event, by name.
    #[schemars(with = "serde_json::Map<String, serde_json::Value>")]
    pub values: serde_json::Value,
    /// Input of the node that caused the event.
    pub trigger: Trigger,
    /// Event that caused this one, if it is in the same response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caused_by: Option<EventId>,
}

/// Identifies an event in the whole cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventId {
    /// Node that recorded the event.
    pub node: String,
    /// `id` of the event.
    pub id: String,
}

/// Events of a subject.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct History {
    /// Subject of the events.
    pub subject: String,
    /// Events, oldest first.
    pub events: Vec<Event>,
    /// Number of events that the journals have dropped. If it is not 0, older events may be
    /// missing.
    pub dropped: u64,
    /// Nodes that did not answer, or have started after the requested time. Their events are
    /// missing.
    #[serde(default)]
    pub silent: Vec<String>,
}

/// State of an instance on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeState {
    /// Name of the node.
    pub node: String,
    /// Whether the node lists the instance.
    pub lists: bool,
    /// Whether the instance is healthy there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy: Option<bool>,
    /// Main cause of this state.
    pub cause: Cause,
}

/// Events of a subject, with an explanation of its state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Explanation {
    /// Events of the subject.
    #[serde(flatten)]
    pub history: History,
    /// Node whose state is explained.
    pub node: String,
    /// Whether the subject exists in the node's view: the instance is listed, the config exists,
    /// the lock is held, or the slot has an owner.
    pub exists: bool,
    /// Main cause of the state. For a listed instance, the reason why callers do not use it, if
    /// there is one.
    pub cause: Finding,
    /// Further causes.
    pub also: Vec<Finding>,
    /// State of an instance on each node that answered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<NodeState>,
    /// Explanation of the state in a sentence.
    pub sentence: String,
}

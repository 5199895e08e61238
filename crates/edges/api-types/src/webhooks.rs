//! The state of webhooks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use webhook::{DeliveryState, Status};

/// The webhooks in the settings files of all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Webhooks {
    /// Sorted by name.
    pub items: Vec<Webhook>,
    /// Nodes that did not answer. Only the leader knows whether deliveries fail.
    pub silent: Vec<String>,
}

/// A webhook. Its URL is not shown, because it can contain a credential.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Webhook {
    /// Name in the settings file.
    pub name: Arc<str>,
    /// Whether changes cause events. A new webhook needs a quorum, and all nodes must run a release
    /// with webhooks.
    pub active: bool,
    /// Why events are not delivered. Absent if no problem is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Arc<str>>,
    /// Number of events that the receiver has not accepted yet.
    pub pending: usize,
    /// Number of events that were dropped, because the backlog was full.
    pub dropped: u64,
}

impl From<&Status> for Webhook {
    fn from(status: &Status) -> Self {
        Self {
            name: Arc::clone(&status.name),
            active: status.state != DeliveryState::Inactive,
            failure: match &status.state {
                DeliveryState::Failing(reason) => Some(Arc::clone(reason)),
                DeliveryState::Working | DeliveryState::Inactive => None,
            },
            pending: status.pending,
            dropped: status.dropped,
        }
    }
}

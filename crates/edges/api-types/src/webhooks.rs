//! The state of webhooks.

use crate::{Warning, WarningKind as Kind};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::Duration};
use webhook::{DeliveryState, Status};

/// A webhook whose oldest event has waited longer counts as failing, even if its receiver is only
/// slow.
const DELAY_MAX: Duration = Duration::from_secs(300);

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

impl Warning {
    /// Warnings about webhooks. Every user can read them, so they contain only names.
    pub fn of_webhooks(webhooks: &[Status]) -> impl Iterator<Item = Self> {
        let warn = |kind, condition: &str, applies: fn(&Status) -> bool| {
            let names = webhooks.iter().filter(|it| applies(it)).map(|it| &*it.name);
            let names = Vec::from_iter(names).join(", ");
            let text = format!("webhook {names}: {condition}");
            let warning = Self::new(kind, Vec::new(), text, "trine cluster webhooks");
            (!names.is_empty()).then(|| warning.with("webhooks", names))
        };
        let warnings = [
            warn(Kind::WebhookInactive, "changes are not announced yet", |it| {
                it.state == DeliveryState::Inactive
            }),
            warn(Kind::WebhookFailing, "events cannot be delivered", |it| {
                matches!(it.state, DeliveryState::Failing(_)) || it.delay > DELAY_MAX
            }),
            warn(Kind::WebhookDropped, "the full backlog has dropped events", |it| {
                it.has_dropped_recently
            }),
        ];
        warnings.into_iter().flatten()
    }
}

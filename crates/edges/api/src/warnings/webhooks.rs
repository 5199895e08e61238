//! Conditions of webhooks that need the attention of an operator.

use api_types::{Warning, WarningKind as Kind};
use std::time::Duration;
use webhook::{DeliveryState, Status};

/// A webhook whose oldest event has waited longer counts as failing, even if its receiver is only
/// slow.
const DELAY_MAX: Duration = Duration::from_secs(300);

/// Warnings about webhooks. Every user can read them, so they contain only names.
pub(crate) fn of_webhooks(webhooks: &[Status]) -> impl Iterator<Item = Warning> {
    let warn = |kind, condition: &str, applies: fn(&Status) -> bool| {
        let names = webhooks.iter().filter(|it| applies(it)).map(|it| &*it.name);
        let names = Vec::from_iter(names).join(", ");
        let text = format!("webhook {names}: {condition}");
        let warning = Warning::new(kind, Vec::new(), text, "trine cluster webhooks");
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

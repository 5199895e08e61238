//! Metrics of webhooks. They come from the replicated state, so all nodes report the same values.

use super::page::Page;
use webhook::Status;

pub(super) fn write(page: &mut Page, webhooks: &[Status]) {
    let pending =
        page.gauge("trine_webhook_pending_events", "Events that the receiver has not accepted yet");
    for webhook in webhooks {
        pending.add(&[("webhook", &webhook.name)], webhook.pending);
    }
    let delay = page.gauge("trine_webhook_delay_seconds", "Age of the oldest pending event");
    for webhook in webhooks {
        delay.add(&[("webhook", &webhook.name)], webhook.delay.as_secs());
    }
    let dropped =
        page.counter("trine_webhook_dropped_events", "Events that a full backlog has dropped");
    for webhook in webhooks {
        dropped.add(&[("webhook", &webhook.name)], webhook.dropped);
    }
}

//! Converts journal events to their API types.

use crate::event_text;
use api_types::{PromotionCause, Trigger, rfc3339};
use journal::{Abandonment, Cause, Event, Kind, Promotion, ShardEvent, Subject};
use membership::Names;
use serde_json::{Value, json};

/// Converts journal events to the API type. The events must be in causal order.
pub(crate) fn events(events: &[&Event], names: &Names) -> Vec<api_types::Event> {
    let converted = events.iter().enumerate().map(|(index, event)| {
        let (kind, values) = kind(&event.kind);
        let trigger = Trigger::of(&event.cause, names);
        api_types::Event {
            id: event.id.at.to_string(),
            at: rfc3339(event.unix_ms),
            node: names.of(event.id.node),
            subject: event.subject.to_string(),
            what: event_text::kind(&event.kind),
            cause: event_text::trigger(&trigger),
            kind: kind.to_owned(),
            values,
            trigger,
            caused_by: cause_of(events, index).map(|cause| api_types::EventId {
                node: names.of(cause.id.node),
                id: cause.id.at.to_string(),
            }),
        }
    });
    converted.collect()
}

/// Finds the event that caused the one at `index`.
fn cause_of<'a>(events: &[&'a Event], index: usize) -> Option<&'a Event> {
    let event = events[index];
    let is_here = |other: &Event| other.id.node == event.id.node;
    let is_same = |other: &Event| is_here(other) && other.subject == event.subject;
    let newest = |matches: &dyn Fn(&Event) -> bool| {
        events[..index].iter().rev().copied().find(|other| matches(other))
    };
    match &event.kind {
        Kind::ConnectionLost => {
            // The removal event contains the id of the connection, unless a timer removed the
            // instance after waiting for a reconnect. In that case the id comes from the
            // registration event.
            let mut own = events[..=index].iter().rev().filter(|other| is_same(other));
            let connection = own.find_map(|other| match other.cause {
                Cause::Connection(connection) => Some(connection),
                _ => None,
            })?;
            events.iter().copied().find(|other| {
                other.subject == Subject::Connection(connection)
                    && matches!(other.kind, Kind::Closed(_))
            })
        }
        Kind::OrphanHidden => newest(&|other| is_same(other) && other.kind == Kind::Orphaned),
        Kind::Notified(_) => newest(&|other| is_same(other) && changes_config(&other.kind)),
        Kind::Pushed { version: pushed, .. } => newest(&|other| {
            is_same(other)
                && matches!(other.kind, Kind::Listed { version, .. } if version == *pushed)
        }),
        // The cause is the latest event about one of the service's instances. That event was
        // recorded either in the same step on this node, or by the node whose message changed the
        // list.
        Kind::Listed { .. } => newest(&|other| {
            let is_same_step =
                is_here(other) && (other.cause, other.unix_ms) == (event.cause, event.unix_ms);
            (is_same_step || event.cause == Cause::Peer(other.id.node))
                && is_instance_of(&other.subject, &event.subject)
        }),
        _ => None,
    }
}

/// Whether some clients see a different content of the config after this event.
fn changes_config(kind: &Kind) -> bool {
    matches!(
        kind,
        Kind::Published { .. }
            | Kind::Removed { .. }
            | Kind::GrayPublished { .. }
            | Kind::GrayRemoved { .. }
            | Kind::RolloutStarted { .. }
            | Kind::RolledBack { .. }
    )
}

/// Whether `instance` is an instance of `service`.
pub(crate) fn is_instance_of(instance: &Subject, service: &Subject) -> bool {
    match (instance, service) {
        (
            Subject::Instance { namespace, service, .. },
            Subject::Service { namespace: of_namespace, service: of_service },
        ) => namespace == of_namespace && service == of_service,
        _ => false,
    }
}

/// Returns the fields `kind` and `values` of an API event.
fn kind(kind: &Kind) -> (&'static str, Value) {
    match kind {
        Kind::Registered => ("registered", json!({})),
        Kind::Deregistered => ("deregistered", json!({})),
        Kind::ConnectionLost => ("connection-lost", json!({})),
        Kind::BecameUnhealthy => ("became-unhealthy", json!({})),
        Kind::BecameHealthy => ("became-healthy", json!({})),
        Kind::Expired => ("expired", json!({})),
        Kind::Orphaned => ("orphaned", json!({})),
        Kind::Adopted => ("adopted", json!({})),
        Kind::OrphanHidden => ("orphan-hidden", json!({})),
        Kind::Listed { version, instances } => {
            ("listed", json!({ "version": version, "instances": instances }))
        }
        Kind::Pushed { to, version } => {
            ("pushed", json!({ "connection": to.to_string(), "version": version }))
        }
        Kind::Subscribed(by) => ("subscribed", json!({ "connection": by.to_string() })),
        Kind::Unsubscribed(by) => ("unsubscribed", json!({ "connection": by.to_string() })),
        Kind::Published { revision, md5 } => {
            ("published", json!({ "revision": revision, "md5": &**md5 }))
        }
        Kind::Removed { revision } => ("removed", json!({ "revision": revision })),
        Kind::GrayPublished { version, revision } => {
            ("gray-published", json!({ "version": &**version, "revision": revision }))
        }
        Kind::GrayRemoved { version, revision } => {
            ("gray-removed", json!({ "version": &**version, "revision": revision }))
        }
        Kind::RolloutStarted { revision, md5 } => {
            ("rollout-started", json!({ "revision": revision, "md5": &**md5 }))
        }
        Kind::RolloutPublished { revision } => {
            ("rollout-published", json!({ "revision": revision }))
        }
        Kind::RolloutReplaced { revision } => ("rollout-replaced", json!({ "revision": revision })),
        Kind::RolledBack { revision, unhealthy } => {
            ("rolled-back", json!({ "revision": revision, "unhealthy": unhealthy }))
        }
        Kind::Refused(why) => ("refused", json!({ "reason": &**why })),
        Kind::Notified(to) => ("notified", json!({ "connection": to.to_string() })),
        Kind::AccessChanged => ("access-changed", json!({})),
        Kind::Edited => ("edited", json!({})),
        Kind::InstanceEdited { enabled, weight, metadata } => (
            "edited",
            json!({ "enabled": enabled, "weight": weight.as_deref(), "metadata": metadata }),
        ),
        Kind::Granted { owner, token } => ("granted", json!({ "owner": &**owner, "token": token })),
        Kind::Queued(owner) => ("queued", json!({ "owner": &**owner })),
        Kind::WaitEnded(owner) => ("wait-ended", json!({ "owner": &**owner })),
        Kind::Released { token } => ("released", json!({ "token": token })),
        Kind::LeaseEnded { token } => ("lease-ended", json!({ "token": token })),
        Kind::LeaseAbandoned { token, why: Abandonment::ConnectionClosed } => {
            ("lease-disconnected", json!({ "token": token }))
        }
        Kind::LeaseAbandoned { token, why: Abandonment::NotDelivered } => {
            ("lease-undelivered", json!({ "token": token }))
        }
        Kind::Opened => ("opened", json!({})),
        Kind::Closed(why) => ("closed", json!({ "reason": &**why })),
        Kind::Started => ("started", json!({})),
        Kind::Ready => ("ready", json!({})),
        Kind::BecameLeader { term } => ("became-leader", json!({ "term": term })),
        Kind::Replaced(why) => ("replaced", json!({ "reason": &**why })),
        Kind::Halted(why) => ("halted", json!({ "reason": &**why })),
        Kind::Shard(event) => shard(event),
    }
}

fn shard(event: &ShardEvent) -> (&'static str, Value) {
    match event {
        ShardEvent::Promoted { epoch, primary, former, cause, reported_by } => {
            let cause = match cause {
                Promotion::First => PromotionCause::First,
                Promotion::Failover => PromotionCause::Failover,
                Promotion::Handover => PromotionCause::Handover,
                Promotion::Loss => PromotionCause::Loss,
            };
            let values = json!({
                "epoch": epoch, "primary": primary, "former": former, "cause": cause,
                "reported_by": reported_by.join(", "),
            });
            ("promoted", values)
        }
        ShardEvent::Continued { primary, epoch, offset } => {
            ("stream-continued", json!({ "primary": primary, "epoch": epoch, "offset": offset }))
        }
        ShardEvent::Discarded { store, offset, bytes } => {
            ("writes-discarded", json!({ "store": store, "offset": offset, "bytes": bytes }))
        }
        ShardEvent::Waiting(stores) => ("shard-waiting", json!({ "stores": stores.join(", ") })),
        ShardEvent::MoveEnded { entry, moved, reason, cancelled: None } => {
            ("slots-moved", json!({ "entry": entry, "move": moved, "reason": reason }))
        }
        ShardEvent::MoveEnded { entry, moved, cancelled: Some(why), .. } => {
            ("move-cancelled", json!({ "entry": entry, "move": moved, "reason": why }))
        }
        ShardEvent::Planned(step) => ("step-planned", json!({ "step": step })),
    }
}

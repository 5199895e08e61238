//! Audit events for configs and change requests.

use crate::Reply;
use audit::{Category, Event, list};
use config::{
    ChangeKind, ChangedConfig, ConfigKey, Outcome, Request, RetentionPatch, Review, ReviewRequest,
    SizeLimit, Verdict, Write,
};

pub(super) fn of_configs(request: &Request) -> Option<Event> {
    use Request as R;
    Some(match request {
        R::Write(write) => of_write(write),
        R::Review(ReviewRequest::Decide { id, verdict, comment, .. }) => {
            of_decision(*id, *verdict, comment)
        }
        // It removes evidence, so ordinary writes of configs must not evict its record.
        R::SetRetention { patch } => {
            Event::new(Category::Cluster, "config.history.limit", "cluster").with(new_limits(patch))
        }
        R::Review(ReviewRequest::Read { .. })
        | R::ReadRollout { .. }
        | R::CheckMany { .. }
        | R::Listen { .. }
        | R::Received { .. }
        | R::Unlisten { .. }
        | R::History { .. }
        | R::HistoryPage { .. }
        | R::Deleted { .. }
        | R::Changes { .. }
        | R::Watch { .. }
        | R::Unwatch { .. }
        | R::ListenersAt { .. }
        | R::Listeners { .. } => return None,
    })
}

/// Describes the attempt. If the write changes configs, the node records those changes instead.
fn of_write(write: &Write) -> Event {
    let changes = write.intended_changes();
    match &write.review {
        Review::Direct => config_event(&changes, None),
        Review::Bypass { reason } => config_event(&changes, Some(reason)),
        Review::Request(_) => {
            Event::new(Category::Config, "config.request.create", of_changes(&changes).resource)
                .with(format_args!("note={:?}", write.note))
        }
    }
}

/// Describes the changes of one command, for the audit log and for webhooks. `bypass` is the reason
/// for skipping the review. This is part of `apply`, and so of the format.
#[must_use]
pub fn config_event(changes: &[ChangedConfig], bypass: Option<&str>) -> Event {
    let event = of_changes(changes);
    let Some(reason) = bypass else { return event };
    let reason = quoted(reason);
    if let [ChangedConfig { kind: ChangeKind::HistoryPurged, .. }] = changes {
        return event.with(format_args!("reason={reason}"));
    }
    let detail = format!("reason={reason} action={} {}", event.action, event.detail);
    // Ordinary writes of configs must not evict this record.
    Event::new(Category::Cluster, "config.bypass", event.resource).with(detail.trim_end())
}

fn of_changes(changes: &[ChangedConfig]) -> Event {
    use ChangeKind as Kind;
    let is_removal = |change: &ChangedConfig| change.kind == Kind::Removed;
    // A batch counts as a removal only if it does nothing else.
    let kind = changes.iter().find(|it| !is_removal(it)).map_or(&Kind::Removed, |it| &it.kind);
    let names = list(changes.iter().map(|it| name(&it.key, is_removal(it) && it.kind != *kind)));
    let event = |action| Event::new(Category::Config, action, &names);
    match kind {
        Kind::Published => event("config.publish"),
        Kind::Removed => event("config.remove"),
        Kind::RemovedWithGrays(versions) => {
            event("config.remove").with(format_args!("gray versions: {}", list(versions.iter())))
        }
        Kind::Described => event("config.describe"),
        Kind::GrayPublished(version) => event("config.gray.publish").with(version),
        Kind::GrayRemoved(version) => event("config.gray.remove").with(version),
        Kind::GrayPromoted(version) => event("config.gray.promote").with(version),
        Kind::RolloutStarted => event("config.rollout.start"),
        Kind::RolloutStopped => event("config.rollout.stop"),
        Kind::RolloutCompleted => event("config.rollout.complete"),
        Kind::RolloutFailed { unhealthy } => {
            event("config.rollout.rollback").with(format_args!("unhealthy instances: {unhealthy}"))
        }
        Kind::HistoryImported => event("config.history.import"),
        // It removes evidence, so ordinary writes of configs must not evict its record.
        Kind::HistoryPurged => Event::new(Category::Cluster, "config.history.purge", &names),
    }
}

fn of_decision(id: u64, verdict: Verdict, comment: &str) -> Event {
    let action = match verdict {
        Verdict::Approve => "config.request.approve",
        Verdict::Reject => "config.request.reject",
        Verdict::Withdraw => "config.request.withdraw",
    };
    let event = Event::new(Category::Config, action, format_args!("change request {id}"));
    if comment.is_empty() { event } else { event.with(format_args!("comment={comment:?}")) }
}

fn name(key: &ConfigKey, is_removed: bool) -> String {
    format!("{key}{}", if is_removed { " (removed)" } else { "" })
}

/// Like `{:?}`, whose escapes depend on the compiler's Unicode tables and so differ between builds.
fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        // The ranges hold invisible characters, and those that change the direction of text.
        let is_special = matches!(character, '"' | '\\' | '\u{2000}'..='\u{200f}' | '\u{2028}'..='\u{202f}' | '\u{2060}'..='\u{206f}');
        if is_special || character.is_control() {
            quoted.extend(character.escape_default());
        } else {
            quoted.push(character);
        }
    }
    quoted.push('"');
    quoted
}

fn new_limits(patch: &RetentionPatch) -> String {
    let limits = [
        patch.age_ms.map(|age_ms| format!("age={}s", age_ms / 1000)),
        patch.versions.map(|versions| format!("versions={versions}")),
        patch.size.map(|size| match size {
            SizeLimit::Automatic => "size=auto".to_owned(),
            SizeLimit::Bytes(bytes) => format!("size={bytes}"),
        }),
    ];
    list(limits.into_iter().flatten())
}

impl Reply {
    /// Adds the facts to an event that only the log knows: the id, the author and the configs of a
    /// change request. This is part of `apply`, and so of the format.
    pub fn complete_audit_event(&self, event: &mut Event) {
        let Self::Config(config::Reply::Outcome(Outcome::ChangeRequest(request))) = self else {
            return;
        };
        event.resource = list(request.changes.iter().map(|it| name(&it.key, it.is_removal))).into();
        let rollout = if request.rollout.is_some() { " rollout=true" } else { "" };
        let detail = format!(
            "request={} author={}{rollout} {}",
            request.id, request.person.name, event.detail
        );
        event.detail = detail.trim_end().into();
    }
}

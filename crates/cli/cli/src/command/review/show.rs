//! A change request as text. No line is shortened, because the reviewer approves all of it.

use crate::{
    command::config::diff::{
        add_differences, audience, gray_clauses, key_line, remarks, syntax_warning, visible,
    },
    output,
};
use api_types::{
    ChangeEffect, ChangeRequest, ChangeRequestState, ComparedBy, Delivery, RequestedChange,
    RequestedRollout, RequestedVersion,
};

pub(super) fn text(request: &ChangeRequest) -> String {
    let summary = &request.summary;
    let token = summary.token.as_ref().map(|it| format!(" with {it}")).unwrap_or_default();
    let mut lines = vec![
        format!(
            "change request {} in {}: {}",
            summary.id,
            summary.namespace,
            super::state(summary)
        ),
        format!("author: {}{token}, {}", summary.author, summary.created_at),
        format!("note: {}", summary.note),
    ];
    lines.extend(request.rollout.as_ref().map(rollout));
    if let Some(approvers) = &summary.approvers {
        let names = if approvers.is_empty() { "nobody".to_owned() } else { approvers.join(", ") };
        lines.push(format!("approvers: {names}"));
    }
    if let Some(decision) = &summary.decision {
        lines.push(format!("{} by: {}, {}", summary.state.name(), decision.user, decision.at));
        if !decision.comment.is_empty() {
            lines.push(format!("comment: {}", decision.comment));
        }
    }
    if !request.silent.is_empty() {
        let nodes = request.silent.join(", ");
        lines.push(format!("warning: {nodes} did not answer, so their clients are not counted"));
    }
    if request.changes.is_empty() {
        lines.push(format!("the contents were purged: {}", summary.configs.join(", ")));
    }
    for change in &request.changes {
        lines.extend([String::new(), heading(change)]);
        if let Some(effect) = &change.effect {
            if summary.state == ChangeRequestState::Pending {
                lines.push(audience(effect));
            }
            lines.extend(change.delivery.map(|it| delivery(it, effect)));
            add_keys(&mut lines, effect);
        }
        let before = change.before.clone().unwrap_or_default();
        let after = change.after.clone().unwrap_or_default();
        add_differences(&mut lines, "attributes", &attributes(&before), &attributes(&after));
        add_differences(&mut lines, "own keys", &own_keys(&before), &own_keys(&after));
        add_differences(&mut lines, "content", &before.content, &after.content);
    }
    // An escape sequence in a content could otherwise hide a line from the reviewer.
    let lines: Vec<_> = lines.iter().map(|line| visible(line)).collect();
    lines.join("\n")
}

fn rollout(RequestedRollout { steps, interval_ms, guard }: &RequestedRollout) -> String {
    let steps: Vec<_> = steps.iter().map(|percent| format!("{percent}%")).collect();
    let guard = guard.as_ref().map(|it| {
        format!(
            "; rolled back if more than {} instances of {} become unhealthy",
            it.max_unhealthy, it.service
        )
    });
    let interval = output::duration(interval_ms / 1000);
    format!("rollout: {}, {interval} each{}", steps.join(", "), guard.unwrap_or_default())
}

fn heading(change: &RequestedChange) -> String {
    let kind = match (change.base_revision, &change.after) {
        (None, _) => "create".to_owned(),
        (Some(revision), Some(_)) => format!("update revision {revision}"),
        (Some(revision), None) => format!("delete revision {revision}"),
    };
    let outdated = if change.outdated { " (it has changed since)" } else { "" };
    format!("{}/{}: {kind}{outdated}", change.group, change.data_id)
}

fn attributes(version: &RequestedVersion) -> String {
    let lines: Vec<_> =
        version.attributes.iter().map(|(name, value)| format!("{name}: {value:?}\n")).collect();
    lines.concat()
}

fn own_keys(version: &RequestedVersion) -> String {
    version.own_keys.iter().map(|key| visible(key) + "\n").collect()
}

fn delivery(Delivery { listeners, behind, superseded }: Delivery, effect: &ChangeEffect) -> String {
    if superseded {
        return "delivery: the config has changed again since".to_owned();
    }
    let reached = listeners.saturating_sub(behind);
    format!("delivery: {reached} of {listeners} clients have it{}", gray_clauses(effect))
}

fn add_keys(lines: &mut Vec<String>, ChangeEffect { diff, syntax, .. }: &ChangeEffect) {
    lines.extend(syntax.as_ref().map(syntax_warning));
    if diff.compared_by == ComparedBy::Keys && !diff.keys.is_empty() {
        lines.push("@@ keys".to_owned());
        lines.extend(diff.keys.iter().map(|key| format!(" {}", key_line(key))));
    }
    lines.extend(remarks(diff));
}

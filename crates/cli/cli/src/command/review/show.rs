//! A change request as text. Nothing is shortened, because the reviewer approves all of it.

use crate::output;
use api_types::{ChangeRequest, RequestedChange, RequestedRollout, RequestedVersion};
use similar::{Algorithm, capture_diff_slices, group_diff_ops};

/// Number of unchanged lines around a change.
const CONTEXT: usize = 3;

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
    if let Some(decision) = &summary.decision {
        lines.push(format!("{} by: {}, {}", summary.state.name(), decision.user, decision.at));
        if !decision.comment.is_empty() {
            lines.push(format!("comment: {}", decision.comment));
        }
    }
    if request.changes.is_empty() {
        lines.push(format!("the contents were purged: {}", summary.configs.join(", ")));
    }
    for change in &request.changes {
        lines.extend([String::new(), heading(change)]);
        let before = change.before.clone().unwrap_or_default();
        let after = change.after.clone().unwrap_or_default();
        add_differences(&mut lines, "attributes", &attributes(&before), &attributes(&after));
        add_differences(&mut lines, "content", &before.content, &after.content);
    }
    // An escape sequence in a content could otherwise hide a line from the reviewer.
    let lines: Vec<_> = lines
        .iter()
        .map(|it| output::replace_control_characters(&it.replace('\t', "\\t")))
        .collect();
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

fn add_differences(lines: &mut Vec<String>, part: &str, before: &str, after: &str) {
    let old: Vec<&str> = before.split_inclusive('\n').collect();
    let new: Vec<&str> = after.split_inclusive('\n').collect();
    for hunk in group_diff_ops(capture_diff_slices(Algorithm::Myers, &old, &new), CONTEXT) {
        lines.push(format!("@@ {part}, line {}", hunk[0].new_range().start + 1));
        for change in hunk.iter().flat_map(|it| it.iter_changes(&old, &new)) {
            lines.push(format!(
                "{}{}",
                change.tag(),
                change.value().trim_end_matches(['\r', '\n'])
            ));
        }
    }
}

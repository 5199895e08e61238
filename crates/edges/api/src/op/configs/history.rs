//! GET /v1/configs/{data_id}/history: returns the changes of a config, newest first, in pages.

use crate::{
    op::config_right,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::Action;
use api_types::{ConfigChange, ConfigHistory, RolloutChange, rfc3339};
use base::{Consistency, Revision};
use config::{ConfigKey, GrayRule, HistoryRow, Operation as Change, Reviewed};
use edge::ask;
use std::sync::Arc;

const CHANGES_DEFAULT: usize = 20;
/// Maximum number of changes per page. Each change is read from disk with its content.
const CHANGES_MAX: usize = 100;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let params = &mut request.params;
    let key = params.config(&data_id)?;
    let before = params.take_as("before", "a revision")?.map(Revision);
    let limit = params.limit(CHANGES_DEFAULT, CHANGES_MAX)?;
    let content = params.take_as("content", "`true` or `false`")?.unwrap_or(false);
    let consistency = params.consistency(Consistency::Linearizable)?;
    let right = config_right(Action::Read, &key);
    let plan = Plan::new(right, move |_| {
        Step::ask(ask::config::History { key, before, limit }, move |_, rows| {
            // Every non-empty page gets a cursor. A short page does not mark the end, because
            // long contents can shorten any page.
            let before = rows.last().map(|row| row.revision.0);
            json(&ConfigHistory {
                changes: rows.iter().map(|row| change(row, content)).collect(),
                before,
            })
        })
    });
    Ok(plan.with_consistency(consistency))
}

/// Continues with one row, or with `None` if the history has dropped it.
pub(super) fn read_row(
    key: ConfigKey,
    revision: Revision,
    then: impl FnOnce(&Context<'_>, Option<HistoryRow>) -> Next + Send + 'static,
) -> Next {
    let before = Some(Revision(revision.0 + 1));
    Step::ask(ask::config::History { key, before, limit: 1 }, move |cx, rows| {
        then(cx, rows.into_iter().find(|row| row.revision == revision))
    })
}

fn change(row: &HistoryRow, with_content: bool) -> ConfigChange {
    let operation = match row.operation {
        Change::Insert => "insert",
        Change::Update | Change::PublishRollout => "update",
        Change::Delete => "delete",
    };
    let is_rollout = matches!(row.gray, Some(GrayRule::Rollout { .. }));
    let rollout = match row.operation {
        Change::PublishRollout => Some(RolloutChange::Published),
        Change::Delete if is_rollout => Some(RolloutChange::RolledBack),
        _ => is_rollout.then_some(RolloutChange::Started),
    };
    let (change_request, approved_by, bypass_reason) = match row.review.clone() {
        Some(Reviewed::Approved { request, approver }) => (Some(request), Some(approver), None),
        Some(Reviewed::Bypassed { reason }) => (None, None, Some(reason)),
        None => (None, None, None),
    };
    ConfigChange {
        revision: row.revision.0,
        operation: operation.to_owned(),
        content_type: Arc::clone(&row.entry.details.content_type),
        description: Some(Arc::clone(&row.entry.details.description)),
        tags: Some(Arc::clone(&row.entry.details.tags)),
        app: Some(Arc::clone(&row.entry.details.app_name)),
        md5: Arc::clone(&row.entry.md5),
        bytes: row.entry.content.len(),
        modified_at: rfc3339(row.entry.modified_ms),
        modified_by: Arc::clone(&row.entry.author.user),
        address: Arc::clone(&row.entry.author.address),
        note: Arc::clone(&row.note),
        change_request,
        approved_by,
        bypass_reason,
        gray: row.gray.as_ref().map(|rule| rule.name().to_string()),
        rollout,
        encrypted_data_key: Arc::clone(&row.entry.details.encrypted_data_key),
        own_keys: row.entry.details.own_keys.to_vec(),
        content: with_content.then(|| Arc::clone(&row.entry.content)),
    }
}

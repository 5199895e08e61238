//! GET /v1/configs/{data_id}/history: returns the changes of a config, newest first, in pages.

use crate::op::{config_reply, config_right};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::{ConfigChange, ConfigHistory, RolloutChange, rfc3339};
use base::{Consistency, Revision};
use config::{ConfigKey, GrayRule, HistoryRow, Operation as Change};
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
    Ok(Plan::new(right, ConfigChanges { key, before, limit, content })
        .with_consistency(consistency))
}

#[derive(Debug)]
struct ConfigChanges {
    key: ConfigKey,
    before: Option<Revision>,
    limit: usize,
    content: bool,
}

impl Operation for ConfigChanges {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(Next::Request(edge::Request::Config(config::Request::History {
                key: self.key.clone(),
                before: self.before,
                limit: self.limit,
            })));
        }
        match config_reply(reply)? {
            config::Reply::History(rows) => {
                // Every non-empty page gets a cursor. A short page does not mark the end, because
                // long contents can shorten any page.
                let before = rows.last().map(|row| row.revision.0);
                let changes = rows.iter().map(|row| self.change(row)).collect();
                Ok(HttpResponse::json(&ConfigHistory { changes, before }))
            }
            other => unexpected_reply(&Some(edge::Reply::Config(other))),
        }
    }
}

impl ConfigChanges {
    fn change(&self, row: &HistoryRow) -> ConfigChange {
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
        ConfigChange {
            revision: row.revision.0,
            operation: operation.to_owned(),
            md5: Arc::clone(&row.entry.md5),
            bytes: row.entry.content.len(),
            modified_at: rfc3339(row.entry.modified_ms),
            modified_by: Arc::clone(&row.entry.author.user),
            address: Arc::clone(&row.entry.author.address),
            gray: row.gray.as_ref().map(|rule| rule.name().to_string()),
            rollout,
            encrypted_data_key: Arc::clone(&row.entry.details.encrypted_data_key),
            content: self.content.then(|| Arc::clone(&row.entry.content)),
        }
    }
}

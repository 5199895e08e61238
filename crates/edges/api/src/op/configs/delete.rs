//! DELETE /v1/configs/{data_id}: removes a config.

use super::put::refuse_conditions;
use crate::op::{config_outcome, config_right, no_config};
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::WriteResult;
use config::{ConfigKey, Outcome};
use http::header::{IF_MATCH, IF_NONE_MATCH};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    refuse_conditions(&request.headers, &[IF_MATCH, IF_NONE_MATCH])?;
    Ok(Plan::new(config_right(Action::Write, &key), ConfigDelete { key }))
}

#[derive(Debug)]
struct ConfigDelete {
    key: ConfigKey,
}

impl Operation for ConfigDelete {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let (key, author) = (self.key.clone(), cx.author());
            return Ok(Next::Request(edge::Request::Config(config::Request::Remove {
                key,
                author,
            })));
        }
        if remove_result(reply)? {
            return Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }));
        }
        Err(no_config(&self.key))
    }
}

/// Whether the removed config or gray version existed.
pub(crate) fn remove_result(reply: Option<edge::Reply>) -> Result<bool, Problem> {
    match config_outcome(reply)? {
        Outcome::Removed { existed } => Ok(existed),
        other @ (Outcome::Published(_)
        | Outcome::Unchanged
        | Outcome::Missing
        | Outcome::KeyMissing(_)
        | Outcome::QuotaExceeded { .. }
        | Outcome::Conflicts(_)
        | Outcome::TooManyVersions { .. }
        | Outcome::RolloutRefused(_)) => {
            unexpected_reply(&Some(edge::Reply::Config(config::Reply::Outcome(other))))
        }
    }
}

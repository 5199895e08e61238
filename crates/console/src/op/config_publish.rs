//! POST /v1/configs: changes several configs atomically. Omitted details, such as type and
//! description, stay unchanged.

use super::{
    config_outcome,
    config_put::{DetailsUpdate, conflict_reason},
    config_resource, quota_exceeded,
};
use crate::{
    api::{PlannedChange, WriteResult},
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use base::Consistency;
use config::{Change, ConfigKey, Conflict, Outcome};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (changes, resources) = parse_changes(request)?;
    let right = Right::ToAll(Action::Write, resources);
    // Omitted details are copied from the views, so the views must be up to date.
    Ok(Plan::new(right, ConfigPublish { changes }).with_consistency(Consistency::Linearizable))
}

/// Returns the changes in the body, and the resource of each change.
pub(super) fn parse_changes(
    request: &HttpRequest,
) -> Result<(Vec<ParsedChange>, Vec<Resource>), Problem> {
    let planned: Vec<PlannedChange> = request.json()?;
    let changes: Vec<ParsedChange> =
        planned.into_iter().map(parse_change).collect::<Result<_, Problem>>()?;
    let resources = changes.iter().map(|change| config_resource(&change.key)).collect();
    Ok((changes, resources))
}

fn parse_change(planned: PlannedChange) -> Result<ParsedChange, Problem> {
    let PlannedChange { namespace, group, data_id, content, remove, cas_md5, .. } = &planned;
    let or =
        |value: &Option<Arc<str>>, default: &str| value.as_deref().unwrap_or(default).to_owned();
    let key = ConfigKey {
        namespace: names::namespace(&or(namespace, access::PUBLIC_NAMESPACE))?,
        group: names::group(&or(group, names::DEFAULT_GROUP))?,
        data_id: names::data_id(data_id)?,
    };
    if content.is_some() == *remove {
        return Err(Problem::invalid(
            format!("the change of {key} is incomplete"),
            "each change needs either `content` or `remove: true`",
            "correct it and send all of them again",
        ));
    }
    let (cas_md5, content) = (cas_md5.as_deref().map(str::to_ascii_lowercase), content.clone());
    let update = DetailsUpdate {
        content_type: planned.content_type,
        app_name: planned.app,
        description: planned.description,
        tags: planned.tags,
        encrypted_data_key: planned.encrypted_data_key,
    };
    update.check()?;
    Ok(ParsedChange { key, content, cas_md5: cas_md5.map(Arc::from), update })
}

/// Validated change.
#[derive(Debug)]
pub(super) struct ParsedChange {
    pub(super) key: ConfigKey,
    /// New content. `None` removes the config.
    pub(super) content: Option<Arc<str>>,
    cas_md5: Option<Arc<str>>,
    pub(super) update: DetailsUpdate,
}

#[derive(Debug)]
struct ConfigPublish {
    changes: Vec<ParsedChange>,
}

impl Operation for ConfigPublish {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let changes = self.changes.iter().map(|change| change.to_publish(cx)).collect();
            let author = cx.author();
            return Ok(Next::Request(edge::Request::Config(config::Request::PublishMany {
                changes,
                author,
            })));
        }
        match config_outcome(reply)? {
            Outcome::Published(revision) => {
                Ok(HttpResponse::json(&WriteResult { revision: Some(revision.0), changed: true }))
            }
            outcome => Err(refused_changes(&self.changes, outcome)),
        }
    }
}

impl ParsedChange {
    /// Converts the change for the config plane. Omitted details are copied from the current
    /// config.
    pub(super) fn to_publish(&self, cx: &Context<'_>) -> Change {
        let Self { key, content, cas_md5, update } = self;
        let current = cx.views.config(key);
        let details = || update.apply_to(current.as_deref().map(|entry| &entry.details));
        let to = content.clone().map(|content| (content.into(), details()));
        Change { key: key.clone(), cas_md5: cas_md5.clone(), to }
    }
}

/// Problem for changes that were refused with this outcome.
pub(super) fn refused_changes(changes: &[ParsedChange], outcome: Outcome) -> Problem {
    match outcome {
        Outcome::Conflicts(refused) => conflicts(changes, &refused),
        Outcome::QuotaExceeded { bytes_max } => quota_exceeded(bytes_max),
        other @ (Outcome::Published(_)
        | Outcome::Removed { .. }
        | Outcome::CasConflict { .. }
        | Outcome::TooManyVersions { .. }
        | Outcome::RolloutRefused(_)) => {
            unexpected_reply(&Some(edge::Reply::Config(config::Reply::Outcome(other))))
        }
    }
}

fn conflicts(changes: &[ParsedChange], conflicts: &[Conflict]) -> Problem {
    let reasons = conflicts
        .iter()
        .filter_map(|conflict| Some(conflict_reason(&changes.get(conflict.at)?.key, conflict)));
    Problem::new(
        412,
        "cas-conflict",
        "nothing was published",
        reasons.collect::<Vec<_>>().join("; "),
        "read the configs again, and publish with their new md5",
    )
}

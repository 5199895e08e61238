//! PUT /v1/configs/{data_id}: publishes the body as content. With `If-Match: "md5"`, only if the
//! current content has this md5. Omitted details, such as type and description, stay unchanged.

use super::{config_outcome, config_right, quota_exceeded};
use crate::{
    api::WriteResult,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use base::Consistency;
use config::{CONTENT_TYPES, Change, ConfigKey, Conflict, Details, Outcome, Request};
use http::{
    HeaderMap,
    header::{IF_MATCH, IF_NONE_MATCH},
};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let mut text = |name| request.params.take(name).map(Arc::from);
    let (content_type, app_name): (Option<Arc<str>>, _) = (text("type"), text("app"));
    let (description, tags) = (text("description"), text("tags"));
    let update =
        DetailsUpdate { content_type, app_name, description, tags, encrypted_data_key: None };
    update.check()?;
    let cas_md5 = required_md5(&request.headers)?;
    let content = std::str::from_utf8(&request.body).map_err(|error| {
        Problem::invalid(
            "nothing was published",
            format!("the content is not UTF-8: {error}"),
            "convert it, or encode it as text, for example in base64",
        )
    })?;
    let content = content.into();
    let right = config_right(Action::Write, &key);
    // Omitted details are copied from the view, so the view must be up to date.
    Ok(Plan::new(right, ConfigPut { key, content, cas_md5, update })
        .with_consistency(Consistency::Linearizable))
}

pub(super) fn required_md5(headers: &HeaderMap) -> Result<Option<Arc<str>>, Problem> {
    refuse_conditions(headers, &[IF_NONE_MATCH])?;
    let Some(value) = headers.get(IF_MATCH) else { return Ok(None) };
    let tag = value.to_str().ok().and_then(|tag| tag.strip_prefix('"')?.strip_suffix('"'));
    match tag {
        Some(md5) if md5.len() == 32 && md5.bytes().all(|b| b.is_ascii_hexdigit()) => {
            Ok(Some(md5.to_ascii_lowercase().into()))
        }
        _ => Err(Problem::invalid(
            "the header If-Match is invalid",
            "it must be an md5 in double quotes, like the header ETag of a read",
            "read the config and send its ETag",
        )),
    }
}

/// Rejects conditional headers that this route does not evaluate, so that no client relies on a
/// condition that is ignored.
pub(super) fn refuse_conditions(
    headers: &HeaderMap,
    names: &[http::HeaderName],
) -> Result<(), Problem> {
    match names.iter().find(|name| headers.contains_key(*name)) {
        None => Ok(()),
        Some(name) => Err(Problem::invalid(
            format!("the condition {name} is not supported here"),
            "this route would ignore it",
            "leave it out",
        )),
    }
}

#[derive(Debug)]
struct ConfigPut {
    key: ConfigKey,
    content: Arc<str>,
    cas_md5: Option<Arc<str>>,
    update: DetailsUpdate,
}

/// New details of a config. `None` leaves a detail unchanged.
#[derive(Debug, Default)]
pub(super) struct DetailsUpdate {
    pub(super) content_type: Option<Arc<str>>,
    pub(super) app_name: Option<Arc<str>>,
    pub(super) description: Option<Arc<str>>,
    pub(super) tags: Option<Arc<str>>,
    /// Encryption key of the new content, itself encrypted by the client. `None` if the content is not encrypted. The
    /// stored key is not kept, because it belongs to the replaced content.
    pub(super) encrypted_data_key: Option<Arc<str>>,
}

impl DetailsUpdate {
    /// Rejects unknown content types, because they are probably misspelt.
    pub(super) fn check(&self) -> Result<(), Problem> {
        match self.content_type.as_deref().filter(|name| !CONTENT_TYPES.contains(name)) {
            None => Ok(()),
            Some(wrong) => Err(Problem::invalid(
                format!("parameter `type` is `{wrong}`"),
                format!("it must be one of {}", CONTENT_TYPES.join(", ")),
                "correct it or leave it out",
            )),
        }
    }

    pub(super) fn apply_to(&self, current: Option<&Details>) -> Details {
        let current = current.cloned().unwrap_or_default();
        let or = |new: &Option<Arc<str>>, old| new.clone().unwrap_or(old);
        Details {
            content_type: or(&self.content_type, current.content_type),
            app_name: or(&self.app_name, current.app_name),
            description: or(&self.description, current.description),
            tags: or(&self.tags, current.tags),
            encrypted_data_key: self.encrypted_data_key.clone().unwrap_or_default(),
            usage: current.usage,
            effect: current.effect,
            schema: current.schema,
        }
    }
}

impl Operation for ConfigPut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let Self { key, content, cas_md5, update } = self;
        if reply.is_some() {
            return publish_result(key, reply).map(|written| HttpResponse::json(&written));
        }
        let current = cx.views.config(key);
        let details = update.apply_to(current.as_deref().map(|entry| &entry.details));
        Ok(publish(cx, key, (Arc::clone(content), details), cas_md5.clone()))
    }
}

/// Request to publish the formal version of a config. With `cas_md5` it uses `PublishMany`, because `Publish` ignores
/// the required md5 if the config does not exist. `publish_result` handles the reply.
pub(super) fn publish(
    cx: &Context<'_>,
    key: &ConfigKey,
    (content, details): (Arc<str>, Details),
    cas_md5: Option<Arc<str>>,
) -> Next {
    let (key, content, author) = (key.clone(), content.into(), cx.author());
    Next::Request(edge::Request::Config(match cas_md5 {
        None => Request::Publish { key, content, cas_md5, details, author },
        cas_md5 => {
            let changes = vec![Change { key, cas_md5, to: Some((content, details)) }];
            Request::PublishMany { changes, author }
        }
    }))
}

pub(super) fn publish_result(
    key: &ConfigKey,
    reply: Option<edge::Reply>,
) -> Result<WriteResult, Problem> {
    match config_outcome(reply)? {
        Outcome::Published(revision) => {
            Ok(WriteResult { revision: Some(revision.0), changed: true })
        }
        Outcome::Conflicts(conflicts) => Err(cas_conflict(
            conflicts.iter().map(|conflict| conflict_reason(key, conflict)).collect::<String>(),
        )),
        Outcome::QuotaExceeded { bytes_max } => Err(quota_exceeded(bytes_max)),
        other @ (Outcome::Removed { .. }
        | Outcome::CasConflict { .. }
        | Outcome::TooManyVersions { .. }
        | Outcome::RolloutRefused(_)) => {
            unexpected_reply(&Some(edge::Reply::Config(config::Reply::Outcome(other))))
        }
    }
}

/// Problem of a publish whose required md5 did not match.
pub(super) fn cas_conflict(why: String) -> Problem {
    Problem::new(
        412,
        "cas-conflict",
        "nothing was published",
        why,
        "read the config again, and publish with its new md5",
    )
}

pub(super) fn conflict_reason(key: &ConfigKey, conflict: &Conflict) -> String {
    match &*conflict.current_md5 {
        "" => format!("{key} does not exist"),
        md5 => format!("{key} has changed: its md5 is {md5}"),
    }
}

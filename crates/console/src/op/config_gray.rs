//! Gray versions of a config: contents that only some clients see.
//!
//! * GET /v1/configs/{data_id}/gray: returns all of them.
//! * PUT /v1/configs/{data_id}/gray/{name}: publishes one. With `If-Match`, only if its current content has this md5.
//! * DELETE /v1/configs/{data_id}/gray/{name}: removes one.
//! * POST /v1/configs/{data_id}/gray/{name}/publish: makes its content the formal version for all clients.

use super::{
    config_delete::remove_result,
    config_outcome,
    config_put::{self, DetailsUpdate, cas_conflict, refuse_conditions, required_md5},
    config_right, quota_exceeded,
};
use crate::{
    api::{GrayUpdate, GrayVersion, List, WriteResult},
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use base::Consistency;
use config::{ConfigKey, Gray, GrayName, GrayRule, Outcome, Request};
use http::header::{IF_MATCH, IF_NONE_MATCH};
use std::sync::Arc;

pub(crate) fn list(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = config_right(Action::Read, &key);
    Ok(Plan::new(right, GrayList { key }).with_consistency(consistency))
}

pub(crate) fn put(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (key, name) = parse_version(request)?;
    let GrayUpdate { content, ips } = request.json()?;
    for ip in ips.iter().flatten() {
        names::ip(ip)?;
    }
    if ips.is_some() && name != GrayName::Beta {
        return Err(Problem::invalid(
            format!("`{name}` cannot have addresses"),
            "clients see it if they send its tag",
            "leave out `ips`, or publish the version `beta`",
        ));
    }
    let cas_md5 = required_md5(&request.headers)?;
    let right = config_right(Action::Write, &key);
    // Details such as type and description are copied from the views, so the views must be up to
    // date.
    Ok(Plan::new(right, GrayPut { key, name, content, ips, cas_md5 })
        .with_consistency(Consistency::Linearizable))
}

pub(crate) fn delete(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (key, name) = parse_version(request)?;
    refuse_conditions(&request.headers, &[IF_MATCH, IF_NONE_MATCH])?;
    Ok(Plan::new(config_right(Action::Write, &key), GrayDelete { key, name }))
}

pub(crate) fn publish(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (key, name) = parse_version(request)?;
    let cas_md5 = required_md5(&request.headers)?;
    let right = config_right(Action::Write, &key);
    Ok(Plan::new(right, GrayPublish { key, name, cas_md5, published: None })
        .with_consistency(Consistency::Linearizable))
}

/// Reads the config and the name of its gray version from the path.
fn parse_version(request: &mut HttpRequest) -> Result<(ConfigKey, GrayName), Problem> {
    let (data_id, name) = (request.segment(0).to_owned(), request.segment(1).to_owned());
    let key = request.params.config(&data_id)?;
    match GrayName::of(&name) {
        GrayName::Rollout => Err(invalid_name(&name)),
        GrayName::Tag(tag) if tag.is_empty() => Err(invalid_name(&name)),
        version => Ok((key, version)),
    }
}

fn invalid_name(name: &str) -> Problem {
    Problem::invalid(
        format!("`{name:.80}` is not the name of a gray version"),
        "it must be `beta` for certain addresses, `tag_` and a tag, or the name of an existing version for labels",
        "correct the name",
    )
}

fn find(cx: &Context<'_>, key: &ConfigKey, name: &GrayName) -> Option<Arc<Gray>> {
    cx.views.grays(key)?.versions.get(name).cloned()
}

fn no_version(key: &ConfigKey, name: &GrayName) -> Problem {
    Problem::not_found(
        format!("{key} has no gray version {name}"),
        "`trine config gray list` lists all of them",
    )
}

#[derive(Debug)]
struct GrayList {
    key: ConfigKey,
}

impl Operation for GrayList {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let grays = cx.views.grays(&self.key);
        let versions = grays.iter().flat_map(|grays| grays.versions.values());
        // The gray version that belongs to a rollout is left out, because these routes cannot
        // change it.
        let versions = versions.filter(|gray| gray.rule.name() != GrayName::Rollout);
        let items: Vec<GrayVersion> = versions.map(|gray| GrayVersion::from(&**gray)).collect();
        Ok(HttpResponse::json(&List { count: items.len(), offset: 0, items }))
    }
}

#[derive(Debug)]
struct GrayPut {
    key: ConfigKey,
    name: GrayName,
    content: Arc<str>,
    /// Addresses for the version `beta`. `None` keeps the current ones.
    ips: Option<Vec<Arc<str>>>,
    cas_md5: Option<Arc<str>>,
}

impl GrayPut {
    fn request(&self, cx: &Context<'_>) -> Result<Request, Problem> {
        let current = find(cx, &self.key, &self.name);
        if current.is_none() && self.cas_md5.is_some() {
            // The md5 condition is checked here, because the config plane ignores it if the version does not exist.
            return Err(cas_conflict(format!("{} has no version {}", self.key, self.name)));
        }
        let rule = match (&self.name, &self.ips, &current) {
            (GrayName::Tag(tag), _, _) => GrayRule::Tag(Arc::clone(tag)),
            (GrayName::Beta, Some(ips), _) => GrayRule::Beta(ips.join(",").into()),
            (GrayName::Beta, None, Some(current)) | (GrayName::Labels(_), _, Some(current)) => {
                current.rule.clone()
            }
            // Only the Nacos API can define a rule for labels.
            (GrayName::Labels(name), _, None) => return Err(invalid_name(name)),
            (GrayName::Rollout, _, _) => unreachable!("`parse_version` returns no such name"),
            (GrayName::Beta, None, None) => {
                return Err(Problem::invalid(
                    "nothing was published",
                    "a new version `beta` needs the addresses of its clients",
                    "add them as `ips`",
                ));
            }
        };
        let formal = cx.views.config(&self.key);
        let details = match (&current, &formal) {
            (Some(gray), _) => Some(&gray.entry.details),
            (None, formal) => formal.as_ref().map(|entry| &entry.details),
        };
        Ok(Request::PublishGray {
            key: self.key.clone(),
            rule,
            content: Arc::clone(&self.content).into(),
            cas_md5: self.cas_md5.clone(),
            details: Box::new(DetailsUpdate::default().apply_to(details)),
            author: cx.author(),
        })
    }
}

impl Operation for GrayPut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(Next::Request(edge::Request::Config(self.request(cx)?)));
        }
        match config_outcome(reply)? {
            Outcome::Published(revision) => {
                Ok(HttpResponse::json(&WriteResult { revision: Some(revision.0), changed: true }))
            }
            Outcome::CasConflict { current_md5 } => {
                let Self { key, name, .. } = self;
                Err(cas_conflict(format!("{key} {name} has changed: its md5 is {current_md5}")))
            }
            Outcome::QuotaExceeded { bytes_max } => Err(quota_exceeded(bytes_max)),
            Outcome::TooManyVersions { limit } => Err(Problem::limit(
                "nothing was published",
                format!("the config has {limit} gray versions already"),
                "remove one of them",
            )),
            other @ (Outcome::Removed { .. }
            | Outcome::Conflicts(_)
            | Outcome::RolloutRefused(_)) => {
                unexpected_reply(&Some(edge::Reply::Config(config::Reply::Outcome(other))))
            }
        }
    }
}

#[derive(Debug)]
struct GrayDelete {
    key: ConfigKey,
    name: GrayName,
}

fn remove(cx: &Context<'_>, key: &ConfigKey, name: &GrayName) -> Next {
    let (key, name, author) = (key.clone(), name.clone(), cx.author());
    Next::Request(edge::Request::Config(Request::RemoveGray { key, name, author }))
}

impl Operation for GrayDelete {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let Self { key, name } = self;
        if reply.is_none() {
            return Ok(remove(cx, key, name));
        }
        if remove_result(reply)? {
            return Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }));
        }
        Err(no_version(key, name))
    }
}

/// Promotes a gray version in two steps: publishes its content as the formal version, then removes
/// the gray version. If only the first step succeeds, all clients of the two versions already have
/// the same content. The request can then be repeated, but without `If-Match`, because the md5 of
/// the formal version has changed.
#[derive(Debug)]
struct GrayPublish {
    key: ConfigKey,
    name: GrayName,
    /// Required md5 of the formal version.
    cas_md5: Option<Arc<str>>,
    /// Result of the first step.
    published: Option<WriteResult>,
}

impl Operation for GrayPublish {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let Self { key, name, cas_md5, published } = self;
        if reply.is_none() {
            let gray = find(cx, key, name).ok_or_else(|| no_version(key, name))?;
            let content = (Arc::clone(&gray.entry.content), gray.entry.details.clone());
            return Ok(config_put::publish(cx, key, content, cas_md5.clone()));
        }
        if let Some(written) = published {
            // It does not matter whether the gray version still existed: another request may have
            // removed it in the meantime.
            remove_result(reply)?;
            return Ok(HttpResponse::json(written));
        }
        *published = Some(config_put::publish_result(key, reply)?);
        Ok(remove(cx, key, name))
    }
}

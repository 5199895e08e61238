//! Gray versions of a config: contents that only some clients see.
//!
//! * GET /v1/configs/{data_id}/gray: returns all of them.
//! * PUT /v1/configs/{data_id}/gray/{name}: publishes one. With `If-Match`, only if its current content has this md5.
//! * DELETE /v1/configs/{data_id}/gray/{name}: removes one.
//! * POST /v1/configs/{data_id}/gray/{name}/publish: makes its content the formal version for all clients.

use super::{
    delete::remove_result,
    put::{self, cas_conflict, refuse_conditions, required_md5},
};
use crate::op::{config_outcome, config_right};
use crate::{
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan},
    problem::Problem,
};
use access::Action;
use api_types::{GrayUpdate, GrayVersion, List, WriteResult};
use base::Consistency;
use config::{ConfigKey, Content, GrayName, GrayPatch, GrayRule, Outcome, Request};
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
    let GrayUpdate { content, ips, encrypted_data_key } = request.json()?;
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
    let rule = match &name {
        GrayName::Tag(tag) => Some(GrayRule::Tag(Arc::clone(tag))),
        GrayName::Beta => ips.map(|ips| GrayRule::Beta(ips.join(",").into())),
        // Only the Nacos API can define a rule for labels.
        GrayName::Labels(_) | GrayName::Rollout => None,
    };
    let patch = GrayPatch { key, name, rule, content: content.into(), encrypted_data_key, cas_md5 };
    Ok(Plan::new(right, GrayPut { patch }))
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
    Ok(Plan::new(right, GrayPublish { key, name, cas_md5 }))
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
    patch: GrayPatch<Content>,
}

impl Operation for GrayPut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let GrayPatch { key, name, .. } = &self.patch;
        if reply.is_none() {
            let (patch, author) = (Box::new(self.patch.clone()), cx.author());
            let request = Request::PatchGray { patch, author };
            return Ok(Next::Request(edge::Request::Config(request)));
        }
        match (config_outcome(reply)?, name) {
            (Outcome::Conflicts(conflicts), _) => {
                Err(cas_conflict(match &*conflicts[0].current_md5 {
                    "" => format!("{key} has no version {name}"),
                    md5 => format!("{key} {name} has changed: its md5 is {md5}"),
                }))
            }
            (Outcome::Missing, GrayName::Labels(name)) => Err(invalid_name(name)),
            (Outcome::Missing, _) => Err(Problem::invalid(
                "nothing was published",
                "a new version `beta` needs the addresses of its clients",
                "add them as `ips`",
            )),
            (outcome, _) => put::respond(&[key], outcome),
        }
    }
}

#[derive(Debug)]
struct GrayDelete {
    key: ConfigKey,
    name: GrayName,
}

impl Operation for GrayDelete {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let Self { key, name } = self;
        if reply.is_none() {
            let (key, name, author) = (key.clone(), name.clone(), cx.author());
            return Ok(Next::Request(edge::Request::Config(Request::RemoveGray {
                key,
                name,
                author,
            })));
        }
        if remove_result(reply)? {
            return Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }));
        }
        Err(no_version(key, name))
    }
}

/// Publishes a gray version to all clients, and removes it.
#[derive(Debug)]
struct GrayPublish {
    key: ConfigKey,
    name: GrayName,
    /// Required md5 of the formal version.
    cas_md5: Option<Arc<str>>,
}

impl Operation for GrayPublish {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let Self { key, name, cas_md5 } = self;
        if reply.is_none() {
            let (key, name, cas_md5) = (key.clone(), name.clone(), cas_md5.clone());
            let request = Request::PromoteGray { key, name, cas_md5, author: cx.author() };
            return Ok(Next::Request(edge::Request::Config(request)));
        }
        match config_outcome(reply)? {
            Outcome::Missing => Err(no_version(key, name)),
            outcome => put::respond(&[key], outcome),
        }
    }
}

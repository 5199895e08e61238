//! Gray versions of a config: contents that only some clients see.
//!
//! * GET /v1/configs/{data_id}/gray: returns all of them.
//! * PUT /v1/configs/{data_id}/gray/{name}: publishes one.
//! * DELETE /v1/configs/{data_id}/gray/{name}: removes one.
//! * POST /v1/configs/{data_id}/gray/{name}/publish: makes its content the formal version for all
//!   clients.

use super::{
    put::{self, cas_conflict},
    validation::{Draft, Validation},
};
use crate::{
    names,
    op::config_right,
    operation::{Context, HttpRequest, Next, Plan, Step, json, written},
    problem::Problem,
};
use access::Action;
use api_types::{GrayUpdate, GrayVersion, List};
use base::Consistency;
use config::{ConfigKey, Content, GrayName, GrayPatch, GrayRule};
use edge::{
    Object,
    ask::{
        self,
        config::{NotPublished, WithNote},
    },
};
use std::sync::Arc;

pub(crate) fn list(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = config_right(Action::Read, &key);
    Ok(Plan::new(right, move |cx| versions(cx, &key)).with_consistency(consistency))
}

pub(crate) fn put(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (key, name) = parse_version(request)?;
    let GrayUpdate { content, ips, encrypted_data_key } = request.json()?;
    for ip in ips.iter().flatten() {
        names::client_address(ip)?;
    }
    if ips.is_some() && name != GrayName::Beta {
        return Err(Problem::invalid(
            format!("`{name}` cannot have addresses"),
            "clients see it if they send its tag",
            "leave out `ips`, or publish the version `beta`",
        ));
    }
    let version = Object::Gray(key.clone(), name.clone());
    request.if_none_match(version.clone())?;
    let cas_md5 = request.if_match_or_md5(version)?;
    let right = config_right(Action::Write, &key);
    let rule = match &name {
        GrayName::Tag(tag) => Some(GrayRule::Tag(Arc::clone(tag))),
        GrayName::Beta => ips.map(|ips| GrayRule::Beta(ips.join(",").into())),
        // Only the Nacos API can define a rule for labels.
        GrayName::Labels(_) | GrayName::Rollout => None,
    };
    let content = Content::new(content);
    let patch = GrayPatch { key, name, rule, content, encrypted_data_key, cas_md5 };
    let validation = Validation::parse(&mut request.params)?;
    let note = request.params.note();
    Ok(Plan::new(right, move |cx| {
        let data_key = patch.encrypted_data_key.clone();
        let drafts = Draft::of_version(cx.views, &patch.key, patch.content.text(), data_key);
        validation.require(cx, drafts, |cx| patch_version(cx, patch, note))
    }))
}

pub(crate) fn delete(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (key, name) = parse_version(request)?;
    request.if_match(Object::Gray(key.clone(), name.clone()))?;
    Ok(Plan::new(config_right(Action::Write, &key), |cx| {
        let remove =
            ask::config::RemoveGray { key: key.clone(), name: name.clone(), author: cx.author() };
        Step::ask(
            remove,
            move |_, existed| if existed { written(true) } else { Err(no_version(&key, &name)) },
        )
    }))
}

pub(crate) fn publish(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (key, name) = parse_version(request)?;
    request.gray_revision(Object::Gray(key.clone(), name.clone()))?;
    request.if_none_match(Object::Config(key.clone()))?;
    let cas_md5 = request.if_match_or_md5(Object::Config(key.clone()))?;
    let right = config_right(Action::Write, &key);
    let note = request.params.note();
    Ok(Plan::new(right, |cx| {
        let author = cx.author();
        let promote =
            ask::config::PromoteGray { key: key.clone(), name: name.clone(), cas_md5, author };
        Step::ask(WithNote { write: promote, note }, move |_, published| match published {
            Err(NotPublished::Missing) => Err(no_version(&key, &name)),
            published => put::respond(&[key], published),
        })
    }))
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

fn versions(cx: &Context<'_>, key: &ConfigKey) -> Next {
    let grays = cx.views.grays(key);
    let versions = grays.iter().flat_map(|grays| grays.without_rollout());
    let items: Vec<GrayVersion> = versions.map(|gray| GrayVersion::from(&**gray)).collect();
    json(&List { count: items.len(), offset: 0, items })
}

fn patch_version(cx: &Context<'_>, patch: GrayPatch<Content>, note: Option<Arc<str>>) -> Next {
    let (key, name) = (patch.key.clone(), patch.name.clone());
    let write = ask::config::PatchGray { patch, author: cx.author() };
    Step::ask(WithNote { write, note }, move |_, published| match (published, &name) {
        (Err(NotPublished::Conflicts(conflicts)), _) => {
            Err(cas_conflict(match &*conflicts[0].current_md5 {
                "" => format!("{key} has no version {name}"),
                md5 => format!("{key} {name} has changed: its md5 is {md5}"),
            }))
        }
        (Err(NotPublished::Missing), GrayName::Labels(name)) => Err(invalid_name(name)),
        (Err(NotPublished::Missing), _) => Err(Problem::invalid(
            "nothing was published",
            "a new version `beta` needs the addresses of its clients",
            "add them as `ips`",
        )),
        (published, _) => put::respond(&[key], published),
    })
}

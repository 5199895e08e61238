//! PUT /v1/configs/{data_id}/own-keys: replaces the keys that belong to the config's environment.
//!
//! It publishes the current content again, so it is reviewed and recorded like any other publish.

use super::put;
use crate::{
    op::{config_right, no_config},
    operation::{HttpRequest, Plan, Step},
    problem::Problem,
};
use access::Action;
use api_types::OwnKeysUpdate;
use base::{Consistency, Demand};
use config::{Content, DetailsPatch, OwnKeysPatch, Patch};
use edge::{
    Object,
    ask::config::{PatchMany, WithNote},
};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    request.if_match(Object::Config(key.clone()))?;
    let note = request.params.note();
    let OwnKeysUpdate { own_keys, cas_own_keys } = request.json()?;
    let own_keys = Some(OwnKeysPatch::new(own_keys, cas_own_keys));
    let details = DetailsPatch { own_keys, ..DetailsPatch::default() };
    let plan = Plan::new(config_right(Action::Write, &key), move |cx| {
        let current = cx.views.config(&key).ok_or_else(|| no_config(&key))?;
        let to = Some((Content::new(Arc::clone(&current.content)), details));
        let patch = Patch { key: key.clone(), cas_md5: Some(Arc::clone(&current.md5)), to };
        let write = PatchMany { patches: vec![patch], author: cx.author() };
        Step::ask(WithNote { write, note }, move |_, published| put::respond(&[key], published))
    });
    Ok(plan.with_consistency(Demand::AtLeast(Consistency::Linearizable)))
}

//! Rollout of a config in steps.
//!
//! * GET /v1/configs/{data_id}/rollout: returns the running rollout, or the last one.
//! * POST /v1/configs/{data_id}/rollout: starts one.
//! * DELETE /v1/configs/{data_id}/rollout: rolls back the running one.

use super::validation::{Draft, Validation};
use crate::{
    auth, names,
    op::{config_right, no_service, service_right},
    operation::{Context, HttpRequest, Next, Plan, Step, json, written},
    problem::Problem,
};
use access::Action;
use api_types::{Rollout, RolloutStart};
use base::Consistency;
use config::{ConfigKey, GrayName, GuardedService, RolloutGuard, RolloutPlan};
use edge::{
    Object,
    ask::{self, config::WithNote},
};
use naming::ServiceKey;
use std::sync::Arc;

pub(crate) fn get(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = config_right(Action::Read, &key);
    Ok(Plan::new(right, |_| show(key)).with_consistency(consistency))
}

pub(crate) fn start(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let RolloutStart { content, encrypted_data_key, steps, interval_ms, guard } = request.json()?;
    let guard = guard.map(|guard| {
        let service = service_key(&key.namespace, &guard.service)?;
        Ok((service, guard.max_unhealthy))
    });
    let guard = guard.transpose()?;
    let validation = Validation::parse(&mut request.params)?;
    let note = request.params.note();
    let cas_md5 = request.if_match_or_md5(Object::Config(key.clone()))?;
    let right = config_right(Action::Write, &key);
    Ok(Plan::new(right, move |cx| {
        let guard = guard
            .map(|(service, max_unhealthy)| check_guard(cx, service, max_unhealthy))
            .transpose()?;
        let (plan, author) = (Box::new(RolloutPlan { steps, interval_ms, guard }), cx.author());
        let drafts = Draft::of_version(cx.views, &key, &content, encrypted_data_key.clone());
        let (keys, content) = ([key.clone()], content.into());
        let start =
            ask::config::StartRollout { key, content, encrypted_data_key, cas_md5, plan, author };
        validation.require(cx, drafts, |_| {
            Step::ask(WithNote { write: start, note }, move |_, published| {
                super::put::respond(&keys, published)
            })
        })
    }))
}

pub(crate) fn stop(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    request.if_match(Object::Gray(key.clone(), GrayName::Rollout))?;
    Ok(Plan::new(config_right(Action::Write, &key), |cx| {
        let stop = ask::config::StopRollout { key: key.clone(), author: cx.author() };
        Step::ask(stop, move |_, was_running| {
            if was_running {
                return written(true);
            }
            Err(Problem::not_found(
                format!("{key} has no running rollout"),
                "`trine config rollout status` shows the last one",
            ))
        })
    }))
}

/// Parses the name of a service, which may begin with its group: `GROUP@@NAME`.
fn service_key(namespace: &Arc<str>, name: &str) -> Result<ServiceKey, Problem> {
    let (group, name) = name.split_once("@@").unwrap_or((names::DEFAULT_GROUP, name));
    let (group, name) = (names::group(group)?, names::service(name)?);
    Ok(ServiceKey { namespace: Arc::clone(namespace), group, name })
}

fn show(key: ConfigKey) -> Next {
    Step::ask(ask::config::ReadRollout { key: key.clone() }, move |cx, rollout| {
        let next = "`trine config rollout start` starts one";
        let rollout =
            rollout.ok_or_else(|| Problem::not_found(format!("{key} has no rollout"), next))?;
        let mut shown = Rollout::from(&*rollout);
        if !may_read_service(cx, &rollout) {
            (shown.guard, shown.unhealthy) = (None, Vec::new());
        }
        json(&shown)
    })
}

fn check_guard(
    cx: &Context<'_>,
    service: ServiceKey,
    max_unhealthy: u32,
) -> Result<RolloutGuard, Problem> {
    auth::authorize(cx.views, cx.principal, &service_right(Action::Read, &service))?;
    // The service must exist, because a guard with a misspelt service name would never trigger a
    // rollback.
    cx.views.service(&service).ok_or_else(|| no_service(&service))?;
    let ServiceKey { namespace, group, name } = service;
    Ok(RolloutGuard { service: GuardedService { namespace, group, name }, max_unhealthy })
}

/// Whether the client has the right to read the guarded service, if there is one.
fn may_read_service(cx: &Context<'_>, rollout: &config::Rollout) -> bool {
    let Some(guard) = &rollout.plan.guard else { return true };
    let GuardedService { namespace, group, name } = guard.service.clone();
    let right = service_right(Action::Read, &ServiceKey { namespace, group, name });
    auth::authorize(cx.views, cx.principal, &right).is_ok()
}

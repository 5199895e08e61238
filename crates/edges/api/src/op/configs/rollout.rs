//! Rollout of a config in steps.
//!
//! * GET /v1/configs/{data_id}/rollout: returns the running rollout, or the last one.
//! * POST /v1/configs/{data_id}/rollout: starts one. With `If-Match`, only if the formal content has this md5.
//! * DELETE /v1/configs/{data_id}/rollout: rolls back the running one.

use super::put::{refuse_conditions, required_md5};
use crate::op::{config_outcome, config_reply, config_right, no_config, no_service, service_right};
use crate::{
    auth, names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, unexpected_reply},
    problem::Problem,
};
use access::Action;
use api_types::{Rollout, RolloutStart, WriteResult};
use base::Consistency;
use config::{
    ConfigKey, GuardedService, Outcome, RolloutGuard, RolloutPlan, RolloutRefusal, RolloutRequest,
};
use http::header::{IF_MATCH, IF_NONE_MATCH};
use naming::ServiceKey;
use std::sync::Arc;

pub(crate) fn get(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = config_right(Action::Read, &key);
    Ok(Plan::new(right, ShowRollout { key }).with_consistency(consistency))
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
    let cas_md5 = required_md5(&request.headers)?;
    let right = config_right(Action::Write, &key);
    Ok(Plan::new(
        right,
        StartRollout { key, content, encrypted_data_key, cas_md5, steps, interval_ms, guard },
    ))
}

pub(crate) fn stop(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let data_id = request.segment(0).to_owned();
    let key = request.params.config(&data_id)?;
    refuse_conditions(&request.headers, &[IF_MATCH, IF_NONE_MATCH])?;
    Ok(Plan::new(config_right(Action::Write, &key), StopRollout { key }))
}

/// Parses the name of a service, which may begin with its group: `GROUP@@NAME`.
fn service_key(namespace: &Arc<str>, name: &str) -> Result<ServiceKey, Problem> {
    let (group, name) = name.split_once("@@").unwrap_or((names::DEFAULT_GROUP, name));
    let (group, name) = (names::group(group)?, names::service(name)?);
    Ok(ServiceKey { namespace: Arc::clone(namespace), group, name })
}

fn request(request: RolloutRequest) -> Next {
    Next::Request(edge::Request::Config(config::Request::Rollout(request)))
}

#[derive(Debug)]
struct ShowRollout {
    key: ConfigKey,
}

impl Operation for ShowRollout {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(request(RolloutRequest::Read { key: self.key.clone() }));
        }
        match config_reply(reply)? {
            config::Reply::Rollout(Some(rollout)) => {
                let mut shown = Rollout::from(&*rollout);
                if !may_read_service(cx, &rollout) {
                    (shown.guard, shown.unhealthy) = (None, Vec::new());
                }
                Ok(HttpResponse::json(&shown))
            }
            config::Reply::Rollout(None) => Err(Problem::not_found(
                format!("{} has no rollout", self.key),
                "`trine config rollout start` starts one",
            )),
            other => unexpected_reply(&Some(edge::Reply::Config(other))),
        }
    }
}

/// Whether the client has the right to read the guarded service, if there is one.
fn may_read_service(cx: &Context<'_>, rollout: &config::Rollout) -> bool {
    let Some(guard) = &rollout.plan.guard else { return true };
    let GuardedService { namespace, group, name } = guard.service.clone();
    let right = service_right(Action::Read, &ServiceKey { namespace, group, name });
    auth::authorize(cx.views, cx.principal, &right).is_ok()
}

#[derive(Debug)]
struct StartRollout {
    key: ConfigKey,
    content: Arc<str>,
    encrypted_data_key: Option<Arc<str>>,
    cas_md5: Option<Arc<str>>,
    steps: Vec<u8>,
    interval_ms: u64,
    /// Service of the guard, and the number of instances that may become unhealthy.
    guard: Option<(ServiceKey, u32)>,
}

impl StartRollout {
    fn request(&self, cx: &Context<'_>) -> Result<Next, Problem> {
        if let Some((service, _)) = &self.guard {
            auth::authorize(cx.views, cx.principal, &service_right(Action::Read, service))?;
            // The service must exist, because a guard with a misspelt service name would never trigger a rollback.
            cx.views.service(service).ok_or_else(|| no_service(service))?;
        }
        let guard = self.guard.clone().map(|(service, max_unhealthy)| {
            let ServiceKey { namespace, group, name } = service;
            RolloutGuard { service: GuardedService { namespace, group, name }, max_unhealthy }
        });
        let (steps, interval_ms) = (self.steps.clone(), self.interval_ms);
        Ok(request(RolloutRequest::Start {
            key: self.key.clone(),
            content: Arc::clone(&self.content).into(),
            encrypted_data_key: self.encrypted_data_key.clone(),
            cas_md5: self.cas_md5.clone(),
            plan: Box::new(RolloutPlan { steps, interval_ms, guard }),
            author: cx.author(),
        }))
    }
}

impl Operation for StartRollout {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return self.request(cx);
        }
        let key = &self.key;
        match config_outcome(reply)? {
            Outcome::RolloutRefused(why) => Err(refusal(key, why)),
            outcome => super::put::respond(&[key], outcome),
        }
    }
}

fn refusal(key: &ConfigKey, why: RolloutRefusal) -> Problem {
    match why {
        RolloutRefusal::NoConfig => no_config(key),
        RolloutRefusal::AlreadyRuns => Problem::conflict(
            "nothing was published",
            format!("a rollout of {key} is running"),
            "wait for its end, or roll it back with `trine config rollout stop`",
        ),
        RolloutRefusal::TooMany { limit } => Problem::limit(
            "nothing was published",
            format!("{limit} rollouts are running already"),
            "wait until one of them has ended",
        ),
    }
}

#[derive(Debug)]
struct StopRollout {
    key: ConfigKey,
}

impl Operation for StopRollout {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let (key, author) = (self.key.clone(), cx.author());
            return Ok(request(RolloutRequest::Stop { key, author }));
        }
        if super::delete::remove_result(reply)? {
            return Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }));
        }
        Err(Problem::not_found(
            format!("{} has no running rollout", self.key),
            "`trine config rollout status` shows the last one",
        ))
    }
}

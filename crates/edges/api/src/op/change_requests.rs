//! Change requests. A write with the parameter `request` creates one, see [`crate::review`].
//!
//! * GET /v1/change-requests: lists them, newest first.
//! * GET /v1/change-requests/{id}: returns one with its contents and their effects.
//! * POST /v1/change-requests/{id}/approve, /reject, /withdraw: closes one.
//!
//! A request is visible to those who may read all its configs.

mod effects;

use super::{config_resource, configs::put, service_right};
use crate::{
    names,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
    review,
};
use access::{Action, Principal};
use api_types::{ChangeRequestSummary, List, RequestedRollout, ReviewComment, RolloutGuard};
use base::Consistency;
use config::{
    ChangeRequest, ConfigKey, GuardedService, RequestedChange, ReviewRefusal, RolloutPlan, Verdict,
};
use edge::{
    ReviewAuthority, Right,
    ask::config::{Decide, ReadChangeRequests},
};
use naming::ServiceKey;
use std::sync::Arc;

pub(crate) fn list(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let namespace = params.take("in_namespace").map(|id| names::namespace(&id)).transpose()?;
    let pending: Option<bool> = params.take_as("pending", "`true` or `false`")?;
    let config = params.take("config").map(|name| parse_config(&name)).transpose()?;
    let (offset, limit) = params.page()?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(Right::Everyone, move |_| {
        Step::ask(ReadChangeRequests { id: None }, move |cx, mut found| {
            found.retain(|it| {
                namespace.as_ref().is_none_or(|id| id == it.namespace())
                    && pending.is_none_or(|pending| pending == it.is_pending())
                    && config.as_ref().is_none_or(|(group, data_id)| {
                        it.keys().any(|key| key.group == *group && key.data_id == *data_id)
                    })
                    && may_read(cx, it)
            });
            let items = found.iter().skip(offset).take(limit).map(|it| summary(cx, it)).collect();
            json(&List { count: found.len(), offset, items })
        })
    });
    Ok(plan.with_consistency(consistency))
}

pub(crate) fn get(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = parse_id(request)?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(Right::Everyone, move |_| {
        Step::ask(ReadChangeRequests { id: Some(id) }, move |cx, found| {
            let request = found.iter().find(|it| may_read(cx, it)).ok_or_else(|| unknown(id))?;
            effects::respond(request, with_contents(cx, request))
        })
    });
    Ok(plan.with_consistency(consistency))
}

pub(crate) fn approve(request: &mut HttpRequest) -> Result<Plan, Problem> {
    parse_decision(request, Verdict::Approve)
}

pub(crate) fn reject(request: &mut HttpRequest) -> Result<Plan, Problem> {
    parse_decision(request, Verdict::Reject)
}

pub(crate) fn withdraw(request: &mut HttpRequest) -> Result<Plan, Problem> {
    parse_decision(request, Verdict::Withdraw)
}

fn parse_decision(request: &HttpRequest, verdict: Verdict) -> Result<Plan, Problem> {
    let id = parse_id(request)?;
    let ReviewComment { comment } =
        if request.body.is_empty() { ReviewComment::default() } else { request.json()? };
    // The config plane checks the permissions, which depend on the request.
    let plan = Plan::new(Right::ToAll(Action::Write, Vec::new()), move |cx| {
        decide(Decide { id, verdict, comment, author: cx.author() })
    });
    // A node that lags behind would report a new request as unknown.
    Ok(plan.with_consistency(review::CONSISTENCY))
}

fn decide(decision: Decide) -> Next {
    Step::ask(ReadChangeRequests { id: Some(decision.id) }, move |cx, found| {
        // An author who may only write can still withdraw the request.
        let known =
            found.iter().find(|it| may_read(cx, it) || it.author.user == decision.author.user);
        let keys: Vec<ConfigKey> =
            known.ok_or_else(|| unknown(decision.id))?.keys().cloned().collect();
        Step::ask(decision, move |cx, decided| match decided {
            Ok(request) => json(&summary(cx, &request)),
            Err(reason) => Err(put::refusal(&keys, reason)),
        })
    })
}

/// Returns the group and the data id.
fn parse_config(name: &str) -> Result<(Arc<str>, Arc<str>), Problem> {
    let (group, data_id) = name.split_once('/').ok_or_else(|| {
        let what = format!("parameter `config` is `{name:.80}`");
        Problem::invalid(what, "it must be GROUP/DATA_ID", "correct it or leave it out")
    })?;
    Ok((names::group(group)?, names::data_id(data_id)?))
}

fn parse_id(request: &HttpRequest) -> Result<u64, Problem> {
    let text = request.segment(0);
    text.parse().map_err(|_| {
        let what = format!("`{text:.80}` is not the id of a change request");
        Problem::invalid(what, "it must be a number", "`trine review list` shows the ids")
    })
}

fn unknown(id: u64) -> Problem {
    review::problem(&ReviewRefusal::Unknown(id))
}

fn may_read(cx: &Context<'_>, request: &ChangeRequest) -> bool {
    is_visible(&cx.views.access(), cx.principal, request)
}

pub(crate) fn is_visible(access: &access::View, user: &Principal, request: &ChangeRequest) -> bool {
    request.keys().all(|key| access.allows(user, Action::Read, &config_resource(key)).is_ok())
}

fn is_outdated(cx: &Context<'_>, request: &ChangeRequest, change: &RequestedChange) -> bool {
    let entry = cx.views.config(&change.key);
    let grays = cx.views.grays(&change.key);
    request.is_pending() && request.is_outdated(change, entry.as_deref(), grays.as_deref())
}

fn summary(cx: &Context<'_>, request: &ChangeRequest) -> ChangeRequestSummary {
    let outdated = request.changes.iter().any(|change| is_outdated(cx, request, change));
    ChangeRequestSummary { outdated, ..request.into() }
}

fn with_contents(cx: &Context<'_>, request: &ChangeRequest) -> api_types::ChangeRequest {
    let versions = request.before.iter().zip(request.after.iter());
    let changes = request.changes.iter().zip(versions).map(|(change, (before, after))| {
        api_types::RequestedChange {
            group: change.key.group.clone(),
            data_id: change.key.data_id.clone(),
            base_revision: change.base.map(|revision| revision.0),
            outdated: is_outdated(cx, request, change),
            before: before.clone().map(Into::into),
            after: after.clone().map(Into::into),
            effect: None,
            secrets: api_types::ContentSecrets::default(),
            delivery: None,
        }
    });
    let access = cx.views.access();
    let may = |verdict| {
        request.is_pending()
            && request.admit(verdict, cx.principal.name(), &ReviewAuthority(&access)).is_ok()
    };
    api_types::ChangeRequest {
        summary: ChangeRequestSummary {
            approvers: may(Verdict::Withdraw).then(|| review::approvers(&access, request)),
            ..summary(cx, request)
        },
        changes: changes.collect(),
        rollout: request.rollout.clone().map(|plan| rollout(cx, plan)),
        may_review: may(Verdict::Reject),
        may_withdraw: may(Verdict::Withdraw),
        silent: Vec::new(),
    }
}

fn rollout(
    cx: &Context<'_>,
    RolloutPlan { steps, interval_ms, guard }: RolloutPlan,
) -> RequestedRollout {
    let guard = guard.and_then(|guard| {
        let GuardedService { namespace, group, name } = guard.service;
        let service = format!("{group}@@{name}").into();
        let right = service_right(Action::Read, &ServiceKey { namespace, group, name });
        right.check(cx.views, cx.principal).ok()?;
        Some(RolloutGuard { service, max_unhealthy: guard.max_unhealthy })
    });
    RequestedRollout { steps, interval_ms, guard }
}

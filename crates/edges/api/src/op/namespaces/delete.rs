//! DELETE /v1/namespaces/{id}: removes a namespace, but not its services and configs. If it has
//! any, this needs `force=true`, and lists show the namespace as implicit until it is empty. A
//! protected namespace needs a `reason`.

use super::{protection, put};
use crate::{
    names,
    op::{accounts::account_change, no_namespace},
    operation::{Context, HttpRequest, Next, Plan, Step, written},
    problem::Problem,
    review,
};
use access::{Action, Change, Outcome, Protection, Resource};
use base::{Consistency, Demand};
use edge::{Object, Right, ask};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    request.if_match(Object::Namespace(Arc::clone(&id)))?;
    put::refuse_public(&id)?;
    let force = request.params.take_as("force", "`true` or `false`")?.unwrap_or(false);
    let reason = request.params.take("reason").map(Arc::from);
    let right = Right::To(Action::Write, Resource::Namespaces);
    // The views tell whether the namespace has content, so they must be current.
    let consistency = if reason.is_some() {
        review::CONSISTENCY
    } else {
        Demand::Prefer(Consistency::Linearizable)
    };
    Ok(Plan::new(right, move |cx| remove(cx, id, force, reason)).with_consistency(consistency))
}

fn remove(cx: &Context<'_>, id: Arc<str>, force: bool, reason: Option<Arc<str>>) -> Next {
    if !force && cx.views.occupied_namespaces().contains(&id) {
        let configs = cx.views.config_count(&id);
        let services = cx.views.services(Some(&id), &|_| true, 0, 0).count;
        return Err(Problem::conflict(
            "the namespace was not removed",
            format!(
                "{id} is not empty: it has {configs} configs, {services} services, or gray versions"
            ),
            format!(
                "remove them first, also empty services; `trine ns delete {id} --force`, or `force=true`, removes only its name and settings"
            ),
        ));
    }
    if let Some(reason) = reason {
        return protection::set(cx, id, Protection::RemoveNamespace { reason });
    }
    let change = Change::RemoveNamespace { id: Arc::clone(&id) };
    Step::ask(ask::access::Change { change }, move |cx, outcome| match outcome {
        Outcome::Changed | Outcome::Protected => account_change::respond(&outcome),
        _ if cx.views.occupied_namespaces().contains(&id) => written(false),
        _ => Err(no_namespace(&id)),
    })
}

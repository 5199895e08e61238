//! PUT, DELETE /v1/namespaces/{id}/protection: requires a review for changes of the namespace's
//! configs, or ends that.

use crate::{
    names,
    op::accounts::account_change,
    operation::{Context, HttpRequest, Next, Plan, Step},
    problem::Problem,
    review,
};
use access::{Action, Change, Outcome, Protection, Resource};
use config::ReviewRefusal;
use edge::{Login, Object, Right, ask};
use std::sync::Arc;

pub(crate) fn protect(request: &mut HttpRequest) -> Result<Plan, Problem> {
    plan(request, Protection::Protect)
}

pub(crate) fn unprotect(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let reason = request.params.required("reason", "a few words for the audit log")?.into();
    plan(request, Protection::Unprotect { reason })
}

fn plan(request: &mut HttpRequest, protection: Protection) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    request.if_match(Object::Namespace(Arc::clone(&id)))?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Namespaces), |cx| set(cx, id, protection))
        .with_consistency(review::CONSISTENCY))
}

pub(super) fn set(cx: &Context<'_>, id: Arc<str>, protection: Protection) -> Next {
    if cx.facts.login != Login::Required {
        return Err(review::problem(&ReviewRefusal::LoginOff));
    }
    let change = Change::SetProtection { id: Arc::clone(&id), protection };
    Step::ask(ask::access::Change { change }, move |_, outcome| match outcome {
        Outcome::Unknown(_) => Err(Problem::not_found(
            format!("the namespace {id} was not created"),
            format!("check its id, or create it first: `trine ns put {id}`"),
        )),
        outcome => account_change::respond(&outcome),
    })
}

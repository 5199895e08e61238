//! PUT /v1/namespaces/{id}: creates a namespace, or changes its name and description.

use crate::{
    names,
    op::{accounts::account_change, no_namespace},
    operation::{Context, HttpRequest, Next, Plan, Step},
    problem::Problem,
};
use access::{Action, Change, Namespace, Outcome, PUBLIC_NAMESPACE, Resource};
use api_types::NamespaceUpdate;
use base::{Consistency, Demand};
use edge::{Object, Right, ask};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    refuse_public(&id)?;
    request.if_none_match(Object::Namespace(Arc::clone(&id)))?;
    request.if_match(Object::Namespace(Arc::clone(&id)))?;
    let update =
        if request.body.is_empty() { NamespaceUpdate::default() } else { request.json()? };
    let right = Right::To(Action::Write, Resource::Namespaces);
    // The view tells whether to create or to change the namespace, so it must be current.
    Ok(Plan::new(right, |cx| put(cx, id, update))
        .with_consistency(Demand::Prefer(Consistency::Linearizable)))
}

/// Rejects changes to the default namespace, because it is built in and not stored in the access
/// plane.
pub(crate) fn refuse_public(id: &str) -> Result<(), Problem> {
    if id != PUBLIC_NAMESPACE {
        return Ok(());
    }
    Err(Problem::conflict(
        "nothing was changed",
        "the namespace `public` cannot be changed",
        "use another id",
    ))
}

fn put(
    cx: &Context<'_>,
    id: Arc<str>,
    NamespaceUpdate { name, description }: NamespaceUpdate,
) -> Next {
    let change = if cx.views.access().namespaces.contains_key(&id) {
        Change::PatchNamespace { id: Arc::clone(&id), name, description }
    } else {
        let name = name.unwrap_or_else(|| Arc::clone(&id));
        let namespace = Namespace { name, description: description.unwrap_or_default() };
        Change::CreateNamespace { id: Arc::clone(&id), namespace }
    };
    Step::ask(ask::access::Change { change }, move |_, outcome| match outcome {
        Outcome::Exists(_) => Err(Problem::conflict(
            "nothing was changed",
            "another client created this namespace at the same moment",
            "read the namespace, and try again if needed",
        )),
        Outcome::Unknown(_) => Err(no_namespace(&id)),
        Outcome::Full { what, limit } => Err(Problem::limit(
            "nothing was changed",
            format!("there are {limit} {what} already"),
            "remove namespaces that are no longer used",
        )),
        outcome => account_change::respond(&outcome),
    })
}

//! PUT /v1/namespaces/{id}/consistency: sets the floor for the config reads of SDKs.

use crate::{
    names,
    op::accounts::account_change,
    operation::{HttpRequest, Plan, Step},
    problem::Problem,
};
use access::{Action, Change, ConfigConsistency, Outcome, Resource};
use api_types::NamespaceConsistency;
use base::Demand;
use edge::{Object, Right, ask};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    request.if_match(Object::Namespace(Arc::clone(&id)))?;
    let NamespaceConsistency { consistency } = request.json()?;
    let consistency = (consistency != "default").then(|| setting(&consistency)).transpose()?;
    let change = Change::SetConfigConsistency { id: Arc::clone(&id), consistency };
    Ok(Plan::new(Right::To(Action::Write, Resource::Namespaces), move |_| {
        Step::ask(ask::access::Change { change }, move |_, outcome| match outcome {
            Outcome::Unknown(_) => Err(Problem::not_found(
                format!("the namespace {id} was not created"),
                format!("create it first: `trine ns put {id}`"),
            )),
            outcome => account_change::respond(&outcome),
        })
    }))
}

fn setting(text: &str) -> Result<ConfigConsistency, Problem> {
    let invalid = |why: String| {
        let next = "use another level, or `default` to remove the setting";
        Problem::invalid(format!("`consistency` is `{text}`"), why, next)
    };
    let demand = text.parse().map_err(|()| invalid(format!("it must be {}", Demand::FORMS)))?;
    ConfigConsistency::of(demand)
        .ok_or_else(|| invalid("SDKs do not carry their session from node to node".to_owned()))
}

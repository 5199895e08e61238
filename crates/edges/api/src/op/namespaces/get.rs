//! GET /v1/namespaces/{id}: returns a namespace.

use super::list;
use crate::{
    names,
    op::no_namespace,
    operation::{HttpRequest, Plan, json},
    problem::Problem,
};
use access::{Action, Resource};
use base::Consistency;
use edge::Right;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, Resource::Namespaces);
    let plan = Plan::new(right, move |cx| {
        let found = list::all(cx.views).into_iter().find(|listed| listed.id == id);
        json(&found.ok_or_else(|| no_namespace(&id))?)
    });
    Ok(plan.with_consistency(consistency))
}

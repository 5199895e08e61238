//! GET /v1/cluster/verify: finds services that other nodes list differently.
//! POST /v1/cluster/repair: immediately compares all records with those of another node.

use crate::{
    names,
    operation::{HttpRequest, Plan, Step, json},
    params::Params,
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Repair, Verification};
use edge::{Right, Views, ask};
use naming::{ServiceKey, VerifyReport};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let after = after(&mut request.params)?;
    // Requires the right to change the server, because the result names services of all namespaces.
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), |_| {
        Step::ask(ask::naming::Verify { after }, |cx, report| {
            json(&Verification::of(&with_all_members(*report, cx.views), &cx.names()))
        })
    }))
}

pub(crate) fn parse_repair(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Repair { node } = request.json()?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        let peer = names::member(&node, cx.views)?;
        Step::ask(ask::naming::Repair { peer }, move |cx, ()| {
            json(&Repair { node: cx.names().of(peer) })
        })
    }))
}

/// Reads the page cursor: either all of `after_namespace`, `after_group` and `after_service`, or
/// none of them. The names need no validation, because they are only used for ordering.
fn after(params: &mut Params) -> Result<Option<ServiceKey>, Problem> {
    let names =
        [params.take("after_namespace"), params.take("after_group"), params.take("after_service")];
    match names {
        [Some(namespace), Some(group), Some(name)] => {
            let (namespace, group) = (namespace.into(), group.into());
            Ok(Some(ServiceKey { namespace, group, name: name.into() }))
        }
        [None, None, None] => Ok(None),
        _ => Err(Problem::invalid(
            "part of the service to go on after is missing",
            "`after_namespace`, `after_group` and `after_service` belong together",
            "give all three, as in `next` of the answer before, or none",
        )),
    }
}

/// Lists every other member that was not compared as silent. The registry itself asks only nodes
/// that it considers alive, so a node that is cut off asks none.
pub(crate) fn with_all_members(mut report: VerifyReport, views: &dyn Views) -> VerifyReport {
    let cluster = views.cluster();
    let others = cluster.iter().flat_map(|view| &view.members).filter(|member| !member.is_self);
    report.silent.extend(others.map(|it| it.node).filter(|node| !report.answered.contains(node)));
    report.silent.sort_unstable();
    report.silent.dedup();
    report
}

//! PUT /v1/cluster/leader: transfers the leadership to another voter.

use crate::{
    names,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Leadership;
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Leadership { node } = request.json()?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        let node = names::member(&node, cx.views)?;
        Step::ask(ask::cluster::TransferLeader { node }, |cx, node| {
            json(&Leadership { node: cx.names().of(node) })
        })
    }))
}

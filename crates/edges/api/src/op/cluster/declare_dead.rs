//! POST /v1/cluster/declare-dead: ends the self-preservation for a silent node. It needs no quorum.

use crate::{
    names,
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::DeadNode;
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let DeadNode { node } = request.json()?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        let node = names::member(&node, cx.views)?;
        Step::ask(ask::naming::DeclareDead { node }, move |cx, ()| {
            json(&DeadNode { node: cx.names().of(node) })
        })
    }))
}

//! GET /v1/status: returns the status of this node.

use crate::{
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use edge::{Right, ask};

pub(crate) fn parse(_request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), |_| {
        Step::ask(ask::Status {}, |cx, status| json(&api_types::Status::of(&status, cx.views)))
    }))
}

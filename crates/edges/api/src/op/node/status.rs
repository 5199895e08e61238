//! GET /v1/status: returns the status of this node.

use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};

pub(crate) fn parse(_request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), Status))
}

#[derive(Debug)]
struct Status;

impl Operation for Status {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => Ok(Next::Request(edge::Request::Status)),
            Some(edge::Reply::Status(status)) => {
                Ok(HttpResponse::json(&api_types::Status::of(&status, cx.views)))
            }
            other => unexpected_reply(&other),
        }
    }
}

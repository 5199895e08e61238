//! PUT /v1/cluster/leader: transfers the leadership to another voter.

use crate::op::cluster_reply;
use crate::{
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Leadership;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Leadership { node } = request.json()?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), LeaderPut { node }))
}

#[derive(Debug)]
struct LeaderPut {
    node: String,
}

impl Operation for LeaderPut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let node = names::member(&self.node, cx.views)?;
            let request = membership::Request::TransferLeader(node);
            return Ok(Next::Request(edge::Request::Cluster(request)));
        }
        match cluster_reply(cx, reply)? {
            membership::Reply::Leads(node) => {
                Ok(HttpResponse::json(&Leadership { node: cx.names().of(node) }))
            }
            other => unexpected_reply(&Some(edge::Reply::Cluster(other))),
        }
    }
}

//! DELETE /v1/cluster/members/{node}: removes a node from the cluster for good. With `force=true`, even if remaining
//! voters do not answer.

use super::cluster_reply;
use crate::{
    api::WriteResult,
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use base::NodeId;
use cluster::Outcome;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let node = names::node(&name)?;
    let forced = request.params.take_as("force", "`true` or `false`")?.unwrap_or(false);
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), MemberDelete { name, node, forced }))
}

#[derive(Debug)]
struct MemberDelete {
    /// Node name as given in the request.
    name: String,
    node: NodeId,
    forced: bool,
}

impl Operation for MemberDelete {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let Self { node, forced, .. } = *self;
            // An abbreviated name is refused, because a removal is permanent. If the request were
            // repeated, the abbreviation could match another node.
            let found = names::member(&self.name, cx.views)?;
            if found != node {
                return Err(Problem::invalid(
                    format!("`{}` is a short name", self.name),
                    "a removal is permanent, so it needs the full name",
                    format!("use {found}, if this is the node"),
                ));
            }
            return Ok(Next::Request(edge::Request::Cluster(cluster::Request::Remove {
                node,
                forced,
            })));
        }
        match cluster_reply(reply)? {
            cluster::Reply::Outcome(Outcome::Done) => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            cluster::Reply::Outcome(Outcome::TooManyRemoved) => Err(Problem::limit(
                "the member was not removed",
                "too many nodes were removed from this cluster already",
                "form a new cluster, and move to it",
            )),
            other => unexpected_reply(&Some(edge::Reply::Cluster(other))),
        }
    }
}

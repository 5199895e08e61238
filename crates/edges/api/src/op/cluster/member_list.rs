//! GET /v1/cluster/members: returns the members, as this node knows them. With `clients=true`, each member also reports
//! the number of its clients.

use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::Cluster;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let clients = request.params.take_as("clients", "`true` or `false`")?.unwrap_or(false);
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), MemberList { clients, status: None }))
}

#[derive(Debug)]
struct MemberList {
    /// Whether to count the clients as well.
    clients: bool,
    /// Status of this node. It is requested because the views do not contain the lags of the
    /// members.
    status: Option<Box<edge::Status>>,
}

impl Operation for MemberList {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let counts = match reply {
            None => return Ok(Next::Request(edge::Request::Status)),
            Some(edge::Reply::Status(status)) => {
                self.status = Some(status);
                if self.clients {
                    return Ok(Next::Request(edge::Request::CountClients { by: cx.quota_owner() }));
                }
                Vec::new()
            }
            Some(edge::Reply::ClientCounts { counts, .. }) => counts,
            other => unexpected_reply(&other),
        };
        let mut cluster = Cluster::of(cx.views.cluster().as_deref()).with_clients(&counts);
        if let Some(status) = &self.status {
            cluster = cluster.with_lags(status);
        }
        Ok(HttpResponse::json(&cluster))
    }
}

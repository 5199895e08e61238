//! GET /v1/cluster/perspectives: returns the members of the cluster, as each node sees them.

use crate::{
    all_nodes::{AllNodes, Merge},
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Cluster, Perspective, Perspectives};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Server);
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllNodes::<Perspectives>::new(uri)),
        None => Plan::new(right, OwnPerspective),
    })
}

/// The members, as this node sees them.
#[derive(Debug)]
struct OwnPerspective;

impl Operation for OwnPerspective {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => Ok(Next::Request(edge::Request::Status)),
            Some(edge::Reply::Status(status)) => {
                let server = cx.views.server();
                let perspective = Perspective {
                    node: cx.node_name(),
                    commit_index: status.commit.0,
                    applied_index: status.applied.0,
                    connections: server.connections,
                    memory_bytes: server.memory_bytes,
                    members: Cluster::of(Some(&status.cluster)).with_lags(&status).members,
                };
                let response = Perspectives { nodes: vec![perspective], silent: Vec::new() };
                Ok(HttpResponse::json(&response))
            }
            other => unexpected_reply(&other),
        }
    }
}

impl Merge for Perspectives {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let nodes = parts.into_iter().flat_map(|part| part.nodes).collect();
        Self { nodes, silent }
    }
}

//! GET /v1/anonymous-clients: returns the clients that a required login would refuse, from all nodes.

use crate::{
    all_nodes::{AllNodes, Merge},
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::AnonymousClients;
use edge::{HostReply, HostRequest};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Accounts);
    Ok(match request.all_nodes() {
        Some(uri) => Plan::new(right, AllNodes::<AnonymousClients>::new(uri)),
        None => Plan::new(right, OwnClients),
    })
}

/// Clients of this node.
#[derive(Debug)]
struct OwnClients;

impl Operation for OwnClients {
    fn resume(&mut self, _: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match reply {
            None => Ok(Next::Request(HostRequest::AnonymousClients.into())),
            Some(edge::Reply::Host(HostReply::AnonymousClients(clients))) => {
                Ok(HttpResponse::json(&AnonymousClients::of_node(clients)))
            }
            other => unexpected_reply(&other),
        }
    }
}

impl Merge for AnonymousClients {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(parts, silent)
    }
}

//! GET /v1/anonymous-clients: returns the clients that a required login would refuse, from all
//! nodes.

use crate::{
    all_nodes::{self, Merge},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::AnonymousClients;
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Accounts);
    Ok(all_nodes::plan::<AnonymousClients>(request, right, |_| {
        Step::ask(ask::host::AnonymousClients {}, |_, clients| {
            json(&AnonymousClients::of_node(clients))
        })
    }))
}

impl Merge for AnonymousClients {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self::of_parts(parts, silent)
    }
}

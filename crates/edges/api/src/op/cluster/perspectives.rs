//! GET /v1/cluster/perspectives: returns the members of the cluster, as each node sees them.

use crate::{
    all_nodes::{self, Merge},
    operation::{HttpRequest, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Cluster, Perspective, Perspectives};
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Server);
    Ok(all_nodes::plan::<Perspectives>(request, right, |_| {
        Step::ask(ask::Status {}, |cx, status| {
            let server = cx.views.server();
            let perspective = Perspective {
                node: cx.node_name(),
                commit_index: status.commit.0,
                applied_index: status.applied.0,
                connections: server.connections,
                memory_bytes: server.memory_bytes,
                members: Cluster::of(Some(&status.cluster)).with_lags(&status).members,
            };
            json(&Perspectives { nodes: vec![perspective], silent: Vec::new() })
        })
    }))
}

impl Merge for Perspectives {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let nodes = parts.into_iter().flat_map(|part| part.nodes).collect();
        Self { nodes, silent }
    }
}

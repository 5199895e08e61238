//! GET /v1/cluster/ok-to-stop: whether stopping some nodes would cost the quorum, or a shard's last in-sync copy.
//!
//! Gossip and the map are seconds behind a failure. So a node counts only if it answers GET /v1/cluster/redundancy now.

use crate::{
    all_nodes::{self, Merge, Responses},
    names,
    operation::{Context, HttpRequest, Plan, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{NodeRedundancy, OkToStop, Redundancy};
use base::NodeId;
use edge::{HealthState, Right};
use membership::Role;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let nodes = request.params.required("nodes", "names of nodes, separated by commas")?;
    let node_only = request.node_only;
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), move |cx| {
        if node_only {
            let why = "the check needs the answers of all nodes";
            return Err(Problem::invalid("nothing was checked", why, "leave `node` out"));
        }
        let stopping = nodes.split(',').map(|name| names::current_member(name, cx.views));
        let stopping = stopping.collect::<Result<BTreeSet<NodeId>, Problem>>()?;
        all_nodes::read(cx, "/v1/cluster/redundancy".into(), move |cx, responses| {
            let reasons = objections(cx, &stopping, &by_node(responses));
            json(&OkToStop { ok: reasons.is_empty(), reasons })
        })
    }))
}

pub(crate) fn parse_redundancy(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let right = Right::To(Action::Read, Resource::Server);
    Ok(all_nodes::plan::<Redundancy>(request, right, |cx| {
        let own = NodeRedundancy {
            node: cx.node_name(),
            serving: cx.views.health().state == HealthState::Serving,
            shards: cx.views.shards().copies.iter().copied().collect(),
        };
        json(&Redundancy { nodes: vec![own], silent: Vec::new() })
    }))
}

/// The answer of each node. Its name cannot identify it: a replacement has the name of a lost voter before it has its vote.
fn by_node(responses: Responses) -> BTreeMap<NodeId, NodeRedundancy> {
    let found = responses.found.into_iter().filter(|(_, response)| response.status == 200);
    let answers = found.filter_map(|(node, response)| {
        let mut part: Redundancy = serde_json::from_slice(response.body.as_bytes()).ok()?;
        Some((node, part.nodes.pop()?))
    });
    answers.collect()
}

fn objections(
    cx: &Context<'_>,
    stopping: &BTreeSet<NodeId>,
    answers: &BTreeMap<NodeId, NodeRedundancy>,
) -> Vec<String> {
    let Some(cluster) = cx.views.cluster() else {
        return vec!["this node belongs to no cluster yet".to_owned()];
    };
    let remaining =
        |node: NodeId| answers.get(&node).filter(|it| it.serving && !stopping.contains(&node));
    let mut reasons = Vec::new();

    let voters = cluster.members.iter().filter(|member| member.role == Role::Voter);
    let quorum = voters.clone().count() / 2 + 1;
    let serving = voters.filter_map(|voter| remaining(voter.node)).count();
    if serving < quorum {
        reasons
            .push(format!("the quorum is {quorum}, but {serving} of the other voters would serve"));
    }
    if cluster.is_joint {
        reasons.push("the voters are changing, and the former ones are still needed".to_owned());
    }

    let shards = cx.views.shards();
    let keeps_leases = |list: &BTreeSet<NodeId>| {
        list.is_empty() || 2 * list.iter().filter_map(|node| remaining(*node)).count() > list.len()
    };
    if reasons.is_empty() && !shards.map.voters.lists().all(keeps_leases) {
        reasons.push("the cache's leases still depend on a former voter".to_owned());
    }
    for (id, shard) in &shards.map.shards {
        let is_affected = shard.stores.iter().any(|store| stopping.contains(&store.node));
        let listed = shard.stores.iter().filter(|store| shard.is_listed(**store));
        let mut others = listed.filter_map(|store| remaining(store.node));
        if is_affected && !others.any(|node| node.shards.contains(id)) {
            reasons.push(format!("shard {id} has no in-sync copy on another serving node"));
        }
    }

    for node in stopping.iter().filter(|node| !shards.nodes.contains_key(node)) {
        let name = cluster.names.of(*node);
        if cluster.cache == Some(*node) {
            reasons.push(format!("{name} has the only copy of the cache"));
        } else if cluster.with_stores.contains(node) {
            reasons.push(format!(
                "{name} runs stores in `manual` mode, whose replicas this check cannot verify"
            ));
        }
    }
    reasons
}

impl Merge for Redundancy {
    fn merge(parts: Vec<Self>, silent: Vec<String>) -> Self {
        Self { nodes: parts.into_iter().flat_map(|part| part.nodes).collect(), silent }
    }
}

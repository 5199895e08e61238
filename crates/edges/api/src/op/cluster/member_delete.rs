//! DELETE /v1/cluster/members/{node}: removes a node from the cluster for good. With `force=true`,
//! even if it owns slots of the cache, or if remaining voters do not answer. With
//! `accept_loss=true`, even if its leases could stay valid.

use super::ok_to_stop;
use crate::{
    all_nodes, names,
    op::{cache, cluster_refusal},
    operation::{Context, HttpRequest, Next, Plan, Step, written},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::CacheStore;
use base::NodeId;
use edge::{Right, ask};
use membership::{Refusal, Role};
use std::collections::BTreeSet;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name = request.segment(0).to_owned();
    let forced = request.params.take_as("force", "`true` or `false`")?.unwrap_or(false);
    let accepts_loss = request.params.take_as("accept_loss", "`true` or `false`")?.unwrap_or(false);
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        let node = names::member(&name, cx.views)?;
        let mut remaining = voters(cx);
        let is_voter = remaining.remove(&node);
        if forced || !is_voter || remaining.len() < 2 {
            return check_and_remove(cx, node, &name, forced, accepts_loss);
        }
        all_nodes::read(cx, ok_to_stop::REDUNDANCY_PATH.into(), move |cx, responses| {
            check_links(cx, &remaining, responses)?;
            check_and_remove(cx, node, &name, forced, accepts_loss)
        })
    }))
}

fn voters(cx: &Context<'_>) -> BTreeSet<NodeId> {
    let Some(cluster) = cx.views.cluster() else { return BTreeSet::new() };
    cluster.members.iter().filter(|it| it.role == Role::Voter).map(|it| it.node).collect()
}

/// Fails if a link between the `remaining` voters is closed, which gossip reports only seconds
/// later. The membership plane checks for silent voters and silent links.
fn check_links(
    cx: &Context<'_>,
    remaining: &BTreeSet<NodeId>,
    responses: all_nodes::Responses,
) -> Result<(), Problem> {
    let mut answers = ok_to_stop::by_node(responses);
    answers.retain(|node, _| remaining.contains(node));
    for (node, own) in &answers {
        if let Some((other, _)) = answers.iter().find(|(_, it)| own.unlinked.contains(&it.node)) {
            return Err(cluster_refusal(&Refusal::BrokenLink(*node, *other), &cx.names()));
        }
    }
    Ok(())
}

fn check_and_remove(
    cx: &Context<'_>,
    node: NodeId,
    name: &str,
    forced: bool,
    accepts_loss: bool,
) -> Next {
    if let Some(cluster) = cx.views.cluster().filter(|_| !accepts_loss) {
        cache::removal::check_leases(&cx.views.shards(), &cluster.removed, node, name)?;
    }
    let is_member =
        cx.views.cluster().is_some_and(|view| view.members.iter().any(|it| it.node == node));
    if forced || !is_member {
        return remove(node, forced);
    }
    if cache::single_owner(cx) == Some(node) {
        return Err(refusal(format!("{name} runs the cache, whose keys would be lost")));
    }
    let shards = cx.views.shards();
    cache::removal::check(&shards, node, name)?;
    // In the mode `auto`, the map names all stores, so they need not answer.
    let mut placed = shards.map.shards.values().flat_map(|shard| &shard.stores);
    if shards.nodes.contains_key(&node) || placed.any(|store| store.node == node) {
        return remove(node, forced);
    }
    all_nodes::read(cx, cache::status::PATH.into(), move |cx, responses| {
        match cache::Cache::of_node(cx.views, node) {
            // Gossip has forgotten the node, so its stores may belong to any cache.
            None if cache::runs_stores(cx, node) => {
                for cache in &cache::Cache::all(cx.views) {
                    check_slots(&cx.with_cache(Some(cache)), node, responses.clone())?;
                }
            }
            None if !cache::Cache::all(cx.views).is_empty() => {}
            own => check_slots(&cx.with_cache(own.as_ref()), node, responses)?,
        }
        remove(node, forced)
    })
}

fn remove(node: NodeId, forced: bool) -> Next {
    Step::ask(ask::cluster::Remove { node, forced }, |_, is_removed| {
        if is_removed {
            return written(true);
        }
        Err(Problem::limit(
            "the member was not removed",
            "too many nodes were removed from this cluster already",
            "form a new cluster, and move to it",
        ))
    })
}

/// Fails if a store of `node` owns slots, or may own some. `responses` are those of all nodes to
/// `GET /v1/cache`.
fn check_slots(
    cx: &Context<'_>,
    node: NodeId,
    responses: all_nodes::Responses,
) -> Result<(), Problem> {
    let name = cx.names().of(node);
    let has_answered = responses.found.iter().any(|(other, _)| *other == node);
    let status = match cache::status::of_responses(cx, responses) {
        Ok(Some(status)) => status,
        Ok(None) => return Ok(()),
        Err(nodes) if !nodes.contains(&name) && (has_answered || !cache::runs_stores(cx, node)) => {
            return Ok(());
        }
        Err(_) => {
            return Err(refusal(format!("the cache does not answer, so {name} may own slots")));
        }
    };
    let slots_of = |node: Option<&String>| -> usize {
        let stores = status.stores.iter().filter(|store| store.node.as_ref() == node);
        stores.map(CacheStore::slots_len).sum()
    };
    // Only a store that answers reports its node.
    let is_own = |silent: &String| silent.split('/').next() == Some(&name);
    let is_unknown = !has_answered || status.silent.iter().any(is_own);
    match (slots_of(Some(&name)), slots_of(None)) {
        (own @ 1.., _) => Err(refusal(format!("{name} owns {own} slots of the cache"))),
        (0, unknown @ 1..) if is_unknown => Err(refusal(format!(
            "{name} does not answer, and {unknown} slots of the cache belong to stores that may be its own"
        ))),
        (0, _) => Ok(()),
    }
}

fn refusal(why: String) -> Problem {
    let next = "move its slots to other nodes first (`trine cache slots` lists them), or use `--force` (`force=true`)";
    Problem::conflict("the member was not removed", why, next)
}

//! DELETE /v1/caches/{cache}: removes a cache whose nodes have all left the cluster. The `shards`
//! plane decides whether that is so.

use super::{Cache, choice};
use crate::{
    operation::{Context, HttpRequest, Plan, Step, written},
    problem::Problem,
};
use access::{Action, Resource};
use base::{Consistency, Demand};
use edge::{Right, ask};
use shards::RemovalRefusal;
use std::sync::Arc;

const NOT_REMOVED: &str = "the cache was not removed";

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let name: Arc<str> = request.segment(0).into();
    let accepts_loss = request.params.take_as("accept_loss", "`true` or `false`")?.unwrap_or(false);
    if !accepts_loss {
        let next = "to give them up, use `--accept-loss` (`accept_loss=true`)";
        return Err(Problem::invalid(NOT_REMOVED, "its keys would be lost for good", next));
    }
    let plan = Plan::new(Right::To(Action::Write, Resource::Server), move |_| {
        Step::ask(ask::shards::RemoveCache { cache: Arc::clone(&name) }, move |cx, outcome| {
            outcome.map_err(|why| refusal(cx, &name, why))?;
            written(true)
        })
    });
    // A node that lags could overlook a new member, or the removal of the last one.
    Ok(plan.with_consistency(Demand::AtLeast(Consistency::Linearizable)))
}

fn refusal(cx: &Context<'_>, name: &str, why: RemovalRefusal) -> Problem {
    match why {
        RemovalRefusal::HasNodes | RemovalRefusal::NotInMap => {
            let all = Cache::all(cx.views);
            let cache = all.iter().find(|cache| *cache.name == *name);
            cache.map_or_else(
                || choice::unknown(name, &all, "correct the name"),
                |it| has_nodes(cx, it),
            )
        }
        RemovalRefusal::UnknownMember(node) => Problem::conflict(
            NOT_REMOVED,
            format!("{} has not been heard from, so it may run the cache", cx.names().of(node)),
            "start or remove that node, and repeat the command; `trine cluster members` shows it",
        ),
        RemovalRefusal::Changed => Problem::conflict(
            NOT_REMOVED,
            "it has changed in the meantime; a node may have returned",
            "see `trine cache list`, and repeat the command if the cache is still to be removed",
        ),
    }
}

/// A cache also lists removed nodes, for as long as its shards name their stores.
fn has_nodes(cx: &Context<'_>, cache: &Cache) -> Problem {
    let mut members = cache.nodes.clone();
    if let Some(cluster) = cx.views.cluster() {
        members.retain(|node| !cluster.removed.contains(node));
    }
    let names = cx.names().of_all(&members).join(", ");
    Problem::new(
        409,
        "has-nodes",
        NOT_REMOVED,
        format!("the cache {} still has nodes: {names}", cache.name),
        "stop each, and remove it with `trine cluster remove NODE --force`",
    )
}

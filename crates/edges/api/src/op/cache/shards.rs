//! /v1/cache/shards and /v1/cache/plan: the map of the mode `auto`, and changes of primaries. Each node answers from its
//! own view, so these routes also work while other nodes or stores do not answer.

use crate::{
    names,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{CachePlan, CacheShards, ShardChange, ShardFailover, ShardPromotion, store_name};
use edge::{Right, Unavailable, ask};
use shards::{Epoch, Refusal, ShardId, StoreName, View};

const UNCHANGED: &str = "the primary has not changed";

pub(crate) fn list(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(plan(Action::Read, |cx| json(&CacheShards::of(&cx.views.shards(), &cx.names()))))
}

pub(crate) fn steps(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(plan(Action::Read, |_| {
        Step::ask(ask::shards::Plan {}, |cx, steps| {
            let names = cx.names();
            let steps = steps.iter().map(|step| step.describe(|node| names.of(node))).collect();
            json(&CachePlan { steps })
        })
    }))
}

pub(crate) fn failover(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (shard, ShardFailover { to }) = (shard(request)?, request.json()?);
    Ok(plan(Action::Write, move |cx| {
        let to = to.map(|to| store(cx, &to)).transpose()?;
        Step::ask(ask::shards::HandOver { shard, to }, move |cx, it| respond(cx, shard, to, it))
    }))
}

pub(crate) fn promote(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (shard, ShardPromotion { accept_loss }) = (shard(request)?, request.json()?);
    if !accept_loss {
        let why = "a promotion loses the writes that only silent stores have";
        return Err(Problem::invalid(UNCHANGED, why, "start those stores, or set `accept_loss`"));
    }
    Ok(plan(Action::Write, move |_| {
        Step::ask(ask::shards::AcceptLoss { shard }, move |cx, it| respond(cx, shard, None, it))
    }))
}

/// Whether some node runs or ran a cache in the mode `auto`.
fn is_used(view: &View) -> bool {
    view.is_starting || !view.nodes.is_empty() || !view.map.shards.is_empty()
}

fn plan(action: Action, start: impl FnOnce(&Context<'_>) -> Next + Send + 'static) -> Plan {
    Plan::new(Right::To(action, Resource::Server), |cx| {
        if is_used(&cx.views.shards()) {
            return start(cx);
        }
        Err(Problem::new(
            404,
            "not-auto",
            "there are no shards",
            "no node runs a cache in the mode `auto`",
            "start nodes with `--cache-cluster auto`; for other modes, see `trine cache slots`",
        ))
    })
}

fn shard(request: &HttpRequest) -> Result<ShardId, Problem> {
    let text = request.segment(0);
    text.parse().map_err(|_| {
        let what = format!("`{text:.80}` is not a shard");
        Problem::invalid(what, "shards have numbers", "`trine cache shards` lists them")
    })
}

fn store(cx: &Context<'_>, text: &str) -> Result<StoreName, Problem> {
    let parts = text.split_once('/').and_then(|(node, number)| Some((node, number.parse().ok()?)));
    let (node, number) = parts.ok_or_else(|| {
        let (what, why) =
            (format!("`{text:.80}` is not a store"), "stores have names such as n1/2");
        Problem::invalid(what, why, "`trine cache shards` lists them")
    })?;
    Ok(StoreName { node: names::member(node, cx.views)?, number })
}

fn respond(
    cx: &Context<'_>,
    shard: ShardId,
    to: Option<StoreName>,
    answer: Result<Epoch, Refusal>,
) -> Next {
    let epoch = answer.map_err(refusal)?.0;
    json(&ShardChange { shard, epoch, to: to.map(|store| store_name(&cx.names(), store)) })
}

fn refusal(why: Refusal) -> Problem {
    let next = match why {
        Refusal::UnknownShard(_) => {
            return Problem::not_found(why.to_string(), "`trine cache shards` lists all shards");
        }
        Refusal::NoLeader => return Problem::unavailable(Unavailable::NoLeader),
        Refusal::Failed(_) => {
            "wait for its failover; `trine cluster warnings` shows what prevents it"
        }
        Refusal::NoSuccessor(_) => "`trine cache shards` shows its replicas",
        Refusal::Working(_) => "use `trine cache failover`, which loses no write",
    };
    Problem::conflict(UNCHANGED, why.to_string(), next)
}

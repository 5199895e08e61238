//! /v1/cache/shards and /v1/cache/plan: the map of the mode `auto`, and changes of primaries, slots
//! and nodes. Each node answers from its own view, so these routes also work while other nodes or
//! stores do not answer.

use super::status;
use crate::{
    all_nodes, names,
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{
    CachePlan, CacheShards, CacheSwitches, ShardChange, ShardFailover, ShardLosses, ShardPromotion,
    SlotMoveStart, store_name,
};
use edge::{Right, Unavailable, ask};
use shards::{Epoch, Refusal, SLOTS, ShardId, StoreName, View};

const NOT_MOVED: &str = "no slot has moved";
const UNCHANGED: &str = "the primary has not changed";

/// Only `progress` waits for other nodes.
pub(crate) fn list(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let wants_progress = request.params.take_as("progress", "`true` or `false`")?.unwrap_or(false);
    if wants_progress && request.node_only {
        let why = "`progress` needs the stores of all nodes";
        return Err(Problem::invalid("the shards were not read", why, "leave `node` out"));
    }
    Ok(plan(Action::Read, move |_| {
        Step::ask(ask::shards::Loads {}, move |cx, loads| {
            let mut map = CacheShards::of(&cx.views.shards(), &cx.names());
            for shard in &mut map.shards {
                shard.memory_bytes = loads.get(&shard.id).map(|load| load.bytes);
                shard.cpu_percent = loads.get(&shard.id).map(|load| load.cpu_ns / 10_000_000);
            }
            if !wants_progress {
                return json(&map);
            }
            all_nodes::read(cx, status::PATH.into(), move |cx, responses| {
                if let Ok(Some(status)) = status::of_responses(cx, responses) {
                    map.add_progress(&status);
                }
                json(&map)
            })
        })
    }))
}

pub(crate) fn begin_move(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let SlotMoveStart { slots: [first, last], to } = request.json()?;
    if first > last || last >= SLOTS {
        let why = format!("{first}-{last} is no range of slots");
        return Err(Problem::invalid(
            NOT_MOVED,
            why,
            "name slots from 0 to 16383, the lower one first",
        ));
    }
    Ok(plan(Action::Write, move |_| {
        Step::ask(ask::shards::Move { slots: (first, last), to }, |cx, it| {
            show_map(cx, NOT_MOVED, it)
        })
    }))
}

pub(crate) fn begin_drain(request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(drain(request.segment(0).to_owned(), true))
}

pub(crate) fn end_drain(request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(drain(request.segment(0).to_owned(), false))
}

fn drain(name: String, is_draining: bool) -> Plan {
    plan(Action::Write, move |cx| {
        let node = names::member(&name, cx.views)?;
        Step::ask(ask::shards::Drain { node, is_draining }, |cx, it| {
            show_map(cx, "the drain has not changed", it)
        })
    })
}

pub(crate) fn adopt(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(switch(true))
}

pub(crate) fn release(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(switch(false))
}

/// The response has the version from before the switch, even if that has already ended.
fn switch(is_adoption: bool) -> Plan {
    Plan::new(Right::To(Action::Write, Resource::Server), move |_| {
        Step::ask(ask::shards::Switch { is_adoption }, |_, answer| {
            let version = answer.map_err(|why| refusal("the mode has not changed", why))?.0;
            json(&CacheSwitches { version, last: None })
        })
    })
}

pub(crate) fn switches(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::To(Action::Read, Resource::Server), |cx| {
        json(&CacheSwitches::of(&cx.views.shards().map, &cx.names()))
    }))
}

/// Answers a request whose effect the map will show.
fn show_map(cx: &Context<'_>, what: &str, answer: Result<Epoch, Refusal>) -> Next {
    answer.map_err(|why| refusal(what, why))?;
    json(&CacheShards::of(&cx.views.shards(), &cx.names()))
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

pub(crate) fn acknowledge_loss(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let shard = shard(request)?;
    let epoch = request.params.take_as("epoch", "a number")?.map(base::LogIndex);
    Ok(plan(Action::Write, move |_| {
        Step::ask(ask::shards::AcknowledgeLoss { shard, epoch }, move |cx, answer| {
            let epoch = answer.map_err(|why| refusal("the loss was not acknowledged", why))?;
            let view = cx.views.shards();
            let open = || view.map.open_losses().filter(|loss| loss.shard == shard);
            json(&ShardLosses {
                epoch: epoch.0,
                done: open().all(|loss| loss.epoch > epoch),
                unacknowledged: open().count(),
            })
        })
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
            "start nodes with `--cache-cluster auto`; for `manual`, see `trine cache slots` and `trine cache adopt`",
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
    let epoch = answer.map_err(|why| refusal(UNCHANGED, why))?.0;
    json(&ShardChange { shard, epoch, to: to.map(|store| store_name(&cx.names(), store)) })
}

fn refusal(what: &str, why: Refusal) -> Problem {
    let next = match why {
        Refusal::UnknownShard(_) => {
            return Problem::not_found(why.to_string(), "`trine cache shards` lists all shards");
        }
        Refusal::NoLeader => return Problem::unavailable(Unavailable::NoLeader),
        Refusal::Failed(_) => {
            "wait for its failover; `trine cluster warnings` shows what prevents it"
        }
        Refusal::FutureEpoch => "use the `epoch` of an earlier response from this node",
        Refusal::NoStores => "send the command to a node of the cache",
        Refusal::SameMode => "`trine cache info` shows the cache",
        Refusal::Changing => "repeat the command when `trine cache plan` shows no step",
        Refusal::NoBus => "restart the nodes with it, one at a time; that does not change the mode",
        Refusal::NodeDown => "start or remove it; `trine cluster members` shows it",
        Refusal::Retiring(_) => "choose another shard",
        Refusal::TooFewNodes => "add a node first",
        Refusal::NoSuccessor(_) | Refusal::Unreplicated(_) => {
            "`trine cache shards` shows its replicas"
        }
        Refusal::Working(_) => "use `trine cache failover`, which loses no write",
    };
    Problem::conflict(what, why.to_string(), next)
}

//! /v1/cache/shards and /v1/cache/plan: the map of the mode `auto`, and changes of primaries, slots
//! and nodes. Each node answers from its own view, so these routes also work while other nodes or
//! stores do not answer.

use super::{Cache, is_in_cache, status};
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
use shards::{Action as Planned, Epoch, Refusal, SLOTS, ShardId, StoreName, View};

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
            let mut map = describe(cx);
            for shard in &mut map.shards {
                shard.memory_bytes = loads.get(&shard.id).map(|load| load.bytes);
                shard.cpu_percent = loads.get(&shard.id).map(|load| load.cpu_ns / 10_000_000);
            }
            if !wants_progress {
                return json(&map);
            }
            all_nodes::read(cx, status::uri(cx), move |cx, responses| {
                for cache in Cache::all(cx.views).iter().filter(|it| is_chosen(cx, &it.name)) {
                    let cx = cx.with_cache(Some(cache));
                    if let Ok(Some(status)) = status::of_responses(&cx, responses.clone()) {
                        map.add_progress(&status);
                    }
                }
                json(&map)
            })
        })
    }))
}

/// Whether a request is about this cache. Without a choice, it is about all.
fn is_chosen(cx: &Context<'_>, name: &str) -> bool {
    cx.cache.is_none_or(|cache| &*cache.name == name)
}

/// The map, or its part that belongs to the chosen cache.
fn describe(cx: &Context<'_>) -> CacheShards {
    let mut map = CacheShards::of(&cx.views.shards(), &cx.names());
    let Some(cache) = cx.cache.filter(|cache| !cache.is_alone) else { return map };
    let nodes = cx.names().of_all(&cache.nodes);
    let is_own = |name: &String| nodes.iter().any(|it| name.split('/').next() == Some(it));
    map.caches.retain(|it| is_chosen(cx, &it.name));
    map.shards.retain(|it| is_chosen(cx, &it.cache));
    map.spares.retain(is_own);
    map.draining.retain(is_own);
    map.moves.retain(|moved| map.shards.iter().any(|it| it.id == moved.from || it.id == moved.to));
    map
}

/// Fails if a shard belongs to another cache than the chosen one.
fn check_shard(cx: &Context<'_>, id: ShardId) -> Result<(), Problem> {
    match cx.views.shards().map.shards.get(&id) {
        Some(shard) if !is_chosen(cx, &shard.cache) => Err(Problem::conflict(
            "nothing was changed",
            format!("shard {id} belongs to the cache {}", shard.cache),
            "`trine cache shards` lists the shards",
        )),
        Some(_) | None => Ok(()),
    }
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
    Ok(plan(Action::Write, move |cx| {
        check_shard(cx, to)?;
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
        cx.cache.map_or(Ok(()), |cache| cache.check_node(cx.views, node))?;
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
    Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        // The plane changes the cache of this node.
        cx.cache.map_or(Ok(()), |cache| cache.check_node(cx.views, cx.facts.connection.node))?;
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
    json(&describe(cx))
}

pub(crate) fn steps(_: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(plan(Action::Read, |_| {
        Step::ask(ask::shards::Plan {}, |cx, steps| {
            let names = cx.names();
            let steps = steps.iter().filter(|step| concerns_chosen(cx, &step.action));
            let steps = steps.map(|step| step.describe(|node| names.of(node))).collect();
            json(&CachePlan { steps })
        })
    }))
}

fn concerns_chosen(cx: &Context<'_>, action: &Planned) -> bool {
    match action {
        Planned::Create { cache, .. }
        | Planned::SetPolicy { cache, .. }
        | Planned::AddShard { cache, .. }
        | Planned::EndResize(cache) => is_chosen(cx, cache),
        Planned::EndDrain(node) => is_in_cache(cx, *node),
        of_shards => of_shards.shards().into_iter().all(|id| check_shard(cx, id).is_ok()),
    }
}

pub(crate) fn failover(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let (shard, ShardFailover { to }) = (shard(request)?, request.json()?);
    Ok(plan(Action::Write, move |cx| {
        check_shard(cx, shard)?;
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
    Ok(plan(Action::Write, move |cx| {
        check_shard(cx, shard)?;
        Step::ask(ask::shards::AcceptLoss { shard }, move |cx, it| respond(cx, shard, None, it))
    }))
}

pub(crate) fn acknowledge_loss(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let shard = shard(request)?;
    let epoch = request.params.take_as("epoch", "a number")?.map(base::LogIndex);
    Ok(plan(Action::Write, move |cx| {
        check_shard(cx, shard)?;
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
        if is_used(&cx.views.shards()) && cx.cache.is_none_or(|it| it.is_alone || it.has_map()) {
            return start(cx);
        }
        Err(Problem::new(
            404,
            "not-auto",
            "there are no shards",
            "no node runs this cache in the mode `auto`",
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

//! POST /v1/cluster/rebalance: asks clients to move from nodes with more than their share to nodes
//! with less.

use crate::{
    operation::{Context, HttpRequest, Next, Plan, Step, json},
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Rebalance, RebalanceResult};
use edge::{
    Right,
    ask::{self, Gathered},
};
use membership::TOLERANCE;

const TOLERANCE_PERCENT_MAX: u32 = 100;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Rebalance { tolerance_percent, dry_run } =
        if request.body.is_empty() { Rebalance::default() } else { request.json()? };
    let percent = tolerance_percent.unwrap_or(TOLERANCE / 10);
    if percent > TOLERANCE_PERCENT_MAX {
        return Err(Problem::invalid(
            "no client was asked to move",
            format!("`tolerance_percent` is {percent}: the maximum is {TOLERANCE_PERCENT_MAX}"),
            "use the excess over its share, in percent, that a node may keep",
        ));
    }

    Ok(Plan::new(Right::To(Action::Write, Resource::Server), move |cx| {
        rebalance(cx, percent * 10, dry_run)
    }))
}

/// `tolerance` is the amount by which a node may exceed its share of the clients, in thousandths of
/// the share.
fn rebalance(cx: &Context<'_>, tolerance: u32, dry_run: bool) -> Next {
    Step::ask(ask::CountClients { by: cx.quota_owner() }, move |cx, counted| {
        let Gathered { found: counts, mut silent } = counted;
        let moves = membership::plan_rebalance(&counts, tolerance);
        if moves.is_empty() || dry_run {
            return json(&RebalanceResult::of(&counts, &moves, 0, &silent, &cx.names()));
        }
        Step::ask(
            ask::Rebalance { by: cx.quota_owner(), moves: moves.clone() },
            move |cx, moved| {
                silent.extend(moved.silent);
                json(&RebalanceResult::of(&counts, &moves, moved.found, &silent, &cx.names()))
            },
        )
    })
}

//! POST /v1/cluster/rebalance: asks clients to move from nodes with more than their share to nodes with less.

use crate::{
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Resource};
use api_types::{Rebalance, RebalanceResult};
use base::NodeId;
use membership::{ClientCount, ClientMove, TOLERANCE};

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
    let operation = RebalanceClients { tolerance: percent * 10, dry_run, plan: None };
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), operation))
}

#[derive(Debug)]
struct RebalanceClients {
    /// Amount by which a node may exceed its share of the clients, in thousandths of the share.
    tolerance: u32,
    dry_run: bool,
    plan: Option<MovePlan>,
}

/// Client counts, and the moves planned from them.
#[derive(Debug)]
struct MovePlan {
    counts: Vec<ClientCount>,
    moves: Vec<ClientMove>,
    silent: Vec<NodeId>,
}

impl Operation for RebalanceClients {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match (reply, self.plan.take()) {
            (None, _) => Ok(Next::Request(edge::Request::CountClients { by: cx.quota_owner() })),
            (Some(edge::Reply::ClientCounts { counts, silent }), None) => {
                let moves = membership::plan_rebalance(&counts, self.tolerance);
                if moves.is_empty() || self.dry_run {
                    return Ok(HttpResponse::json(&RebalanceResult::of(
                        &counts,
                        &moves,
                        0,
                        &silent,
                        &cx.names(),
                    )));
                }
                let by = cx.quota_owner();
                let request = edge::Request::Rebalance { by, moves: moves.clone() };
                self.plan = Some(MovePlan { counts, moves, silent });
                Ok(Next::Request(request))
            }
            (Some(edge::Reply::Moved { clients, silent }), Some(plan)) => {
                let silent = [&plan.silent[..], &silent].concat();
                let result =
                    RebalanceResult::of(&plan.counts, &plan.moves, clients, &silent, &cx.names());
                Ok(HttpResponse::json(&result))
            }
            (other, _) => unexpected_reply(&other),
        }
    }
}

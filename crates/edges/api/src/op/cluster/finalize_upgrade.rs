//! POST /v1/cluster/finalize-upgrade: starts to use the formats of this release, which rules out a
//! rollback.

use crate::{
    operation::{HttpRequest, Plan, Step, written},
    problem::Problem,
};
use access::{Action, Resource};
use base::{Consistency, Demand};
use edge::{Right, ask};

const NOT_DONE: &str = "the upgrade was not finalized";

pub(crate) fn parse(_: &mut HttpRequest) -> Result<Plan, Problem> {
    let plan = Plan::new(Right::To(Action::Write, Resource::Server), |_| {
        Step::ask(ask::cluster::FinalizeUpgrade {}, |_, changed| written(changed))
    });
    // A node that lags could overlook a new member.
    Ok(plan.with_consistency(Demand::AtLeast(Consistency::Linearizable)))
}

pub(crate) fn outdated(nodes: &[String]) -> Problem {
    let why = format!("an older release of Trine runs on {}", nodes.join(", "));
    let next = "upgrade all nodes first; `trine cluster members` shows their versions";
    Problem::new(409, "outdated-member", NOT_DONE, why, next)
}

pub(crate) fn absent(nodes: &[String]) -> Problem {
    let why = format!("{} did not answer, and may have been rolled back", nodes.join(", "));
    let next =
        "start all members with the new release, or remove lost ones with `trine cluster remove`";
    Problem::conflict(NOT_DONE, why, next)
}

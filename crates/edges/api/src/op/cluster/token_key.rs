//! POST /v1/cluster/token-key: replaces the key that signs login tokens.

use crate::{
    op::accounts::account_change,
    operation::{HttpRequest, Next, Plan, Step},
    problem::Problem,
};
use access::{Action, Change, Outcome, Resource};
use api_types::TokenKeyRotation;
use edge::{Right, ask};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let TokenKeyRotation { grace_ms } = request.json()?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Accounts), move |_| {
        Step::ask(ask::host::NewTokenKey {}, move |_, key| {
            rotate(Change::RotateTokenKey { key, grace_ms })
        })
    }))
}

fn rotate(change: Change) -> Next {
    if change.is_revocation() {
        return account_change::apply(change);
    }
    Step::ask(ask::access::Change { change }, |_, outcome| match outcome {
        Outcome::Full { limit, .. } => Err(Problem::conflict(
            "the key was not rotated",
            format!("{limit} earlier keys are still in their grace period"),
            "wait until one has expired, or rotate without a grace period (--now)",
        )),
        outcome => account_change::respond(&outcome),
    })
}

//! GET /v1/locks/{key}: returns a held lock.

use crate::{
    op::lock_right,
    operation::{HttpRequest, Plan, json},
    problem::Problem,
};
use access::Action;
use api_types::Lock;
use base::Consistency;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key = request.segment(0).to_owned();
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(lock_right(Action::Read, &key), move |cx| match cx.views.lock(&key) {
        Some(view) => json(&Lock::from(&*view)),
        None => Err(Problem::not_found(
            format!("nobody holds the lock {key}"),
            "`trine lock list` lists all held locks",
        )),
    });
    Ok(plan.with_consistency(consistency))
}

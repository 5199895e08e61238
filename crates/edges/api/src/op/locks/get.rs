//! GET /v1/locks/{key}: returns a held lock.

use crate::op::lock_right;
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan},
    problem::Problem,
};
use access::Action;
use api_types::Lock;
use base::Consistency;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key = request.segment(0).to_owned();
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    Ok(Plan::new(lock_right(Action::Read, &key), LockGet { key }).with_consistency(consistency))
}

#[derive(Debug)]
struct LockGet {
    key: String,
}

impl Operation for LockGet {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        match cx.views.lock(&self.key) {
            Some(view) => Ok(HttpResponse::json(&Lock::from(&*view))),
            None => Err(Problem::not_found(
                format!("nobody holds the lock {}", self.key),
                "`trine lock list` lists all held locks",
            )),
        }
    }
}

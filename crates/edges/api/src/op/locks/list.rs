//! GET /v1/locks: returns all held locks.

use crate::{
    op::lock_right,
    operation::{HttpRequest, Plan, json},
    problem::Problem,
};
use access::Action;
use api_types::{List, Lock};
use base::Consistency;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let contains = params.contains();
    let (offset, limit) = params.page()?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    let plan = Plan::new(lock_right(Action::Read, "*"), move |cx| {
        let page = cx.views.locks(&|key| contains.is_in(key), offset, limit);
        let items = page.items.iter().map(|view| Lock::from(&**view)).collect();
        json(&List { count: page.count, offset, items })
    });
    Ok(plan.with_consistency(consistency))
}

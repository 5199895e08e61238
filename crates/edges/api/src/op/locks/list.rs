//! GET /v1/locks: returns all held locks.

use crate::op::lock_right;
use crate::{
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan},
    problem::Problem,
};
use access::Action;
use api_types::{List, Lock};
use base::Consistency;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let params = &mut request.params;
    let contains = params.take("contains").unwrap_or_default();
    let page = params.page()?;
    let consistency = params.consistency(Consistency::Linearizable)?;
    Ok(Plan::new(lock_right(Action::Read, "*"), LockList { contains, page })
        .with_consistency(consistency))
}

#[derive(Debug)]
struct LockList {
    contains: String,
    page: (usize, usize),
}

impl Operation for LockList {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let (offset, limit) = self.page;
        let page = cx.views.locks(&self.contains, offset, limit);
        let items = page.items.iter().map(|view| Lock::from(&**view)).collect();
        Ok(HttpResponse::json(&List { count: page.count, offset, items }))
    }
}

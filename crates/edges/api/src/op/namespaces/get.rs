//! GET /v1/namespaces/{id}: returns a namespace.

use super::list;
use crate::op::no_namespace;
use crate::{
    names,
    operation::{Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right},
    problem::Problem,
};
use access::{Action, Resource};
use base::Consistency;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    let consistency = request.params.consistency(Consistency::Linearizable)?;
    let right = Right::To(Action::Read, Resource::Namespaces);
    Ok(Plan::new(right, NamespaceGet { id }).with_consistency(consistency))
}

#[derive(Debug)]
struct NamespaceGet {
    id: Arc<str>,
}

impl Operation for NamespaceGet {
    fn resume(&mut self, cx: &Context<'_>, _reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let found = list::all(cx.views).into_iter().find(|listed| listed.id == self.id);
        Ok(HttpResponse::json(&found.ok_or_else(|| no_namespace(&self.id))?))
    }
}

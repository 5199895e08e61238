//! DELETE /v1/namespaces/{id}: removes a namespace, but not its services and configs.

use super::{access_outcome, namespace_put, no_namespace};
use crate::{
    api::WriteResult,
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Change, Outcome, Resource};
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    namespace_put::refuse_public(&id)?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Namespaces), NamespaceDelete { id }))
}

#[derive(Debug)]
struct NamespaceDelete {
    id: Arc<str>,
}

impl Operation for NamespaceDelete {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let change = Change::RemoveNamespace { id: Arc::clone(&self.id) };
            return Ok(Next::Request(edge::Request::Access(access::Request::Change(change))));
        }
        match access_outcome(reply)? {
            Outcome::Changed => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            Outcome::Unchanged | Outcome::Unknown(_) => Err(no_namespace(&self.id)),
            other @ (Outcome::Exists(_)
            | Outcome::LastAdministrator
            | Outcome::Conflict
            | Outcome::Full { .. }) => {
                unexpected_reply(&Some(edge::Reply::Access(access::Reply::Outcome(other))))
            }
        }
    }
}

//! DELETE /v1/namespaces/{id}: removes a namespace, but not its services and configs. If it has any, this needs
//! `force=true`, and lists show the namespace as implicit until it is empty.

use super::put;
use crate::op::{access_outcome, no_namespace};
use crate::{
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Change, Outcome, Resource};
use api_types::WriteResult;
use base::Consistency;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    put::refuse_public(&id)?;
    let force = request.params.take_as("force", "`true` or `false`")?.unwrap_or(false);
    let right = Right::To(Action::Write, Resource::Namespaces);
    // The views tell whether the namespace has content, so they must be current.
    Ok(Plan::new(right, NamespaceDelete { id, force }).with_consistency(Consistency::Linearizable))
}

#[derive(Debug)]
struct NamespaceDelete {
    id: Arc<str>,
    force: bool,
}

impl Operation for NamespaceDelete {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        let is_occupied = cx.views.occupied_namespaces().contains(&self.id);
        if reply.is_none() {
            if is_occupied && !self.force {
                let (id, configs) = (&self.id, cx.views.config_count(&self.id));
                let services = cx.views.services(Some(id), &|_| true, 0, 0).count;
                return Err(Problem::conflict(
                    "the namespace was not removed",
                    format!(
                        "{id} is not empty: it has {configs} configs, {services} services, or gray versions"
                    ),
                    format!(
                        "remove them first, also empty services; `trine ns delete {id} --force`, or `force=true`, removes only the name and description"
                    ),
                ));
            }
            let change = Change::RemoveNamespace { id: Arc::clone(&self.id) };
            return Ok(Next::Request(edge::Request::Access(access::Request::Change(change))));
        }
        match access_outcome(reply)? {
            Outcome::Changed => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            Outcome::Unchanged | Outcome::Unknown(_) if is_occupied => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: false }))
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

//! PUT /v1/namespaces/{id}: creates a namespace, or changes its name and description.

use crate::op::{access_outcome, no_namespace};
use crate::{
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    problem::Problem,
};
use access::{Action, Change, Namespace, Outcome, PUBLIC_NAMESPACE, Resource};
use api_types::{NamespaceUpdate, WriteResult};
use base::Consistency;
use std::sync::Arc;

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let id = names::namespace(request.segment(0))?;
    refuse_public(&id)?;
    let update =
        if request.body.is_empty() { NamespaceUpdate::default() } else { request.json()? };
    let right = Right::To(Action::Write, Resource::Namespaces);
    // The view tells whether to create or to change the namespace, so it must be current.
    Ok(Plan::new(right, NamespacePut { id, update }).with_consistency(Consistency::Linearizable))
}

/// Rejects changes to the default namespace, because it is built in and not stored in the access
/// plane.
pub(crate) fn refuse_public(id: &str) -> Result<(), Problem> {
    if id != PUBLIC_NAMESPACE {
        return Ok(());
    }
    Err(Problem::conflict(
        "nothing was changed",
        "the namespace `public` cannot be changed",
        "use another id",
    ))
}

#[derive(Debug)]
struct NamespacePut {
    id: Arc<str>,
    update: NamespaceUpdate,
}

impl Operation for NamespacePut {
    fn resume(&mut self, cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            let (id, NamespaceUpdate { name, description }) =
                (Arc::clone(&self.id), self.update.clone());
            let change = if cx.views.access().namespaces.contains_key(&id) {
                Change::PatchNamespace { id, name, description }
            } else {
                let name = name.unwrap_or_else(|| Arc::clone(&id));
                let namespace = Namespace { name, description: description.unwrap_or_default() };
                Change::CreateNamespace { id, namespace }
            };
            return Ok(Next::Request(edge::Request::Access(access::Request::Change(change))));
        }
        match access_outcome(reply)? {
            Outcome::Changed => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: true }))
            }
            Outcome::Unchanged => {
                Ok(HttpResponse::json(&WriteResult { revision: None, changed: false }))
            }
            Outcome::Exists(_) => Err(Problem::conflict(
                "nothing was changed",
                "another client created this namespace at the same moment",
                "read the namespace, and try again if needed",
            )),
            Outcome::Unknown(_) => Err(no_namespace(&self.id)),
            Outcome::Full { what, limit } => Err(Problem::limit(
                "nothing was changed",
                format!("there are {limit} {what} already"),
                "remove namespaces that are no longer used",
            )),
            other @ (Outcome::LastAdministrator | Outcome::Conflict) => {
                unexpected_reply(&Some(edge::Reply::Access(access::Reply::Outcome(other))))
            }
        }
    }
}

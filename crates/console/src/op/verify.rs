//! GET /v1/cluster/verify: finds services that other nodes list differently.
//! POST /v1/cluster/repair: immediately compares all records with those of another node.

use super::naming_reply;
use crate::{
    api::{Repair, Verification},
    names,
    operation::{
        Context, HttpRequest, HttpResponse, Next, Operation, Plan, Right, unexpected_reply,
    },
    params::Params,
    problem::Problem,
};
use access::{Action, Resource};
use base::NodeId;
use naming::{Request, ServiceKey};

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let after = after(&mut request.params)?;
    // Requires the right to change the server, because the result names services of all namespaces.
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), Verify { after }))
}

pub(crate) fn parse_repair(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let Repair { node } = request.json()?;
    let node = names::node(&node)?;
    Ok(Plan::new(Right::To(Action::Write, Resource::Server), RepairNode { node }))
}

/// Reads the page cursor: either all of `after_namespace`, `after_group` and `after_service`, or
/// none of them. The names need no validation, because they are only used for ordering.
fn after(params: &mut Params) -> Result<Option<ServiceKey>, Problem> {
    let names =
        [params.take("after_namespace"), params.take("after_group"), params.take("after_service")];
    match names {
        [Some(namespace), Some(group), Some(name)] => {
            let (namespace, group) = (namespace.into(), group.into());
            Ok(Some(ServiceKey { namespace, group, name: name.into() }))
        }
        [None, None, None] => Ok(None),
        _ => Err(Problem::invalid(
            "part of the service to go on after is missing",
            "`after_namespace`, `after_group` and `after_service` belong together",
            "give all three, as in `next` of the answer before, or none",
        )),
    }
}

#[derive(Debug)]
struct Verify {
    after: Option<ServiceKey>,
}

#[derive(Debug)]
struct RepairNode {
    node: NodeId,
}

impl Operation for Verify {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(Next::Request(edge::Request::Naming(Request::Verify {
                after: self.after.take(),
            })));
        }
        match naming_reply(reply)? {
            naming::Reply::VerifyReport(found) => {
                Ok(HttpResponse::json(&Verification::from(&*found)))
            }
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
    }
}

impl Operation for RepairNode {
    fn resume(&mut self, _cx: &Context<'_>, reply: Option<edge::Reply>) -> Result<Next, Problem> {
        if reply.is_none() {
            return Ok(Next::Request(edge::Request::Naming(Request::Repair { peer: self.node })));
        }
        match naming_reply(reply)? {
            naming::Reply::Done => Ok(HttpResponse::json(&Repair { node: self.node.to_string() })),
            other => unexpected_reply(&Some(edge::Reply::Naming(other))),
        }
    }
}

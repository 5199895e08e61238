//! Information for operators: the node that is responsible for a client (`GET /v1/ns/operator/distro/client`), and the
//! types of selectors that a service can have (`GET /v1/ns/service/selector/types`).

use crate::{
    operation::{Context, Event, Operate, Operation, Requirement, Step, all_nodes, fail},
    server_ops::members,
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Resource;
use base::{Consistency, NodeId};
use naming::{ClientId, Reply, Request};
use serde::Serialize;

#[derive(Debug)]
pub(crate) enum OperatorInfo {
    ResponsibleServer(ClientId),
    SelectorTypes,
}

impl OperatorInfo {
    pub(crate) fn responsible_server(form: &Form) -> Result<Operation, ApiError> {
        let (ip, port) = form.address()?;
        Ok(Self::ResponsibleServer(ClientId::Address { ip, port }).into())
    }

    pub(crate) fn selector_types(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self::SelectorTypes.into())
    }
}

impl Operate for OperatorInfo {
    fn requirement(&self) -> Requirement {
        Requirement::read(Resource::Server, Consistency::Stale)
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        match self {
            Self::ResponsibleServer(client) if all_nodes::is_needed(context) => {
                let client = client.clone();
                Step::Request(edge::Request::Naming(Request::ResponsibleFor { client }))
            }
            Self::ResponsibleServer(_) => respond_with(context, context.facts.connection.node),
            Self::SelectorTypes => Step::Respond(context.transport.data(["label", "none"])),
        }
    }

    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        match event {
            Event::Reply(edge::Reply::Naming(Reply::Responsible(node))) => {
                respond_with(context, node)
            }
            event => fail(event),
        }
    }
}

fn respond_with(context: &Context<'_>, responsible: NodeId) -> Step {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Responsible {
        responsible_server: String,
    }
    let responsible_server = members::address_of(&members::list(context), responsible);
    Step::Respond(Response::json(&Responsible { responsible_server }))
}

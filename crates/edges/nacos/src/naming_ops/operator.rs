//! Information for operators: the node that is responsible for a client
//! (`GET /v1/ns/operator/distro/client`), and the types of selectors that a service can have
//! (`GET /v1/ns/service/selector/types`).

use crate::{
    operation::{Context, Guard, Next, Operation, Step, all_nodes, respond},
    server_ops::members,
    wire::{error::ApiError, form::Form, response::Response},
};
use access::Resource;
use base::NodeId;
use edge::ask;
use naming::ClientId;
use serde::Serialize;

pub(crate) fn responsible_server(form: &Form) -> Result<Operation, ApiError> {
    let (ip, port) = form.address()?;
    Ok(Operation::new(Guard::read_node(Resource::Server), move |context| {
        if !all_nodes::is_needed(context) {
            return respond_with(context, context.facts.connection.node);
        }
        let client = ClientId::Address { ip, port };
        Step::ask(ask::naming::ResponsibleFor { client }, |context, node| {
            respond_with(context, node)
        })
    }))
}

pub(crate) fn selector_types(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::read_node(Resource::Server), |context| {
        respond(context.transport.data(["label", "none"]))
    }))
}

fn respond_with(context: &Context<'_>, responsible: NodeId) -> Next {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Responsible {
        responsible_server: String,
    }
    let responsible_server = members::address_of(&members::list(context), responsible);
    respond(Response::json(&Responsible { responsible_server }))
}

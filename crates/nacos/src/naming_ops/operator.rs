//! Information for operators: the node that is responsible for a client (`GET /v1/ns/operator/distro/client`), and the
//! types of selectors that a service can have (`GET /v1/ns/service/selector/types`).

use crate::{
    error::ApiError,
    form::Form,
    operation::{Context, Operate, Operation, Requirement, Step},
    response::Response,
};
use access::Resource;
use base::Consistency;
use serde::Serialize;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OperatorInfo {
    ResponsibleServer,
    SelectorTypes,
}

impl OperatorInfo {
    pub(crate) fn responsible_server(form: &Form) -> Result<Operation, ApiError> {
        form.address()?;
        Ok(Self::ResponsibleServer.into())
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
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Responsible {
            responsible_server: String,
        }
        Step::Respond(match self {
            // Always this node, because every node accepts the requests of all clients.
            Self::ResponsibleServer => {
                let local = context.facts.local;
                let (ip, port) = (local.ip().to_canonical(), local.port());
                Response::json(&Responsible { responsible_server: format!("{ip}:{port}") })
            }
            Self::SelectorTypes => context.transport.data(["label", "none"]),
        })
    }
}

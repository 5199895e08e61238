//! Lists the servers for SDKs that use an address server (Nacos's `endpoint` setting): `GET /serverlist`, one `ip:port` per
//! line, without login.

use super::members::{self, Member};
use crate::{
    operation::{Context, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, form::Form, response::Response},
};

#[derive(Debug)]
pub(crate) struct ServerList;

impl ServerList {
    pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self.into())
    }
}

impl Operate for ServerList {
    fn requirement(&self) -> Requirement {
        Requirement::Ready
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        let members = members::list(context);
        // The order is the same on all nodes, because SDKs treat a different order as a change of the server list.
        let lines = members.iter().filter(|member| member.is_usable()).filter_map(Member::line);
        Step::Respond(Response::text(lines.collect::<String>()))
    }
}

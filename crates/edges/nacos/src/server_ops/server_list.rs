//! Lists the servers for SDKs that use an address server (Nacos's `endpoint` setting):
//! `GET /serverlist`, one `ip:port` per line, without login.

use super::members::{self, Member};
use crate::{
    operation::{Guard, Operation, respond},
    wire::{error::ApiError, form::Form, response::Response},
};

pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::Ready, |context| {
        let members = members::list(context);
        // The order is the same on all nodes, because SDKs treat a different order as a change of
        // the server list.
        let lines = members.iter().filter(|member| member.is_usable()).filter_map(Member::line);
        respond(Response::text(lines.collect::<String>()))
    }))
}

//! Notices that the official consoles load before the login: `GET /v1/console/server/announcement` and `guide`, and the same
//! under `/v3/console`. Trine always returns an empty notice, which the consoles hide.

use crate::{
    operation::{Context, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, form::Form},
};

#[derive(Debug)]
pub(crate) struct ConsoleNotice;

impl ConsoleNotice {
    pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self.into())
    }
}

impl Operate for ConsoleNotice {
    fn requirement(&self) -> Requirement {
        Requirement::None
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        Step::Respond(context.transport.data(""))
    }
}

//! Notices that the official consoles load before the login: `GET /v1/console/server/announcement` and `guide`, and
//! the same under `/v3/console`. Trine has none, and the consoles hide an empty one.

use crate::{
    error::ApiError,
    form::Form,
    operation::{Context, Operate, Operation, Requirement, Step},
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

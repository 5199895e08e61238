//! Health check that idle gRPC clients send to test their connection.

use crate::{
    operation::{Context, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, request_json::RequestJson, response::Empty},
};
use serde::de::IgnoredAny;

#[derive(Debug)]
pub(crate) struct HealthCheck;

impl HealthCheck {
    pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
        json.read::<IgnoredAny>()?;
        Ok(Self.into())
    }
}

impl Operate for HealthCheck {
    fn requirement(&self) -> Requirement {
        Requirement::None
    }

    fn run(&mut self, context: &mut Context<'_>) -> Step {
        Step::Respond(context.transport.ok(Empty {}))
    }
}

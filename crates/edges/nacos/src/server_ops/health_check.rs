//! Health check that idle gRPC clients send to test their connection.

use crate::{
    operation::{Guard, Operation, respond},
    wire::{error::ApiError, request_json::RequestJson, response::Empty},
};
use serde::de::IgnoredAny;

pub(crate) fn from_grpc(json: &mut RequestJson<'_>) -> Result<Operation, ApiError> {
    json.read::<IgnoredAny>()?;
    Ok(Operation::new(Guard::None, |context| respond(context.transport.ok(Empty {}))))
}

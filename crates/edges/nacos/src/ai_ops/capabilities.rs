//! Lists the resource types that the AI registry supports: `GET /v3/client/ai/capabilities`. If a type is not listed, SDKs
//! refuse calls for that type locally, without sending a request.

use crate::{
    operation::{Context, Operate, Operation, Requirement, Step},
    wire::{error::ApiError, form::Form, response::Response},
};
use serde_json::json;

#[derive(Debug)]
pub(crate) struct ShowCapabilities;

impl ShowCapabilities {
    pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
        Ok(Self.into())
    }
}

impl Operate for ShowCapabilities {
    fn requirement(&self) -> Requirement {
        Requirement::None
    }

    fn run(&mut self, _: &mut Context<'_>) -> Step {
        let capabilities = json!({
            "radV1": false, "mcp": true, "skill": true, "prompt": false, "agentSpec": false,
        });
        Step::Respond(Response::json(&json!({"schemaVersion": 1, "capabilities": capabilities})))
    }
}

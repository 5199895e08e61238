//! Lists the supported kinds of the AI registry: `GET /v3/client/ai/capabilities`. With this answer, SDKs refuse calls
//! for other kinds themselves.

use crate::{
    error::ApiError,
    form::Form,
    operation::{Context, Operate, Operation, Requirement, Step},
    response::Response,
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

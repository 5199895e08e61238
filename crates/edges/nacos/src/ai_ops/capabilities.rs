//! Lists the resource types that the AI registry supports: `GET /v3/client/ai/capabilities`. If a
//! type is not listed, SDKs refuse calls for that type locally, without sending a request.

use crate::{
    operation::{Guard, Operation, respond},
    wire::{error::ApiError, form::Form, response::Response},
};
use serde_json::json;

pub(crate) fn from_http(_: &Form) -> Result<Operation, ApiError> {
    Ok(Operation::new(Guard::None, |_| {
        let capabilities = json!({
            "radV1": false, "mcp": true, "skill": true, "prompt": false, "agentSpec": false,
        });
        respond(Response::json(&json!({"schemaVersion": 1, "capabilities": capabilities})))
    }))
}

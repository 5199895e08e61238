//! GET /v1, GET /v1/openapi.json: returns the OpenAPI document. Needs no login, because it contains
//! no data.

use crate::{
    operation::{HttpRequest, HttpResponse, JSON, Plan, respond},
    problem::Problem,
};
use bytes::Bytes;
use edge::Right;
use serde_json::Value;
use std::sync::LazyLock;

/// OpenAPI 3.1 document of the API. `crate::openapi` writes it.
pub const OPENAPI: &str = include_str!("../../../openapi.json");

/// The document without white space.
static DOCUMENT: LazyLock<Bytes> = LazyLock::new(|| {
    let document: Value = serde_json::from_str(OPENAPI).expect("a test writes the document");
    document.to_string().into()
});

pub(crate) fn parse(_request: &mut HttpRequest) -> Result<Plan, Problem> {
    Ok(Plan::new(Right::Everyone, |_| respond(HttpResponse::ok(JSON, DOCUMENT.clone()))))
}

//! Builds and reads Nacos messages like an SDK. Repeats the field names of the protocol on purpose,
//! so that the server's protocol code is not tested against itself.

use nacos::{Any, Metadata, Payload};
use serde_json::Value;

/// Builds a payload of this type with a JSON body.
pub(crate) fn build(kind: &str, json: &Value) -> Payload {
    Payload {
        metadata: Some(Metadata { r#type: kind.to_owned(), ..Metadata::default() }),
        body: Some(Any { type_url: String::new(), value: json.to_string().into() }),
    }
}

pub(crate) fn kind(payload: &Payload) -> &str {
    payload.metadata.as_ref().map_or("", |metadata| &metadata.r#type)
}

/// JSON body of a payload; null if the body is missing or invalid.
pub(crate) fn json(payload: &Payload) -> Value {
    payload
        .body
        .as_ref()
        .and_then(|body| serde_json::from_slice(&body.value).ok())
        .unwrap_or(Value::Null)
}

/// Text of a field; empty if it is missing.
pub(crate) fn text<'a>(json: &'a Value, field: &str) -> &'a str {
    json[field].as_str().unwrap_or_default()
}

pub(crate) fn shown(payload: &Payload) -> String {
    let body = payload.body.as_ref().map(|body| String::from_utf8_lossy(&body.value).into_owned());
    format!("{} {}", kind(payload), body.unwrap_or_default())
}

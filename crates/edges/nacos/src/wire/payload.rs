//! The only message of Nacos's gRPC API: a type name, headers, and JSON.
//!
//! The services are `Request.request` (unary) and `BiRequestStream.requestBiStream`. Both receive
//! and send a `Payload`. The field numbers come from `nacos_grpc_service.proto` of the official
//! clients.

use prost::Message;
use std::collections::BTreeMap;

/// Message in both directions.
#[derive(Clone, PartialEq, Message)]
pub struct Payload {
    /// Type, headers and the sender's address.
    #[prost(message, optional, tag = "2")]
    pub metadata: Option<Metadata>,
    /// Content of the message, as JSON.
    #[prost(message, optional, tag = "3")]
    pub body: Option<Any>,
}

impl Payload {
    /// Replaces the JSON of the body.
    #[must_use]
    pub fn map_body(mut self, replace: impl FnOnce(bytes::Bytes) -> bytes::Bytes) -> Self {
        if let Some(body) = &mut self.body {
            body.value = replace(std::mem::take(&mut body.value));
        }
        self
    }
}

#[derive(Clone, PartialEq, Message)]
pub struct Metadata {
    /// Java class name of the message, without the package. No other field identifies the message
    /// type.
    #[prost(string, tag = "3")]
    pub r#type: String,
    /// Headers, such as access token, application name and tracing data.
    #[prost(btree_map = "string, string", tag = "7")]
    pub headers: BTreeMap<String, String>,
    /// Address that the sender reports for itself.
    #[prost(string, tag = "8")]
    pub client_ip: String,
}

/// `google.protobuf.Any`, of which only `value` is used.
#[derive(Clone, PartialEq, Message)]
pub struct Any {
    /// Ignored; clients leave it empty.
    #[prost(string, tag = "1")]
    pub type_url: String,
    /// JSON in UTF-8.
    #[prost(bytes = "bytes", tag = "2")]
    pub value: bytes::Bytes,
}

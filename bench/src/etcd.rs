//! The two calls of etcd's service `KV` that the workloads need (`etcdserverpb`, rpc.proto).

use crate::{grpc::Channel, problem::WrongReply};
use prost::Message;

/// Also a `RangeRequest` for one key, if the value is empty.
#[derive(Message)]
struct PutRequest {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(string, tag = "2")]
    value: String,
}

#[derive(Message)]
struct RangeResponse {
    #[prost(message, repeated, tag = "2")]
    kvs: Vec<KeyValue>,
}

#[derive(Message)]
struct KeyValue {
    #[prost(string, tag = "5")]
    value: String,
}

pub(crate) async fn put(channel: &mut Channel, key: &str, value: &str) -> Result<(), WrongReply> {
    channel
        .unary("/etcdserverpb.KV/Put", &PutRequest { key: key.into(), value: value.into() })
        .await
}

pub(crate) async fn verify(
    channel: &mut Channel,
    key: &str,
    value: &str,
) -> Result<(), WrongReply> {
    let request = PutRequest { key: key.into(), value: String::new() };
    let RangeResponse { kvs } = channel.unary("/etcdserverpb.KV/Range", &request).await?;
    let found = kvs.first().map_or("", |it| &it.value);
    if found == value { Ok(()) } else { Err(WrongReply::expected("the value", found.as_bytes())) }
}

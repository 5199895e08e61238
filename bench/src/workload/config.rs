//! Config requests of the workloads.

use crate::{
    grpc::{self, Grpc},
    http::{Http, form},
    problem::WrongReply,
};
use http::Method;
use serde::Deserialize;
use serde_json::json;
use std::{
    fmt::Write,
    net::SocketAddr,
    time::{Duration, Instant},
};

pub(crate) const PUBLISHERS: usize = 32;
/// Size of a config in bytes, similar to a small properties file.
const CONTENT_BYTES: usize = 512;

/// Maximum time until an acknowledged publish can be read. A server may acknowledge before all its
/// ports return the new content.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);
const SETTLE_RETRY: Duration = Duration::from_millis(20);

/// Waits until a config that was published before the measurement can be read.
pub(crate) async fn wait_until_readable(
    api: SocketAddr,
    data_id: &str,
    content: &str,
) -> Result<(), WrongReply> {
    let mut reader = Http::open(api).await?;
    let until = Instant::now() + SETTLE_TIMEOUT;
    loop {
        match read_http(&mut reader, data_id, content).await {
            Err(_) if Instant::now() < until => tokio::time::sleep(SETTLE_RETRY).await,
            read => return read,
        }
    }
}

/// Content that is unique for each number.
pub(crate) fn content(number: u64) -> String {
    format!("{number:<CONTENT_BYTES$}.")
}

/// The largest content that fits a request of 10 MiB.
pub(crate) const LARGEST_BYTES: usize = (10 << 20) - 1024;

/// Content that is unique for each number, and needs no escapes.
pub(crate) fn plain(number: u64, bytes: usize) -> String {
    format!("{number:010}") + &"x".repeat(bytes - 10)
}

/// Content of `bytes` bytes that is unique for each number. Its lines resemble each other, as in a
/// properties file.
pub(crate) fn content_of(number: u64, bytes: usize) -> String {
    let mut content = format!("revision={number};");
    let mut value = number;
    while content.len() < bytes {
        // Knuth's linear congruential generator, so that all values differ.
        value =
            value.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let (line, value) = (content.len(), value >> 32);
        write!(content, "app.module-{line}.setting={value};").expect("strings grow");
    }
    content.truncate(bytes);
    content
}

pub(crate) async fn publish_http(
    client: &mut Http,
    data_id: &str,
    content: &str,
) -> Result<(), WrongReply> {
    let body = form(&[("dataId", data_id), ("group", "DEFAULT_GROUP"), ("content", content)]);
    let reply = client.call(Method::POST, "/nacos/v1/cs/configs", body).await?;
    if reply == "true" { Ok(()) } else { Err(WrongReply::expected("true", &reply)) }
}

pub(crate) async fn read_http(
    client: &mut Http,
    data_id: &str,
    content: &str,
) -> Result<(), WrongReply> {
    let path = format!("/nacos/v1/cs/configs?dataId={data_id}&group=DEFAULT_GROUP");
    let reply = client.call(Method::GET, &path, String::new()).await?;
    if reply == content { Ok(()) } else { Err(WrongReply::expected("the content", &reply)) }
}

/// Sends the queries of an operator: the listeners of a config, those at the address of this
/// program, and the history.
pub(crate) async fn inspect(client: &mut Http, data_id: &str) -> Result<(), WrongReply> {
    let key = format!("dataId={data_id}&group=DEFAULT_GROUP");
    for path in [
        format!("/nacos/v1/cs/configs/listener?{key}"),
        "/nacos/v1/cs/listener?ip=127.0.0.1".to_owned(),
        format!("/nacos/v1/cs/history?search=accurate&{key}"),
    ] {
        client.call(Method::GET, &path, String::new()).await?;
    }
    Ok(())
}

pub(crate) async fn publish_grpc(
    client: &mut Grpc,
    data_id: &str,
    content: &str,
) -> Result<(), WrongReply> {
    let json = format!(
        r#"{{"dataId":"{data_id}","group":"DEFAULT_GROUP","tenant":"","content":"{content}","additionMap":{{}},"requestId":"1"}}"#
    );
    client.ask("ConfigPublishRequest", &json, "ConfigPublishResponse").await.map(drop)
}

/// Listens to configs that do not exist yet.
pub(crate) async fn listen(
    client: &mut Grpc,
    data_ids: impl IntoIterator<Item = String>,
) -> Result<(), WrongReply> {
    let context = |id| json!({"dataId": id, "group": "DEFAULT_GROUP", "tenant": "", "md5": ""});
    let contexts: Vec<_> = data_ids.into_iter().map(context).collect();
    let json =
        json!({"listen": true, "configListenContexts": contexts, "requestId": "1"}).to_string();
    client.ask("ConfigBatchListenRequest", &json, "ConfigChangeBatchListenResponse").await.map(drop)
}

pub(crate) async fn read_grpc(
    client: &mut Grpc,
    data_id: &str,
    content: &str,
) -> Result<(), WrongReply> {
    #[derive(Deserialize)]
    struct QueryResponse {
        content: String,
    }
    let json =
        format!(r#"{{"dataId":"{data_id}","group":"DEFAULT_GROUP","tenant":"","requestId":"1"}}"#);
    let reply = client.ask("ConfigQueryRequest", &json, "ConfigQueryResponse").await?;
    let queried: QueryResponse = grpc::read(&reply)?;
    if queried.content == content {
        return Ok(());
    }
    Err(WrongReply::expected("the content", queried.content.as_bytes()))
}

//! Calls of HTTP v3, each measured after its twin of v1 on the same server, and with the same goal.

use super::{
    config::{self, PUBLISHERS},
    list_http::{self, connections},
    naming::{self, HOSTS},
    publish_http, read_http, register_http,
};
use crate::{
    grpc::Grpc,
    http::{Http, form},
    load,
    problem::{Problem, WrongReply},
    row::Row,
    server::Server,
};
use http::Method;
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use std::time::Duration;

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    // The workloads of v1 also publish the configs that those of v3 use.
    let mut rows = list_http::run(server, length).await?;
    rows.push(list(server, length).await?);
    rows.extend(register_http::run(server, length).await?);
    rows.push(register(server, length).await?);
    rows.extend(read_http::run(server, length).await?);
    rows.push(read(server, length).await?);
    rows.extend(publish_http::run(server, length).await?);
    rows.push(publish(server, length).await?);
    Ok(rows)
}

/// Sends a request, and checks the data of its successful response.
async fn call<T: DeserializeOwned>(
    client: &mut Http,
    (method, path, body): (Method, &str, String),
    is_right: impl FnOnce(T) -> bool,
) -> Result<(), WrongReply> {
    #[derive(Deserialize)]
    struct Envelope<T> {
        code: u32,
        data: T,
    }
    let reply = client.call(method, path, body).await?;
    let envelope = serde_json::from_slice::<Envelope<T>>(&reply);
    if envelope.is_ok_and(|envelope| envelope.code == 0 && is_right(envelope.data)) {
        return Ok(());
    }
    Err(WrongReply::expected("code 0 and the right data", &reply))
}

async fn list(server: &Server, length: Duration) -> Result<Row, Problem> {
    let mut owner = Grpc::open(server.grpc, None).await?;
    naming::register_hosts(&mut owner, "listed-v3", HOSTS).await?;
    let operation = async |client: &mut Http, _| {
        let path = "/nacos/v3/admin/ns/instance/list?serviceName=listed-v3&namespaceId=public";
        let is_complete = |hosts: Vec<IgnoredAny>| hosts.len() == usize::from(HOSTS);
        call(client, (Method::GET, path, String::new()), is_complete).await
    };
    let row = load::closed_loop(server, length, connections(server).await?, operation).await?;
    Ok(row.with_goal(&format!("HTTP v3 list of {HOSTS} hosts"), list_http::GOAL))
}

async fn register(server: &Server, length: Duration) -> Result<Row, Problem> {
    let operation = async |client: &mut Http, number| {
        let request = (Method::POST, "/nacos/v3/admin/ns/instance", register_http::body(number));
        call(client, request, |data: String| data == "ok").await
    };
    let row = load::closed_loop(server, length, connections(server).await?, operation).await?;
    Ok(row.with_goal("HTTP v3 register", register_http::GOAL))
}

async fn read(server: &Server, length: Duration) -> Result<Row, Problem> {
    #[derive(Deserialize)]
    struct Config {
        content: String,
    }
    let content = read_http::content();
    let operation = async move |client: &mut Http, _| {
        let path = "/nacos/v3/admin/cs/config?dataId=read&groupName=DEFAULT_GROUP";
        let is_published = |config: Config| config.content == content;
        call(client, (Method::GET, path, String::new()), is_published).await
    };
    let row = load::closed_loop(server, length, connections(server).await?, operation).await?;
    Ok(row.with_goal("config read HTTP v3", read_http::GOAL))
}

async fn publish(server: &Server, length: Duration) -> Result<Row, Problem> {
    let operation = async |(own, client): &mut (usize, Http), number| {
        let (data_id, content) = (format!("published-{own}"), config::content(number));
        let body =
            form(&[("dataId", &data_id), ("groupName", "DEFAULT_GROUP"), ("content", &content)]);
        call(client, (Method::POST, "/nacos/v3/admin/cs/config", body), |data: bool| data).await
    };
    let workers = publish_http::publishers(server).await?;
    let row = load::closed_loop(server, length, workers, operation).await?;
    Ok(row.with_goal(&format!("config publish HTTP v3, {PUBLISHERS} clients"), publish_http::GOAL))
}

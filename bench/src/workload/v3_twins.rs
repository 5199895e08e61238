//! Compares HTTP v3 calls with their *twins*, the equivalent v1 calls.
//!
//! Each measurement uses a new server, because a publish costs more as the history grows. Rounds of
//! v1 and v3 alternate. The cheapest round of each counts, because other load on the machine can
//! only add cost.

use super::{
    config::{self, PUBLISHERS},
    list_http::{self, connections},
    naming::{self, HOSTS},
    publish_http, read_http, register,
};
use crate::{
    grpc::Grpc,
    http::{Http, form},
    load,
    problem::{Problem, WrongReply},
    row::Row,
    server::{Server, ServerSource},
};
use http::Method;
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use std::time::Duration;

const ROUNDS: usize = 3;

#[derive(Clone, Copy)]
enum Twins {
    List,
    Register,
    Read,
    Publish,
}

pub(crate) async fn run(source: &ServerSource, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    for twins in [Twins::List, Twins::Register, Twins::Read, Twins::Publish] {
        let (mut v1, mut v3) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            v1.extend(twins.v1(&source.server().await?, length).await?);
            v3.push(twins.v3(&source.server().await?, length).await?);
        }
        rows.extend([cheapest(v1), cheapest(v3)]);
    }
    Ok(rows)
}

impl Twins {
    async fn v1(self, server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
        match self {
            Self::List => list_http::run(server, length).await,
            Self::Register => register::run_http(server, length).await,
            Self::Read => read_http::run(server, length).await,
            Self::Publish => publish_http::run(server, length).await,
        }
    }

    async fn v3(self, server: &Server, length: Duration) -> Result<Row, Problem> {
        match self {
            Self::List => list(server, length).await,
            Self::Register => register(server, length).await,
            Self::Read => read(server, length).await,
            Self::Publish => publish(server, length).await,
        }
    }
}

/// Returns the round with the least CPU per operation, but with the wrong replies of all rounds.
fn cheapest(rounds: Vec<Row>) -> Row {
    let wrong = rounds.iter().map(|row| row.wrong).sum();
    let first_wrong = rounds.iter().find_map(|row| row.first_wrong.clone());
    let cost = |row: &Row| row.cpu_micros.unwrap_or(f64::INFINITY);
    let row = rounds.into_iter().min_by(|a, b| cost(a).total_cmp(&cost(b)));
    Row { wrong, first_wrong, ..row.expect("there are rounds") }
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
    Ok(row.with_name(&format!("HTTP v3 list of {HOSTS} hosts")))
}

async fn register(server: &Server, length: Duration) -> Result<Row, Problem> {
    let operation = async |client: &mut Http, number| {
        let request = (Method::POST, "/nacos/v3/admin/ns/instance", register::body(number));
        call(client, request, |data: String| data == "ok").await
    };
    let row = load::closed_loop(server, length, connections(server).await?, operation).await?;
    Ok(row.with_name("HTTP v3 register"))
}

async fn read(server: &Server, length: Duration) -> Result<Row, Problem> {
    #[derive(Deserialize)]
    struct Config {
        content: String,
    }
    let content = read_http::publish(server).await?;
    let operation = async move |client: &mut Http, _| {
        let path = "/nacos/v3/admin/cs/config?dataId=read&groupName=DEFAULT_GROUP";
        let is_published = |config: Config| config.content == content;
        call(client, (Method::GET, path, String::new()), is_published).await
    };
    let row = load::closed_loop(server, length, connections(server).await?, operation).await?;
    Ok(row.with_name("config read HTTP v3"))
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
    Ok(row.with_name(&format!("config publish HTTP v3, {PUBLISHERS} clients")))
}

//! HTTP v1 list of a service with 10 hosts.

use super::{
    CONNECTIONS,
    naming::{self, HOSTS, ServiceInfo},
};
use crate::{
    grpc::Grpc,
    http::Http,
    load,
    problem::{Problem, WrongReply},
    row::{Measure, Row},
    server::Server,
};
use http::Method;
use std::time::Duration;

const PATH: &str =
    "/nacos/v1/ns/instance/list?serviceName=DEFAULT_GROUP%40%40listed&namespaceId=public";

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut owner = Grpc::open(server.grpc, None).await?;
    naming::register_hosts(&mut owner, "listed", HOSTS).await?;
    let workers = connections(server).await?;
    let row = load::closed_loop(server, length, workers, async |client: &mut Http, _| {
        let body = client.call(Method::GET, PATH, String::new()).await?;
        let info: ServiceInfo =
            serde_json::from_slice(&body).map_err(|_| WrongReply::expected("a list", &body))?;
        info.verify(HOSTS)
    })
    .await?;
    Ok(vec![row.with_measure(&format!("HTTP v1 list of {HOSTS} hosts"), Measure::Cpu)])
}

pub(crate) async fn connections(server: &Server) -> Result<Vec<Http>, Problem> {
    let mut all = Vec::new();
    for _ in 0..CONNECTIONS {
        all.push(Http::open(server.api).await?);
    }
    Ok(all)
}

//! HTTP v1 register: a thousand instances in a hundred services, repeatedly, with a new weight each
//! time.

use super::list_http::connections;
use crate::{
    http::{Http, form},
    load,
    problem::{Problem, WrongReply},
    row::{Goal, Row},
    server::Server,
};
use http::Method;
use std::time::Duration;

const SERVICES: u64 = 100;
const INSTANCES: u64 = 1_000;

const GOAL: Goal = Goal::CpuMicros(20.0);

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let workers = connections(server).await?;
    let row = load::closed_loop(server, length, workers, async |client: &mut Http, number| {
        let reply = client.call(Method::POST, "/nacos/v1/ns/instance", body(number)).await?;
        if reply == "ok" { Ok(()) } else { Err(WrongReply::expected("ok", &reply)) }
    })
    .await?;
    Ok(vec![row.with_goal("HTTP v1 register", GOAL)])
}

/// Form body for the registration with this sequence number.
pub(crate) fn body(number: u64) -> String {
    let (instance, round) = (number % INSTANCES, number / INSTANCES);
    form(&[
        ("serviceName", &service(instance)),
        ("namespaceId", "public"),
        ("ip", "10.0.0.1"),
        ("port", &port(instance)),
        ("weight", &(round % 100 + 1).to_string()),
        ("ephemeral", "true"),
    ])
}

fn service(instance: u64) -> String {
    format!("DEFAULT_GROUP@@http-{}", instance % SERVICES)
}

fn port(instance: u64) -> String {
    (10_000 + instance % INSTANCES).to_string()
}

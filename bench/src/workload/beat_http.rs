//! HTTP v1 beats for registered instances. Each beat includes the instance as JSON, because every
//! server accepts this full form.

use super::list_http::connections;
use crate::{
    http::{Http, form},
    load,
    problem::{Problem, WrongReply},
    row::{Measure, Row},
    server::Server,
};
use http::Method;
use serde::Deserialize;
use std::time::Duration;

const INSTANCES: u64 = 1_000;
const SERVICES: u64 = 100;

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut workers = connections(server).await?;
    let client = workers.first_mut().ok_or_else(|| WrongReply::new("no connections"))?;
    for instance in 0..INSTANCES {
        let body = form(&[
            ("serviceName", &service(instance)),
            ("namespaceId", "public"),
            ("ip", "10.0.0.1"),
            ("port", &port(instance)),
            ("ephemeral", "true"),
        ]);
        let reply = client.call(Method::POST, "/nacos/v1/ns/instance", body).await?;
        if reply != "ok" {
            return Err(WrongReply::expected("ok", &reply).into());
        }
    }
    let row = load::closed_loop(server, length, workers, async |client: &mut Http, number| {
        beat(client, number % INSTANCES).await
    })
    .await?;
    Ok(vec![row.with_measure("HTTP v1 beat", Measure::Cpu)])
}

async fn beat(client: &mut Http, instance: u64) -> Result<(), WrongReply> {
    #[derive(Deserialize)]
    struct BeatResponse {
        code: u16,
    }
    let (service, port) = (service(instance), port(instance));
    let beat = format!(
        r#"{{"cluster":"DEFAULT","ip":"10.0.0.1","metadata":{{}},"period":5000,"port":{port},"scheduled":false,"serviceName":"{service}","stopped":false,"weight":1.0}}"#
    );
    let query = form(&[
        ("serviceName", &service),
        ("namespaceId", "public"),
        ("ip", "10.0.0.1"),
        ("port", &port),
        ("clusterName", "DEFAULT"),
        ("ephemeral", "true"),
        ("beat", &beat),
    ]);
    let path = format!("/nacos/v1/ns/instance/beat?{query}");
    let reply = client.call(Method::PUT, &path, String::new()).await?;
    match serde_json::from_slice::<BeatResponse>(&reply) {
        Ok(BeatResponse { code: 10_200 }) => Ok(()),
        Ok(_) | Err(_) => Err(WrongReply::expected("code 10200", &reply)),
    }
}

fn service(instance: u64) -> String {
    format!("DEFAULT_GROUP@@beaten-{}", instance % SERVICES)
}

fn port(instance: u64) -> String {
    (10_000 + instance).to_string()
}

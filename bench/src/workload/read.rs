//! Reads of many configs by 32 connections. `wrk` is a second load generator for the same reads.

use super::config;
use crate::{
    grpc::Grpc,
    http::Http,
    load,
    problem::{Problem, WrongReply},
    process,
    row::Row,
    server::Server,
};
use std::{process::Command, rc::Rc, time::Duration};

const CONNECTIONS: usize = 32;

type Configs = Rc<[(String, String)]>;

pub(crate) async fn run(
    server: &Server,
    length: Duration,
    uses_wrk: bool,
) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    for (keys, bytes) in [(2_000, 1_000), (8, 1_000_000)] {
        let configs: Configs = (0..keys)
            .map(|key| (format!("{bytes}-{key}"), config::content_of(key, bytes)))
            .collect();
        let (mut plain, mut grpc) = (Vec::new(), Vec::new());
        for _ in 0..CONNECTIONS {
            plain.push((Http::open(server.api).await?, configs.clone()));
            grpc.push((Grpc::open(server.grpc, None).await?, configs.clone()));
        }
        for (key, content) in configs.iter() {
            config::publish_grpc(&mut grpc[0].0, key, content).await?;
        }
        let (key, content) = &configs[configs.len() - 1];
        config::wait_until_readable(server.api, key, content).await?;
        let over_http = async |(client, configs): &mut (Http, Configs), number| {
            let (key, content) = &configs[number as usize % configs.len()];
            config::read_http(client, key, content).await
        };
        let over_grpc = async |(client, configs): &mut (Grpc, Configs), number| {
            let (key, content) = &configs[number as usize % configs.len()];
            config::read_grpc(client, key, content).await
        };
        let name = |how| format!("config read of {bytes} B, {how}");
        rows.push(
            load::closed_loop(server, length, plain, over_http).await?.with_name(&name("HTTP")),
        );
        rows.push(
            load::closed_loop(server, length, grpc, over_grpc).await?.with_name(&name("gRPC")),
        );
        if uses_wrk {
            rows.push(with_wrk(server, key, length)?.with_name(&name("HTTP by wrk")));
        }
    }
    Ok(rows)
}

fn with_wrk(server: &Server, key: &str, length: Duration) -> Result<Row, Problem> {
    let url = format!("http://{}/nacos/v1/cs/configs?dataId={key}&group=DEFAULT_GROUP", server.api);
    let before = process::cpu(server.pid)?;
    let options = ["-t1", &format!("-c{CONNECTIONS}"), &format!("-d{}", length.as_secs()), &url];
    let output = Command::new("wrk").args(options).output();
    let output = output.map_err(|source| Problem::System { what: "wrk", source })?.stdout;
    let (cpu, text) = (process::cpu(server.pid)? - before, String::from_utf8_lossy(&output));
    let count = text.lines().find_map(|line| line.split_once("requests in")?.0.trim().parse().ok());
    let count = count.filter(|_| !text.contains("Non-2xx") && !text.contains("Socket errors"));
    let count: f64 = count.ok_or_else(|| WrongReply(format!("wrk: {text}")))?;
    let (per_second, cpu_micros) =
        (Some(count / length.as_secs_f64()), Some(cpu.as_secs_f64() * 1e6 / count));
    Ok(Row { per_second, cpu_micros, ..Row::default() })
}

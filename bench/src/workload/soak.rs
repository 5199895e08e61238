//! Clients come and go, each with a service, a config and a lock whose names are never used again.
//! Afterwards there is no live data, so whatever memory and disk space remain are history, caches
//! or leaks.

use super::{config, naming};
use crate::{
    chart::{self, Sample},
    grpc::{self, Grpc},
    load::Counters,
    problem::{Problem, WrongReply},
    process,
    row::{Measure, Row},
    server::Server,
};
use serde_json::{Value, json};
use std::{
    net::SocketAddr,
    path::PathBuf,
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::{
    task::JoinSet,
    time::{MissedTickBehavior, interval, sleep},
};

/// Maximum number of clients at once.
const WORKERS: usize = 64;
/// Number of points of each line in the chart.
const SAMPLES: u32 = 300;

#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Options {
    /// Length of the churn in soak, in seconds
    #[arg(long, default_value_t = 1_800, value_parser = clap::value_parser!(u32).range(1..))]
    churn_seconds: u32,
    /// Length of the rest after it. The registry remembers deleted instances for 600 s
    #[arg(long, default_value_t = 660)]
    rest_seconds: u32,
    /// New clients per second in soak, if the server keeps up
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    churn_rate: u32,
}

pub(crate) async fn run(
    server: &Server,
    options: Options,
    chart_file: Option<PathBuf>,
) -> Result<Vec<Row>, Problem> {
    let churn = Duration::from_secs(options.churn_seconds.into());
    let length = churn + Duration::from_secs(options.rest_seconds.into());
    let pause = Duration::from_secs(WORKERS as u64) / options.churn_rate;
    let began = Instant::now();
    let cpu = process::cpu(server.pid)?;
    let mut samples = vec![sample(server, began)?];
    let counters = Rc::new(Counters::default());
    let mut workers = JoinSet::new();
    for worker in 0..WORKERS {
        workers.spawn_local(work(server.grpc, worker, pause, began + churn, counters.clone()));
    }
    while began.elapsed() < length {
        sleep(length / SAMPLES).await;
        samples.push(sample(server, began)?);
    }
    workers.join_all().await;
    if let Some(file) = chart_file {
        std::fs::write(file, chart::over_time(&samples, churn))
            .map_err(|source| Problem::System { what: "a chart", source })?;
    }
    let clients = counters.row(churn, process::cpu(server.pid)?.saturating_sub(cpu));
    let mut rows = vec![clients.with_name("soak: a client with a service, a config and a lock")];
    for (when, at) in [
        ("at the start", Duration::ZERO),
        ("after half of the churn", churn / 2),
        ("after the churn", churn),
        ("at rest", length),
    ] {
        let sample = samples.iter().min_by_key(|it| it.at.abs_diff(at)).expect("there is a first");
        let memory = Row { memory: Some(sample.memory), ..Row::default() };
        rows.push(memory.with_measure(&format!("soak: memory {when}"), Measure::Memory));
        if let Some(bytes) = sample.disk_bytes {
            rows.push(Row::of(&format!("soak: disk {when}"), bytes as f64 / 1e6, "MB"));
        }
    }
    Ok(rows)
}

fn sample(server: &Server, began: Instant) -> Result<Sample, Problem> {
    Ok(Sample {
        at: began.elapsed(),
        memory: process::memory(server.pid)?,
        disk_bytes: server.disk_bytes()?,
    })
}

/// Plays one client after the other.
async fn work(
    address: SocketAddr,
    worker: usize,
    pause: Duration,
    until: Instant,
    counters: Rc<Counters>,
) {
    let mut turns = interval(pause);
    turns.set_missed_tick_behavior(MissedTickBehavior::Skip);
    for number in (worker as u64..).step_by(WORKERS).take_while(|_| Instant::now() < until) {
        turns.tick().await;
        let began = Instant::now();
        counters.count(visit(address, number).await.map(|()| began.elapsed()));
    }
}

/// The life of one client. Its instance, subscription and listener end with its connection.
async fn visit(address: SocketAddr, number: u64) -> Result<(), WrongReply> {
    let name = format!("soak-{number}");
    let client = &mut Grpc::open(address, None).await?;

    naming::register_hosts(client, &name, 1).await?;
    let service = json!({"serviceName": name, "groupName": "DEFAULT_GROUP", "subscribe": true});
    client.ask("SubscribeServiceRequest", &service.to_string(), "SubscribeServiceResponse").await?;
    naming::query(client, &name, 1).await?;

    let content = config::content(number);
    config::listen(client, [name.clone()]).await?;
    config::publish_grpc(client, &name, &content).await?;
    config::read_grpc(client, &name, &content).await?;
    let key = json!({"dataId": name, "group": "DEFAULT_GROUP"});
    client.ask("ConfigRemoveRequest", &key.to_string(), "ConfigRemoveResponse").await?;

    for operation in ["ACQUIRE", "RELEASE"] {
        let lock = json!({"key": name, "lockType": "NACOS_LOCK", "expiredTime": 30_000});
        let request = json!({"lockInstance": lock, "lockOperationEnum": operation}).to_string();
        let reply = client.ask("LockOperationRequest", &request, "LockOperationResponse").await?;
        if grpc::read::<Value>(&reply)?["result"] != true {
            return Err(WrongReply(format!("{operation} of the lock {name} has failed")));
        }
    }
    Ok(())
}

//! Clients come and go, each with addresses, names, logins and keys that are never used again. The
//! live data is constant, so whatever grows is history, a cache or a leak.

pub(super) mod client;

use crate::{
    chart::{self, Sample},
    load::Counters,
    problem::Problem,
    process,
    row::{Measure, Row},
    server::{self, Server, ServerSource},
};
use client::{Ports, Session};
use http::Method;
use serde_json::json;
use std::{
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
/// Limit of the config history. The default depends on the disk, and would not be reached.
const HISTORY_BYTES: u64 = 4 << 20;

#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Options {
    /// Length of the churn in soak, in seconds
    #[arg(long, default_value_t = 3_600, value_parser = clap::value_parser!(u32).range(1..))]
    churn_seconds: u32,
    /// Length of the rest after it. The registry remembers deleted instances for 600 s
    #[arg(long, default_value_t = 660)]
    rest_seconds: u32,
    /// New clients per second in soak, if the server keeps up
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    churn_rate: u32,
}

pub(crate) async fn run(
    source: &ServerSource,
    options: Options,
    chart_file: Option<PathBuf>,
) -> Result<Vec<Row>, Problem> {
    let (server, ports) = start(source).await?;
    let churn = Duration::from_secs(options.churn_seconds.into());
    let length = churn + Duration::from_secs(options.rest_seconds.into());
    let pause = Duration::from_secs(WORKERS as u64) / options.churn_rate;
    let began = Instant::now();
    let cpu = process::cpu(server.pid)?;
    let counters = Rc::new(Counters::default());
    let mut samples = vec![sample(&server, began, &counters)?];
    let mut workers = JoinSet::new();
    for worker in 0..WORKERS {
        workers.spawn_local(work(ports, worker, pause, began + churn, counters.clone()));
    }
    while began.elapsed() < length {
        sleep(length / SAMPLES).await;
        samples.push(sample(&server, began, &counters)?);
    }
    workers.join_all().await;
    if let Some(file) = chart_file {
        std::fs::write(file, chart::over_time(&samples, churn))
            .map_err(|source| Problem::System { what: "a chart", source })?;
    }
    let clients = counters.row(churn, process::cpu(server.pid)?.saturating_sub(cpu));
    let mut rows = vec![clients.with_name("soak: a client")];
    for quarter in 1..=4 {
        let times = churn * (quarter - 1) / 4..churn * quarter / 4;
        let part = samples.iter().filter(|it| times.contains(&it.at));
        rows.extend(peaks(&format!("in quarter {quarter} of the churn"), &Vec::from_iter(part)));
    }
    rows.extend(peaks("at rest", samples.last().as_slice()));
    Ok(rows)
}

/// Starts a node with authentication and a cache.
async fn start(source: &ServerSource) -> Result<(Server, Ports), Problem> {
    let ServerSource::Binary { kind, path, .. } = source else { return Err(Problem::NoBinary) };
    let data = server::data_folder()?;
    let password_file = data.path().join("password");
    std::fs::write(&password_file, client::PASSWORD)
        .map_err(|source| Problem::System { what: "the password file", source })?;
    let redis = server::reserve_address();
    let flags = [
        ("--auth", "on".into()),
        ("--admin-password-file", password_file.display().to_string()),
        ("--trusted-proxies", "127.0.0.1/32".into()),
        ("--cache-cluster", "single".into()),
        ("--listen-redis", redis.to_string()),
    ];
    let mut server = server::launch(*kind, &[path], data, server::reserve_address(), &flags)?;
    server.wait_open().await?;
    server.wait_ready().await?;

    let mut admin = Session::open(server.api, 0, client::ADMIN).await?;
    let retention = json!({"max_bytes": HISTORY_BYTES});
    admin.call(Method::PATCH, "/v1/config-retention", Some(retention)).await?;
    let ports = Ports { api: server.api, grpc: server.grpc, redis };
    Ok((server, ports))
}

/// Rows with the highest values, because logs grow and shrink in cycles.
fn peaks(when: &str, samples: &[&Sample]) -> Vec<Row> {
    let Some(largest) = samples.iter().max_by_key(|it| it.memory.rss_bytes) else {
        return Vec::new();
    };
    let memory = Row { memory: Some(largest.memory), ..Row::default() };
    let disk_bytes = samples.iter().filter_map(|it| it.disk_bytes).max().unwrap_or(0);
    vec![
        memory.with_measure(&format!("soak: memory {when}"), Measure::Memory),
        Row::of(&format!("soak: disk {when}"), disk_bytes as f64 / 1e6, "MB"),
    ]
}

/// Measures the server. Also prints the result, so that a long run can be watched.
fn sample(server: &Server, began: Instant, counters: &Counters) -> Result<Sample, Problem> {
    let at = began.elapsed();
    let memory = process::memory(server.pid)?;
    let disk_bytes = server.disk_bytes()?;
    let Row { operations, wrong, .. } = counters.row(at, Duration::ZERO);
    eprintln!(
        "{} s: {operations} clients, {wrong} wrong, RSS {:.1} MB, anonymous {:.1} MB, disk {:.1} MB",
        at.as_secs(),
        memory.rss_bytes as f64 / 1e6,
        memory.anonymous_bytes as f64 / 1e6,
        disk_bytes.unwrap_or(0) as f64 / 1e6,
    );
    Ok(Sample { at, memory, disk_bytes })
}

/// Plays one client after the other.
async fn work(
    ports: Ports,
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
        counters.count(client::visit(ports, number).await.map(|()| began.elapsed()));
    }
}

//! Load generator: simulates thousands of Nacos clients and measures their cost for the server.
//!
//! # The problem
//!
//! Throughput depends on the machine and on everything else that runs on it. Server CPU time per
//! operation varies much less, and the ratio between two servers in the same run hardly varies at
//! all. So each workload reports server CPU per operation first, then throughput and latency. If a
//! second server is given, each workload runs on both, one after the other.
//!
//! # Method
//!
//! One thread sends gRPC (HTTP/2) and HTTP/1.1 requests over loopback; the server uses the other
//! cores. Each workload starts a new server on free ports with an empty folder, unless a running
//! one is given. Every reply is verified. Wrong replies are counted, the first one is shown, and
//! the run fails. Time and number of operations are limited.
//!
//! Workloads with three nodes start a cluster on loopback. They report the cost of all its nodes, and the time until
//! clients see an effect. All nodes and clients run on one machine.
//!
//! # Left out
//!
//! Open loops (a rate that does not wait for replies), several load machines, TLS, logins.
#![forbid(unsafe_code)]
#![allow(clippy::disallowed_methods)] // it measures real time on a real machine

mod cluster;
mod grpc;
mod http;
mod load;
mod problem;
mod process;
mod row;
mod server;
mod workload;

use crate::{
    problem::Problem,
    row::Row,
    server::{ServerKind, ServerSource},
    workload::Workload,
};
use base::Engine;
use clap::{Parser, ValueEnum};
use std::{net::SocketAddr, path::PathBuf, process::ExitCode, time::Duration};
use tokio::task::LocalSet;

/// Generate load on a server over loopback, verify every reply, and report server CPU per operation
#[derive(Debug, Parser)]
#[command(name = "bench")]
struct Cli {
    /// API address of a running server (its gRPC port is 1000 higher)
    #[arg(long, value_name = "ADDR", requires = "pid", conflicts_with = "bin")]
    server: Option<SocketAddr>,
    /// Process id of the running server
    #[arg(long, requires = "server")]
    pid: Option<u32>,
    /// Server binary, started for each workload
    #[arg(long, value_name = "PATH", default_value = "target/release/trine")]
    bin: PathBuf,
    /// Run each workload with each of these consensus engines, such as raft,paxos,zab
    #[arg(long, value_name = "ENGINES", value_delimiter = ',', conflicts_with = "server")]
    consensus: Vec<Engine>,
    /// Second server to compare with
    #[arg(long, value_enum, requires = "against_bin")]
    against: Option<Against>,
    /// Binary of the second server
    #[arg(long, value_name = "PATH")]
    against_bin: Option<PathBuf>,
    /// Length of each workload in seconds
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Size of each config in the workloads three-publish and three-commit, in bytes [default: about 500]
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u32).range(32..=1_000_000))]
    content: Option<u32>,
    /// Number of subscribers in push and three-push
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    subscribers: u16,
    /// Run the workloads for this number of nodes, if none are named
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=3))]
    nodes: u8,
    /// Workloads; default: all for this number of nodes, except v3-twins
    #[arg(value_enum)]
    workload: Vec<Workload>,
}

/// Kind of server to compare with.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Against {
    /// r-nacos, or another build of it
    RNacos,
    /// Another build of Trine
    Trine,
}

impl Cli {
    fn sources(&self) -> Vec<ServerSource> {
        let trine = |engine: Option<Engine>| ServerSource::Binary {
            name: engine.map_or("trine", Engine::name),
            kind: ServerKind::Trine(engine),
            path: self.bin.clone(),
        };
        let first = match self.server.zip(self.pid) {
            Some((api, pid)) => vec![ServerSource::Running { api, pid }],
            None if self.consensus.is_empty() => vec![trine(None)],
            None => self.consensus.iter().copied().map(Some).map(trine).collect(),
        };
        let second = self.against.zip(self.against_bin.clone()).map(|(kind, path)| match kind {
            Against::RNacos => {
                ServerSource::Binary { name: "r-nacos", kind: ServerKind::RNacos, path }
            }
            Against::Trine => {
                ServerSource::Binary { name: "other", kind: ServerKind::Trine(None), path }
            }
        });
        first.into_iter().chain(second).collect()
    }
}

fn main() -> ExitCode {
    let cli = Cli::parse();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("no runtime: {error}");
            return ExitCode::FAILURE;
        }
    };
    let (rows, failed) = LocalSet::new().block_on(&runtime, run(&cli));
    println!("{}", row::table(&rows));
    let wrong: Vec<&Row> = rows.iter().filter(|row| row.wrong > 0).collect();
    for row in &wrong {
        let first = row.first_wrong.as_ref().map_or("", |wrong| &wrong.0);
        eprintln!("{} ({}): {} wrong, first: {first}", row.workload, row.server, row.wrong);
    }
    let costly: Vec<&Row> = rows.iter().filter(|row| row.exceeds_twin()).collect();
    for row in &costly {
        eprintln!("{} ({}): costs more than its twin of v1", row.workload, row.server);
    }
    if failed || !wrong.is_empty() || !costly.is_empty() {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    }
}

/// Runs every workload with every server. Returns the rows, and true if a workload failed.
async fn run(cli: &Cli) -> (Vec<Row>, bool) {
    let all =
        Workload::value_variants().iter().filter(|workload| workload.nodes() == cli.nodes).copied();
    // `V3Twins` is not run by default, because it repeats other workloads and r-nacos lacks the v3
    // API.
    let all = all.filter(|workload| *workload != Workload::V3Twins);
    let works = if cli.workload.is_empty() { all.collect() } else { cli.workload.clone() };
    let (mut rows, mut failed) = (Vec::new(), false);
    for workload in works {
        for source in cli.sources() {
            eprintln!("{workload:?} with {} …", source.name());
            match measure(workload, &source, cli).await {
                Ok(measured) => rows
                    .extend(measured.into_iter().map(|row| Row { server: source.name(), ..row })),
                Err(problem) => {
                    eprintln!("{workload:?} with {}: {problem}", source.name());
                    failed = true;
                }
            }
        }
    }
    (rows, failed)
}

async fn measure(
    workload: Workload,
    source: &ServerSource,
    cli: &Cli,
) -> Result<Vec<Row>, Problem> {
    let length = Duration::from_secs(cli.seconds);
    let (content, subscribers) = (cli.content, usize::from(cli.subscribers));
    match workload {
        Workload::Startup => workload::startup::run(source, length).await,
        Workload::Baseline => workload::baseline::run(&source.server().await?, length).await,
        Workload::Memory => workload::memory::run(&source.server().await?, length).await,
        Workload::RegisterGrpc => {
            workload::register_grpc::run(&source.server().await?, length).await
        }
        Workload::QueryGrpc => workload::query_grpc::run(&source.server().await?, length).await,
        Workload::ListHttp => workload::list_http::run(&source.server().await?, length).await,
        Workload::RegisterHttp => {
            workload::register_http::run(&source.server().await?, length).await
        }
        Workload::BeatHttp => workload::beat_http::run(&source.server().await?, length).await,
        Workload::PublishHttp => workload::publish_http::run(&source.server().await?, length).await,
        Workload::PublishGrpc => workload::publish_grpc::run(&source.server().await?, length).await,
        Workload::ReadHttp => workload::read_http::run(&source.server().await?, length).await,
        Workload::ReadGrpc => workload::read_grpc::run(&source.server().await?, length).await,
        Workload::V3Twins => workload::v3_twins::run(source, length).await,
        Workload::Push => workload::push::run(&source.server().await?, length, subscribers).await,
        Workload::Listen => workload::listen::run(&source.server().await?, length).await,
        Workload::LongPolls => workload::long_polls::run(&source.server().await?, length).await,
        Workload::ThreePublish => {
            workload::three::publish(&source.cluster().await?, length, content).await
        }
        Workload::ThreeCommit => {
            workload::three::commit(&source.cluster().await?, length, content).await
        }
        Workload::ThreeListed => workload::three::listed(&source.cluster().await?, length).await,
        Workload::ThreePush => {
            workload::three::push(&source.cluster().await?, length, subscribers).await
        }
        Workload::ThreeIdle => workload::three::idle(&source.cluster().await?, length).await,
        Workload::ThreeLeaderLost => workload::three::leader_lost(source).await,
        Workload::ThreeNodeLost => workload::three::node_lost(source.cluster().await?).await,
    }
}

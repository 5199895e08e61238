//! Load generator: simulates Nacos and Redis clients and measures their cost for the server.
//!
//! # The problem
//!
//! Throughput depends on the machine and on everything else that runs on it. Server CPU time per
//! operation varies less, so each workload reports it first, then throughput and latency. If a
//! second server is given, the two take turns at each workload, for several rounds. The result is
//! the median of their ratios in these rounds, and its range.
//!
//! # Method
//!
//! One thread sends gRPC (HTTP/2), HTTP/1.1 and RESP requests over loopback; the server uses the
//! other cores. Each workload starts a new server on free ports with an empty folder, unless a
//! running one is given. Every reply is verified. Wrong replies are counted, the first one is
//! shown, and the run fails. Time and number of operations are limited.
//!
//! Workloads with three nodes start a cluster on loopback. They report the cost of all its nodes,
//! and the time until clients see an effect. All nodes and clients run on one machine. The
//! module `network` puts a slow network between the nodes.
//!
//! # Left out
//!
//! Open loops (a rate that does not wait for replies), and several load machines.
#![forbid(unsafe_code)]
#![allow(clippy::disallowed_methods)] // it measures real time on a real machine

mod affinity;
mod callgrind;
mod chart;
mod cluster;
mod etcd;
mod grpc;
mod http;
mod load;
mod network;
mod problem;
mod process;
mod resp;
mod results;
mod row;
mod server;
mod tcp;
mod traffic;
mod workload;

use crate::{
    network::Network,
    problem::Problem,
    row::Row,
    server::{ServerKind, ServerSource},
    workload::{Workload, cache::Scenario},
};
use base::Engine;
use clap::{Parser, ValueEnum};
use std::{net::SocketAddr, path::PathBuf, process::ExitCode, time::Duration};
use tokio::task::LocalSet;

/// The clients share the cores with the servers, so they should take as little as possible.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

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
    /// Binary of r-nacos to compare with
    #[arg(long, value_name = "PATH")]
    r_nacos: Option<PathBuf>,
    /// Binary of etcd to compare with
    #[arg(long, value_name = "PATH")]
    etcd: Option<PathBuf>,
    /// Binary of Redis 7.2 or later to compare with
    #[arg(long, value_name = "PATH")]
    redis: Option<PathBuf>,
    /// Binary of Valkey to compare with
    #[arg(long, value_name = "PATH")]
    valkey: Option<PathBuf>,
    /// Another build of Trine to compare with
    #[arg(long, value_name = "PATH")]
    other: Option<PathBuf>,
    /// The build without profile-guided optimization, if --bin is the one with it
    #[arg(long, value_name = "PATH", conflicts_with = "consensus")]
    plain: Option<PathBuf>,
    /// Run the training for profile-guided optimization, which needs only loopback
    #[arg(long, conflicts_with_all = ["workload", "scenarios", "server"])]
    train: bool,
    /// Write a chart for each compared server, and those of soak, into this directory
    #[arg(long, value_name = "DIRECTORY")]
    charts: Option<PathBuf>,
    /// Length of each workload in seconds
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Number of times that each server runs each workload
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..), conflicts_with = "server")]
    rounds: u8,
    /// Number of instances in scale, rounded down to a multiple of 100 000
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(100_000..=1_000_000))]
    instances: u32,
    /// Number of subscribers in push and three-push
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    subscribers: u16,
    /// Run only these scenarios of cache
    #[arg(long, value_enum, value_delimiter = ',', conflicts_with = "charts")]
    scenarios: Vec<Scenario>,
    /// Run only the routes, or the floods of three-heavy, that match one of these patterns, in
    /// which * is a wildcard
    #[arg(long, value_name = "PATTERNS", value_delimiter = ',')]
    routes: Vec<String>,
    /// Set when the program has restarted itself in its own namespaces
    #[arg(long, hide = true)]
    isolated: bool,
    #[command(flatten)]
    recorded: workload::instructions::recorded::Options,
    #[command(flatten)]
    soak: workload::soak::Options,
    /// Workloads; default: those of the charts
    #[arg(value_enum)]
    workload: Vec<Workload>,
}

/// What one server runs before it is the next server's turn.
#[derive(Clone, Copy, Debug)]
struct Turn {
    workload: Workload,
    /// Only the cache workload has scenarios. The machine's speed would drift during all of them.
    scenario: Option<Scenario>,
}

impl Cli {
    fn turns(&self) -> Vec<Turn> {
        let default = if self.train { &Workload::TRAINING[..] } else { &Workload::CHARTED };
        let workloads = if self.workload.is_empty() { default } else { &self.workload };
        let scenarios =
            if self.scenarios.is_empty() { Scenario::value_variants() } else { &self.scenarios };
        let mut turns = Vec::new();
        for &workload in workloads {
            if workload == Workload::Cache {
                let scenarios = scenarios.iter().filter(|it| !self.train || it.is_self_contained());
                turns.extend(scenarios.map(|&it| Turn { workload, scenario: Some(it) }));
            } else {
                turns.push(Turn { workload, scenario: None });
            }
        }
        turns
    }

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
        let peers = [
            (chart::PLAIN, ServerKind::Trine(None), &self.plain),
            ("r-nacos", ServerKind::RNacos, &self.r_nacos),
            ("etcd", ServerKind::Etcd, &self.etcd),
            ("redis", ServerKind::Redis, &self.redis),
            ("valkey", ServerKind::Redis, &self.valkey),
            ("other", ServerKind::Trine(None), &self.other),
        ];
        let peers = peers.map(|(name, kind, path)| {
            Some(ServerSource::Binary { name, kind, path: path.clone()? })
        });
        first.into_iter().chain(peers.into_iter().flatten()).collect()
    }
}

fn runtime() -> Result<tokio::runtime::Runtime, Problem> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|source| Problem::System { what: "the runtime", source })
}

fn main() -> ExitCode {
    match report(&Cli::parse()) {
        Ok(true) => return ExitCode::SUCCESS,
        Ok(false) => {}
        Err(problem) => eprintln!("{problem}"),
    }
    ExitCode::FAILURE
}

/// Returns whether all workloads have run without a wrong reply.
fn report(cli: &Cli) -> Result<bool, Problem> {
    if cli.recorded.has_file() && !cli.workload.contains(&Workload::Instructions) {
        return Err(Problem::UnusedFlag { flag: "--counts", workload: "instructions" });
    }
    if !cli.scenarios.is_empty() && !cli.workload.contains(&Workload::Cache) {
        return Err(Problem::UnusedFlag { flag: "--scenarios", workload: "cache" });
    }
    let has_routes = |it: &Workload| matches!(it, Workload::Routes | Workload::ThreeHeavy);
    if !cli.routes.is_empty() && !cli.workload.iter().any(has_routes) {
        return Err(Problem::UnusedFlag { flag: "--routes", workload: "routes" });
    }
    if cli.isolated {
        network::enable_loopback()?;
    } else if cli.workload.contains(&Workload::ThreeShaped) {
        return Err(if cli.server.is_some() { Problem::NoCluster } else { network::isolate() });
    }
    let (mut rows, failed) = LocalSet::new().block_on(&runtime()?, run(cli));
    if !cli.train {
        println!("{}", results::table(&rows));
    }
    for peer in cli.sources()[1..].iter().map(ServerSource::name) {
        for line in results::summary(&rows, peer) {
            println!("{line}");
        }
        if let Some(directory) = cli.charts.as_ref().filter(|_| peer != chart::PLAIN) {
            std::fs::write(directory.join(format!("{peer}.svg")), chart::beside(&rows, peer))
                .map_err(|source| Problem::System { what: "a chart", source })?;
        }
    }
    rows.retain(|row| row.wrong > 0);
    for row in &rows {
        let first = row.first_wrong.as_ref().map_or("", |wrong| &wrong.0);
        eprintln!("{} ({}): {} wrong, first: {first}", row.workload, row.server, row.wrong);
    }
    Ok(!failed && rows.is_empty())
}

/// Runs every workload with every server. Returns the rows, and true if a workload failed.
async fn run(cli: &Cli) -> (Vec<Row>, bool) {
    let (mut rows, mut failed) = (Vec::new(), false);
    for turn in cli.turns() {
        let workload = turn.workload;
        let name = turn.scenario.map_or_else(|| format!("{workload:?}"), |it| format!("{it:?}"));
        let mut sources = cli.sources();
        sources.retain(|source| !matches!(source, ServerSource::Binary { kind, .. } if !workload.runs_with(*kind)));
        for round in 1..=cli.rounds {
            for source in &sources {
                let server = source.name();
                eprintln!("{name} with {server}, round {round} …");
                match measure(turn, source, cli).await {
                    Ok(new) => rows.extend(new.into_iter().map(|row| Row { server, round, ..row })),
                    Err(problem) => {
                        eprintln!("{name} with {server}: {problem}");
                        failed = true;
                    }
                }
            }
            // A server can leave work to the kernel, so none may always run after the other.
            sources.reverse();
        }
    }
    (rows, failed)
}

async fn measure(turn: Turn, source: &ServerSource, cli: &Cli) -> Result<Vec<Row>, Problem> {
    let length = Duration::from_secs(cli.seconds);
    let subscribers = usize::from(cli.subscribers);
    match turn.workload {
        Workload::Cache => {
            let scenario = turn.scenario.expect("each turn of the cache has a scenario");
            workload::cache::run(scenario, source, length).await
        }
        Workload::Commands if cli.train => workload::cache::commands::train(source).await,
        Workload::Commands => workload::cache::commands::measure(source).await,
        Workload::Secure => workload::secure::run(source, length).await,
        Workload::CacheBounds => workload::cache::bounds::run(source, length).await,
        Workload::CacheFailover => workload::cache::failover::run(source).await,
        Workload::Startup => workload::startup::run(source, length).await,
        Workload::Baseline => workload::baseline::run(&source.server().await?, length).await,
        Workload::Memory => workload::memory::run(&source.server().await?, length).await,
        Workload::Footprint => workload::footprint::run(source).await,
        Workload::Soak => {
            let chart =
                cli.charts.as_ref().map(|it| it.join(format!("soak-{}.svg", source.name())));
            workload::soak::run(source, cli.soak, chart).await
        }
        Workload::Register => workload::register::run(source, length).await,
        Workload::LargeService => workload::register::in_large_service(source, length).await,
        Workload::QueryGrpc => workload::query_grpc::run(&source.server().await?, length).await,
        Workload::ListHttp => workload::list_http::run(&source.server().await?, length).await,
        Workload::BeatHttp => workload::beat_http::run(&source.server().await?, length).await,
        Workload::Commit => workload::commit::one_node(&source.server().await?, length).await,
        Workload::Disk => workload::disk::run(&source.server().await?).await,
        Workload::Read => workload::read::run(&source.server().await?, length, !cli.train).await,
        Workload::Search => workload::search::run(&source.server().await?).await,
        Workload::Routes => workload::routes::run(source, &cli.routes).await,
        Workload::Ratios => workload::ratios::run(source).await,
        Workload::Stall => workload::stall::run(&source.server().await?, length).await,
        Workload::Instructions => {
            workload::instructions::operations::run(source, &cli.recorded).await
        }
        Workload::Steps => workload::instructions::of_steps(source).await,
        Workload::ConcurrentSteps => workload::instructions::of_concurrent_steps(source).await,
        Workload::Scale => {
            workload::scale::run(source.cluster().await?, (cli.instances / 100_000) as u16).await
        }
        Workload::V3Twins => workload::v3_twins::run(source, length).await,
        Workload::Push => workload::push::run(&source.server().await?, length, subscribers).await,
        Workload::Listen => workload::listen::run(&source.server().await?, length).await,
        Workload::LongPolls => workload::long_polls::run(&source.server().await?, length).await,
        Workload::ThreeCommit => {
            workload::commit::three_nodes(&source.cluster().await?, length).await
        }
        Workload::ThreeCost => workload::three::cost(source, Network::Loopback, length).await,
        Workload::ThreeShaped => workload::three::cost(source, Network::Shaped, length).await,
        Workload::ThreeBurst => workload::burst::run(&source.cluster().await?).await,
        Workload::ThreeHeavy => workload::heavy::run(source, length, &cli.routes).await,
        Workload::Linearizable => workload::linearizable::run(source, length).await,
        Workload::ThreeListed => workload::three::listed(&source.cluster().await?, length).await,
        Workload::ThreePush => {
            workload::three::push(&source.cluster().await?, length, subscribers).await
        }
        Workload::ThreeIdle => workload::three::idle(&source.cluster().await?, length).await,
        Workload::ThreeLeaderLost => workload::three::leader_lost(source).await,
        Workload::ThreeNodeLost => workload::three::node_lost(source.cluster().await?).await,
    }
}

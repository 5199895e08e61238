//! What a write or a registration costs three nodes together: messages, bytes and fsyncs.

use crate::{
    cluster::Cluster,
    grpc::Grpc,
    http::Http,
    load,
    network::Network,
    problem::{Problem, WrongReply},
    process,
    row::{Measure, Row},
    server::{ServerKind, ServerSource},
    traffic::Traffic,
    workload::{
        CONNECTIONS,
        commit::Written,
        config::PUBLISHERS,
        list_http,
        naming::Framework,
        register::{self, APPLICATIONS},
    },
};
use std::{rc::Rc, time::Duration};

/// Number of clients, and size of a content.
const WRITES: [(usize, usize); 3] = [(1, 512), (PUBLISHERS, 512), (8, 32_000)];
/// Time for the messages that follow the last reply.
const SETTLE: Duration = Duration::from_millis(500);

pub(crate) async fn run(
    source: &ServerSource,
    network: Network,
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    // Each case has a new cluster, so that it does not pay for the aftermath of another one.
    for case in WRITES {
        rows.extend(writes(&source.cluster_on(network).await?, case, length).await?);
    }
    if matches!(source, ServerSource::Binary { kind: ServerKind::Trine(_), .. }) {
        for in_flight in [1, CONNECTIONS] {
            let cluster = source.cluster_on(network).await?;
            rows.extend(new_registrations(&cluster, in_flight, length).await?);
        }
        rows.extend(unchanged_registrations(&source.cluster_on(network).await?, length).await?);
    }
    for row in &mut rows {
        row.workload = format!("{network:?}: {}", row.workload);
    }
    Ok(rows)
}

async fn writes(
    cluster: &Cluster,
    (clients, bytes): (usize, usize),
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let leader = cluster.expect_leader().await?;
    let before = Totals::read(cluster).await?;
    let written = Written::run(&cluster.nodes, leader, (clients, bytes), length).await?;
    let after = Totals::read(cluster).await?;
    let memory = Some(process::memory(cluster.nodes[leader].pid)?);
    let row = Row { memory, ..written.verify().await? };
    Ok(report(&format!("write of {bytes} B, {clients} in flight"), row, &before, &after))
}

async fn new_registrations(
    cluster: &Cluster,
    in_flight: usize,
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let clients = Rc::new(Grpc::open_many(cluster.nodes[0].grpc, APPLICATIONS as usize).await?);
    let operation = async |clients: &mut Rc<Vec<Grpc>>, number: u64| {
        let mut client = clients[(number % APPLICATIONS) as usize].clone();
        register::over_grpc(&mut client, Framework::Spring, number).await
    };
    let workers = vec![clients.clone(); in_flight];
    measure(cluster, "new instance, gRPC", length, workers, operation).await
}

async fn unchanged_registrations(cluster: &Cluster, length: Duration) -> Result<Vec<Row>, Problem> {
    let mut clients = list_http::connections(&cluster.nodes[0]).await?;
    for number in 0..APPLICATIONS {
        register::over_http(&mut clients[0], number).await?;
    }
    let operation = async |client: &mut Http, number: u64| {
        register::over_http(client, number % APPLICATIONS).await
    };
    measure(cluster, "unchanged instance, HTTP", length, clients, operation).await
}

async fn measure<W: 'static>(
    cluster: &Cluster,
    what: &str,
    length: Duration,
    workers: Vec<W>,
    operation: impl AsyncFn(&mut W, u64) -> Result<(), WrongReply> + 'static,
) -> Result<Vec<Row>, Problem> {
    let name = format!("{what}, {} in flight", workers.len());
    let before = Totals::read(cluster).await?;
    let row = load::closed_loop_on(&cluster.processes(), length, workers, operation).await?;
    Ok(report(&name, row, &before, &Totals::read(cluster).await?))
}

/// Counters of all nodes by their units. A counter is `None` if the server does not have it.
struct Totals([(&'static str, Option<f64>); 4]);

impl Totals {
    async fn read(cluster: &Cluster) -> Result<Self, Problem> {
        tokio::time::sleep(SETTLE).await;
        let Traffic { bytes, segments } = cluster.traffic()?;
        let fsyncs = if cluster.nodes[0].kind == ServerKind::Etcd {
            "etcd_disk_wal_fsync_duration_seconds_count"
        } else {
            "trine_raft_fsync_duration_seconds_count"
        };
        Ok(Self([
            ("peer messages", cluster.metric("trine_peer_received_total").await?),
            ("TCP segments", Some(segments as f64)),
            ("peer bytes", Some(bytes as f64)),
            ("log fsyncs", cluster.metric(fsyncs).await?),
        ]))
    }
}

/// One row for each figure, so that each has its ratio between the servers.
fn report(name: &str, row: Row, before: &Totals, after: &Totals) -> Vec<Row> {
    let operations = (row.warm_up_operations + row.operations) as f64;
    let latency = Row { p99: row.p99, ..Row::default() };
    let mut rows = vec![
        row.with_measure(name, Measure::Rate),
        latency.with_measure(&format!("{name}: p99"), Measure::P99),
    ];
    for ((unit, before), (_, after)) in before.0.into_iter().zip(after.0) {
        let Some((before, after)) = before.zip(after) else { continue };
        let mut row = Row::of(&format!("{name}: {unit}"), (after - before) / operations, "each");
        if after < before {
            row.check(Err(WrongReply::new("a link was closed, and its counters are lost")));
        }
        rows.push(row);
    }
    rows
}

//! Time from a registration at one node until the other two list the instance. A client of each of
//! these two nodes queries it in a tight loop.

use super::super::naming;
use crate::{
    cluster::Cluster,
    grpc::Grpc,
    http::{Http, REPLY_TIMEOUT},
    load::Counters,
    problem::{Problem, WrongReply},
    row::{Measure, Row},
};
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

pub(crate) async fn run(cluster: &Cluster, length: Duration) -> Result<Vec<Row>, Problem> {
    let [first, second, third] = &cluster.nodes[..] else { return Err(Problem::NoCluster) };
    let mut owner = Grpc::open(first.grpc, None).await?;
    let (mut second, mut third) = (Http::open(second.api).await?, Http::open(third.api).await?);
    let counters = Counters::default();
    let began = Instant::now();
    for number in 0.. {
        if began.elapsed() > length {
            break;
        }
        let service = format!("seen-{number}");
        let registering = Instant::now();
        let until = registering + REPLY_TIMEOUT;
        let (registered, at_second, at_third) = tokio::join!(
            naming::register(&mut owner, &service, ("10.0.0.2", 80), 1),
            wait_until_listed(&mut second, &service, until),
            wait_until_listed(&mut third, &service, until),
        );
        registered?;
        for at in [at_second, at_third] {
            counters.count(at.map(|at| at.saturating_duration_since(registering)));
        }
    }
    let row = Row { cpu_micros: None, ..counters.row(began.elapsed(), Duration::ZERO) };
    Ok(vec![row.with_measure("three nodes: registered, listed at the others", Measure::P99)])
}

async fn wait_until_listed(
    client: &mut Http,
    service: &str,
    until: Instant,
) -> Result<Instant, WrongReply> {
    while Instant::now() < until {
        if naming::count(client, service).await? == 1 {
            return Ok(Instant::now());
        }
    }
    Err(WrongReply(format!("{service} is not listed within {REPLY_TIMEOUT:?}")))
}

/// Queries a node until it lists `hosts` hosts of the service. Returns the time at which it did.
pub(super) async fn wait_for_count(
    address: SocketAddr,
    service: &str,
    hosts: usize,
    until: Instant,
) -> Result<Instant, WrongReply> {
    const RETRY: Duration = Duration::from_millis(20);
    let mut client = Http::open(address).await?;
    loop {
        let found = naming::count(&mut client, service).await?;
        if found == hosts {
            return Ok(Instant::now());
        }
        if Instant::now() > until {
            return Err(WrongReply(format!(
                "{address} lists {found} hosts of {service}, not {hosts}"
            )));
        }
        tokio::time::sleep(RETRY).await;
    }
}

//! Time from a changed instance at one node until all subscribers of the other two have received
//! it.

use super::super::{
    naming::{self, HOSTS},
    push::{self, CHANGES_MAX},
};
use crate::{
    cluster::Cluster,
    grpc::Grpc,
    http::REPLY_TIMEOUT,
    load::Counters,
    problem::Problem,
    process,
    row::{Measure, Row},
};
use std::time::{Duration, Instant};

pub(crate) async fn run(
    cluster: &Cluster,
    length: Duration,
    subscribers_count: usize,
) -> Result<Vec<Row>, Problem> {
    let [first, others @ ..] = &cluster.nodes[..] else { return Err(Problem::NoCluster) };
    let mut owner = Grpc::open(first.grpc, None).await?;
    naming::register_hosts(&mut owner, "pushed", HOSTS).await?;
    for other in others {
        let until = Instant::now() + REPLY_TIMEOUT;
        super::listed::wait_for_count(other.api, "pushed", usize::from(HOSTS), until).await?;
    }
    let mut subscribers = Vec::new();
    for other in others.iter().cycle().take(subscribers_count) {
        subscribers.push(push::subscribe(other.grpc).await?);
    }
    let mut publisher = Grpc::open(first.grpc, None).await?;
    let counters = Counters::default();
    let processes = cluster.processes();
    let (cpu, began) = (process::cpu_of(&processes)?, Instant::now());
    for weight in 1..=CHANGES_MAX {
        if began.elapsed() > length {
            break;
        }
        let registering = Instant::now();
        naming::register(&mut publisher, "pushed", ("10.0.0.2", 80), weight).await?;
        for (_, events) in &mut subscribers {
            let received = push::wait_for_push(events, weight, registering + REPLY_TIMEOUT).await;
            counters.count(received.map(|at| at.saturating_duration_since(registering)));
        }
    }
    let row = counters.row(began.elapsed(), process::cpu_of(&processes)?.saturating_sub(cpu));
    let name =
        format!("three nodes: changed, seen by {subscribers_count} subscribers of the others");
    Ok(vec![row.with_measure(&name, Measure::P99)])
}

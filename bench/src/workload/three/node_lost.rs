//! A node dies together with its clients, as in a power loss of their machine. Measures the time
//! until the other nodes no longer list the instances of these clients.

use super::{super::naming, listed::wait_for_count};
use crate::{
    cluster::{Cluster, NODES},
    grpc::Grpc,
    http::REPLY_TIMEOUT,
    load::Counters,
    problem::Problem,
    row::{Measure, Row},
};
use std::time::{Duration, Instant};

const HOSTS: u16 = 100;
const GONE_TIMEOUT: Duration = Duration::from_secs(200);

pub(crate) async fn run(mut cluster: Cluster) -> Result<Vec<Row>, Problem> {
    // Kills a follower, because another workload covers the loss of the leader.
    let lost = (cluster.expect_leader().await? + 1) % NODES;
    let mut owner = Grpc::open(cluster.nodes[lost].grpc, None).await?;
    naming::register_hosts(&mut owner, "ghosts", HOSTS).await?;
    for node in &cluster.nodes {
        let until = Instant::now() + REPLY_TIMEOUT;
        wait_for_count(node.api, "ghosts", usize::from(HOSTS), until).await?;
    }
    let killed = cluster.nodes[lost].kill()?;
    drop(owner);
    let counters = Counters::default();
    let left: Vec<_> = cluster.nodes.iter().filter(|node| node.is_alive()).collect();
    let [first, second] = left[..] else { return Err(Problem::NoCluster) };
    let until = killed + GONE_TIMEOUT;
    let (first, second) = tokio::join!(
        wait_for_count(first.api, "ghosts", 0, until),
        wait_for_count(second.api, "ghosts", 0, until)
    );
    for gone in [first, second] {
        counters.count(gone.map(|at| at.saturating_duration_since(killed)));
    }
    let row = counters.row(killed.elapsed(), Duration::ZERO);
    let row = Row { per_second: None, cpu_micros: None, ..row };
    Ok(vec![row.with_measure(
        "three nodes: one killed with its clients, until they are gone",
        Measure::P99,
    )])
}

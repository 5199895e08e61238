//! Config publish over gRPC by the clients of one node. All configs are read back from the next node.

use super::super::config::{self, PUBLISHERS};
use crate::{
    cluster::{Cluster, NODES},
    grpc::Grpc,
    load,
    problem::Problem,
    process,
    row::Row,
};
use std::{
    cell::RefCell,
    rc::Rc,
    time::{Duration, Instant},
};

/// Many clients, first at the leader and then at a follower.
pub(crate) async fn run(
    cluster: &Cluster,
    length: Duration,
    bytes: Option<u32>,
) -> Result<Vec<Row>, Problem> {
    let leader = cluster.expect_leader().await?;
    let mut rows = Vec::new();
    for (place, number) in [("the leader", leader), ("a follower", (leader + 1) % NODES)] {
        let row = publish(cluster, number, PUBLISHERS, length, bytes).await?;
        rows.push(row.with_name(&format!("three nodes: publish at {place}, {PUBLISHERS} clients")));
    }
    Ok(rows)
}

/// The cost of consensus alone, without forwarding: one client at the leader, and then many.
pub(crate) async fn commit(
    cluster: &Cluster,
    length: Duration,
    bytes: Option<u32>,
) -> Result<Vec<Row>, Problem> {
    let mut rows = Vec::new();
    for clients in [1, PUBLISHERS] {
        let row = publish(cluster, cluster.expect_leader().await?, clients, length, bytes).await?;
        rows.push(row.with_name(&format!("three nodes: commit, {clients} in flight")));
    }
    Ok(rows)
}

/// Measures the publishes of `clients` at the node with this number.
async fn publish(
    cluster: &Cluster,
    number: usize,
    clients: usize,
    length: Duration,
    bytes: Option<u32>,
) -> Result<Row, Problem> {
    let processes = cluster.processes();
    let (node, next) = (&cluster.nodes[number], &cluster.nodes[(number + 1) % NODES]);
    let mut workers = Vec::new();
    for worker in 0..clients {
        workers.push((worker, Grpc::open(node.grpc, None).await?));
    }
    let taken = Rc::new(RefCell::new(vec![String::new(); clients]));
    let newest = taken.clone();
    let operation = async move |(worker, client): &mut (usize, Grpc), count| {
        let data_id = format!("published-{number}-{worker}");
        let content = match bytes {
            Some(bytes) => config::content_of(count, bytes as usize),
            None => config::content(count),
        };
        config::publish_grpc(client, &data_id, &content).await?;
        newest.borrow_mut()[*worker] = content;
        Ok(())
    };
    let (sent, began) = (process::bytes_between(&processes)?, Instant::now());
    let mut row = load::closed_loop_on(&processes, length, workers, operation).await?;
    let sent = process::bytes_between(&processes)?.saturating_sub(sent);
    row.link_bytes = Some(sent as f64 / began.elapsed().as_secs_f64());
    for (worker, content) in taken.take().iter().enumerate() {
        let data_id = format!("published-{number}-{worker}");
        if let Err(wrong) = config::wait_until_readable(next.api, &data_id, content).await {
            row.wrong += 1;
            row.first_wrong.get_or_insert(wrong);
        }
    }
    Ok(row)
}

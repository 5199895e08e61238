//! 100 000 idle instances, a third of them registered at each node: memory of each node, and the
//! traffic between them.

use super::super::{
    memory::{CONNECTIONS, HOSTS, IDLE_LENGTH_MIN, SERVICES_EACH, service},
    naming,
};
use crate::{
    cluster::Cluster,
    grpc::Grpc,
    load::Counters,
    problem::{Problem, WrongReply},
    process,
    row::Row,
    server::Server,
};
use std::time::{Duration, Instant};

/// Maximum time until all nodes list all instances.
const AGREE_TIMEOUT: Duration = Duration::from_secs(60);
const AGREE_RETRY: Duration = Duration::from_millis(100);
/// Pause after the registrations, so that the nodes can release temporary memory and finish
/// replicating.
const SETTLE: Duration = Duration::from_secs(5);

pub(crate) async fn run(cluster: &Cluster, length: Duration) -> Result<Vec<Row>, Problem> {
    let processes = cluster.processes();
    let idle = row(cluster, length.max(IDLE_LENGTH_MIN), "idle").await?;
    let (cpu, began) = (process::cpu_of(&processes)?, Instant::now());
    let mut owners = Vec::new();
    for (connection, node) in (0..CONNECTIONS).zip(cluster.nodes.iter().cycle()) {
        let mut owner = Grpc::open(node.grpc, None).await?;
        for number in 0..SERVICES_EACH {
            naming::register_hosts(&mut owner, &service(connection, number), HOSTS).await?;
        }
        owners.push(owner);
    }
    let agreed = Counters::default();
    for node in &cluster.nodes {
        agreed.count(
            wait_until_all_listed(node, began + AGREE_TIMEOUT).await.map(|()| began.elapsed()),
        );
    }
    let spent = process::cpu_of(&processes)?.saturating_sub(cpu);
    let instances = u64::from(CONNECTIONS * SERVICES_EACH) * u64::from(HOSTS);
    let mut filled = agreed.row(began.elapsed(), spent);
    filled.operations = instances;
    filled.per_second = Some(instances as f64 / began.elapsed().as_secs_f64());
    filled.cpu_micros = Some(spent.as_secs_f64() * 1e6 / instances as f64);
    let thousands = instances / 1_000;
    let filled =
        filled.with_name(&format!("three nodes: {thousands} 000 instances are everywhere"));
    tokio::time::sleep(SETTLE).await;
    let name = format!("{thousands} 000 instances, nothing happens");
    let still = row(cluster, length.max(IDLE_LENGTH_MIN), &name).await?;
    let mut rows = idle;
    rows.push(filled);
    rows.extend(still);
    // All instances must still be listed. The cost of this check is not measured.
    for (node, row) in cluster.nodes.iter().zip(rows.iter_mut().rev()) {
        if let Err(wrong) = wait_until_all_listed(node, Instant::now()).await {
            row.wrong += 1;
            row.first_wrong.get_or_insert(wrong);
        }
    }
    Ok(rows)
}

/// Measures the idle nodes for `length`, and returns one row per node. The first row also contains
/// the traffic between all nodes.
async fn row(cluster: &Cluster, length: Duration, what: &str) -> Result<Vec<Row>, Problem> {
    let processes = cluster.processes();
    let sent = cluster.traffic()?.bytes;
    let mut spent = Vec::new();
    for pid in &processes {
        spent.push(process::cpu(*pid)?);
    }
    let began = Instant::now();
    tokio::time::sleep(length).await;
    let elapsed = began.elapsed().as_secs_f64();
    let mut rows = Vec::new();
    for (number, (pid, before)) in processes.iter().zip(spent).enumerate() {
        let cpu = process::cpu(*pid)?.saturating_sub(before).as_secs_f64();
        let row = Row {
            cpu_percent: Some(100.0 * cpu / elapsed),
            memory: Some(process::memory(*pid)?),
            ..Row::default()
        };
        rows.push(row.with_name(&format!("three nodes: {what}, node {}", number + 1)));
    }
    let sent = cluster.traffic()?.bytes.saturating_sub(sent);
    rows[0].link_bytes = Some(sent as f64 / elapsed);
    Ok(rows)
}

/// Checks that a node lists all instances before `until`.
async fn wait_until_all_listed(node: &Server, until: Instant) -> Result<(), WrongReply> {
    let mut client = Grpc::open(node.grpc, None).await?;
    for connection in 0..CONNECTIONS {
        for number in 0..SERVICES_EACH {
            while let Err(wrong) =
                naming::query(&mut client, &service(connection, number), HOSTS).await
            {
                if Instant::now() > until {
                    return Err(wrong);
                }
                tokio::time::sleep(AGREE_RETRY).await;
            }
        }
    }
    Ok(())
}

//! Three nodes with many instances, configs and connections. One node is restarted, and another one
//! killed.
//!
//! The run fails if an acknowledged config is lost, if a list is incomplete at the end, or if the
//! restarted node is ready before it lists what the others do. With 100 000 instances, it also
//! fails if a ready node ever lacks one.

mod clients;

use super::{config, naming};
use crate::{
    cluster::{Cluster, NODES},
    http::Http,
    problem::{Problem, WrongReply},
    process,
    row::{Measure, Row},
};
use clients::{CONNECTIONS, Clients, SERVICES, listed};
use std::{
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::{task::JoinSet, time::sleep};

const CONFIGS: u64 = 100_000;
const PHASE_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Longer than orphans stay listed, so that an instance that nobody has registered again is missed.
const REST: Duration = Duration::from_secs(20);

/// `batch` is the number of instances that a connection has in each of its services.
pub(crate) async fn run(mut cluster: Cluster, batch: u16) -> Result<Vec<Row>, Problem> {
    let (clients, mut tasks) = (Rc::new(Clients::new(&cluster, batch)), JoinSet::new());
    let mut rows = fill(&cluster, &clients, &mut tasks).await?;
    sleep(REST).await;
    rows.extend(at_rest(&cluster, "at rest").await?);
    for node in 0..NODES {
        tasks.spawn_local(clients.clone().watch(node));
    }
    tasks.spawn_local(clients.clone().publish(u64::MAX, POLL_INTERVAL));

    let restarted = (cluster.expect_leader().await? + 1) % NODES;
    clients.take_rows("");
    cluster.nodes[restarted].stop().await?;
    cluster.nodes[restarted].start_again()?;
    rows.push(catch_up(&cluster, restarted).await?);
    wait(async || clients.are_registered()).await?;
    sleep(REST).await;
    rows.extend(clients.take_rows("restart"));

    let leader = cluster.expect_leader().await?;
    let killed = if leader == restarted { (leader + 1) % NODES } else { leader };
    cluster.nodes[killed].kill()?;
    let seconds = wait(async || !clients.are_registered()).await?
        + wait(async || clients.are_registered()).await?;
    rows.push(Row::of("kill: until all clients have registered again", seconds, "s"));
    sleep(REST).await;
    rows.extend(clients.take_rows("kill"));
    rows.extend(at_rest(&cluster, "at the end").await?);
    rows.push(verify(&cluster, &clients).await?);
    Ok(rows)
}

async fn fill(
    cluster: &Cluster,
    clients: &Rc<Clients>,
    tasks: &mut JoinSet<()>,
) -> Result<Vec<Row>, Problem> {
    for _ in 0..config::PUBLISHERS {
        tasks.spawn_local(clients.clone().publish(CONFIGS, Duration::ZERO));
    }
    let published = wait(async || clients.acknowledged.borrow().len() as u64 >= CONFIGS).await?;
    for number in 0..CONNECTIONS {
        tasks.spawn_local(clients.clone().provide(number));
    }
    let (instances, mut registered) =
        (clients.instances(), wait(async || clients.are_registered()).await?);
    for node in &cluster.nodes {
        registered += wait(async || listed(node.api).await == Some(instances)).await?;
    }
    Ok(vec![
        Row::of(&format!("publishing {CONFIGS} configs of 1 KB"), published, "s"),
        Row::of(&format!("registering {instances} instances"), registered, "s"),
    ])
}

/// Waits for a condition, and returns the seconds.
async fn wait(mut is_done: impl AsyncFnMut() -> bool) -> Result<f64, WrongReply> {
    let began = Instant::now();
    while !is_done().await {
        if began.elapsed() > PHASE_TIMEOUT {
            return Err(WrongReply(format!("a phase has not ended within {PHASE_TIMEOUT:?}")));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(began.elapsed().as_secs_f64())
}

async fn at_rest(cluster: &Cluster, when: &str) -> Result<[Row; 2], Problem> {
    let (processes, length) = (cluster.processes(), REST / 2);
    let before = process::cpu_of(&processes)?;
    sleep(length).await;
    let share =
        (process::cpu_of(&processes)? - before).div_duration_f64(length) / processes.len() as f64;
    let sizes: Result<Vec<_>, _> = processes.into_iter().map(process::memory).collect();
    let memory = Row { memory: sizes?.into_iter().max_by_key(|it| it.rss_bytes), ..Row::default() };
    Ok([
        memory.with_measure(&format!("{when}: the largest node"), Measure::Memory),
        Row::of(&format!("{when}: each node"), 100.0 * share, "% CPU"),
    ])
}

async fn catch_up(cluster: &Cluster, node: usize) -> Result<Row, Problem> {
    let [own, other] = [node, node + 1].map(|node| cluster.nodes[node % NODES].api);
    let (mut expected, mut found) = (None, None);
    let is_ready = async || {
        found = listed(own).await;
        // With too many instances, orphans expire meanwhile, so the number changes.
        expected = listed(other).await.into_iter().chain(expected).min();
        found.is_some()
    };
    let mut row = Row::of("restart: from the start until ready", wait(is_ready).await?, "s");
    if expected.is_none() || found < expected {
        row.check(Err(WrongReply(format!("ready with {found:?} of {expected:?} instances"))));
    }
    Ok(row)
}

async fn verify(cluster: &Cluster, clients: &Clients) -> Result<Row, Problem> {
    let configs = clients.acknowledged.take();
    let mut row =
        Row::of("at the end: all lists, and the configs", configs.len() as f64, "read back");
    for node in cluster.nodes.iter().filter(|node| node.is_alive()) {
        let services = (0..SERVICES).map(clients::service);
        row.check(naming::verify_count(node.api, services, clients.instances()).await);
        let mut reader = Http::open(node.api).await?;
        for (key, content) in configs.iter().copied().map(clients::config) {
            row.check(config::read_http(&mut reader, &key, &content).await);
        }
    }
    Ok(row)
}

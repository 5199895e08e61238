//! Many clients register their instances at the same moment, and later all disconnect.

use super::{config, naming};
use crate::{
    cluster::{Cluster, NODES},
    grpc::Grpc,
    http::Http,
    problem::{Problem, WrongReply},
    row::{Measure, Row},
};
use std::{
    net::SocketAddr,
    sync::mpsc::{Receiver, TryRecvError, channel},
    time::{Duration, Instant},
};
use tokio::{task::JoinSet, time::sleep};

const CLIENTS: usize = 100;
const INSTANCES_EACH: u16 = 1_000;
/// The last client of a burst waits for all others, and Valgrind slows them down.
const BURST_TIMEOUT: Duration = Duration::from_secs(300);
/// Time for the work that follows a burst, such as replication and the end of grace periods.
const AFTERMATH: Duration = Duration::from_secs(5);
const PROBE_PAUSE: Duration = Duration::from_millis(5);

/// The bursts hit the leader. Writes at a follower show for how long consensus stalls.
pub(crate) async fn run(cluster: &Cluster) -> Result<Vec<Row>, Problem> {
    let leader = &cluster.nodes[cluster.expect_leader().await?];
    let clients = Grpc::open_many(leader.grpc, CLIENTS).await?;
    let arrive = register(&clients, INSTANCES_EACH);
    let mut rows = observe(cluster, "burst of registrations", arrive).await?;
    let instances = CLIENTS as u64 * u64::from(INSTANCES_EACH);
    rows[0].check(naming::verify_count(leader.api, (0..CLIENTS).map(service), instances).await);
    let leave = async move {
        drop(clients);
        Ok(())
    };
    rows.extend(observe(cluster, "mass disconnect", leave).await?);
    Ok(rows)
}

fn service(client: usize) -> String {
    format!("burst-{client}")
}

/// Each client registers a batch in its own service.
pub(super) async fn register(clients: &[Grpc], hosts: u16) -> Result<(), WrongReply> {
    let batch = |number: usize, mut client: Grpc| async move {
        let ip = naming::ip(number as u64);
        naming::register_batch(&mut client, &service(number), (&ip, hosts)).await
    };
    all_at_once(clients, batch).await
}

/// Each client listens to its own configs.
pub(super) async fn listen(clients: &[Grpc], keys: usize) -> Result<(), WrongReply> {
    let listen = |number: usize, mut client: Grpc| async move {
        config::listen(&mut client, (0..keys).map(|key| format!("burst-{number}-{key}"))).await
    };
    all_at_once(clients, listen).await
}

async fn all_at_once<F>(clients: &[Grpc], call: impl Fn(usize, Grpc) -> F) -> Result<(), WrongReply>
where
    F: Future<Output = Result<(), WrongReply>> + 'static,
{
    let mut calls = JoinSet::new();
    for (number, mut client) in clients.iter().cloned().enumerate() {
        client.set_reply_timeout(BURST_TIMEOUT);
        calls.spawn_local(call(number, client));
    }
    calls.join_all().await.into_iter().collect()
}

async fn observe(
    cluster: &Cluster,
    name: &str,
    burst: impl Future<Output = Result<(), WrongReply>>,
) -> Result<Vec<Row>, Problem> {
    let follower = cluster.nodes[(cluster.expect_leader().await? + 1) % NODES].api;
    let term_before = term(cluster).await?;
    // On a thread of its own, so that the clients of the burst do not delay it.
    let runtime = crate::runtime()?;
    let (running, stop) = channel();
    let prober = std::thread::spawn(move || runtime.block_on(probe(follower, stop)));
    let result = burst.await;
    sleep(AFTERMATH).await;
    drop(running);
    let mut stall = prober.join().expect("it does not panic")?;
    stall.check(result);
    let stability = elections(cluster, name, term_before).await?;
    Ok(vec![stall.with_measure(&format!("{name}: wait of a write"), Measure::Longest), stability])
}

/// A row that fails if the term has changed.
pub(super) async fn elections(
    cluster: &Cluster,
    name: &str,
    term_before: f64,
) -> Result<Row, Problem> {
    let elections = term(cluster).await? - term_before;
    let mut stability = Row::of(&format!("{name}: elections"), elections, "terms");
    if elections > 0.0 {
        stability.check(Err(WrongReply::new("the burst has caused an election")));
    }
    Ok(stability)
}

pub(super) async fn term(cluster: &Cluster) -> Result<f64, Problem> {
    let sum = cluster.metric("trine_raft_term").await?;
    Ok(sum.ok_or_else(|| WrongReply::new("the metrics have no term"))? / NODES as f64)
}

/// Publishes configs until the sender of `stop` is dropped.
async fn probe(api: SocketAddr, stop: Receiver<()>) -> Result<Row, WrongReply> {
    let mut client = Http::open(api).await?;
    let mut row = Row::default();
    while stop.try_recv() == Err(TryRecvError::Empty) {
        row.operations += 1;
        let content = config::content(row.operations);
        let began = Instant::now();
        row.check(config::publish_http(&mut client, "probe", &content).await);
        row.longest = row.longest.max(Some(began.elapsed()));
        sleep(PROBE_PAUSE).await;
    }
    Ok(row)
}

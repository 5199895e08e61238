//! The leader is killed while clients of the other two nodes publish. Measures how long their
//! writes fail, and checks that every acknowledged write exists.
//!
//! Each write has its own key. A failed write may or may not be stored, but an acknowledged write
//! must be.

use super::super::{commit::Writer, config};
use crate::{
    cluster::{Cluster, NODES},
    load::Counters,
    problem::{Problem, WrongReply},
    row::{Measure, Row},
    server::{ServerKind, ServerSource},
};
use std::{
    cell::Cell,
    net::SocketAddr,
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::task::JoinSet;

const ROUNDS: u32 = 5;
const WRITERS_EACH: usize = 2;
/// Duration of the writes before the kill.
const BEFORE: Duration = Duration::from_secs(1);
/// Timeout of one call. It is short, because etcd does not repeat a write that it has forwarded to
/// the dead leader. The 3 s of an SDK would hide when it has a new one.
const WRITE_TIMEOUT: Duration = Duration::from_millis(200);
const RETRY: Duration = Duration::from_millis(10);
/// Maximum time until a writer succeeds again.
const BACK_TIMEOUT: Duration = Duration::from_secs(60);

struct WriterResult {
    acknowledged: Vec<(String, String)>,
    failed: u64,
    /// Time of the first acknowledgement of a write that started after the kill.
    resumed: Result<Instant, WrongReply>,
}

pub(crate) async fn run(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    let (resumed, readable) = (Counters::default(), Counters::default());
    let mut failed = 0;
    let began = Instant::now();
    for _ in 0..ROUNDS {
        let mut cluster = source.cluster().await?;
        let (killed, written) = kill_leader(&mut cluster).await?;
        for writer in written {
            failed += writer.failed;
            resumed.count(writer.resumed.map(|at| at.saturating_duration_since(killed)));
            for node in cluster.nodes.iter().filter(|node| node.is_alive()) {
                let mut reader = Writer::open(node.kind, node.grpc).await?;
                for (data_id, content) in &writer.acknowledged {
                    let read = reader.verify(data_id, content).await;
                    let read = match read {
                        Err(_) => config::wait_until_readable(node.api, data_id, content).await,
                        Ok(()) => Ok(()),
                    };
                    readable.count(read.map(|()| Duration::ZERO));
                }
            }
        }
    }
    let row = |counters: &Counters| counters.row(began.elapsed(), Duration::ZERO);
    let resumed = Row { operations: failed, per_second: None, cpu_micros: None, ..row(&resumed) };
    let readable =
        Row { per_second: None, cpu_micros: None, p50: None, p99: None, ..row(&readable) };
    Ok(vec![
        resumed.with_measure(
            "three nodes: leader killed, until writes go on (ops: failed ones)",
            Measure::P99,
        ),
        readable.with_name("three nodes: leader killed, acknowledged writes read at both others"),
    ])
}

/// Kills the leader. Returns the time of the kill and the results of the writers.
async fn kill_leader(cluster: &mut Cluster) -> Result<(Instant, Vec<WriterResult>), Problem> {
    let leader = cluster.expect_leader().await?;
    let killed = Rc::new(Cell::new(None));
    let mut writers = JoinSet::new();
    for number in (1..NODES).map(|step| (leader + step) % NODES) {
        for writer in 0..WRITERS_EACH {
            let name = format!("{number}-{writer}");
            let node = &cluster.nodes[number];
            writers.spawn_local(write(node.kind, node.grpc, name, killed.clone()));
        }
    }
    tokio::time::sleep(BEFORE).await;
    let at = cluster.nodes[leader].kill()?;
    killed.set(Some(at));
    Ok((at, writers.join_all().await))
}

async fn write(
    kind: ServerKind,
    address: SocketAddr,
    name: String,
    killed: Rc<Cell<Option<Instant>>>,
) -> WriterResult {
    let timed_out = WrongReply(format!("no write within {BACK_TIMEOUT:?}"));
    let mut written = WriterResult { acknowledged: Vec::new(), failed: 0, resumed: Err(timed_out) };
    let mut client = None;
    for number in 0.. {
        let after = killed.get();
        if after.is_some_and(|at| at.elapsed() > BACK_TIMEOUT) {
            break;
        }
        let (data_id, content) = (format!("lost-{name}-{number}"), config::content(number));
        let attempt = async {
            if client.is_none() {
                client = Some(Writer::open(kind, address).await?);
            }
            let client = client.as_mut().expect("it was just opened");
            client.write(&data_id, &content).await
        };
        match tokio::time::timeout(WRITE_TIMEOUT, attempt).await {
            Ok(Ok(())) => {
                written.acknowledged.push((data_id, content));
                if after.is_some() {
                    written.resumed = Ok(Instant::now());
                    break;
                }
            }
            Ok(Err(_)) | Err(_) => {
                written.failed += 1;
                client = None;
                tokio::time::sleep(RETRY).await;
            }
        }
    }
    written
}

//! The linearizable cache beside etcd, Redis with `WAITAOF`, and the cache's default mode.
//!
//! Every server has one primary and two replicas. Trine and Redis wait for all three disks, and
//! etcd for two. The reads run after the writes have ended, and verify them.

use crate::{
    cluster::{self, Cluster, NODES},
    etcd,
    grpc::Channel,
    load,
    problem::{Problem, WrongReply},
    resp::{self, Resp},
    row::{Measure, Row},
    server::{self, ServerKind, ServerSource},
};
use serde_json::Value;
use std::{
    cell::RefCell,
    collections::BTreeMap,
    net::SocketAddr,
    rc::Rc,
    time::{Duration, Instant},
};

const CLIENTS: usize = 50;
const KEYS_PER_CLIENT: u64 = 200;
const VALUE_BYTES: usize = 100;
const SYNC_TIMEOUT: Duration = Duration::from_secs(60);
const SYNC_RETRY: Duration = Duration::from_millis(100);

enum Client {
    Trine(Resp),
    Redis(Resp),
    Etcd(Channel),
}

impl Client {
    async fn open(kind: ServerKind, address: SocketAddr) -> Result<Self, WrongReply> {
        Ok(match kind {
            ServerKind::Etcd => Self::Etcd(Channel::open(address).await?),
            ServerKind::Redis => Self::Redis(Resp::open(address).await?),
            _ => Self::Trine(Resp::open(address).await?),
        })
    }

    async fn write(&mut self, key: &str, value: &str) -> Result<(), WrongReply> {
        let set: &[&str] = &["SET", key, value];
        let wait_for_all_disks: &[&str] = &["WAITAOF", "1", "2", "0"];
        match self {
            Self::Trine(client) => client.call(&[set], "+OK\r\n").await,
            Self::Redis(client) => {
                client.call(&[set, wait_for_all_disks], "+OK\r\n*2\r\n:1\r\n:2\r\n").await
            }
            Self::Etcd(channel) => etcd::put(channel, key, value).await,
        }
    }

    async fn verify(&mut self, key: &str, value: &str) -> Result<(), WrongReply> {
        match self {
            Self::Trine(client) | Self::Redis(client) => {
                client.call(&[&["GET", key]], &resp::bulk_string(value)).await
            }
            Self::Etcd(channel) => etcd::verify(channel, key, value).await,
        }
    }
}

pub(crate) async fn run(source: &ServerSource, length: Duration) -> Result<Vec<Row>, Problem> {
    if !matches!(source, ServerSource::Binary { kind: ServerKind::Trine(_), .. }) {
        let cluster = source.cluster().await?;
        let primary = cluster.nodes[cluster.expect_leader().await?].api;
        return measure("durable", &cluster, primary, length).await;
    }
    let mut rows = Vec::new();
    for (label, consistency) in [("durable", "linearizable"), ("default mode", "eventual")] {
        let stores: Vec<SocketAddr> = (0..NODES).map(|_| server::reserve_address()).collect();
        let flags = |number: usize| {
            vec![
                ("--listen-redis", stores[number].to_string()),
                ("--cache-cluster", "single".to_owned()),
                ("--cache-replicas", (NODES - 1).to_string()),
                ("--cache-consistency", consistency.to_owned()),
            ]
        };
        let cluster = source.cluster_with(&flags).await?;
        let primary = wait_for_primary(&cluster, &stores, consistency).await?;
        rows.extend(measure(label, &cluster, primary, length).await?);
    }
    Ok(rows)
}

/// Returns the store that accepts writes, once the shard has its replicas and its guarantee.
async fn wait_for_primary(
    cluster: &Cluster,
    stores: &[SocketAddr],
    consistency: &str,
) -> Result<SocketAddr, Problem> {
    let until = Instant::now() + SYNC_TIMEOUT;
    while Instant::now() < until {
        let page = cluster::get_page(cluster.nodes[0].api, "/v1/cache/shards").await;
        if page.is_some_and(|page| is_in_sync(&page, consistency)) {
            for &store in stores {
                let mut client = Client::Trine(Resp::open(store).await?);
                if client.write("probe", "1").await.is_ok() {
                    return Ok(store);
                }
            }
        }
        tokio::time::sleep(SYNC_RETRY).await;
    }
    Err(Problem::NotFormed(SYNC_TIMEOUT))
}

fn is_in_sync(page: &str, consistency: &str) -> bool {
    let body: Value = serde_json::from_str(page).unwrap_or_default();
    let shard = &body["shards"][0];
    shard["consistency"].as_str() == Some(consistency)
        && (0..NODES - 1).all(|index| shard["replicas"][index]["in_sync"].as_bool() == Some(true))
}

async fn measure(
    label: &str,
    cluster: &Cluster,
    primary: SocketAddr,
    length: Duration,
) -> Result<Vec<Row>, Problem> {
    let kind = cluster.nodes[0].kind;
    let processes = cluster.processes();
    let mut writers = Vec::new();
    let mut readers = Vec::new();
    for number in 0..CLIENTS {
        writers.push((number, Client::open(kind, primary).await?));
        readers.push(Client::open(kind, primary).await?);
    }
    // With Redis, this write waits for the replicas' first synchronization.
    readers[0].write("probe", "1").await?;
    let written = Rc::new(RefCell::new(BTreeMap::from([("probe".to_owned(), "1".to_owned())])));

    let newest = written.clone();
    let write = async move |(number, client): &mut (usize, Client), count: u64| {
        let key = format!("{number}-{}", count % KEYS_PER_CLIENT);
        let value = format!("{count:0VALUE_BYTES$}");
        client.write(&key, &value).await?;
        newest.borrow_mut().insert(key, value);
        Ok(())
    };
    let writes = load::closed_loop_on(&processes, length, writers, write).await?;

    let entries: Vec<(String, String)> = written.take().into_iter().collect();
    let read = async move |client: &mut Client, count: u64| {
        let (key, value) = &entries[count as usize % entries.len()];
        client.verify(key, value).await
    };
    let reads = load::closed_loop_on(&processes, length, readers, read).await?;
    let case = format!("{VALUE_BYTES} B, {CLIENTS} clients, {label}");
    Ok(vec![
        writes.with_measure(&format!("write of {case}"), Measure::Rate),
        reads.with_measure(&format!("read of {case}"), Measure::Cpu),
    ])
}

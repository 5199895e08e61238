//! A Redis Cluster of three primaries: the time from killing one until its replica accepts writes.

use super::store::Store;
use crate::{
    problem::{Problem, WrongReply},
    row::Row,
    server::ServerSource,
};
use std::time::{Duration, Instant};

const ROUNDS: usize = 5;
const NODE_TIMEOUT_MS: u64 = 2_000;
/// First and last slot of each primary.
const SLOTS: [&str; 3] = ["0 5460", "5461 10922", "10923 16383"];
/// A write to slot 3300, which belongs to the first primary.
const WRITE: &str = "SET b 1";

pub(crate) async fn run(source: &ServerSource) -> Result<Vec<Row>, Problem> {
    let mut pauses = Vec::new();
    for _ in 0..ROUNDS {
        pauses.push(fail_over(source).await?);
    }
    pauses.sort_unstable();
    let median = pauses[ROUNDS / 2].as_secs_f64();
    Ok(vec![Row::of("Redis Cluster: median pause of writes after a kill", median, "s")])
}

async fn fail_over(source: &ServerSource) -> Result<Duration, Problem> {
    let bus_port = testkit::reserve_port();
    let replica = start_member(source, bus_port).await?;
    let mut primaries = Vec::new();
    for (epoch, slots) in (1..).zip(SLOTS) {
        let primary = start_member(source, testkit::reserve_port()).await?;
        let mut client = primary.connect().await?;
        client.execute(&format!("CLUSTER ADDSLOTSRANGE {slots}")).await?;
        client.execute(&format!("CLUSTER SET-CONFIG-EPOCH {epoch}")).await?;
        client.execute(&format!("CLUSTER MEET 127.0.0.1 {} {bus_port}", replica.port())).await?;
        primaries.push(primary);
    }
    let reply = primaries[0].connect().await?.query("CLUSTER MYID").await?;
    let id = reply.lines().nth(1).ok_or_else(|| WrongReply::expected("an ID", reply.as_bytes()))?;
    replica.wait_for(&format!("CLUSTER REPLICATE {id}"), "+OK").await?;
    replica.wait_for("INFO replication", "master_link_status:up").await?;
    for primary in &primaries {
        primary.wait_for("CLUSTER INFO", "cluster_state:ok").await?;
        primary.wait_for("CLUSTER NODES", &format!("slave {id}")).await?;
    }
    // Redis does not promote a replica that has received nothing.
    primaries[0].wait_for(WRITE, "+OK").await?;
    replica.wait_for("DBSIZE", ":1\r\n").await?;

    let killed = Instant::now();
    drop(primaries.remove(0));
    replica.wait_for(WRITE, "+OK").await?;
    Ok(killed.elapsed())
}

async fn start_member(source: &ServerSource, bus_port: u16) -> Result<Store, Problem> {
    let bus_port = bus_port.to_string();
    let trine = [
        ("--cache-cluster", "manual"),
        ("--cache-bus-port", &bus_port),
        ("--cache-node-timeout", &format!("{NODE_TIMEOUT_MS}ms")),
    ];
    let redis = [
        ("--cluster-enabled", "yes"),
        ("--cluster-port", &bus_port),
        ("--cluster-node-timeout", &NODE_TIMEOUT_MS.to_string()),
        ("--appendfsync", "everysec"),
        ("--repl-diskless-sync-delay", "0"),
    ];
    let store = Store::start_with(source, &trine, &redis).await?;
    store.wait_for("DBSIZE", ":0\r\n").await?;
    Ok(store)
}
